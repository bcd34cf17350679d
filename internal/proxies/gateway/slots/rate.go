package slots

import (
	"cmp"
	"math"
	"time"

	"example.com/fairlead/internal/proxies/shares"
)

// Most sites limit each address. When such a site refuses an address, that address has used up its allowance. What the
// site serves until it refuses the address again is therefore its rate, however large a burst it allowed at first.
//
// The first refusal starts a search: every address gets searchRate, which grows quickly. A second refusal soon after
// the first measures the rate. Each gateway learns for itself, and thus finds the rate that the other clients leave
// to it.
//
// A site that refuses some requests at random also yields measurements, but it later serves far more than they allow.
// It then counts as noisy, and only refusals that come close together are taken for a limit.
const (
	// searchRate, per second, doubles every searchDoubling, until searchFor has passed without a refusal.
	searchRate     = 4
	searchDoubling = 2 * time.Second
	searchFor      = 20 * time.Second
	// A refusal measures the rate if it comes within measureWithin after the address's pause, or after few requests.
	measureWithin = 5 * time.Second
	fewRequests   = 3
	// The measurements within settleFor are averaged.
	settleFor = 5 * time.Second
	// The gateway uses safetyMargin of the measured rate. That grows by 2^((t/g)²), until a refusal measures it again
	// over a longer time. g is minGrowth at first, and grows by growthStep with each measurement that confirms the one
	// before. The rate is forgotten after 3g.
	safetyMargin = 0.9
	minGrowth    = 12 * time.Second
	growthStep   = 5
	maxGrowth    = time.Hour
	// A refused address pauses for firstPause, and twice as long each time that it is refused again straight afterwards.
	// Beyond maxPause, the rate does not explain the refusals.
	firstPause = time.Second
	maxPause   = 4 * time.Second
	// An address's rate can explain a refusal only if it was served within usedWithin, or has other requests in progress.
	usedWithin = 10 * time.Second
	// A site is noisy for noisyFor once an address has sustained refutedAt times the measured rate. A lower factor
	// would mistake another gateway's changing share for noise.
	refutedAt = 3
	noisyFor  = 10 * time.Minute
	// On a noisy site, up to maxExcess refusals of an address are repeated without a pause. Each run of
	// servedPerRefusal served requests makes up for one of them.
	maxExcess        = 2
	servedPerRefusal = 10
)

// rate is what the gateway has learned about a site's limit for one address.
type rate struct {
	// base is the rate per second at the time `since`, or 0 if there is none.
	base      float64
	since     time.Time
	searching bool
	// served and seconds are the sums of the current measurements.
	served, seconds float64
	growth          time.Duration
	// measured is the latest measurement per second, or 0. It outlasts a search.
	measured   float64
	noisyUntil time.Time
}

// address is a site's recent treatment of one proxy.
type address struct {
	lastServed time.Time
	// errors counts the responses in a row with a 5xx status, of which the first came at firstError.
	errors     int
	firstError time.Time
	// served counts the requests since the one sent at refusedAt. Those sent before noticedAt were already in flight.
	served               int
	refusedAt, noticedAt time.Time
	pause                time.Duration
	// excess counts the refusals that served requests have not made up for.
	excess float64
	// next is the time of the address's next turn.
	next time.Time
}

// perSecond returns the current rate, or 0 for no limit.
func (r *rate) perSecond(now time.Time) float64 {
	switch age := now.Sub(r.since); {
	case r.base == 0:
	case r.searching && age < searchFor:
		return r.base * math.Exp2(age.Seconds()/searchDoubling.Seconds())
	case !r.searching && age < 3*r.growth:
		return r.base * math.Exp2(math.Pow(age.Seconds()/r.growth.Seconds(), 2))
	}
	return 0
}

// exceedsMeasured reports whether the rate has grown beyond what was measured, so that a refusal is to be expected.
func (r *rate) exceedsMeasured(now time.Time) bool {
	return !r.searching && r.base > 0 && r.perSecond(now) > r.base/safetyMargin
}

func (r *rate) search(now time.Time) {
	current := r.perSecond(now)
	if current > 0 && !r.searching && now.Sub(r.since) < settleFor {
		return
	}
	*r = rate{base: cmp.Or(current, searchRate), since: now, searching: true, measured: r.measured, noisyUntil: r.noisyUntil}
}

func (r *rate) measure(served int, took time.Duration, now time.Time) {
	first := r.searching || now.Sub(r.since) > settleFor
	if first {
		r.served = 0
		r.seconds = 0
	}
	r.served += float64(served)
	r.seconds += took.Seconds()
	r.measured = r.served / r.seconds
	base := safetyMargin * r.measured
	switch {
	case r.searching || r.growth == 0:
		r.growth = minGrowth
	case first && base < r.base*1.25:
		r.growth = min(growthStep*r.growth, maxGrowth)
	}
	r.base = base
	r.since = now
	r.searching = false
}

// countServed counts a request that the site has served to a, and drops a measured rate that the address has refuted.
func (r *rate) countServed(a *address, now time.Time) {
	a.served++
	a.excess = max(a.excess-1.0/servedPerRefusal, 0)
	// The address had no allowance left at refusedAt, so a burst cannot explain what it was served since.
	if r.measured > 0 && float64(a.served-fewRequests) > refutedAt*r.measured*now.Sub(a.refusedAt).Seconds() {
		*r = rate{noisyUntil: now.Add(noisyFor)}
	}
}

// isNoise reports whether a refusal of a says nothing about the rate. A Retry-After always counts, because the pause
// that it requires keeps the refusals of a real limit far apart.
func (r *rate) isNoise(a address, o Outcome, now time.Time) bool {
	stillRefused := a.served == 0 && !a.noticedAt.IsZero()
	return now.Before(r.noisyUntil) && o.RetryAfter == 0 && !stillRefused && a.excess+1 <= maxExcess
}

// learn applies a rate limit that the site t imposed on a request through p, and reports whether the rate of that
// address explains it. If so, the request can be repeated at the next turn.
func (e *evidence) learn(t *site, p *proxy, o Outcome, now time.Time) (explained bool) {
	a, _ := e.addresses.Get(addressKey{t, p})
	sent := now.Add(-o.Took)
	if sent.Before(a.noticedAt) {
		return a.pause <= maxPause
	}
	if now.Sub(a.lastServed) > usedWithin && now.Sub(a.noticedAt) > usedWithin && p.load() <= 1 {
		return false
	}
	if t.rate.isNoise(a, o, now) {
		a.excess++
		e.addresses.Set(addressKey{t, p}, a)
		return true
	}
	soon := now.Sub(a.noticedAt) < max(a.pause, o.RetryAfter)+measureWithin
	switch recent := now.Sub(a.noticedAt) < max(2*time.Minute, 3*t.rate.growth); {
	case recent && a.served == 0:
		a.pause = min(2*a.pause, 2*maxPause)
	case recent && (soon || a.served <= fewRequests || t.rate.exceedsMeasured(now)):
		t.rate.measure(a.served, sent.Sub(a.refusedAt), now)
		a = address{lastServed: a.lastServed, refusedAt: sent, pause: firstPause}
	case t.rate.exceedsMeasured(now):
		// This address has no earlier refusal to measure from, so the earlier measurement stands.
		t.rate.since = now
		t.rate.growth = min(growthStep*t.rate.growth, maxGrowth)
		a = address{lastServed: a.lastServed, refusedAt: sent, pause: firstPause}
	default:
		t.rate.search(now)
		a = address{lastServed: a.lastServed, refusedAt: sent, pause: firstPause}
	}
	a.noticedAt = now
	a.next = now.Add(min(max(a.pause, o.RetryAfter), maxPause))
	e.addresses.Set(addressKey{t, p}, a)
	if until := now.Add(max(searchFor, 3*t.rate.growth)); until.After(e.learnedUntil) {
		e.learnedUntil = until
	}
	return a.pause <= maxPause
}

// nextTurn returns the earliest time of the next request to host through p, by the learned rate.
func (e *evidence) nextTurn(host string, p *proxy, now time.Time) time.Time {
	if now.After(e.learnedUntil) {
		return time.Time{}
	}
	a, _ := e.addresses.Get(addressKey{e.siteOf(host, p), p})
	return a.next
}

// takeTurn counts a request against the learned rate, and returns how long it must wait for its turn.
func (e *evidence) takeTurn(host string, p *proxy, now time.Time) time.Duration {
	if now.After(e.learnedUntil) {
		return 0
	}
	t := e.siteOf(host, p)
	perSecond := t.rate.perSecond(now)
	if perSecond == 0 || p.Rotating {
		return 0
	}
	a, _ := e.addresses.Get(addressKey{t, p})
	turn := a.next
	if now.Sub(turn) > shares.CatchUp {
		turn = now
	}
	a.next = turn.Add(shares.Interval(60 * perSecond))
	e.addresses.Set(addressKey{t, p}, a)
	return max(turn.Sub(now), 0)
}
