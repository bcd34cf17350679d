package sweep

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/fnv"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"

	"example.com/fairlead/activities/provider"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/internal/proxies/ref"
	"example.com/fairlead/internal/proxies/replace"
	"example.com/fairlead/temporal/wire"
)

const (
	// ageJitter is the largest fraction of maxAge by which an instance expires early, so that instances created
	// together do not expire together.
	ageJitter = 0.1
	// maxReplacingFraction is the share of a provider's Proxies that may be replaced at once. The resulting
	// limit is rounded down, but is at least one.
	maxReplacingFraction = 0.1
)

// expired returns the Proxies whose instance is past maxAge: first those nearest the end of a billing period, if
// there is one, and then the most overdue. It returns only as many as may start a replacement now (the replacement
// budget).
func (v view) expired() []*crawl.Proxy {
	type due struct {
		proxy  *crawl.Proxy
		since  time.Time
		unused time.Duration
	}
	var all []due
	budget, instances := v.replacementBudget(), v.instances()
	for _, p := range v.managed() {
		if since := v.expiresAt(p, instances); !since.IsZero() && !since.After(v.now) {
			entry := v.current(p)
			age := v.now.Sub(instances[provider.ID{Place: entry.Place, Name: entry.Name}].CreatedAt)
			all = append(all, due{p, since, v.billing.Unused(age, 0)})
		}
	}
	slices.SortFunc(all, func(a, b due) int {
		return cmp.Or(cmp.Compare(a.unused, b.unused), a.since.Compare(b.since), cmp.Compare(a.proxy.UID, b.proxy.UID))
	})
	var selected []*crawl.Proxy
	for _, d := range all[:min(len(all), budget)] {
		selected = append(selected, d.proxy)
	}
	return selected
}

// expiresAt returns when p's instance expires, or zero if it is not eligible for replacement by age.
func (v view) expiresAt(p *crawl.Proxy, instances map[provider.ID]*provider.Instance) time.Time {
	r, entry := p.Spec.Replacement, v.current(p)
	if r == nil || r.MaxAge == nil || entry == nil || p.Retired() || p.Expired() || !steady(p, wire.ReasonCreated, wire.ReasonSameAddress) || p.ReplacePending() || p.Annotations[crawl.AnnotationReplace] == maxAgeRequest(entry) {
		return time.Time{}
	}
	inst := instances[provider.ID{Place: entry.Place, Name: entry.Name}]
	if inst == nil || inst.Incarnation != entry.Incarnation || inst.CreatedAt.IsZero() {
		return time.Time{}
	}
	early := time.Duration(float64(r.MaxAge.Duration) * ageJitter * jitterFraction(string(p.UID), entry.Incarnation))
	return inst.CreatedAt.Add(v.billing.ExpiryAge(r.MaxAge.Duration-early, r.MaxAge.Duration, p.DrainTimeout()))
}

// replacementBudget returns how many more replacements may start now.
func (v view) replacementBudget() int {
	total, busy := 0, 0

	// A member that awaits its successor and that successor are one replacement.
	awaiting := map[types.NamespacedName]int{}

	for _, p := range v.managed() {
		if !p.DeletionTimestamp.IsZero() {
			continue
		}

		total++

		switch {
		case awaitsSuccessor(p):
			awaiting[poolOf(p)]++
		case !settled(p):
			busy++

			if !p.Retired() {
				awaiting[poolOf(p)]--
			}
		}
	}

	for _, n := range awaiting {
		busy += max(n, 0)
	}

	return max(0, max(1, int(float64(total)*maxReplacingFraction))-busy)
}

// settled reports whether p has no provisioning or replacement pending or in progress. A paused Proxy is never
// replaced, so it is settled. Every unsettled Proxy counts against the replacement budget.
//
// A Proxy whose replacement failed stays unsettled, so it keeps using up the budget. Otherwise, during an outage
// in which no instance can be created, the sweep would replace one batch after another until the whole fleet was
// down.
func settled(p *crawl.Proxy) bool {
	switch {
	case p.Retired():
		return !p.Expired()
	case p.Paused():
		return true
	case p.ReplacePending():
		return false
	case p.Status.Phase == crawl.PhaseUnhealthy:
		// The Proxy is unsettled only if its last replacement was for maxAge. That replacement is assumed to have
		// failed.
		return !strings.HasPrefix(p.Status.ObservedReplace, wire.MaxAgePrefix)
	}
	return p.Status.Phase == crawl.PhaseReady
}

func maxAgeRequest(entry *crawl.InstanceRecord) string {
	return wire.MaxAgePrefix + strconv.FormatInt(entry.Incarnation, 10)
}

// jitterFraction returns a number from 0 to 1 that is stable for one instance.
func jitterFraction(uid string, incarnation int64) float64 {
	h := fnv.New64a()
	_, _ = fmt.Fprintf(h, "%s/%d", uid, incarnation) // Writing to a hash cannot fail.
	return float64(h.Sum64()) / math.MaxUint64
}

// replaceExpired requests the replacement of the expired Proxies, and returns how many it requested. The members that
// await a successor are checked again, in case it cannot start.
func (p *Provider) replaceExpired(ctx context.Context, v view) (done int, err error) {
	var problems []error

	awaiting := slices.DeleteFunc(v.managed(), func(proxy *crawl.Proxy) bool { return !awaitsSuccessor(proxy) || v.current(proxy) == nil })

	for _, proxy := range append(awaiting, v.expired()...) {
		entry := v.current(proxy)

		surges, err := p.startsSuccessorFirst(ctx, v, proxy)

		switch {
		case err != nil:
		case !surges:
			err = replace.Write(ctx, p.Live, proxy.DeepCopy(), maxAgeRequest(entry))
		case proxy.Expired():
			continue
		default:
			err = p.markExpired(ctx, proxy, entry)
		}

		switch {
		case apierrors.IsConflict(err), apierrors.IsNotFound(err): // The Proxy changed or is gone. The next sweep decides again.
		case err != nil:
			problems = append(problems, fmt.Errorf("request replacement of expired Proxy %s: %w", ref.Of(proxy), err))
		default:
			done++
			p.Log.Info("requested replacement of an instance older than replacement.maxAge", "provider", p.Name, "proxy", ref.Of(proxy).String(), "incarnation", entry.Incarnation)
		}
	}
	return done, errors.Join(problems...)
}
