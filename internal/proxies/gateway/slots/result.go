package slots

import (
	"math"
	"slices"
	"time"
)

const (
	// suspectFor is how long a proxy is a last resort for a host: the gateway prefers any other proxy for that
	// host. The period starts when a request to the host has failed on this proxy and then succeeded on another.
	suspectFor = 30 * time.Second
	// maxStrikes is how many such failures in a row make a proxy a last resort for all hosts.
	maxStrikes = 3
	// sessionTimeouts is how many requests in a row must time out on a session's proxy before another is tried. One slow
	// page must not sign a crawler out.
	sessionTimeouts = 2
	// A proxy's row of errors is its own once chance would produce it less often than maxChance. The host's share of errors
	// is averaged over about errorWindow responses.
	maxChance   = 0.001
	errorWindow = 32
	// The time for which a proxy is avoided doubles up to maxDoublings times, because each trial costs a page.
	maxDoublings = 3
)

// Result is how a request ended. The zero value says nothing about the proxy, as when the client has hung up.
type Result struct {
	Host string
	// Answered means that the target's whole response arrived. Took is then the request's duration, or 0 if that
	// cannot be compared with others.
	Answered bool
	Took     time.Duration
	// Failed means that the response did not arrive, or broke off, and that no other proxy could be tried.
	Failed bool
	// TimedOut means that the failure was a silence, or a tunnel without any response.
	TimedOut bool
	// Complete means that a whole response of the target arrived, even if it was a refusal. Answered implies that.
	Complete bool
	// Error means that the response had an error status. ClientError means that the request may explain it, because the
	// site has not just served a like one.
	Error, ClientError bool
}

// Blame records that host has responded on the slot s, after the same request failed on the suspects. Their proxies
// become a last resort for that host. They are not reported to the API: withdrawing a proxy is left to the prober.
func (b *Broker) Blame(suspects []*Slot, host string, s *Slot) {
	if len(suspects) == 0 {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, suspect := range suspects {
		if suspect.proxy != s.proxy {
			b.fleet.strike(suspect.proxy, host, b.clock.Now())
		}
	}
}

// Excuse ends the row of timeouts of the proxy with this UID for a host, so that its sessions use it again.
func (b *Broker) Excuse(uid, host string) {
	b.mu.Lock()
	defer b.mu.Unlock()

	if p := b.fleet.proxies[uid]; p != nil {
		b.fleet.clearTimeouts(p, host)
	}
}

// FailingProxy returns the UID of the proxy of r's session if that keeps timing out for r.Host, and "" otherwise.
func (b *Broker) FailingProxy(r Request) string {
	b.mu.Lock()
	defer b.mu.Unlock()
	a := b.accounts[r.Token]
	if a == nil {
		return ""
	}
	bound, _ := b.sessions.bindings.Get(bindingKey{a, a.confine(r.Selection).key, r.Session, r.Host})
	if bound == nil {
		return ""
	}

	if avoided, _ := b.fleet.avoided.Get(avoidKey{bound.proxy, r.Host}); avoided.timeouts < sessionTimeouts {
		return ""
	}
	return bound.proxy.UID
}

// The methods below require the broker's mutex.

// conclude applies the result of a request through p.
func (f *fleet) conclude(p *proxy, r Result, now time.Time) {
	if r.Failed {
		f.fail(p, r, now)
	}

	if r.Complete || r.Answered {
		f.clearTimeouts(p, r.Host)
	}

	if !r.Answered {
		return
	}

	f.succeed(p, r.Host, now)

	host := f.typicalOf(r.Host, p)
	if !r.ClientError {
		f.countError(p, r, host, now)
	}

	if !r.Error {
		host.lastServed = now
	}

	if r.Took > 0 {
		p.record(host, r.Took, now)
	}

	if p.slowness(now) > tolerance {
		f.slowUntil = now.Add(slowFor)
	}
}

// countError avoids a proxy that keeps getting error statuses while the site serves others. Such errors may be due to its
// address, and it would attract requests, because it is never busy for long.
func (f *fleet) countError(p *proxy, r Result, host *typical, now time.Time) {
	key := avoidKey{p, r.Host}

	var a avoidance
	if p.failing {
		a, _ = f.avoided.Get(key)
	}

	// An error says something about its proxy only if the site has served another request since the previous one.
	singlesOut := r.Error && (a.lastError.IsZero() || host.lastServed.After(a.lastError))

	// A crawl may have many missing pages. The errors of a proxy under suspicion show how many only if they form a row
	// with those of others, and the site is known to serve that proxy.
	inRow := a.cleared && !singlesOut && host.latest != p
	if a.errors == 0 && a.doublings == 0 || inRow {
		host.countShare(r.Error)
	}

	host.latest = p

	switch {
	case p.Rotating, !r.Error && a.lastError.IsZero():
		return
	case !r.Error:
		a = avoidance{until: a.until, cleared: true}
	case singlesOut:
		a.errors++
		a.lastError = now
	default:
		a.lastError = now
	}

	unlikely := a.errors >= maxStrikes && math.Pow(host.errorShare, float64(a.errors)) < maxChance
	neverServed := !a.cleared && a.doublings > 0 && singlesOut

	if (unlikely || neverServed) && !now.Before(a.until) {
		a.errors = 0
		a.until = now.Add(suspectFor << a.doublings)
		a.doublings = min(a.doublings+1, maxDoublings)
		f.avoid(p, r.Host, a.until)
	}

	p.failing = true
	f.avoided.Set(key, a)
}

func (t *typical) countShare(isError bool) {
	t.errorShare -= t.errorShare / errorWindow

	if isError {
		t.errorShare += 1.0 / errorWindow
	}
}

// fail makes the host's next requests prefer other proxies than p. The failure counts against p only once one of those
// succeeds.
func (f *fleet) fail(p *proxy, r Result, now time.Time) {
	before, _ := f.avoided.Get(avoidKey{p, r.Host})

	a := avoidance{timeouts: before.timeouts, pause: before.pause, pausedUntil: before.pausedUntil}
	if r.TimedOut {
		a.timeouts++
	}

	f.avoided.Set(avoidKey{p, r.Host}, a)
	f.avoid(p, r.Host, now.Add(max(suspectFor, a.pausedUntil.Sub(now))))
	p.failing = true

	if others, _ := f.unanswered.Get(r.Host); !slices.Contains(others, p) {
		f.unanswered.Set(r.Host, append(others, p))
	}
}

// clearTimeouts ends p's row of timeouts for a host, so that its next pause is a short one again.
func (f *fleet) clearTimeouts(p *proxy, host string) {
	if !p.failing {
		return
	}

	if a, _ := f.avoided.Get(avoidKey{p, host}); a.timeouts > 0 || a.pause > 0 {
		a.timeouts = 0
		a.pause = 0
		a.pausedUntil = time.Time{}
		f.avoided.Set(avoidKey{p, host}, a)
	}
}

// succeed settles the failures of host that await proof, now that it has answered through p. If p had failed too, the
// target was at fault.
func (f *fleet) succeed(p *proxy, host string, now time.Time) {
	p.strikes = 0
	if now.After(f.avoidingUntil) {
		return
	}
	unanswered, _ := f.unanswered.Get(host)
	if len(unanswered) == 0 {
		return
	}
	f.unanswered.Set(host, nil)
	unanswered = slices.DeleteFunc(unanswered, func(q *proxy) bool { return !f.avoids(q, host, now) })
	targetFailed := slices.Contains(unanswered, p)
	for _, q := range unanswered {
		if targetFailed {
			f.avoided.Set(avoidKey{q, host}, avoidance{})
		} else {
			f.strike(q, host, now)
		}
	}
}

// strike avoids a proxy that has failed where another was served. Each trial after a pause can cost a page, so the pause
// doubles. The requests that were in progress together count once.
func (f *fleet) strike(p *proxy, host string, now time.Time) {
	a, _ := f.avoided.Get(avoidKey{p, host})
	if !now.Before(a.pausedUntil) {
		a.pause = min(max(2*a.pause, suspectFor), suspectFor<<maxDoublings)
	}

	a.pausedUntil = now.Add(a.pause)
	f.avoided.Set(avoidKey{p, host}, a)
	f.avoid(p, host, a.pausedUntil)
	p.failing = true

	p.strikes++
	p.struckElsewhere = p.strikes > 1 && (p.struckElsewhere || p.struckBy != host)
	p.struckBy = host

	// One host may have blocked the proxy.
	if p.strikes >= maxStrikes && p.struckElsewhere {
		p.avoidUntil = now.Add(suspectFor)
	}
}
