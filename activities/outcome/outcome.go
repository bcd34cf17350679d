// Package outcome defines the activity errors that control retries. Backend errors are
// defined in activities/provider.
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

// NotYet ends an attempt of a polling activity and schedules the next one after the delay After. It adds no
// event to the workflow history.
type NotYet struct {
	After time.Duration
	What  string
}

func (e *NotYet) Error() string { return "not yet: " + e.What }

// Failing ends a polling activity that keeps failing, so that the error can be
// reported.
type Failing struct {
	Since time.Time
	Err   error
}

func (e *Failing) Error() string {
	return e.Err.Error() + " (since " + e.Since.UTC().Format(time.TimeOnly) + " UTC)"
}

func (e *Failing) Unwrap() error { return e.Err }
