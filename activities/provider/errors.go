package provider

import (
	"context"
	"errors"
	"time"
)

// Error classes. They survive wrapping. An error without a class is transient.
var (
	// ErrNotFound means that the instance does not exist.
	ErrNotFound = errors.New("not found")
	// ErrTransient means that a retry may succeed.
	ErrTransient = errors.New("transient failure")
	// ErrQuotaExceeded means that the place (the zone, host or namespace) is out of quota or capacity. The
	// workflow moves on to the next place, and may retry the exhausted place after five minutes.
	ErrQuotaExceeded = errors.New("quota exceeded")
	// ErrPermanent means that a retry cannot succeed until the Proxy, its Secrets or the providers file
	// changes.
	ErrPermanent = errors.New("permanent failure")
	// ErrBusy means that a local queue is full or an operation is still running. The call
	// is retried after two seconds.
	ErrBusy = errors.New("busy")
)

// ErrInsertFailed means that the backend's insert operation, which creates the instance, finished with an error.
// Create wraps it in addition to an error class. The failure is reported at once, and the next Create has a higher
// Request.InsertNumber. Create must not return ErrInsertFailed while the outcome of the operation is unknown.
var ErrInsertFailed = errors.New("insert operation failed")

// ErrNoCapacity is an ErrQuotaExceeded that a higher quota would not fix: the place is sold out or disabled, or does
// not offer the machine type.
var ErrNoCapacity error = noCapacity{}

type noCapacity struct{}

func (noCapacity) Error() string { return "no capacity" }
func (noCapacity) Unwrap() error { return ErrQuotaExceeded }

// Class returns the error class of err, or nil if err is nil.
func Class(err error) error {
	if err == nil {
		return nil
	}
	for _, class := range []error{ErrNotFound, ErrQuotaExceeded, ErrPermanent, ErrBusy} {
		if errors.Is(err, class) {
			return class
		}
	}
	return ErrTransient
}

// Overdue returns an error if ctx is done, or if its deadline has passed on the wall clock. ctx itself uses the
// monotonic clock, which stops while the machine is suspended, so ctx can still be live long after its deadline.
// Call Overdue immediately before creating a resource.
func Overdue(ctx context.Context) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	if deadline, ok := ctx.Deadline(); ok && !time.Now().Round(0).Before(deadline) {
		return context.DeadlineExceeded
	}
	return nil
}
