package pacing

import (
	"net/http"
	"time"
)

// StatusClosed stands for a connection that the site has closed instead of responding, as it does in nginx.
const StatusClosed = 444

// statusBandwidth is how shared hosts say that a site is over its limit.
const statusBandwidth = 509

// Outcome is how a site responded to one attempt.
type Outcome struct {
	// Status is 0 if there was no response.
	Status int `json:"status,omitempty"`
	// Rule is true if the response matches a ban rule.
	Rule bool `json:"rule,omitempty"`
	// Wait is the time for which a refusal asks for no further request, or 0.
	Wait time.Duration `json:"wait,omitempty"`
	// Remaining is how many more requests the site will serve within Reset. Reset is 0 if the site has not said.
	Remaining int           `json:"remaining,omitempty"`
	Reset     time.Duration `json:"reset,omitempty"`
}

// Refused reports whether the response is one with which sites shed load.
func (o Outcome) Refused() bool {
	switch o.Status {
	case http.StatusTooManyRequests, http.StatusForbidden, http.StatusServiceUnavailable, statusBandwidth:
		return true
	}

	// A client error that no standard defines, such as 420 or 430, is a site's own way to turn a client away.
	return o.Rule || o.Status/100 == 4 && http.StatusText(o.Status) == ""
}

// Explicit reports whether the site has said that it limits its load.
func (o Outcome) Explicit() bool { return o.Status == http.StatusTooManyRequests || o.Wait > 0 }

// kind tells apart the refusals that a site may send for different reasons. It says nothing of what they mean.
type kind int

const (
	banPage kind = iota
	explicit
	forbidden
	unavailable
	kinds
)

func (o Outcome) kind() kind {
	switch {
	case o.Rule:
		return banPage
	case o.Explicit():
		return explicit
	case o.Status == http.StatusForbidden:
		return forbidden
	}

	return unavailable
}

func (k kind) isTemporary() bool { return k == explicit || k == unavailable }
