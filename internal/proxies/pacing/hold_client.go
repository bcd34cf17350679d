package pacing

import "time"

const (
	// An earlier hang-up is a cancellation rather than a timeout.
	minTimeout = 2 * time.Second
	// A client that has timed out sends another request within returnWithin. One that does not has been stopped.
	returnWithin = 10 * time.Second
	// A user's interrupt looks like a timeout. So a single hang-up counts only at a usual timeout, and only for guessFor.
	usualStep = 5 * time.Second
	guessFor  = 15 * time.Minute
	// timeoutFor applies once a hang-up is certain to be a timeout.
	timeoutFor = 12 * time.Hour
)

// Client learns a client's timeout from the requests that it abandons. The zero value is ready for use.
type Client struct {
	timeout       time.Duration
	hungUp, until time.Time
	returned      bool
}

// HungUp records that the client has abandoned a request, which it was last seen to await at the given age. oneRun is
// true if the client would be another after a restart.
func (c *Client) HungUp(age time.Duration, oneRun bool, now time.Time) {
	// Most timeouts are whole seconds.
	timeout := (age - 1).Truncate(time.Second) + time.Second
	together := now.Sub(c.hungUp) < minTimeout
	again := !together && (timeout-c.timeout).Abs() <= time.Second

	switch {
	case age < minTimeout, together && timeout <= c.timeout: // a client that stops abandons requests of all ages
		return
	case again && now.Before(c.until): // the whole seconds have proved too long
		timeout = age
	}

	*c = Client{timeout: timeout, hungUp: now}

	switch {
	case again || oneRun:
		c.until = now.Add(timeoutFor)
	case timeout%usualStep == 0:
		c.until = now.Add(guessFor)
	}
}

// Timeout returns the timeout for one of the client's requests that is in progress, or 0 if it is unknown.
func (c *Client) Timeout(arrived, now time.Time) time.Duration {
	// A hang-up is noticed late, so the next request may have arrived before it.
	after := arrived.Sub(c.hungUp)
	c.returned = c.returned || after > -minTimeout && after < returnWithin

	if !c.returned || now.After(c.until) {
		return 0
	}

	return c.timeout
}

// LastStart returns the age up to which a request can be sent, so that a response with the given latency arrives in time.
func LastStart(timeout, latency time.Duration) time.Duration {
	return max(timeout*19/20-latency*3/2, timeout/4)
}
