package worker

import (
	"errors"
	"time"

	"example.com/fairlead/activities/provider"
	"example.com/fairlead/internal/pkg/fetch"
	"example.com/fairlead/temporal/conn"
	"example.com/fairlead/temporal/outcome"
	"example.com/fairlead/temporal/wire"
)

// Retry delays after a provider rejects a call.
const (
	quotaRetry = 5 * time.Minute
	busyRetry  = 2 * time.Second
)

// classify maps an activity error to its failure type and retry behaviour.
func classify(err error) conn.Class {
	var notYet *outcome.NotYet
	var failing *outcome.Failing
	switch {
	case errors.As(err, &notYet):
		return conn.Class{Type: wire.FailureNotYet, After: notYet.After, Benign: true}
	case errors.As(err, &failing):
		return conn.Class{Type: wire.FailureTransient, NonRetryable: true}
	case errors.Is(err, outcome.ErrSuperseded):
		return conn.Class{Type: wire.FailureSuperseded, NonRetryable: true, Benign: true}
	case errors.Is(err, outcome.ErrLost):
		return conn.Class{Type: wire.FailureLost, NonRetryable: true, Benign: true}
	case errors.Is(err, outcome.ErrPermanent), errors.Is(err, fetch.ErrPermanent):
		return conn.Class{Type: wire.FailurePermanent, NonRetryable: true}
	}
	class := classifyProvider(err)
	if errors.Is(err, provider.ErrInsertFailed) { // An activity retry would only read the same failed operation again.
		class.Type, class.NonRetryable = wire.FailureInsertPrefix+class.Type, true
	}
	return class
}

func classifyProvider(err error) conn.Class {
	switch class := provider.Class(err); {
	case errors.Is(class, provider.ErrNotFound):
		return conn.Class{Type: wire.FailureNotFound, NonRetryable: true}
	case errors.Is(err, provider.ErrNoCapacity):
		return conn.Class{Type: wire.FailureNoCapacity, After: quotaRetry, Benign: true}
	case errors.Is(class, provider.ErrQuotaExceeded):
		return conn.Class{Type: wire.FailureQuota, After: quotaRetry, Benign: true}
	case errors.Is(class, provider.ErrPermanent):
		return conn.Class{Type: wire.FailurePermanent, NonRetryable: true}
	case errors.Is(class, provider.ErrBusy):
		return conn.Class{Type: wire.FailureBusy, After: busyRetry, Benign: true}
	default:
		return conn.Class{Type: wire.FailureTransient}
	}
}
