package sweep

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"example.com/fairlead/activities/provider"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/internal/pkg/kube/unreadable"
	"example.com/fairlead/internal/proxies/providertype"
)

// view is a snapshot of a provider's instances and of all Proxies. A sweep makes its decisions from one view.
type view struct {
	provider string
	listing  provider.Listing
	targets  []provider.TargetStatus
	proxies  []crawl.Proxy
	now      time.Time
	billing  providertype.BillingPeriod
	// lost has the watched namespaces whose Proxies are unknown.
	lost []string
	// isConfigured reports whether the provider's current settings allow p to run in the given place, such as a
	// zone or host. The listing does not cover places that were removed from the settings, so an instance there
	// may exist without being listed.
	isConfigured func(p *crawl.Proxy, place string) bool
}

// managed returns the readable Proxies that should have an instance on this provider.
func (v view) managed() []*crawl.Proxy {
	var own []*crawl.Proxy
	for i := range v.proxies {
		if p := &v.proxies[i]; p.Spec.Mode == crawl.ModeManaged && p.Spec.Provider == v.provider && !unreadable.Is(p) {
			own = append(own, p)
		}
	}
	return own
}

// steady reports whether p is Ready or Unhealthy, is neither paused nor being deleted, and has one of the given
// reasons on its Provisioned condition. The sweep checks only steady Proxies for drift and age, and leaves the
// others to their workflows.
func steady(p *crawl.Proxy, reasons ...string) bool {
	provisioned := p.Status.Condition(crawl.ConditionProvisioned)
	switch p.Status.Phase {
	case crawl.PhaseReady, crawl.PhaseUnhealthy:
		return p.DeletionTimestamp.IsZero() && !p.Paused() && provisioned != nil && slices.Contains(reasons, provisioned.Reason)
	}
	return false
}

// current returns the record of p's current instance, or nil if it has none on this provider.
func (v view) current(p *crawl.Proxy) *crawl.InstanceRecord {
	if c := p.Status.Current(); c != nil && c.Provider == v.provider {
		return c
	}
	return nil
}

// instances indexes the listing by instance ID.
func (v view) instances() map[provider.ID]*provider.Instance {
	found := make(map[provider.ID]*provider.Instance, len(v.listing.Instances))
	for i := range v.listing.Instances {
		found[v.listing.Instances[i].ID] = &v.listing.Instances[i]
	}
	return found
}

// incompleteError describes the targets (components of the backend, such as hosts) whose instances could not be
// listed. It returns nil if there are none.
func (v view) incompleteError() error {
	var all []error
	for _, target := range slices.Sorted(maps.Keys(v.listing.Incomplete)) {
		all = append(all, fmt.Errorf("target %s was not listed: %s", target, v.listing.Incomplete[target]))
	}
	return errors.Join(all...)
}

// maybeUnlisted returns a function that reports whether a place may hold instances that are missing from the
// listing.
//
// Listing.Incomplete names the targets that failed to list. A target can be a single place, such as a host, or the
// whole backend. To be safe, a failed target affects every place, unless it is known to be somewhere else:
//   - If an instance has the target's name as its place, the target is that one place and affects no other.
//   - If v.targets has separate entries for the failed target and for a place, that place is not affected.
func (v view) maybeUnlisted() func(place string) bool {
	if len(v.listing.Incomplete) == 0 {
		return func(string) bool { return false }
	}
	places, targets := v.places(), map[string]bool{}
	for _, t := range v.targets {
		targets[cmp.Or(t.Place, t.Name)] = true
	}
	return func(place string) bool {
		for unlisted := range v.listing.Incomplete {
			elsewhere := places[unlisted] || targets[place] && targets[unlisted]
			if unlisted == place || !elsewhere {
				return true
			}
		}
		return false
	}
}

// places returns the places of all listed and all recorded instances.
func (v view) places() map[string]bool {
	places := map[string]bool{}
	for i := range v.listing.Instances {
		places[v.listing.Instances[i].Place] = true
	}
	for _, p := range v.managed() {
		for _, e := range p.Status.Instances {
			if e.Provider == v.provider {
				places[e.Place] = true
			}
		}
	}
	return places
}
