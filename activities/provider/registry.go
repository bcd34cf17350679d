package provider

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/utils/clock"

	"example.com/fairlead/internal/pkg/fileutil"
)

// ErrUnknownProvider is returned for a name that is not in the providers file.
var ErrUnknownProvider = errors.New("unknown provider")

// Builder creates a provider from its settings block (see DecodeSettings). It must not
// contact the backend, and must return a comparable value such as a pointer.
type Builder func(name string, settings json.RawMessage) (Provider, error)

// NamesOnly returns builders that ignore settings, for callers that only need provider
// names. The methods of the resulting providers must not be called.
func NamesOnly(types ...string) map[string]Builder {
	builders := map[string]Builder{}
	for _, t := range types {
		builders[t] = func(name string, _ json.RawMessage) (Provider, error) { return &nameOnly{name: name}, nil }
	}
	return builders
}

type nameOnly struct {
	Provider
	name string
}

// Registry holds the providers of the providers file.
type Registry struct {
	file           fileutil.Reloaded[struct{}]
	log            *slog.Logger
	reloadInterval time.Duration

	mu          sync.Mutex
	builders    map[string]Builder
	clusterID   string // the ID last passed to SetCluster, or empty
	applied     string // the last valid content
	providers   map[string]registered
	subscribers []chan struct{}
}

type registered struct {
	entry
	provider Provider
}

// Load reads the providers file at path. builders maps each provider type to its Builder.
func Load(path string, builders map[string]Builder, log *slog.Logger) (*Registry, error) {
	r := &Registry{builders: builders, log: log, reloadInterval: fileutil.ReloadInterval}

	r.file = fileutil.Reloaded[struct{}]{
		Kind: "providers file", Path: path, Log: log, Clock: clock.RealClock{}, Settle: true,
		Parse: func(content []byte) (struct{}, error) { return struct{}{}, r.apply(string(content)) },
	}
	if err := r.file.Open(); err != nil {
		return nil, err
	}
	return r, nil
}

// Get returns the provider with this name, or ErrUnknownProvider. It returns the same value until the
// provider's type or settings change, or SetCluster rebuilds it.
func (r *Registry) Get(name string) (Provider, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	p, ok := r.providers[name]
	if !ok {
		return nil, fmt.Errorf("%w %q: %s has %s", ErrUnknownProvider, name, r.file.Path, r.describeNames())
	}
	return p.provider, nil
}

// ClusterID returns the ID that was last passed to SetCluster, or "".
func (r *Registry) ClusterID() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.clusterID
}

// Serves reports whether the providers were built for this cluster ID. It also returns true if no cluster ID
// has been set.
func (r *Registry) Serves(clusterID string) bool {
	own := r.ClusterID()
	return own == "" || own == clusterID
}

// SetCluster records the cluster ID and rebuilds all providers with the given builders, which must be configured
// for that cluster. On failure nothing changes.
func (r *Registry) SetCluster(id string, builders map[string]Builder) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	next := &Registry{builders: builders, log: r.log}
	providers, _, err := next.build(r.applied)
	if err != nil {
		return fmt.Errorf("providers file %s: %w", r.file.Path, err)
	}
	r.clusterID, r.builders, r.providers = id, builders, providers
	r.notify()
	return nil
}

// Config returns a hash of a provider's type and settings, or "" if it is unknown.
func (r *Registry) Config(name string) string {
	r.mu.Lock()
	defer r.mu.Unlock()
	p, ok := r.providers[name]
	if !ok {
		return ""
	}
	return p.config()
}

// Type returns a provider's type, or "" if it is unknown.
func (r *Registry) Type(name string) string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.providers[name].Type
}

// MaxUnavailable returns how many of a provider's proxies may be taken out of service for replacement at once. If
// the configured limit is a percentage, it applies to `total`, the number of the provider's proxies. The result is
// at least 1.
func (r *Registry) MaxUnavailable(name string, total int) int {
	r.mu.Lock()
	defer r.mu.Unlock()
	limit := intstr.ValueOrDefault(r.providers[name].MaxUnavailable, intstr.FromString("25%"))
	n, _ := intstr.GetScaledValueFromIntOrPercent(limit, total, false) // Validated on load.
	return max(n, 1)
}

// Certain reports whether the file was readable and valid when it was last checked. If not, the registry may be
// out of date.
func (r *Registry) Certain() bool { return r.file.Err() == nil }

// Err returns why the registry is not Certain, or nil.
func (r *Registry) Err() error { return r.file.Err() }

// Names lists the providers in alphabetical order.
func (r *Registry) Names() []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.names()
}

// Changed returns a new channel that receives a value when a provider is added, removed or rebuilt. A change of
// maxUnavailable alone sends nothing. Notifications are coalesced.
func (r *Registry) Changed() <-chan struct{} {
	r.mu.Lock()
	defer r.mu.Unlock()
	c := make(chan struct{}, 1)
	r.subscribers = append(r.subscribers, c)
	return c
}

// Follow reloads the file when it changes, until ctx is done. An invalid or missing
// file is logged once and leaves the providers unchanged.
func (r *Registry) Follow(ctx context.Context) error {
	tick := time.NewTicker(r.reloadInterval)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
			r.file.Check()
		}
	}
}

// Reload reads the file now. Call it after replacing the file atomically.
func (r *Registry) Reload() {
	r.file.Check()
	r.file.Check() // a change takes effect when two checks find it
}

// Preview returns the providers that `content`, the text of a providers file, would give. It changes nothing.
func (r *Registry) Preview(content []byte) (map[string]Provider, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	built, _, err := r.build(string(content))
	providers := map[string]Provider{}
	for name, p := range built {
		providers[name] = p.provider
	}
	return providers, err
}

// apply atomically replaces the providers with those in `content`, the text of a providers file.
func (r *Registry) apply(content string) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	providers, changed, err := r.build(content)
	if err != nil {
		return err
	}
	r.providers, r.applied = providers, content
	if changed {
		r.notify()
	}
	return nil
}

func (r *Registry) notify() {
	for _, c := range r.subscribers {
		select {
		case c <- struct{}{}:
		default: // A notification is already pending.
		}
	}
}

func (r *Registry) build(content string) (providers map[string]registered, changed bool, err error) {
	entries, err := parseFile([]byte(content), slices.Sorted(maps.Keys(r.builders)))
	if err != nil {
		return nil, false, err
	}
	providers = map[string]registered{}
	for _, e := range entries {
		if was, ok := r.providers[e.Name]; ok && was.same(e) {
			providers[e.Name] = registered{entry: e, provider: was.provider}
			continue
		}
		p, err := r.builders[e.Type](e.Name, e.Settings)
		if err != nil {
			return nil, false, fmt.Errorf("provider %q: %w", e.Name, err)
		}
		if label := LabelValue(e.Name); label != e.Name {
			r.log.Warn("the provider's name is not a DNS label, so a derived name is used where needed", "provider", e.Name, "label", label, "providerHealth", ObjectName(e.Name))
		}
		providers[e.Name] = registered{entry: e, provider: p}
		changed = true
	}
	return providers, changed || len(providers) != len(r.providers), nil
}

func (r *Registry) names() []string { return slices.Sorted(maps.Keys(r.providers)) }

func (r *Registry) describeNames() string {
	if len(r.providers) == 0 {
		return "no providers"
	}
	return strings.Join(r.names(), ", ")
}
