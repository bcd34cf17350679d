package pacing

import (
	"time"

	"example.com/fairlead/internal/proxies/pacing/shares"
)

// learn applies the run of l, whose pause the probe has just ended.
func (c *Controller) learn(l *Lane, probe LaneTurn, cause PauseCause, now time.Time) {
	p := l.pause
	r := run{served: l.served, took: probe.Sent.Sub(l.since), paused: probe.Sent.Sub(p.first.Sent)}

	// A pause that began before the latest measurement says nothing about the limit that came of it.
	if r.served == 0 || p.first.Sent.Before(c.measured) {
		return
	}

	// A site blocks if it refuses for longer than the wait for a turn or for a response explains.
	blocks := r.paused > max(longPause, shares.Interval(60*p.rate.Value())*5/2)

	// A first guess at the concurrency is cheap, because it needs no run, and is outgrown within seconds.
	if cause != OwnLimit && (blocks || c.concurrency.Active()) {
		return
	}

	earlier := c.blocked
	c.measured = now

	if blocks {
		c.blocked = r
	} else if c.learnConcurrency(l) {
		return
	}

	if cause != OwnLimit || !l.measurable {
		return
	}

	// Spacing is futile if the site blocks as long as before, after about as many requests.
	sameBlock := r.paused > earlier.paused*6/10 && r.served < earlier.served*3/2 && r.served >= minBurst
	c.byCount = blocks && sameBlock && (p.first.paced || c.byCount)

	// The first block may be an outage, unless the rate had just gone beyond what works.
	mayBeOutage := blocks && earlier.served == 0 && !p.rate.probing() && r.served >= minBurst

	switch {
	case c.byCount:
		c.rate = LearnedLimit{}
	case !mayBeOutage:
		c.rate = nextRate(p.rate, r, blocks, l.lately(now)/60)
	}
}

// learnConcurrency applies a short pause, and reports whether the concurrency alone explains it.
func (c *Controller) learnConcurrency(l *Lane) (explained bool) {
	p := l.pause
	ceiling := c.concurrency.ceiling
	beside := float64(p.first.beside)

	// A limit on concurrency refuses one of the first requests beyond it. A limit on the rate lets many pass.
	exceeded := ceiling > 0 && beside >= ceiling && float64(l.crowded) <= 3*ceiling+2

	switch {
	case p.accepted == 0:
	case exceeded:
		c.concurrency = c.concurrency.Measured(ceiling, ceiling, 0)

		return !p.first.paced || l.crowded == 0
	case !p.first.paced, beside+1 >= ceiling:
		c.concurrency = NewLimit(float64(p.accepted))
	}

	return false
}

// nextRate returns the limit that follows from a run, whose refusal came at the limit `refused`. lately is the
// lane's average rate over about a minute.
func nextRate(refused LearnedLimit, r run, blocks bool, lately float64) LearnedLimit {
	worked := float64(r.served) / r.took.Seconds()

	// Addresses that recover one by one make short runs. What the site has served lately says more than those.
	worked = max(worked, latelyMargin*min(lately, margin*refused.Value()))

	// One run can mislead. What held until the limit went beyond it still holds, and nothing is more than halved.
	if refused.probing() {
		worked = max(worked, refused.floor, min(margin*refused.ceiling, firstHeadroom*worked))
	} else {
		worked = max(worked, refused.floor/2)
	}

	// The site's rate lies between what worked and what it refused. A limiter that blocks counts in long windows, so the
	// measurement is exact, and going beyond it costs another block.
	ceiling := firstHeadroom * worked

	switch value := refused.Value(); {
	case blocks:
		ceiling = min(worked/margin, margin*value)
	case refused.Active():
		ceiling = min((worked+value)/2, headroom*worked, margin*value)
	}

	// A plateau must have several turns to show anything, and must be worth the pause that ends it.
	return refused.Measured(margin*worked, ceiling, max(r.paused, minBurst*shares.Interval(60*worked)))
}
