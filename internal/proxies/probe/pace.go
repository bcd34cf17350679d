package probe

import (
	"slices"
	"time"
)

const (
	// The pacer normally leaves a gap between two probes of the same host. An urgent probe may skip that gap if
	// fewer than urgentProbes probes of the host are running and no 429 response has widened the gap. If the host
	// answers quickly, urgent probes therefore hardly wait.
	//
	// A probe is urgent in three cases:
	//   - It was requested, for example because a client reported the proxy as unreachable.
	//   - An earlier probe of the proxy was requested, and neither that probe nor a later one has succeeded.
	//   - It is the first probe of a proxy whose health is unknown.
	urgentProbes = 4
	// maxGap limits the gap that the pacer enforces between two probes of a host, before any slowdown.
	maxGap = time.Second
	// A 429 doubles the gap between probes, up to maxSlowdown times the normal gap. Every other result shrinks the
	// gap by the factor `speedup`, until the gap is normal again.
	maxSlowdown = 16
	speedup     = 0.98
)

// pacer spaces out the probes of External proxies that share a host. Such proxies usually belong to one vendor
// account, and vendors limit the total connections of an account, whichever login or port they use. The caller
// holds the engine's lock.
type pacer struct {
	members, running int
	// urgent and routine are the queues of proxies that are due for a probe. Each is served from the front.
	urgent, routine []*state
	// nextAt is when the pace allows the next probe.
	nextAt time.Time
	// slowdown multiplies the gap between probes. slowedAt is when it last grew.
	slowdown float64
	slowedAt time.Time
}

func (p *pacer) enqueue(s *state) {
	switch first := s.lastProbe.IsZero() && !s.health.known; {
	case s.requested, s.confirming, first && !s.target.Bulk:
		p.urgent = slices.Insert(p.urgent, 0, s)
	case first:
		p.urgent = append(p.urgent, s)
	default:
		p.routine = append(p.routine, s)
	}
}

// next dequeues a proxy whose probe may start now, or returns nil. The parameter tick is the time between calls.
// If probes are behind schedule, the pacer shortens the following gaps to catch up, by at most one tick in total.
func (p *pacer) next(now time.Time, tick time.Duration) *state {
	queue := &p.routine
	switch onPace := !now.Before(p.nextAt); {
	case len(p.urgent) > 0 && (onPace || p.slowdown == 1 && p.running < urgentProbes):
		queue = &p.urgent
	case len(p.routine) == 0 || !onPace:
		return nil
	}
	s := (*queue)[0]
	*queue = (*queue)[1:]
	gap := p.gap(s.target.Check.Interval)
	// Each probe moves nextAt one gap later, even an urgent probe that starts early. The upper limit keeps a burst
	// of urgent probes from moving nextAt more than urgentProbes gaps into the future.
	backlog := min(max(p.nextAt.Sub(now), -tick)+gap, urgentProbes*gap)
	p.nextAt = now.Add(backlog)
	p.running++
	return s
}

// gap returns the time to leave between two probes of the host. It is chosen so that probing every proxy on the
// host takes half the probe interval, where an interval above DefaultInterval counts as DefaultInterval. The
// result is capped at maxGap and then multiplied by slowdown.
func (p *pacer) gap(interval time.Duration) time.Duration {
	gap := min(min(interval, DefaultInterval)/time.Duration(2*max(p.members, 1)), maxGap)
	return time.Duration(float64(gap) * p.slowdown)
}

// finished adapts the pace to a result. It must be called before the result is recorded in s.
func (p *pacer) finished(s *state, r Result, now time.Time) {
	p.running--
	switch {
	case !r.Throttled:
		p.slowdown = max(1, p.slowdown*speedup)
	case s.throttled:
		// This proxy's previous probe got a 429 too. Leave the pace unchanged, so that one login that is over its
		// limit does not keep slowing down the other proxies.
	case !s.lastProbe.Before(p.slowedAt):
		// Only a probe that started after the last slowdown shows that the current pace is still too fast.
		p.slowdown, p.slowedAt = min(2*p.slowdown, maxSlowdown), now
	}
}
