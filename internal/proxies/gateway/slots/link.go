package slots

import "time"

// stallAfter is how long a call may go unanswered before the broker stops giving up slots that it may be unable to
// replace.
const stallAfter = 250 * time.Millisecond

// link is the state of the broker's connection to the API.
type link struct {
	// down is true from a failed call until a heartbeat succeeds.
	down bool
	// lastHeartbeat is when the latest heartbeat got its response.
	lastHeartbeat time.Time
	// unansweredSince is when the oldest prompt call since the latest response was sent.
	unansweredSince time.Time
}

// doubtful reports whether the API is, or may be about to turn out, unavailable.
func (l *link) doubtful(now time.Time) bool {
	return l.down || !l.unansweredSince.IsZero() && now.Sub(l.unansweredSince) > stallAfter
}

// called records a call that the API answers promptly.
func (l *link) called(now time.Time) {
	if l.unansweredSince.IsZero() {
		l.unansweredSince = now
	}
}

// returned records the end of a call, with or without a response.
func (l *link) returned() { l.unansweredSince = time.Time{} }
