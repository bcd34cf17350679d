package main

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"time"

	"example.com/fairlead/bench/internal/harness"
)

const (
	dialTimeout = time.Second
	callTimeout = 3 * time.Second
	// retryTimeout is how long a request is retried.
	retryTimeout = time.Minute
	// minRetryDelay and maxRetryDelay bound the pause between attempts.
	minRetryDelay, maxRetryDelay = 10 * time.Millisecond, 60 * time.Millisecond
)

// caller is one API client. It sends each request to a random replica.
type caller struct {
	now   func() time.Duration
	http  *http.Client
	token string
	urls  []string
	dice  *harness.Dice
	// failed is the index of the replica that failed the previous request, or -1.
	failed int
}

// request describes an API request.
type request struct {
	method, path string
	body         any
	key          string
	// wait is how long the API may block the request.
	wait time.Duration
	// timeout is the time allowed in addition to wait; 0 means callTimeout.
	timeout time.Duration
	// unforwarded makes a replica that is not the leader reject the request, instead of forwarding it to the
	// leader.
	unforwarded bool
}

func newCaller(now func() time.Duration, token string, urls []string, d *harness.Dice) *caller {
	return &caller{now: now, token: token, urls: urls, dice: d, failed: -1, http: &http.Client{
		Transport: &http.Transport{DialContext: (&net.Dialer{Timeout: dialTimeout}).DialContext, MaxIdleConnsPerHost: 1},
	}}
}

// send sends a request once.
func (c *caller) send(ctx context.Context, q request) reply {
	i := c.choose()
	r := c.sendTo(ctx, c.urls[i], q)
	c.failed = -1
	if !r.known() {
		c.failed = i
	}
	return r
}

// retry repeats a request until it gets a definite response (a success or a 4xx), ctx is done or retryTimeout
// passes. The reply records when the first attempt was sent and when the last response arrived.
func (c *caller) retry(ctx context.Context, q request) reply {
	r := c.send(ctx, q)
	for until := c.now() + retryTimeout; !r.known() && ctx.Err() == nil && c.now() < until; {
		sent, doubt := r.sent, r.inDoubt()
		_ = sleep(ctx, c.dice.Between(minRetryDelay, maxRetryDelay)) // the loop condition checks ctx
		r = c.send(ctx, q)
		r.sent, r.earlierInDoubt = sent, doubt
	}
	return r
}

// choose picks a random replica, avoiding the one that just failed.
func (c *caller) choose() int {
	if c.failed < 0 || len(c.urls) == 1 {
		return c.dice.Below(len(c.urls))
	}
	return (c.failed + 1 + c.dice.Below(len(c.urls)-1)) % len(c.urls)
}

func (c *caller) sendTo(ctx context.Context, url string, q request) reply {
	ctx, cancel := context.WithTimeout(ctx, q.wait+cmp.Or(q.timeout, callTimeout))
	defer cancel()
	s := span{c.now(), never}
	status, header, body, err := c.exchange(ctx, url, q)
	if err != nil {
		return unanswered(s, err)
	}
	s.got = c.now()
	return answered(s, status, header, body)
}

func (c *caller) exchange(ctx context.Context, url string, q request) (int, http.Header, []byte, error) {
	var body io.Reader = http.NoBody
	if q.body != nil {
		data, err := json.Marshal(q.body)
		if err != nil {
			return 0, nil, nil, fmt.Errorf("encode the body of %s %s: %w", q.method, q.path, err)
		}
		body = bytes.NewReader(data)
	}
	req, err := http.NewRequestWithContext(ctx, q.method, url+q.path, body)
	if err != nil {
		return 0, nil, nil, fmt.Errorf("build the request %s %s: %w", q.method, q.path, err)
	}
	if q.body != nil {
		req.GetBody = nil // prevents net/http from resending the request
		req.Header.Set("Content-Type", "application/json")
	}
	if q.unforwarded {
		req.Header.Set("X-Fairlead-Forwarded", "1")
	}
	if q.key != "" {
		req.Header.Set("Idempotency-Key", q.key)
	}
	req.Header.Set("Authorization", "Bearer "+c.token)
	answer, err := c.http.Do(req)
	if err != nil {
		return 0, nil, nil, err
	}
	defer func() { _ = answer.Body.Close() }() // a close error does not affect the result
	data, err := io.ReadAll(answer.Body)
	if err != nil {
		return 0, nil, nil, fmt.Errorf("read the response: %w", err)
	}
	return answer.StatusCode, answer.Header, data, nil
}

// sleep waits for d. It returns an error if ctx is done first.
func sleep(ctx context.Context, d time.Duration) error {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-t.C:
		return nil
	}
}
