package proxy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"go.temporal.io/sdk/activity"

	"example.com/fairlead/activities/provider"
	"example.com/fairlead/temporal/heartbeat"
	"example.com/fairlead/temporal/outcome"
	"example.com/fairlead/temporal/wire"
)

const (
	// confirmDelay is the pause after each of the two lookups that confirm that an instance is deleted.
	confirmDelay = 500 * time.Millisecond
	// reportAfter is how long polls may fail before the failure is reported.
	reportAfter = time.Minute
)

// AwaitInstance polls until the instance is neither Provisioning nor Unknown. It returns earlier if:
//   - the deadline in.Until has passed;
//   - the timeout in.PollTimeout has passed, and the instance has a new message (one that differs from in.LastMessage);
//   - provider calls have been failing for longer than reportAfter;
//   - a provider call succeeds after the workflow has reported a failure (in.Quiet).
func (a *Instances) AwaitInstance(ctx context.Context, in wire.InstanceInput) (wire.Instance, error) {
	return await(ctx, in, func(ctx context.Context) (wire.Instance, error) {
		seen, err := a.Get(ctx, in)
		if err != nil || seen.State != wire.StateProvisioning && seen.State != wire.StateUnknown {
			return seen, err
		}

		if in.PollTimeout > 0 && seen.Message != in.LastMessage && waited(ctx, in) > in.PollTimeout {
			return seen, nil // Let the workflow publish the new message.
		}

		if !in.Until.IsZero() && heartbeat.Since(ctx, in.Until) > 0 {
			return seen, nil
		}

		return seen, &outcome.NotYet{After: pollDelay(ctx, in), What: in.Entry.Name + " is " + seen.State}
	})
}

// AwaitDeletion waits for the deletion of an instance. It confirms the deletion once two lookups have not found the
// instance, no Create call can still be running, and the provider has no insert operation pending.
//
// If the instance or a pending operation still exists after the timeout in.PollTimeout, AwaitDeletion returns the state
// Unknown.
func (a *Instances) AwaitDeletion(ctx context.Context, in wire.InstanceInput) (wire.Instance, error) {
	return await(ctx, in, func(ctx context.Context) (wire.Instance, error) { return a.confirmGone(ctx, in) })
}

func (a *Instances) confirmGone(ctx context.Context, in wire.InstanceInput) (wire.Instance, error) {
	// If createPending below would query the provider, look for the instance first. That query is costly, and is
	// not needed if the instance still exists.
	if _, async := provider.As[provider.AsyncCreator](a.Provider); async && !in.Settled {
		if inst, err := a.find(ctx, in); err == nil {
			return awaitDeletion(ctx, in, inst)
		}
	}
	for range 2 {
		// Check for a pending insert operation first, and for the instance second. In the opposite order, an
		// operation could finish between the two calls, and both would miss the new instance.
		if pending, err := a.createPending(ctx, in); err != nil {
			return wire.Instance{}, retryable(fmt.Errorf("check the operations of instance %s: %w", in.Entry.Name, err))
		} else if pending {
			in.PollTimeout = max(in.PollTimeout, reportAfter)
			return awaitDeletion(ctx, in, provider.Instance{Message: "an insert operation is still pending"})
		}
		inst, err := a.find(ctx, in)
		switch {
		case err == nil:
			return awaitDeletion(ctx, in, inst)
		case !errors.Is(err, provider.ErrNotFound):
			return wire.Instance{}, retryable(fmt.Errorf("confirm the deletion of instance %s: %w", in.Entry.Name, err))
		}

		if remaining := time.Until(heartbeat.LocalTime(ctx, in.Entry.AttemptUntil)); remaining > 0 {
			return unknown(ctx, ""), &outcome.NotYet{After: min(remaining, pollDelay(ctx, in)), What: "an attempt to create " + in.Entry.Name + " may still be running"}
		}
		select {
		case <-ctx.Done():
			return wire.Instance{}, ctx.Err()
		case <-time.After(confirmDelay):
		}
	}
	_, retains := provider.As[provider.Retainer](a.Provider)
	return wire.Instance{State: wire.StateGone, Attempt: attempt(ctx), Retains: retains}, nil
}

func (a *Instances) createPending(ctx context.Context, in wire.InstanceInput) (bool, error) {
	if async, ok := provider.As[provider.AsyncCreator](a.Provider); ok && !in.Settled {
		return async.CreatePending(ctx, id(in.Entry))
	}
	// AttemptUntil remains set only if the result of a Create was lost.
	if late, ok := provider.As[provider.LateLister](a.Provider); ok && !in.Entry.AttemptUntil.IsZero() {
		return heartbeat.Since(ctx, in.Entry.AttemptUntil) < late.VisibilityDelay(), nil
	}
	return false, nil
}

func awaitDeletion(ctx context.Context, in wire.InstanceInput, inst provider.Instance) (wire.Instance, error) {
	what := cmp.Or(inst.Message, "it is "+string(inst.State))
	if waited(ctx, in) > in.PollTimeout {
		return unknown(ctx, what), nil
	}

	return unknown(ctx, what), &outcome.NotYet{After: pollDelay(ctx, in), What: in.Entry.Name + " still exists: " + what}
}

func unknown(ctx context.Context, message string) wire.Instance {
	return wire.Instance{State: wire.StateUnknown, Message: message, Attempt: attempt(ctx)}
}

// waited returns the time since the wait began, across all its activities and attempts.
func waited(ctx context.Context, in wire.InstanceInput) time.Duration {
	return heartbeat.Since(ctx, cmp.Or(in.WaitingSince, activity.GetInfo(ctx).ScheduledTime))
}

// await polls with check for one attempt of the activity.
func await(ctx context.Context, in wire.InstanceInput, check func(context.Context) (wire.Instance, error)) (seen wire.Instance, err error) {
	err = heartbeat.Poll(ctx, in.WaitingSince, func(limited context.Context) error {
		seen, err = checkOnce(ctx, in, func() (wire.Instance, error) { return check(limited) })

		return err
	})

	return seen, err
}

// checkOnce runs one check of a polling activity. If attempts have failed for reportAfter, it ends the
// activity with an *outcome.Failing, so that the workflow can report the error. An *outcome.NotYet only requests
// another attempt, and does not count as a failure.
//
// in.Quiet means that the workflow has already reported the error. Failed attempts are then retried, and the
// activity ends at the first attempt that does not fail.
func checkOnce(ctx context.Context, in wire.InstanceInput, check func() (wire.Instance, error)) (wire.Instance, error) {
	seen, err := check()
	var notYet *outcome.NotYet
	switch {
	case err == nil:
		return seen, nil
	case errors.As(err, &notYet) && in.Quiet:
		return seen, nil
	case errors.As(err, &notYet):
		if !failingSince(ctx).IsZero() {
			activity.RecordHeartbeat(ctx, time.Time{})
		}
		return seen, err
	case in.Quiet || ctx.Err() != nil:
		return seen, err
	}
	since := failingSince(ctx)
	if since.IsZero() {
		activity.RecordHeartbeat(ctx, time.Now())
	} else if time.Since(since) > reportAfter {
		return seen, &outcome.Failing{Since: since, Err: err}
	}
	return seen, err
}

// failingSince returns when the attempts of this activity began to fail, or zero. Each attempt passes that time
// to the next in its heartbeat details.
func failingSince(ctx context.Context) time.Time {
	var since time.Time
	if !activity.HasHeartbeatDetails(ctx) || activity.GetHeartbeatDetails(ctx, &since) != nil {
		return time.Time{}
	}
	return since
}

// pollDelay doubles with each check, from 250 milliseconds to 15 seconds.
func pollDelay(ctx context.Context, in wire.InstanceInput) time.Duration {
	const first, longest = 250 * time.Millisecond, 15 * time.Second
	shift := min(attempt(ctx)-1, 8)

	return min(max(first<<shift, waited(ctx, in)), longest)
}
