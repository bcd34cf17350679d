package sweep

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/activities/provider"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/temporal/wire"
)

// Mode selects how orphaned instances are handled.
type Mode string

// The values of --orphans.
const (
	// Delete deletes the orphans that two consecutive sweeps have found, up to Orphans.KillBudget per sweep.
	Delete Mode = "delete"
	// Report logs orphans and deletes nothing.
	Report Mode = "report"
	// Off disables orphan detection.
	Off Mode = "off"
)

var modes = []Mode{Delete, Report, Off}

// MaxKillBudget is the largest allowed Orphans.KillBudget. The limit keeps a sweep short and its result small.
const MaxKillBudget = 50

// Orphans configures the handling of instances whose Proxy no longer exists.
type Orphans struct {
	Mode Mode
	// MinAge is the minimum age before an instance counts as orphaned. It is measured from the creation time
	// that the provider reports.
	MinAge time.Duration
	// KillBudget is the maximum number of orphaned instances that one sweep deletes. The same limit applies
	// separately to leaked resources, such as static addresses.
	KillBudget int
	// Namespaces are the watched namespaces; empty means all. Instances of other namespaces are ignored,
	// because their Proxies are not visible.
	Namespaces []string
}

// DefaultOrphans returns the default settings: delete at most five orphans per sweep, and none younger than ten
// minutes.
func DefaultOrphans() Orphans { return Orphans{Mode: Delete, MinAge: 10 * time.Minute, KillBudget: 5} }

// String implements pflag.Value.
func (m *Mode) String() string { return string(*m) }

// Set implements pflag.Value.
func (m *Mode) Set(text string) error {
	if !slices.Contains(modes, Mode(text)) {
		return fmt.Errorf("must be one of %s", strings.Trim(fmt.Sprint(modes), "[]"))
	}
	*m = Mode(text)
	return nil
}

// Type implements pflag.Value.
func (m *Mode) Type() string { return "mode" }

// inScope reports whether this installation manages the namespace.
func (o Orphans) inScope(namespace string) bool {
	return len(o.Namespaces) == 0 || slices.Contains(o.Namespaces, namespace)
}

// oldEnough reports whether inst has reached MinAge. The Proxy of a younger instance may not be in the cache
// yet. An instance with an unknown creation time is never old enough.
func (o Orphans) oldEnough(inst provider.Instance, now time.Time) bool {
	return !inst.CreatedAt.IsZero() && now.Sub(inst.CreatedAt) >= o.MinAge
}

// unowned returns the instances whose Proxy no longer exists and has not been restored from a backup. It skips
// instances that belong to an unwatched or lost namespace, or are younger than o.MinAge.
func (v view) unowned(o Orphans) []wire.Suspect {
	alive := make(map[string]bool, len(v.proxies))
	byName := make(map[client.ObjectKey]*crawl.Proxy, len(v.proxies))
	for i := range v.proxies { // Every Proxy counts as an owner, whatever its mode or provider, and even while it is being deleted.
		p := &v.proxies[i]
		alive[string(p.UID)], byName[client.ObjectKeyFromObject(p)] = true, p
	}
	var all []wire.Suspect
	for _, inst := range v.listing.Instances {
		if inst.Owner.UID == "" || alive[inst.Owner.UID] || inherits(byName[ownerKey(inst)], inst) || !o.inScope(inst.Owner.Namespace) || !o.oldEnough(inst, v.now) {
			continue
		}

		if slices.Contains(v.lost, inst.Owner.Namespace) {
			continue
		}

		all = append(all, wire.Suspect{Place: inst.Place, Name: inst.Name, Incarnation: inst.Incarnation, UID: inst.Owner.UID})
	}
	slices.SortFunc(all, func(a, b wire.Suspect) int {
		return cmp.Or(cmp.Compare(a.Place, b.Place), cmp.Compare(a.Name, b.Name), cmp.Compare(a.Incarnation, b.Incarnation))
	})
	return all
}

// inherits reports whether p was restored from a backup and has taken over inst from the original Proxy. p must be
// the Proxy found under ownerKey(inst), or nil if there is none.
func inherits(p *crawl.Proxy, inst provider.Instance) bool {
	return p != nil && inst.Name == provider.InstanceName(inst.Owner.UID) && (p.Status.InstanceUID == inst.Owner.UID ||
		slices.ContainsFunc(p.Status.Instances, func(r crawl.InstanceRecord) bool { return r.Name == inst.Name && r.Place == inst.Place }))
}

func ownerKey(inst provider.Instance) client.ObjectKey {
	return client.ObjectKey{Namespace: inst.Owner.Namespace, Name: inst.Owner.Name}
}

// suspects returns the suspected orphans. An orphan is deleted only after two consecutive sweeps have suspected
// it. killBudget is the maximum number of such confirmed orphans that this sweep may delete.
func (p *Provider) suspects(v view) (suspects []wire.Suspect, killBudget int) {
	if p.Orphans.Mode == Off {
		return nil, 0
	}
	all := wire.BoundSuspects(v.unowned(p.Orphans))
	if p.Orphans.Mode == Delete {
		return all, p.Orphans.KillBudget
	}
	if len(all) > 0 {
		p.Log.Warn("found orphaned instances; not deleting them in report mode", "provider", p.Name, "count", len(all), "first", all[0].Name, "place", all[0].Place, "uid", all[0].UID)
	}
	return all, 0
}
