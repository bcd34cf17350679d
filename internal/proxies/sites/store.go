package sites

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"time"

	"go.yaml.in/yaml/v3"
	"k8s.io/utils/clock"

	apiclient "example.com/fairlead/api/client"
	"example.com/fairlead/internal/pkg/fileutil"
	"example.com/fairlead/internal/pkg/settingstore"
	"example.com/fairlead/internal/proxies/hostname"
	"example.com/fairlead/internal/proxies/lease"
	"example.com/fairlead/internal/proxies/reservation"
)

// Store holds the budgets, ban rules and gateway settings of a targets file, which is reloaded when it changes. A
// budget limits the leases that are granted for a target host.
type Store struct {
	file settingstore.Overlay[*Policies]
}

// Policies is one version of the entries, in the forms that the lease engine, the gateways and the listing need.
type Policies struct {
	budgets []lease.Budget
	bans    map[string][]reservation.BanRule
	rules   map[string]reservation.Rules
	entries map[string]*apiclient.SiteEntry
	listing []apiclient.ConfiguredSite
	tree    targetTree
	// written has the entries in the order of the file.
	written []targetEntry
	// spendParents lists the patterns whose requests spend the budget of a less specific one.
	spendParents []string
}

var errEmptyTargets = errors.New("it is empty; to remove all entries, write targets: []")

// Open reads the targets file at path.
func Open(path string, log *slog.Logger, c clock.PassiveClock) (*Store, error) {
	// A file that is rewritten in place is empty for a moment, or after a crash, which must not reset the limits.
	acceptEmpty := false
	parse := func(data []byte) (*Policies, error) {
		if len(data) == 0 && !acceptEmpty {
			return nil, errEmptyTargets
		}
		return parseTargets(data)
	}
	t := &Store{settingstore.Overlay[*Policies]{
		Reloaded: fileutil.Reloaded[*Policies]{Kind: "targets file", Path: path, Parse: parse, Log: log, Clock: c},
		List:     "targets", Key: "target", Entries: targetEntries,
	}}

	err := t.file.Open()
	if errors.Is(err, errEmptyTargets) { // there is no earlier version, so no limit is lost
		acceptEmpty = true
		err = t.file.Open()
		acceptEmpty = false
	}

	return t, err
}

// Attach adds the entries that commands have stored in settings, which may be nil. t may be nil.
func (t *Store) Attach(settings *settingstore.Store) {
	if t != nil {
		t.file.Store = settings
	}
}

// File returns the targets file.
func (t *Store) File() *fileutil.Reloaded[*Policies] { return &t.file.Reloaded }

// Follow calls apply with the budgets, and again after each change to the file, until ctx is done.
func (t *Store) Follow(ctx context.Context, apply func([]lease.Budget)) {
	poll := time.NewTicker(fileutil.ReloadInterval)
	defer poll.Stop()

	var reported *Policies
	for {
		if policies := t.file.Current(); policies != reported {
			reported = policies
			apply(policies.budgets)
		}

		select {
		case <-ctx.Done():
			return
		case <-poll.C:
		}
	}
}

// GatewayRules returns the ban rules and the settings of each pattern. t may be nil.
func (t *Store) GatewayRules() (map[string][]reservation.BanRule, map[string]reservation.Rules) {
	if t == nil {
		return nil, nil
	}
	policies := t.file.Current()

	return policies.bans, policies.rules
}

// RulesOf returns the settings of a host. t may be nil.
func (t *Store) RulesOf(host string) reservation.Rules {
	_, all := t.GatewayRules()
	rules, _ := hostname.Match(all, host)

	return rules
}

// SpendParents returns the patterns that are limited, but have no budget of their own. t may be nil.
func (t *Store) SpendParents() []string {
	if t == nil {
		return nil
	}
	return t.file.Current().spendParents
}

// targetEntries identifies each entry by its normalized patterns.
func targetEntries(data []byte) (entries []settingstore.Entry, err error) {
	policies, err := parseTargets(data)
	if err != nil {
		return nil, err
	}

	for i, node := range targetNodes(data) {
		entries = append(entries, settingstore.Entry{Keys: policies.written[i].patterns(), Node: &node})
	}

	return entries, nil
}

// targetNodes returns the entries of a valid targets file. Like its reader, it omits those that are null.
func targetNodes(data []byte) []yaml.Node {
	var f struct{ Targets []yaml.Node }

	_ = yaml.Unmarshal(data, &f)

	return slices.DeleteFunc(f.Targets, func(entry yaml.Node) bool { return settingstore.YAMLField(&entry, "target") == nil })
}

// View returns the state of the entries. t may be nil.
func (t *Store) View() settingstore.View[*Policies] {
	if t == nil {
		return settingstore.View[*Policies]{}
	}

	return t.file.View()
}
