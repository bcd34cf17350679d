package lease

import (
	"math"
	"slices"
	"time"

	"example.com/fairlead/internal/pkg/access"
	"example.com/fairlead/internal/proxies/reservation"
)

const (
	// While a target refuses, direct leases wait for pauseMargin beyond the gateway's next test. They are then
	// pausedInterval apart.
	pauseMargin    = time.Second
	pausedInterval = 8 * time.Second
	// After a gateway's last report, the rate grows by 2^((t/growthTime)²), for at most recoveryTime.
	growthTime   = 90 * time.Second
	recoveryTime = 4 * time.Minute
	maxSlowdowns = 4096
	// maxSlowedPools bounds the slowdowns of one host.
	maxSlowedPools = 256
	// followFor is how long a found pace lasts without being repeated.
	followFor = 5 * time.Second
)

// slowdown makes the direct leases of a host follow the pace that a gateway has found; gateways pace themselves. It
// covers the proxies of one namespace, so that a team cannot slow down another team's crawl. It is not journaled,
// because the gateway repeats its finding.
type slowdown struct {
	host, namespace string
	// The slowdown covers only the proxies of pool, unless allPools is set.
	pool     string
	allPools bool
	pace     reservation.Pace
	// asked is reservation.FoundPace.Asked.
	asked time.Duration
	// perMinute is the rate that a gateway last reported, and since is when it did.
	perMinute float64
	since     instant
	turn      spacing
	end       slowdownEnd
}

type slowdownEnd struct {
	alarm    alarm
	slowdown *slowdown
}

// Slowdowns returns the current slowdowns of a host, by the namespace of the proxies. Of a namespace's pools, it
// returns the one whose next turn is last.
func (e *Engine) Slowdowns(host string) map[string]reservation.Slowdown {
	e.mu.Lock()
	defer e.unlock()
	now := e.fireDueAlarms()

	all := map[string]reservation.Slowdown{}
	for _, s := range e.slowdowns[host] {
		next := e.wallTime(max(now, s.turn.next))
		if next.Before(all[s.namespace].Next) {
			continue
		}

		all[s.namespace] = reservation.Slowdown{
			Pace: s.pace, PerMinute: float64(time.Minute) / float64(s.interval(now)), Next: next,
		}
	}

	return all
}

// follow makes the direct leases of a host take the pace that a gateway has found, for as long as it repeats that. A wait
// that the site has asked for lasts to its end, unless a gateway reports another pace.
func (e *Engine) follow(found reservation.FoundPace, now instant) {
	i := slices.IndexFunc(e.slowdowns[found.Host], func(s *slowdown) bool { return s.namespace == found.Namespace && s.pool == found.Pool })

	var s *slowdown

	switch {
	case found.Pace == reservation.FullSpeed:
		if i >= 0 && e.slowdowns[found.Host][i].isPause() {
			e.endSlowdown(e.slowdowns[found.Host][i], now)
		}
	case i >= 0:
		s = e.slowdowns[found.Host][i]
	case len(e.slowdowns) < maxSlowdowns && len(e.slowdowns[found.Host]) < maxSlowedPools:
		s = e.newSlowdown(found.Host, found.Namespace)
		s.pool = found.Pool
		e.assignSites(now)
	}

	if s == nil {
		return
	}

	s.asked = found.Asked
	s.allPools = found.AllPools
	s.perMinute = found.PerMinute
	s.pace = found.Pace
	s.since = now
	s.turn.next = min(s.turn.next, now+s.interval(now))

	// Only the gateway's own requests test a site that refuses.
	wait := max(found.Next, found.Asked)
	if found.Pace == reservation.Refusing {
		s.turn.next = now + wait + pauseMargin
	}

	e.schedule(&s.turn.alarm, max(s.turn.next, now))
	e.schedule(&s.end.alarm, now+wait+followFor)
}

func (e *Engine) newSlowdown(host, namespace string) *slowdown {
	s := &slowdown{host: host, namespace: namespace}
	s.turn.alarm.handler = s
	s.end.alarm.handler = &s.end
	s.end.slowdown = s
	e.slowdowns[host] = append(e.slowdowns[host], s)

	return s
}

// slowdownFor returns the slowdown that covers a request to host through p, or nil. One for all pools takes precedence.
func (e *Engine) slowdownFor(host string, p *proxy, fromGateway bool) (covering *slowdown) {
	if fromGateway {
		return nil
	}

	for _, s := range e.slowdowns[host] {
		if precedes := covering == nil || s.allPools; precedes && s.covers(p) {
			covering = s
		}
	}

	return covering
}

func (s *slowdown) covers(p *proxy) bool {
	return access.NamespaceOf(p.Key) == s.namespace && s.coversPool(p.Attributes["pool"])
}

func (s *slowdown) coversPool(name string) bool { return s.allPools || s.pool == name }

func (s *slowdown) isPause() bool { return s.pace == reservation.Refusing }

func (s *slowdown) spend(e *Engine, now instant) { s.turn.take(e, s.interval(now), now) }

func (s *slowdown) interval(now instant) time.Duration {
	if s.pace == reservation.Refusing {
		return pausedInterval
	}
	age := min(now-s.since, recoveryTime).Seconds() / growthTime.Seconds()

	return max(1, interval(s.perMinute*math.Exp2(age*age)))
}

// delay returns the time until the next turn. s may be nil.
func (s *slowdown) delay(now instant) time.Duration {
	if s == nil || !s.turn.pending() {
		return 0
	}
	return max(1, s.turn.next-now)
}

// fire runs when the next turn is due.
func (s *slowdown) fire(e *Engine, now instant) {
	name, _ := e.limitsFor(s.host)
	if site := e.sites[name]; site != nil {
		site.wake(now)
	}
}

func (end *slowdownEnd) fire(e *Engine, now instant) { e.endSlowdown(end.slowdown, now) }

func (e *Engine) endSlowdown(s *slowdown, now instant) {
	e.unschedule(&s.turn.alarm)
	e.unschedule(&s.end.alarm)

	e.slowdowns[s.host] = slices.DeleteFunc(e.slowdowns[s.host], func(o *slowdown) bool { return o == s })
	if len(e.slowdowns[s.host]) == 0 {
		delete(e.slowdowns, s.host)
	}
	s.fire(e, now)
}
