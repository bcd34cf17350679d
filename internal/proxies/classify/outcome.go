package classify

import (
	"net/http"
	"time"
)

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
	return o.Rule || o.Status == http.StatusTooManyRequests || o.Status == http.StatusForbidden || o.Status == http.StatusServiceUnavailable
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
