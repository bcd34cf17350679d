package main

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"time"
)

// reply is the outcome of a request.
type reply struct {
	// span holds the times of the request and its response. If the outcome is unknown, the response time
	// (span.got) is the constant `never`, which is later than any other time.
	span

	// status is 0 if there was no response.
	status   int
	code     string // error code of a rejection
	body     []byte
	replayed bool
	// noEffect is true if the request failed and certainly had no effect.
	noEffect bool
	// earlierInDoubt is true if an earlier attempt of the same request may have taken effect.
	earlierInDoubt bool
	// err explains why there is no definite response.
	err error
}

// errorResponse is the body of every error response.
type errorResponse struct {
	Error   string `json:"error"`
	Message string `json:"message"`
}

// answered builds the reply for a complete response.
func answered(s span, status int, header http.Header, body []byte) reply {
	r := reply{span: s, status: status, body: body, replayed: header.Get("Idempotency-Replayed") != ""}
	if status < http.StatusBadRequest {
		return r
	}
	var why errorResponse
	if err := json.Unmarshal(body, &why); err != nil || why.Error == "" {
		r.err = fmt.Errorf("status %d without an error code: %q", status, body)
		r.got = never
		return r
	}
	r.code = why.Error
	if status < http.StatusInternalServerError {
		return r
	}
	r.err = fmt.Errorf("status %d: %s: %s", status, why.Error, why.Message)
	if r.code == "no_leader" { // guarantees that the request had no effect
		r.noEffect = true
	} else {
		r.got = never
	}
	return r
}

// unanswered builds the reply for a transport error. After a dial error, the request was certainly not sent.
func unanswered(s span, err error) reply {
	var dial *net.OpError
	if errors.As(err, &dial) && dial.Op == "dial" {
		return reply{span: s, noEffect: true, err: err}
	}
	return reply{span: span{s.sent, never}, err: err}
}

// known reports whether the request got a definite response: a success, or a 4xx with an error code. It returns
// false for every 5xx. That includes no_leader, although such a request certainly had no effect.
func (r reply) known() bool { return r.err == nil }

// inDoubt reports whether an attempt may have taken effect without being acknowledged.
func (r reply) inDoubt() bool { return r.earlierInDoubt || !r.known() && !r.noEffect }

func (r reply) is(status int) bool { return r.known() && r.status == status }

func (r reply) refused(code string) bool { return r.known() && r.code == code }

func (r reply) decode(into any) error {
	if err := json.Unmarshal(r.body, into); err != nil {
		return fmt.Errorf("read the response %q: %w", r.body, err)
	}
	return nil
}

// String formats the reply for a report.
func (r reply) String() string {
	at := fmt.Sprintf("sent at %s, answered at %s", seconds(r.sent), seconds(r.got))
	if !r.known() {
		return fmt.Sprintf("no response (%v), %s", r.err, at)
	}
	const most = 300
	return fmt.Sprintf("status %d %.*q, %s", r.status, most, r.body, at)
}

// Request and response bodies.
type (
	acquireBody struct {
		Selector    map[string]string `json:"selector,omitempty"`
		TTLSeconds  int               `json:"ttlSeconds,omitempty"`
		Target      string            `json:"target,omitempty"`
		Exclusive   bool              `json:"exclusive,omitempty"`
		Session     string            `json:"session,omitempty"`
		Count       int               `json:"count,omitempty"`
		AtLeast     int               `json:"atLeast,omitempty"`
		WaitSeconds int               `json:"waitSeconds,omitempty"`
		Priority    int               `json:"priority,omitempty"`
	}
	leaseResponse struct {
		LeaseID string `json:"leaseID"`
		Proxy   struct {
			Name string `json:"name"`
		} `json:"proxy"`
		TTLSeconds   int    `json:"ttlSeconds"`
		Exclusive    bool   `json:"exclusive"`
		Trial        bool   `json:"trial"`
		SessionMoved string `json:"sessionMoved"`
	}
	listResponse struct {
		Leases []leaseResponse `json:"leases"`
	}
	renewBody struct {
		TTLSeconds int `json:"ttlSeconds,omitempty"`
	}
	reportBody struct {
		Result            string `json:"result"`
		Target            string `json:"target,omitempty"`
		RetryAfterSeconds int    `json:"retryAfterSeconds,omitempty"`
	}
	cooldownBody struct {
		Target  string `json:"target"`
		Seconds int    `json:"seconds"`
	}
	cooldownsResponse struct {
		Cooldowns []struct {
			Target  string `json:"target"`
			Result  string `json:"result"`
			Strikes int    `json:"strikes"`
		} `json:"cooldowns"`
	}
)

// bounds returns the minimum and maximum number of leases that the request may be granted.
func (b acquireBody) bounds() (least, most int) {
	most = max(b.Count, 1)
	return cmp.Or(b.AtLeast, most), most
}

// leases decodes a 201 response, which holds either one lease or a batch.
func (r reply) leases(body acquireBody) ([]leaseResponse, error) {
	if body.Count > 0 {
		var all listResponse
		err := r.decode(&all)
		return all.Leases, err
	}
	one := make([]leaseResponse, 1)
	err := r.decode(&one[0])
	return one, err
}

func secondsOf(n int) time.Duration { return time.Duration(n) * time.Second }
