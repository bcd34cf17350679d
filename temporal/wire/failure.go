package wire

import "time"

// Types of the application failures that activities return.
const (
	FailureNotFound  = "NotFound"
	FailureTransient = "Transient"
	FailureQuota     = "QuotaExceeded"
	FailurePermanent = "Permanent"
	FailureBusy      = "Busy"
	// FailureSuperseded means that the caller's view is outdated, so it must claim again.
	FailureSuperseded = "Superseded"
	// FailureLost means that data stored for the caller is missing and must be computed again.
	FailureLost = "Lost"
	// FailureNotYet requests another attempt of a polling activity. It is not an error.
	FailureNotYet = "NotYet"
	// FailureProviderUnavailable means that this worker does not serve the provider.
	FailureProviderUnavailable = "ProviderUnavailable"
	// FailureInsertPrefix precedes one of the types above when a cloud's insert
	// operation failed. Retrying requires a new Entry.InsertNumber.
	FailureInsertPrefix = "Insert"
)

// Time limits for creating an instance. An attempt stops at its own deadline, so it cannot be running
// CreateAttempt + AttemptSlack after its start, provided that the clock skew between worker and server is at
// most AttemptSlack.
const (
	CreateAttempt = time.Minute
	AttemptSlack  = 30 * time.Second
)

// FailureDetail is the detail of an application failure.
type FailureDetail struct {
	// Attempt is the number of the failed attempt.
	Attempt int32 `json:"attempt"`
	// Run is the ID of the workflow run that scheduled the attempt.
	Run string `json:"run,omitempty"`
}
