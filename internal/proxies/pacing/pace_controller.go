package pacing

import (
	"time"

	"example.com/fairlead/internal/proxies/pacing/shares"
)

// This file, with pace_*.go, finds the rate and the concurrency that a site accepts. It has no I/O, no lock and no
// clock.
//
// A Lane is a stream of requests. A refusal pauses it, and single probes follow at growing intervals until one is
// served. The time between the ends of two pauses is a run, and what the site served in a run is a measurement: the lane
// had no allowance at either end, whatever the kind of limiter. A Controller turns the measurements of its lanes into a
// LearnedLimit, and spaces each lane's turns by it.
//
// One pause thus measures nothing, and an outage leaves the rate as it was. A Site decides which refusals
// belong to which controller.

const (
	// margin keeps a rate below what was measured.
	margin       = 0.95
	latelyMargin = 0.8
	// A ceiling is at most headroom times the measurement. A run includes its pause, so the measurement is often low.
	firstHeadroom = 1.3
	headroom      = 1.6
	// A run with fewer than minBurst responses had no allowance to use up. Its pause was only the wait for the next turn.
	minBurst = 3
)

// Controller learns one limit of a site from the refusals of its lanes. The zero value has no limit.
type Controller struct {
	rate, concurrency LearnedLimit
	// byCount is true if the site blocks after a number of requests, whatever their rate. Spacing them only costs time.
	byCount bool
	// took is a moving average of the responses' durations.
	took time.Duration
	// blocked is the latest run that ended in a long pause.
	blocked run
	// taken is the time of the latest turn in any lane, and measured that of the latest measurement.
	taken, measured time.Time
}

type run struct {
	served       int
	took, paused time.Duration
}

// Next returns the time of the lane's next turn. If the lane is full, it returns when to check again, and the end of a
// request may bring the turn forward.
func (c *Controller) Next(l *Lane, now time.Time) time.Time {
	next := l.NextSpaced()
	full := !c.concurrency.Aged(now.Sub(c.taken)).Admits(l.pending)

	// The request that tests a limit on concurrency is spaced. Otherwise a limit on the rate would seem to confirm it.
	if c.concurrency.tests(l.pending) {
		next = Later(next, l.taken.Add(c.took/time.Duration(l.pending+1)))
	}

	if l.pause != nil {
		next = Later(next, l.pause.until)
	} else {
		full = full || l.pending >= c.widthOf(l, now)
	}

	if full {
		return Later(next, now.Add(widenEvery))
	}

	return next
}

func (c *Controller) widthOf(l *Lane, now time.Time) int {
	width := l.width + int(now.Sub(l.taken)/widenEvery)

	// The site may block again after as many requests as before, so the lane passes that number with a single request.
	if count := c.blocked.served; count > 0 && !c.rate.Active() {
		width = min(width, max(count-l.served, l.served-count+1))
	}

	if l.remaining > 0 {
		width = min(width, l.remaining)
	}

	return width
}

// Take starts a request of the lane. The caller must end it with Lane.End.
func (c *Controller) Take(l *Lane, now time.Time) LaneTurn {
	interval := c.interval()
	t := LaneTurn{Sent: now, beside: l.pending, paced: c.rate.Active() && now.Sub(l.next) < interval/2}

	// A limit grows only while it holds requests back, because only then does the site's silence say anything.
	used := min(now.Sub(c.taken), max(2*interval, longPause))
	if t.paced {
		c.rate = c.rate.Aged(used)
	}

	if !c.concurrency.Admits(l.pending + 1) {
		c.concurrency = c.concurrency.Aged(used)
	}

	c.taken = now
	l.taken = now
	l.next = now.Add(shares.UntilNextTurn(now.Sub(l.next), interval))
	l.pending++
	l.width = max(l.width, l.pending)

	// A probe that has taken far longer than the refusals is probably being served, so another may follow.
	if l.pause != nil {
		l.pause.until = now.Add(max(4*l.pause.took, minProbeGap, Backoff(l.PausedFor(now))/4))
	}

	return t
}

// Refused pauses the lane, or extends its pause. The caller must have ended the request. If the probes are spread over
// several addresses, they come `spread` times as often.
func (c *Controller) Refused(l *Lane, t LaneTurn, spread int, now time.Time) {
	switch {
	case l.pause == nil:
		l.pause = &pause{first: t, rate: c.rate, accepted: l.pending}
	case l.IsProbe(t):
		l.pause.probes++
	default:
		// The request was already in progress when the pause began.
		l.pause.accepted = min(l.pause.accepted, l.pending)

		return
	}

	l.pause.took = max(l.pause.took, now.Sub(t.Sent))
	step := Backoff(l.PausedFor(now)) / time.Duration(spread)

	// As many requests as last time probably earn the same pause, so the probes gather around its end.
	if last := c.blocked; last.served > 0 && similar(l.served, last.served) && (l.pause.probes > 0 || c.byCount) {
		expected := min(last.paused, last.took-l.pause.first.Sent.Sub(l.since), maxBackoff)
		due := expected*9/10 - l.PausedFor(now)
		step = max(due, min(step, last.paused/10-due/2))
	}

	l.pause.refused = now
	l.pause.until = now.Add(max(step, firstPause))
}

// PauseCause says what a lane's pause was due to.
type PauseCause int

// The causes.
const (
	// NoLimit means that the refusals may have concerned their pages.
	NoLimit PauseCause = iota
	// AnyLimit means that the site refused the lane, but perhaps not for this controller's limit.
	AnyLimit
	// OwnLimit makes the run a measurement.
	OwnLimit
)

// Served counts a response. If its request was a probe, the lane's pause ends, and cause says what that was due to.
func (c *Controller) Served(l *Lane, t LaneTurn, cause PauseCause, now time.Time) {
	if l.IsProbe(t) {
		if cause != NoLimit {
			c.learn(l, t, cause, now)

			// Without a rate, only the width keeps the waiting requests from being sent at once.
			if !c.rate.Active() {
				l.width = 1
			}

			l.Restart(max(l.width, l.pending+1), t.Sent)
			l.measurable = true
			l.next = t.Sent.Add(c.interval())
		}

		l.pause = nil
	}

	l.served++
	c.took += (now.Sub(t.Sent) - c.took) / 4
	l.recent = l.lately(now) + 1
	l.recentAt = now

	if float64(t.beside) >= c.concurrency.ceiling {
		l.crowded++
	}

	// A width that the crawl does not use has not been tested.
	if l.width < 2*(l.pending+1) {
		l.width++
	}
}

// Active reports whether the controller has learned a limit.
func (c *Controller) Active() bool { return c.rate.Active() || c.concurrency.Active() }

// Expects reports whether t went beyond a confirmed limit, so that a single refusal is no coincidence.
func (c *Controller) Expects(t LaneTurn) bool {
	tooFast := t.paced && c.rate.probing() && c.rate.confirmed()
	tooMany := c.concurrency.confirmed() && float64(t.beside) >= c.concurrency.ceiling

	return tooFast || tooMany || c.byCount
}

// Exceeds reports whether t went beyond what the site is known to accept.
func (c *Controller) Exceeds(t LaneTurn) bool {
	return t.paced && c.rate.probing() || c.concurrency.Active() && float64(t.beside) >= c.concurrency.ceiling
}

// Binding returns the limit that t was held to: a rate per minute, or else a number of concurrent requests. Both are 0
// if it was held to neither.
func (c *Controller) Binding(t LaneTurn) (perMinute float64, concurrent int) {
	switch {
	case !c.concurrency.Admits(t.beside + 1):
		return 0, int(c.concurrency.Value())
	case t.paced && c.rate.Active():
		return 60 * c.rate.Value(), 0
	}

	return 0, 0
}

// Doubt makes the limits grow sooner, because some of the refusals that set them were chance.
func (c *Controller) Doubt() {
	for _, l := range []*LearnedLimit{&c.rate, &c.concurrency} {
		l.plateau = max(l.plateau/8, minPlateau)
		l.age = min(l.age, l.plateau)
	}
}

func (c *Controller) interval() time.Duration { return shares.Interval(60 * c.rate.Value()) }

func similar(a, b int) bool { return float64(max(a, b)) <= 1.1*float64(min(a, b))+1 }
