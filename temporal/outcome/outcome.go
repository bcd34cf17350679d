// Package outcome defines the results of activities that control retries: error classes, a change that cannot be planned,
// and a wait that is handed over to another worker. Backend errors are defined in activities/provider.
package outcome

import (
	"errors"
	"time"
)

// ErrSuperseded means that the caller's copy of the object is stale.
var ErrSuperseded = errors.New("superseded")

// ErrLost means that stored data is missing and must be recreated.
var ErrLost = errors.New("lost")

// ErrPermanent means that retrying cannot succeed until the input changes.
var ErrPermanent = errors.New("permanent")

// NotYet is the error with which a polling activity asks to be run again. Temporal starts the next attempt after
// the delay in the After field, and adds no event to the workflow history.
type NotYet struct {
	After time.Duration
	What  string
}

func (e *NotYet) Error() string { return "not yet: " + e.What }

// Failing is the error that a polling activity returns to stop Temporal's retries when its attempts keep failing.
// The activity ends, so that the workflow can report the wrapped error.
type Failing struct {
	Since time.Time
	Err   error
}

func (e *Failing) Error() string {
	return e.Err.Error() + " (since " + e.Since.UTC().Format(time.TimeOnly) + " UTC)"
}

func (e *Failing) Unwrap() error { return e.Err }
