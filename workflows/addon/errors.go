package addon

import (
	"errors"
	"time"

	"go.temporal.io/sdk/temporal"
	"go.temporal.io/sdk/workflow"

	"example.com/fairlead/temporal/wire"
	"example.com/fairlead/workflows/internal/loop"
)

// reclaimDelay is how long reclaim waits before the Addon is read again.
const reclaimDelay = 10 * time.Second

// errOutdated means that the last decision no longer holds. The Addon is read again at once.
var errOutdated = errors.New("the decision is outdated")

// stepError is the failure of a preview or of an operation's step. The status shows it, and it is retried with a backoff.
type stepError struct {
	message string
	// inconclusive means that the step ended without a result, as in an outage. The release itself may be fine.
	inconclusive bool
	// hook means that a hook ran and failed.
	hook bool
	// unhealthy means that the release has failed its health check.
	unhealthy bool
	// change is the content that a preview could not plan, or only what an apply has found missing.
	change wire.AddonChange
}

func (e *stepError) Error() string { return e.message }

// stoppedError ends an operation before its goal, although no step has failed. It is the reason.
type stoppedError string

func (e stoppedError) Error() string { return string(e) }

// resultOf waits for a long activity. An application error or a timeout is returned as a *stepError, unless the
// activity only acted on outdated state.
func resultOf[Out any](ctx workflow.Context, activity workflow.Future) (out Out, err error) {
	err = activity.Get(ctx, &out)
	app, failed := errors.AsType[*temporal.ApplicationError](err)
	timeout, timedOut := errors.AsType[*temporal.TimeoutError](err)

	switch {
	case err == nil, ctx.Err() != nil, actedOnOutdatedState(err):
	case temporal.IsCanceledError(err):
		err = errOutdated
	case failed && app.Type() == wire.FailureStep: // the result describes the failure
		err = app.Details(&out)
	case failed:
		err = &stepError{message: app.Message(), change: loop.FailureDetail(err).Change}
	case timedOut:
		// The error's own text has event IDs, which would make each repeat look like a new failure.
		err = &stepError{message: "the step timed out or no worker was available (" + timeout.TimeoutType().String() + ")", inconclusive: true}
	}

	return out, err
}

func actedOnOutdatedState(err error) bool {
	return loop.FailureType(err) == wire.FailureSuperseded || loop.FailureType(err) == wire.FailureLost
}

// reclaim schedules a new claim if err is not nil. It is for failures that do not count as a failed sync, such
// as an error reading the Addon or writing its status. It returns an error only if the workflow is canceled.
func (r *run) reclaim(ctx workflow.Context, err error) error {
	if err == nil || ctx.Err() != nil {
		return ctx.Err()
	}

	r.outdateClaim()

	switch {
	case errors.Is(err, errOutdated):
		return nil
	case actedOnOutdatedState(err) && !r.superseded:
		r.superseded = true // The first such failure is probably a race, so retry at once. Later ones wait.

		return nil
	}

	workflow.GetLogger(ctx).Warn("activity failed; reading the object again", "error", err)

	return workflow.Sleep(ctx, reclaimDelay)
}
