package lease

import (
	"math"
	"slices"
	"time"

	"example.com/fairlead/internal/pkg/reservation"
	"example.com/fairlead/internal/pkg/team"
)

const (
	// While a target refuses, one request at a time tests whether it still does. The pause between them doubles.
	minBackoff = time.Second
	maxBackoff = 8 * time.Second
	// A target that accepts requests again gets resumeShare of the rate that it has accepted so far. The rate then
	// grows by 2^((t/growthTime)²): it stays near the known rate for a minute, and reaches 110 times that rate when
	// the slowdown ends after recoveryTime.
	resumeShare  = 0.8
	growthTime   = 90 * time.Second
	recoveryTime = 4 * time.Minute
	// forgetRefusal ends a slowdown whose test requests get no verdict, for example because they are opaque tunnels.
	forgetRefusal = 30 * time.Second
	// recentBan is how old a ban may be for a slowdown to explain it.
	recentBan    = 10 * time.Second
	maxSlowdowns = 4096
	// maxSlowedPools bounds the slowdowns of one host.
	maxSlowedPools = 256
	// followFor is how long a found pace lasts without being repeated.
	followFor = 5 * time.Second
)

// slowdown paces the grants for a host that refused several addresses. It covers the proxies of one namespace, so
// that a team cannot slow down another team's crawl. It is not journaled: a target that still refuses after a restart
// causes a new one.
//
// A current gateway paces itself, and its slowdown only makes direct leases follow (see Engine.follow). A gateway of
// release 0.6.0 sends observations instead, and relies on the slowdown to find the pace.
type slowdown struct {
	host, namespace string
	// found is true if a gateway has found the pace. The slowdown then covers only the proxies of pool, unless allPools is set.
	found, allPools bool
	pool            string
	pace            reservation.Pace
	// asked is reservation.FoundPace.Asked.
	asked time.Duration
	// since is when the current pace began, and pausedUntil the end of the target's Retry-After.
	since, pausedUntil instant
	backoff            time.Duration
	// grants counts the requests since countedFrom, which is before the latest refusals. With the time until the
	// target accepts requests again, they give the rate that it can sustain.
	grants      int
	countedFrom instant
	// perMinute is the rate at which the recovery began. minPerMinute is the lowest such rate, for a target that
	// refused before it had served enough to measure. It halves whenever the target refuses again.
	perMinute, minPerMinute float64
	turn                    spacing
	end                     slowdownEnd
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
	now, all := e.fireDueAlarms(), map[string]reservation.Slowdown{}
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
	i := slices.IndexFunc(e.slowdowns[found.Host], func(s *slowdown) bool { return s.namespace == found.Namespace && (!s.found || s.pool == found.Pool) })

	var s *slowdown

	switch {
	case found.Pace == reservation.FullSpeed:
		if i >= 0 && e.slowdowns[found.Host][i].isFoundPause() {
			e.endSlowdown(e.slowdowns[found.Host][i], now)
		}
	case i >= 0:
		s = e.slowdowns[found.Host][i]
	case len(e.slowdowns) < maxSlowdowns && len(e.slowdowns[found.Host]) < maxSlowedPools:
		s = e.newSlowdown(found.Host, found.Namespace)
		s.found = true
		s.pool = found.Pool
		e.assignSites(now)
	}

	if s == nil || !s.found {
		return
	}

	s.asked = found.Asked
	s.allPools = found.AllPools
	s.backoff = maxBackoff
	s.perMinute = found.PerMinute
	s.setPace(e, found.Pace, now)
	s.turn.next = min(s.turn.next, now+s.interval(now))

	// Only the gateway's own requests test a site that refuses.
	wait := max(found.Next, found.Asked)
	if found.Pace == reservation.Refusing {
		s.turn.next = now + wait + minBackoff
	}

	e.schedule(&s.turn.alarm, max(s.turn.next, now))
	e.schedule(&s.end.alarm, now+wait+followFor)
}

func (e *Engine) newSlowdown(host, namespace string) *slowdown {
	s := &slowdown{host: host, namespace: namespace, minPerMinute: 120}
	s.turn.alarm.handler = s
	s.end.alarm.handler = &s.end
	s.end.slowdown = s
	e.slowdowns[host] = append(e.slowdowns[host], s)

	return s
}

// observe applies a gateway's observation of a response on the lease r.
func (e *Engine) observe(r *record, o reservation.Observation, now instant) {
	p := e.fleet.proxies[r.proxy.UID]
	if p == nil {
		return
	}
	s := e.slowdownOf(o.Target, p)

	refusing := s != nil && !s.found && s.pace == reservation.Refusing
	switch {
	case refusing && o.Refused:
		if r.granted > s.since {
			s.backoff = min(2*s.backoff, maxBackoff)
		}
		s.pause(e, o.RetryAfter(), now)
	case refusing && r.granted > s.since:
		s.resume(e, now)
	case o.Refused && o.SlowDown:
		e.slowDown(p, o, now)
	}
}

func (e *Engine) slowDown(p *proxy, o reservation.Observation, now instant) {
	s := e.slowdownOf(o.Target, p)
	if s == nil {
		if len(e.slowdowns) >= maxSlowdowns {
			return
		}
		s = e.newSlowdown(o.Target, team.NamespaceOf(p.Key))
		s.found = true
	}

	if s.found {
		s.found = false
		s.pool = ""
		s.grants = o.Served
		s.countedFrom = now - o.ServedWithin()
	}
	s.backoff, s.minPerMinute = minBackoff, max(s.minPerMinute/2, float64(time.Minute)/float64(maxBackoff))
	s.setPace(e, reservation.Refusing, now)
	s.pause(e, o.RetryAfter(), now)
	e.assignSites(now)
	e.liftCooldowns(s, o, now)
}

// liftCooldowns ends the cooldowns that s replaces, so that the recovery can spread its requests over all addresses.
// Those are the rate limits of unknown length, and the bans that were just inferred from a 403. Addresses reach a rate
// limit one after another, so the first 403s look like bans: another address is still served.
func (e *Engine) liftCooldowns(s *slowdown, o reservation.Observation, now instant) {
	t := e.targets[s.host]
	if t == nil || o.RetryAfter() > 0 {
		return
	}
	for _, c := range t.deadlines.Items() {
		inferredBan := o.Forbidden && c.strikes == 1 && now-c.since < recentBan
		if s.covers(c.proxy) && (inferredBan || c.guessed && c.strikes == 0) {
			e.clearCooldown(c.proxy, c)
			e.serveWaiters(c.proxy, now)
		}
	}
}

// slowdownOf returns the slowdown that covers requests to host through p, or nil. That of a whole namespace takes
// precedence.
func (e *Engine) slowdownOf(host string, p *proxy) (covering *slowdown) {
	for _, s := range e.slowdowns[host] {
		if precedes := covering == nil || !s.found || (s.allPools && covering.found); precedes && s.covers(p) {
			covering = s
		}
	}

	return covering
}

// slowdownFor is like slowdownOf, but returns nil for a gateway's request if the gateways pace themselves.
func (e *Engine) slowdownFor(host string, p *proxy, fromGateway bool) *slowdown {
	if s := e.slowdownOf(host, p); s != nil && (!s.found || !fromGateway) {
		return s
	}

	return nil
}

func (s *slowdown) covers(p *proxy) bool {
	return team.NamespaceOf(p.Key) == s.namespace && s.coversPool(p.Attributes["pool"])
}

func (s *slowdown) coversPool(name string) bool { return !s.found || s.allPools || s.pool == name }

func (s *slowdown) isPause() bool { return s.pace == reservation.Refusing }

func (s *slowdown) isFoundPause() bool { return s.found && s.isPause() }

func (s *slowdown) setPace(e *Engine, pace reservation.Pace, now instant) {
	s.pace, s.since = pace, now
	e.feed.recordSlowdown(s)
}

func (s *slowdown) pause(e *Engine, retryAfter time.Duration, now instant) {
	s.pausedUntil = max(s.pausedUntil, now+retryAfter)
	s.turn.next = max(s.pausedUntil, now+s.backoff)
	e.schedule(&s.turn.alarm, s.turn.next)
	e.schedule(&s.end.alarm, s.turn.next+forgetRefusal)
}

func (s *slowdown) resume(e *Engine, now instant) {
	sustained := float64(s.grants) / (now - s.countedFrom).Minutes()
	lowest := s.minPerMinute
	// A long pause after a short recovery is for the earlier requests too, so that recovery's rate is misleadingly low.
	if s.backoff > minBackoff {
		lowest = max(lowest, resumeShare*s.perMinute)
	}
	s.perMinute = max(resumeShare*sustained, lowest)
	s.grants, s.countedFrom = 0, now
	s.setPace(e, reservation.Recovering, now)
	s.turn.next = max(s.pausedUntil, now+s.interval(now))
	e.schedule(&s.turn.alarm, s.turn.next)
	e.schedule(&s.end.alarm, s.turn.next+recoveryTime)
}

func (s *slowdown) spend(e *Engine, now instant) {
	if s.pace == reservation.Recovering {
		s.grants++
	}
	s.turn.take(e, s.interval(now), now)
}

func (s *slowdown) interval(now instant) time.Duration {
	if s.pace == reservation.Refusing {
		return s.backoff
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
	s.setPace(e, reservation.FullSpeed, now)
	s.fire(e, now)
}
