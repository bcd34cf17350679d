package pacing

import (
	"math"
	"time"
)

const (
	// The first back-off is firstPause. Each further one is twice the time that has passed, until a pause is longPause,
	// and then grows slowly. So a block of any length costs few refusals, and its end is noticed soon.
	firstPause = 250 * time.Millisecond
	longPause  = 4 * time.Second
	maxBackoff = time.Minute
	// minProbeGap is the least time between two probes that are in progress together.
	minProbeGap = 100 * time.Millisecond
	// A lane that is at its width may widen by one after each widenEvery, so that long responses hold up no other.
	widenEvery = 250 * time.Millisecond
)

// Backoff returns the time until the next attempt, after attempts have been refused for the given time.
func Backoff(refusedFor time.Duration) time.Duration {
	return min(max(min(2*refusedFor, longPause+refusedFor/6), firstPause), maxBackoff)
}

// Lane is a stream of requests that takes turns: those through one address, or all those to a site. Call Restart before
// its first use.
type Lane struct {
	pending int
	// width bounds the requests in progress. It starts low, and doubles with each round trip, because every request in
	// progress is refused when a limit is reached.
	width int
	// taken is the time of the latest turn, and next that of the following one at the controller's rate.
	taken, next time.Time
	// announced is when the site has said that it serves again. remaining, if above 0, is how many requests it has said
	// that it will still serve.
	announced time.Time
	remaining int

	currentRun

	// recent counts the responses up to recentAt, with a weight that decays by the minute.
	recent   float64
	recentAt time.Time

	pause *pause
}

// currentRun is a lane's run so far.
type currentRun struct {
	// The run is measurable if a pause ended at `since`, because the lane then had no allowance left.
	since      time.Time
	measurable bool
	// served counts the responses, and crowded those whose request was beyond the ceiling of the concurrency.
	served, crowded int
}

// pause is the back-off of a lane. It lasts from a refusal until a later request is served.
type pause struct {
	// first is the first request that was refused, and rate the controller's limit at that time.
	first LaneTurn
	rate  LearnedLimit
	// accepted is how many of the requests in progress beside the first were not refused.
	accepted int
	// refused is when the latest refusal arrived. until is the time of the next probe, and probes counts the refused ones.
	refused, until time.Time
	probes         int
	// took is the longest time that a refusal took to arrive.
	took time.Duration
}

// LaneTurn is one request's place in a lane.
type LaneTurn struct {
	Sent time.Time
	// beside counts the other requests in progress. paced is true if the request was sent as early as the rate allowed.
	beside int
	paced  bool
}

// Restart begins a run that cannot be measured, such as one after idle time.
func (l *Lane) Restart(width int, now time.Time) {
	l.width = width
	l.taken = now
	l.currentRun = currentRun{since: now}
}

// lately returns about how many requests were served in the last minute.
func (l *Lane) lately(now time.Time) float64 {
	return l.recent * math.Exp(-now.Sub(l.recentAt).Minutes())
}

// Since returns the start of the current run.
func (l *Lane) Since() time.Time { return l.since }

// Served returns the number of responses in the current run.
func (l *Lane) Served() int { return l.served }

// Credit adds responses to the current run.
func (l *Lane) Credit(responses int) { l.served += responses }

// Recall is Credit for the responses of a period before the lane's first turn.
func (l *Lane) Recall(responses int, since, until time.Time) {
	l.Credit(responses)
	l.recent += float64(responses) / max(until.Sub(since).Minutes(), 1)
	l.recentAt = until
}

// Pending returns the number of requests in progress.
func (l *Lane) Pending() int { return l.pending }

// End ends one of the lane's requests.
func (l *Lane) End() { l.pending-- }

// Paused reports whether the lane has been refused, and not been served since.
func (l *Lane) Paused() bool { return l.pause != nil }

// PausedFor returns for how long the lane has been refused, or 0.
func (l *Lane) PausedFor(now time.Time) time.Duration {
	if l.pause == nil {
		return 0
	}

	return now.Sub(l.pause.first.Sent)
}

// Probes returns how many requests were refused during the lane's pause, after its first refusal was known.
func (l *Lane) Probes() int {
	if l.pause == nil {
		return 0
	}

	return l.pause.probes
}

// IsProbe reports whether t was taken during the lane's pause.
func (l *Lane) IsProbe(t LaneTurn) bool { return l.pause != nil && !t.Sent.Before(l.pause.refused) }

// Wake brings the next probe forward, if the lane's refusals all fell into the given period.
func (l *Lane) Wake(from, until time.Time) {
	if p := l.pause; p != nil && p.first.Sent.After(from) && p.refused.Before(until) {
		p.refused = until
		p.until = until
	}
}

// Release ends the lane's pause, because its refusals did not concern the lane.
func (l *Lane) Release() { l.pause = nil }

// Announce makes the lane wait until the time that the site has asked for.
func (l *Lane) Announce(until time.Time) { l.announced = Later(l.announced, until) }

// Announced returns the end of the latest wait that the site has asked for.
func (l *Lane) Announced() time.Time { return l.announced }

// Allow bounds the requests in progress by the number that the site has said it will still serve. 0 is no bound.
func (l *Lane) Allow(remaining int) { l.remaining = remaining }

// NextSpaced returns the lane's next turn by its rate and by what the site has announced, whatever its back-off.
func (l *Lane) NextSpaced() time.Time { return Later(l.next, l.announced) }

// Later returns the later of two times.
func Later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}

	return a
}
