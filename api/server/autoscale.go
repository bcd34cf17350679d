package server

import (
	"cmp"
	"context"
	"slices"
	"time"

	"golang.org/x/time/rate"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/api/server/internal/poolapi"
	"example.com/fairlead/internal/proxies/lease"
)

// +kubebuilder:rbac:groups=crawl.example.com,resources=proxypools/scale,verbs=update

const (
	autoscaleInterval = 500 * time.Millisecond
	defaultIdleAfter  = 10 * time.Minute
	// rateChecks is how many checks in a row must find requests that wait for a rate. A rate that suffices also makes
	// a burst of requests wait for a moment.
	rateChecks = 4
	// staleChecks is how long a gateway's finding can predate the members that were added for it.
	staleChecks = 20
)

// Autoscale sets spec.replicas of the pools that have spec.autoscale, until ctx is canceled. Only the leading API
// replica scales pools; on the others, s.Elector.Engine returns an error. The loop runs in the API rather than in a
// workflow, because Temporal Cloud would bill every poll.
func (a *API) Autoscale(ctx context.Context, c client.SubResourceClientConstructor) {
	s, history, warning := a.server, map[types.UID]sizeHistory{}, rate.Sometimes{Interval: time.Minute}
	limitedChecks := map[types.UID]int{}

	wait.UntilWithContext(ctx, func(ctx context.Context) {
		before := history
		autoscaled := s.fleet.pools.takeAutoscaled(s.fleet.lostNamespaces())
		history = map[types.UID]sizeHistory{}
		limitedBefore := limitedChecks
		limitedChecks = map[types.UID]int{}

		e, err := s.Elector.Engine()
		if err != nil || len(autoscaled) == 0 {
			return
		}
		cooldowns, err := e.ActiveCooldowns(ctx)
		if err != nil {
			return
		}
		usage, now := map[string]map[string]lease.Usage{}, s.Clock.Now()
		for _, known := range autoscaled {
			pool := known.object
			if usage[pool.Namespace] == nil {
				usage[pool.Namespace] = e.UsageBy(pool.Namespace, poolAttribute)
			}

			demand := usage[pool.Namespace][pool.Name]
			if demand.RateLimited || s.pace.LimitsAddresses(pool.Namespace, pool.Name) {
				limitedChecks[pool.UID] = limitedBefore[pool.UID] + 1
			}

			demand.RateLimited = limitedChecks[pool.UID] >= rateChecks

			size := desiredSize(pool, demand, len(known.requested) > 0, s.coolingMembers(known, cooldowns))
			history[pool.UID], size = before[pool.UID].observe(pool, size, now)

			if demand.RateLimited && size > pool.Size() {
				limitedChecks[pool.UID] = -staleChecks
			}

			if r := pool.Spec.Replicas; r != nil && *r == size {
				continue
			}
			if err := poolapi.Scale(ctx, c, pool, size); err == nil {
				s.Log.Info("scaled a pool", "pool", client.ObjectKeyFromObject(pool).String(), "from", pool.Size(), "to", size)
			} else if !apierrors.IsConflict(err) && ctx.Err() == nil {
				warning.Do(func() {
					s.Log.Warn("cannot scale a pool; retrying", "pool", client.ObjectKeyFromObject(pool).String(), "error", err)
				})
			}
		}
	}, autoscaleInterval)
}

// desiredSize returns the number of proxies that the pool needs for the current demand, up to spec.autoscale.max.
// `requested` is true if a lease request has matched the pool since the last check. The demand then counts as at
// least one lease. An empty pool thus scales up even if the request failed at once instead of waiting for a proxy.
// `cooling` members do not count as capacity.
func desiredSize(pool *crawl.ProxyPool, u lease.Usage, requested bool, cooling int) int32 {
	// The engine counts a waiting request for the pool that it names, even if the pool lacks its other attributes.
	if pool.Size() == 0 && !requested {
		u.Waiting = 0
	}

	leases, perMember := max(u.Active, u.Used)+u.Waiting, int(cmp.Or(pool.Spec.Template.Spec.MaxLeases, defaultMaxLeases))
	if requested {
		leases = max(leases, 1)
	}

	limits := pool.Spec.Autoscale
	size := (leases+perMember-1)/perMember + cooling

	if size > 0 {
		size = max(size, int(limits.WakeTo))
	}

	// A crawler sends its next request only after a response, so the queue does not show the rate that it wants.
	// Only Ready members are doubled, so that the pool does not grow further while the new ones boot.
	if limits.WakeTo > 0 && u.RateLimited {
		size = max(size, 2*int(pool.Status.ReadyReplicas))
	}

	return int32(min(size, int(limits.Max))) // #nosec G115 -- at most Max
}

// coolingMembers returns the most members of a pool that cool down for any one of the requested targets.
func (s *server) coolingMembers(pool knownPool, cooldowns map[string][]lease.Cooldown) (most int) {
	if len(pool.requested) == 0 {
		return 0
	}
	byTarget := map[string]int{}
	for uid, all := range cooldowns {
		p := s.fleet.Get(uid)
		if p == nil || p.Namespace != pool.object.Namespace || p.Spec.Attributes[poolAttribute] != pool.object.Name {
			continue
		}
		if slices.ContainsFunc(all, func(c lease.Cooldown) bool { return c.Target == lease.AllTargets }) {
			byTarget[lease.AllTargets]++
			continue
		}
		for _, c := range all {
			byTarget[c.Target]++
		}
	}
	for target := range pool.requested {
		most = max(most, byTarget[target]+byTarget[lease.AllTargets])
	}
	return most
}

// sizeHistory records when each size was last needed. It is nil for a pool that has not been observed.
type sizeHistory map[int32]time.Time

// observe records that size is needed now. It returns the updated history and the size to scale to: the largest
// size needed within idleAfter, clamped to the pool's min and max. On the first observation the pool's current
// size also counts as needed, so that an API restart does not cause an early scale-down.
func (h sizeHistory) observe(pool *crawl.ProxyPool, size int32, now time.Time) (sizeHistory, int32) {
	if h == nil {
		h = sizeHistory{pool.Size(): now}
	}
	h[size] = now
	limits := pool.Spec.Autoscale
	for earlier, at := range h {
		if now.Sub(at) >= crawl.DurationOr(limits.IdleAfter, defaultIdleAfter) {
			delete(h, earlier)
		} else {
			size = max(size, earlier)
		}
	}
	return h, min(max(size, limits.Min), limits.Max)
}
