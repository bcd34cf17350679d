package simulation_test

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"
)

type limitKind string

const (
	none          limitKind = ""
	tokenBucket   limitKind = "bucket"
	fixedWindow   limitKind = "fixed"
	slidingWindow limitKind = "sliding"
	concurrency   limitKind = "concurrency"
	// A quota blocks for one window after its last page, however slowly the pages were fetched. A penalty counts within
	// a window, and blocks for another once a request exceeds the count.
	quota   limitKind = "quota"
	penalty limitKind = "penalty"
)

// limit describes a limiter. Times are measured from the start of the crawl.
type limit struct {
	kind       limitKind
	perAddress bool
	perSecond  float64
	// burst is the size of a token bucket, or the number of concurrent requests.
	burst float64
	// phase shifts the start of fixed windows.
	window, phase time.Duration
	// From changeAt on, the limit is multiplied by factor.
	changeAt time.Duration
	factor   float64
}

func (l limit) String() string {
	text := fmt.Sprintf("%s %.2f/s", l.kind, l.perSecond)

	switch l.kind {
	case none:
		return "no limit"
	case tokenBucket, concurrency:
		text += fmt.Sprintf(" of %.0f", l.burst)
	default:
		text += fmt.Sprintf(" in %.0fs", l.window.Seconds())
	}

	if l.factor != 1 {
		text += fmt.Sprintf(" x%.1f at %.0fs", l.factor, l.changeAt.Seconds())
	}

	if l.perAddress {
		return text + " per address"
	}

	return text + " per site"
}

// at returns the limit at the time t.
func (l limit) at(t time.Duration) limit {
	if t >= l.changeAt {
		l.perSecond *= l.factor

		if l.kind == concurrency {
			l.burst = math.Ceil(l.burst * l.factor)
		}
	}

	return l
}

// perWindow returns how many requests a window allows, and its length, which is stretched to hold a whole number.
func (l limit) perWindow() (int, time.Duration) {
	n := max(1, math.Round(l.perSecond*l.window.Seconds()))

	return int(n), seconds(n / l.perSecond)
}

func seconds(s float64) time.Duration { return time.Duration(math.Ceil(s * float64(time.Second))) }

// limiter is the state of a limit for one address, or for the site.
type limiter struct {
	limit

	// latest is the arrival of the latest request that was served.
	latest time.Duration
	// full is when a token bucket has all its tokens again.
	full time.Duration
	// count is the number of requests in the current window or quota, and windowEnd the end of that window.
	count                   int
	windowEnd, blockedUntil time.Duration
	// times holds the arrivals in a sliding window, or the ends of the concurrent requests, in order.
	times []time.Duration
}

// limiters holds the limiter of each proxy. They are all the same for a limit of the site.
type limiters []*limiter

func newLimiters(l limit, proxies int) limiters {
	all := limiters{{limit: l}}

	for len(all) < proxies {
		if l.perAddress {
			all = append(all, &limiter{limit: l})
		} else {
			all = append(all, all[0])
		}
	}

	return all
}

// earliest returns the first time from t on at which a request is served.
func (l *limiter) earliest(t time.Duration) time.Duration {
	if l.kind == none {
		return t
	}

	t = max(t, l.latest, l.blockedUntil)
	next := l.earliestUnder(l.at(t), t)

	if t < l.changeAt && l.changeAt <= next {
		return l.earliestUnder(l.at(next), l.changeAt)
	}

	return next
}

func (l *limiter) earliestUnder(now limit, t time.Duration) time.Duration {
	n, window := now.perWindow()

	switch {
	case l.kind == tokenBucket:
		return max(t, l.full-seconds((now.burst-1)/now.perSecond))
	case l.kind == concurrency && len(l.times) >= int(now.burst):
		return max(t, l.times[len(l.times)-int(now.burst)])
	case l.kind == slidingWindow && len(l.times) >= n:
		return max(t, l.times[len(l.times)-n]+window)
	case (l.kind == fixedWindow || l.kind == penalty) && l.count >= n:
		return max(t, l.windowEnd)
	}

	return t
}

// serve counts a request that arrives at t, and ends at `end`.
func (l *limiter) serve(t, end time.Duration) {
	now := l.at(t)
	n, window := now.perWindow()
	l.latest = t

	switch l.kind {
	case tokenBucket:
		l.full = max(l.full, t) + seconds(1/now.perSecond)
	case concurrency:
		l.times = slices.DeleteFunc(l.times, func(other time.Duration) bool { return other <= t })
		place, _ := slices.BinarySearch(l.times, end)
		l.times = slices.Insert(l.times, place, end)
	case slidingWindow:
		l.times = append(l.times, t)
	case fixedWindow, penalty:
		if t >= l.windowEnd {
			l.count = 0
			l.windowEnd = t + window

			if l.kind == fixedWindow {
				l.windowEnd -= (t + l.phase) % window
			}
		}

		l.count++
	case quota:
		l.count++

		if l.count >= n {
			l.count = 0
			l.blockedUntil = t + window
		}
	}
}

// refuse records that the limiter has refused a request at t.
func (l *limiter) refuse(t time.Duration, effect string) {
	_, window := l.at(t).perWindow()

	switch blocked := t < l.blockedUntil; {
	case l.kind == penalty && !blocked, effect == refusalsProlong && blocked:
		l.blockedUntil = t + window
	case l.kind == slidingWindow && effect == refusalsCount:
		l.times = append(l.times, t)
	}
}

// remaining returns how many more requests the limiter would serve at t, up to a bound, and when the next is served
// after those.
func (l *limiter) remaining(t time.Duration) (n int, reset time.Duration) {
	const bound = 20

	trial := *l
	trial.times = slices.Clone(l.times[max(0, len(l.times)-2*int(l.perSecond*l.window.Seconds()+l.burst)-2):])

	for n < bound && trial.earliest(t) == t {
		trial.serve(t, t+time.Second)
		n++
	}

	if n == bound {
		return maxPages, t + l.window
	}

	return n, trial.earliest(t)
}

// plan is the crawl of a client that knows the site: it is never refused, and no proxy drops its requests.
type plan struct {
	finished    []time.Duration
	longestWait time.Duration
	// duration does not include the client's pauses.
	duration time.Duration
}

// best sends each page through the proxy that finishes it first, as soon as the site and the user's setting allow.
func (s *scenario) best() (p plan) {
	limits := newLimiters(s.limit, len(s.exits))
	settings := newLimiters(s.setting, len(s.exits))
	free := make([]time.Duration, s.clients)

	var fastestFirst []int
	for i := range s.exits {
		fastestFirst = append(fastestFirst, i)
	}

	slices.SortFunc(fastestFirst, func(i, j int) int { return cmp.Compare(s.exits[i].delay, s.exits[j].delay) })

	var paused time.Duration

	for page := range s.pages {
		if pause := s.pauses[page]; pause > 0 {
			free = slices.Repeat([]time.Duration{slices.Max(free) + pause}, s.clients)
			paused += pause
		}

		client := slices.Index(free, slices.Min(free))
		start := free[client]
		chosen := -1

		var arrival time.Duration

		for _, i := range fastestFirst {
			e := s.exits[i]
			if chosen >= 0 && start+2*e.delay >= arrival+s.exits[chosen].delay {
				break
			}

			t := s.firstArrival(start+e.delay, limits[i], settings[i])
			if !e.banned && (chosen < 0 || t+e.delay < arrival+s.exits[chosen].delay) {
				chosen = i
				arrival = t
			}
		}

		end := arrival + s.latencyOf(page)
		limits[chosen].serve(arrival, end)
		settings[chosen].serve(arrival, end)

		free[client] = end + s.exits[chosen].delay
		p.finished = append(p.finished, free[client])
		p.longestWait = max(p.longestWait, arrival-start)
	}

	p.duration = slices.Max(free) - paused

	return p
}

func (s *scenario) firstArrival(t time.Duration, limit, setting *limiter) time.Duration {
	for {
		next := limit.earliest(setting.earliest(t))
		if s.outage.contains(next) {
			next = s.outage.until
		}

		if next == t {
			return t
		}

		t = next
	}
}
