package fetch

import (
	"math"
	"net/http"
	"strconv"
	"sync"
	"time"
)

// This file makes the git and chart clients wait for as long as a server requests.

// maxWait limits the effect of a wrong header.
const maxWait = time.Hour

// RateLimits records when servers accept requests again. The zero value is ready for concurrent use.
type RateLimits struct{ errors sync.Map }

// RateLimitError reports a rate limit. It is temporary.
type RateLimitError struct {
	Status int
	// Until is zero if the server did not say how long to wait.
	Until time.Time
}

func (e *RateLimitError) Error() string {
	message := "HTTP " + strconv.Itoa(e.Status) + ": the server limits the rate of requests; will retry"
	if e.Until.IsZero() {
		return message
	}
	return message + " after " + e.Until.UTC().Format(time.RFC3339)
}

func (e *RateLimitError) Unwrap() error { return ErrTemporary }

// RateLimitTransport turns a response that reports a rate limit into an Error. Until the time that the response gives,
// requests to the same origin with the same Login fail without being sent.
type RateLimitTransport struct {
	Next  http.RoundTripper
	Waits *RateLimits
	// Login identifies the account, because servers limit each account separately.
	Login string
	Now   func() time.Time
}

type account struct {
	origin Origin
	login  string
}

// RoundTrip implements http.RoundTripper.
func (t RateLimitTransport) RoundTrip(req *http.Request) (*http.Response, error) {
	key := account{OriginOf(req.URL), t.Login}
	if last, ok := t.Waits.errors.Load(key); ok && t.Now().Before(last.(*RateLimitError).Until) {
		if req.Body != nil {
			_ = req.Body.Close()
		}
		return nil, last.(*RateLimitError)
	}
	t.Waits.errors.Delete(key)
	resp, err := t.Next.RoundTrip(req)
	if err != nil || !isLimit(resp) {
		return resp, err
	}
	_ = resp.Body.Close()
	limit := &RateLimitError{Status: resp.StatusCode, Until: until(resp.Header, t.Now())}
	t.Waits.errors.Store(key, limit)
	return nil, limit
}

// isLimit recognizes a rate limit. GitHub also reports one with 403, which only its headers distinguish from a
// missing permission.
func isLimit(resp *http.Response) bool {
	says := resp.Header.Get("Retry-After") != "" || resp.Header.Get("X-Ratelimit-Remaining") == "0"
	return resp.StatusCode == http.StatusTooManyRequests || resp.StatusCode == http.StatusForbidden && says
}

func until(header http.Header, now time.Time) time.Time {
	at, _ := http.ParseTime(header.Get("Retry-After"))
	if seconds, err := strconv.ParseFloat(header.Get("Retry-After"), 64); err == nil && seconds >= 0 {
		at = now.Add(time.Duration(math.Ceil(min(seconds, maxWait.Seconds()))) * time.Second)
	}
	if reset, err := strconv.ParseInt(header.Get("X-Ratelimit-Reset"), 10, 64); err == nil && at.IsZero() && header.Get("X-Ratelimit-Remaining") == "0" {
		at = time.Unix(reset, 0)
	}
	if at.After(now.Add(maxWait)) {
		return now.Add(maxWait)
	}
	return at
}
