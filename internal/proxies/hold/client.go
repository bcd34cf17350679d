package hold

import "time"

const (
	// An earlier hang-up is a cancellation rather than a timeout.
	minTimeout = 2 * time.Second
	// A client that has timed out sends another request within returnWithin. One that does not has been stopped.
	returnWithin = 10 * time.Second
	// timeoutFor bounds the harm of a timeout that was learned by mistake.
	timeoutFor = time.Hour
)

// Client learns a client's timeout from the requests that it abandons. The zero value is ready for use.
type Client struct {
	timeout  time.Duration
	hungUp   time.Time
	returned bool
}

// HungUp records that the client has abandoned a request, which it was last seen to await at the given age.
func (c *Client) HungUp(age time.Duration, now time.Time) {
	// Most timeouts are whole seconds.
	timeout := (age - 1).Truncate(time.Second) + time.Second

	switch {
	case age < minTimeout:
		return
	case now.Sub(c.hungUp) < minTimeout: // a client that stops abandons requests of all ages
		timeout = max(timeout, c.timeout)
	case timeout == c.timeout: // that has proved too long
		timeout = age
	}

	*c = Client{timeout: timeout, hungUp: now}
}

// Timeout returns the timeout for one of the client's requests that is in progress, or 0 if it is unknown.
func (c *Client) Timeout(arrived, now time.Time) time.Duration {
	// A hang-up is noticed late, so the next request may have arrived before it.
	after := arrived.Sub(c.hungUp)
	c.returned = c.returned || after > -minTimeout && after < returnWithin

	if !c.returned || now.Sub(c.hungUp) > timeoutFor {
		return 0
	}

	return c.timeout
}

// LastStart returns the age up to which a request can be sent, so that a response with the given latency arrives in time.
func LastStart(timeout, latency time.Duration) time.Duration {
	return max(timeout*19/20-latency*3/2, timeout/4)
}
