// Package outdated tracks the newest chart versions of add-ons for the HTTP API. The results are held in memory,
// so checking writes no status and wakes no workflow.
package outdated

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"sync"
	"time"

	"github.com/Masterminds/semver/v3"
	"golang.org/x/sync/errgroup"

	addons "example.com/fairlead/api/addons/v1alpha1"
	api "example.com/fairlead/api/client"
)

const (
	// Timeout bounds a call of Check, for all add-ons together.
	Timeout = 25 * time.Second
	// perHost bounds the parallel requests to one host. A host that hangs delays only its own charts.
	perHost = 8

	// In the background, a result is renewed after maxAge and a failure after retryAfter. Check reuses results that
	// are younger than minAge, so that callers cannot use up a registry's rate limit.
	maxAge, retryAfter, minAge = time.Hour, 5 * time.Minute, 10 * time.Second
	scanEvery                  = time.Minute
)

// Newest holds the newest versions of a chart, as its repository spells them. Each is empty if there is none.
type Newest struct {
	// InRange is the version that source.helm.version selects.
	InRange string `json:"inRange"`
	// Stable excludes pre-releases, and Any includes them.
	Stable string `json:"stable"`
	Any    string `json:"any"`
}

// ListAddons reads all Addons into a list, which the Tracker does not modify.
type ListAddons func(context.Context, *addons.AddonList) error

// Tracker is safe for concurrent use.
type Tracker struct {
	listAddons ListAddons
	list       func(ctx context.Context, addon string) (Newest, error)
	now        func() time.Time
	wake       chan struct{}

	mu    sync.Mutex
	known map[subject]result
}

// subject is what a result is valid for.
type subject struct{ addon, repo, chart, version string }

type result struct {
	// Newest is retained if a later check fails.
	Newest
	err error
	at  time.Time
}

// New returns a Tracker. Only Run calls listAddons. The function list queries an add-on's repository.
func New(listAddons ListAddons, list func(ctx context.Context, addon string) (Newest, error), now func() time.Time) *Tracker {
	return &Tracker{listAddons: listAddons, list: list, now: now, wake: make(chan struct{}, 1), known: map[subject]result{}}
}

// Run renews the results in the background until ctx ends.
func (t *Tracker) Run(ctx context.Context) {
	ticker := time.NewTicker(scanEvery)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		case <-t.wake:
		}
		var all addons.AddonList
		if t.listAddons(ctx, &all) == nil { // otherwise the next scan retries
			t.renew(ctx, all.Items, maxAge, retryAfter)
		}
	}
}

// Newer returns the latest version of the add-on's chart if it is newer than the running one, or else "". It never
// waits: for a chart that has not been checked, it wakes Run.
func (t *Tracker) Newer(a *addons.Addon) string {
	if a.Spec.Source.Versioned() == nil {
		return ""
	}
	r, checked := t.resultOf(a)
	if !checked {
		select {
		case t.wake <- struct{}{}:
		default:
		}
	}
	if v := compare(a, r.Newest); v.Outdated {
		return v.Latest
	}
	return ""
}

// Check queries the repositories now, and returns an entry for each add-on that has source.helm or
// source.oci.semver. Pass all add-ons.
func (t *Tracker) Check(ctx context.Context, all []addons.Addon) []api.ChartVersions {
	t.renew(ctx, all, minAge, minAge)
	var out []api.ChartVersions
	for i := range all {
		a := &all[i]
		if a.Spec.Source.Versioned() == nil {
			continue
		}
		r, checked := t.resultOf(a)
		if !checked {
			r.err = errors.New("the add-on changed during the check; try again")
		}
		v := compare(a, r.Newest)
		if r.err != nil {
			v = compare(a, Newest{})
			v.Error = r.err.Error()
		}
		out = append(out, v)
	}
	return out
}

func (t *Tracker) resultOf(a *addons.Addon) (result, bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	r, ok := t.known[subjectOf(a)]
	return r, ok
}

func subjectOf(a *addons.Addon) subject {
	from := a.Spec.Source.Versioned()
	return subject{a.Name, from.Repo, from.Chart, from.Version}
}

// renew checks the add-ons whose result or failure is older than the given age, and drops the results of removed
// add-ons.
func (t *Tracker) renew(ctx context.Context, all []addons.Addon, resultAge, failureAge time.Duration) {
	current, due := map[subject]bool{}, map[string][]subject{}
	for i := range all {
		a := &all[i]
		if a.Spec.Source.Versioned() == nil {
			continue
		}
		s := subjectOf(a)
		current[s] = true
		r, _ := t.resultOf(a)
		if age := t.now().Sub(r.at); age >= resultAge || r.err != nil && age >= failureAge {
			due[hostOf(s.repo)] = append(due[hostOf(s.repo)], s)
		}
	}
	t.mu.Lock()
	maps.DeleteFunc(t.known, func(s subject, _ result) bool { return !current[s] })
	t.mu.Unlock()

	ctx, cancel := context.WithTimeout(ctx, Timeout)
	defer cancel()
	var hosts sync.WaitGroup
	for _, subjects := range due {
		hosts.Go(func() { t.checkHost(ctx, subjects) })
	}
	hosts.Wait()
}

func (t *Tracker) checkHost(ctx context.Context, subjects []subject) {
	var group errgroup.Group
	group.SetLimit(perHost)
	for _, s := range subjects {
		group.Go(func() error {
			newest, err := t.list(ctx, s.addon)
			switch {
			case errors.Is(ctx.Err(), context.Canceled):
				return nil // the caller left, which says nothing about the repository
			case err != nil && ctx.Err() != nil:
				err = fmt.Errorf("%s did not answer within %s", hostOf(s.repo), Timeout)
			}
			t.mu.Lock()
			defer t.mu.Unlock()
			if err != nil {
				newest = t.known[s].Newest
			}
			t.known[s] = result{newest, err, t.now()}
			return nil
		})
	}
	_ = group.Wait() // failures are in t.known
}

// hostOf omits the rest of the URL, whose query may hold a token.
func hostOf(repo string) string {
	u, err := url.Parse(repo)
	if err != nil {
		return ""
	}
	return u.Host
}

// compare relates the repository's versions to the running one.
func compare(a *addons.Addon, newest Newest) api.ChartVersions {
	from := a.Spec.Source.Versioned()
	v := api.ChartVersions{Addon: a.Name, Chart: from.Chart, Wanted: from.Version, InRange: newest.InRange, Latest: newest.Stable}
	// A revision of another chart, or a commit, cannot be compared.
	if version, same := a.Spec.Source.VersionIn(a.Status.Summarize().Running); same {
		v.Running = version
	}
	// A pre-release is offered if the range selects it, or if one is running and no newer stable version exists.
	if v.Latest == "" || isNewer(newest.InRange, v.Latest) {
		v.Latest = newest.InRange
	}
	running, err := semver.NewVersion(v.Running)
	if v.Latest == "" || err == nil && running.Prerelease() != "" && !isNewer(newest.Stable, v.Running) {
		v.Latest = newest.Any
	}
	v.Outdated = isNewer(v.Latest, v.Running)
	return v
}

// isNewer is false unless both texts are versions.
func isNewer(text, than string) bool {
	a, errA := semver.NewVersion(text)
	b, errB := semver.NewVersion(than)
	return errA == nil && errB == nil && a.GreaterThan(b)
}
