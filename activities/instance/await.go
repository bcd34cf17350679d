package instance

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"go.temporal.io/sdk/activity"

	"example.com/fairlead/activities/outcome"
	"example.com/fairlead/activities/provider"
	"example.com/fairlead/temporal/wire"
)

const (
	// confirmDelay separates the two checks that must both find no instance.
	confirmDelay = 500 * time.Millisecond
	// reportAfter is how long polls may fail before the failure is reported.
	reportAfter = time.Minute
)

// Settle polls until the instance is neither Provisioning nor Unknown. It returns earlier to publish a new
// message after in.Patience, or once in.Until has passed.
func (a *Activities) Settle(ctx context.Context, in wire.InstanceInput) (wire.Instance, error) {
	return poll(ctx, in, func() (wire.Instance, error) {
		seen, err := a.Get(ctx, in)
		if err != nil || seen.State != wire.StateProvisioning && seen.State != wire.StateUnknown {
			return seen, err
		}
		if in.Patience > 0 && seen.Message != in.Told && waited(ctx) > in.Patience {
			return seen, nil // Publish the new message.
		}
		if !in.Until.IsZero() && activity.GetInfo(ctx).StartedTime.After(in.Until) {
			return seen, nil
		}
		return seen, &outcome.NotYet{After: pollDelay(ctx), What: in.Entry.Name + " is " + seen.State}
	})
}

// Vanish waits until the provider has twice reported the instance as not found, with
// no create call or operation in progress. If the instance still exists after
// in.Patience, the result is Unknown.
func (a *Activities) Vanish(ctx context.Context, in wire.InstanceInput) (wire.Instance, error) {
	return poll(ctx, in, func() (wire.Instance, error) { return a.confirmGone(ctx, in) })
}

func (a *Activities) confirmGone(ctx context.Context, in wire.InstanceInput) (wire.Instance, error) {
	// Listing operations is costly, and pointless while the instance exists.
	if _, async := provider.As[provider.AsyncCreator](a.Provider); async && !in.Settled {
		if inst, err := a.find(ctx, in); err == nil {
			return stillThere(ctx, in, inst)
		}
	}
	for range 2 {
		// Check operations first: one that finishes in between is then visible to Get.
		if pending, err := a.createPending(ctx, in); err != nil {
			return wire.Instance{}, retryable(fmt.Errorf("check the operations of instance %s: %w", in.Entry.Name, err))
		} else if pending {
			in.Patience = max(in.Patience, reportAfter)
			return stillThere(ctx, in, provider.Instance{Message: "an insert operation is still pending"})
		}
		inst, err := a.find(ctx, in)
		switch {
		case err == nil:
			return stillThere(ctx, in, inst)
		case !errors.Is(err, provider.ErrNotFound):
			return wire.Instance{}, retryable(fmt.Errorf("confirm the deletion of instance %s: %w", in.Entry.Name, err))
		}
		if rest := time.Until(in.Entry.AttemptUntil); rest > 0 {
			return unknown(ctx, ""), &outcome.NotYet{After: min(rest, pollDelay(ctx)), What: "an attempt to create " + in.Entry.Name + " may still be running"}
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

func (a *Activities) createPending(ctx context.Context, in wire.InstanceInput) (bool, error) {
	if async, ok := provider.As[provider.AsyncCreator](a.Provider); ok && !in.Settled {
		return async.CreatePending(ctx, id(in.Entry))
	}
	return false, nil
}

func stillThere(ctx context.Context, in wire.InstanceInput, inst provider.Instance) (wire.Instance, error) {
	what := cmp.Or(inst.Message, "it is "+string(inst.State))
	if waited(ctx) > in.Patience {
		return unknown(ctx, what), nil
	}
	return unknown(ctx, what), &outcome.NotYet{After: pollDelay(ctx), What: in.Entry.Name + " still exists: " + what}
}

func unknown(ctx context.Context, message string) wire.Instance {
	return wire.Instance{State: wire.StateUnknown, Message: message, Attempt: attempt(ctx)}
}

// waited returns the time since the activity was scheduled, across all its attempts.
func waited(ctx context.Context) time.Duration {
	return time.Since(activity.GetInfo(ctx).ScheduledTime)
}

// poll runs one attempt of a polling activity. If attempts have failed for reportAfter, it ends the activity so
// that the workflow can report the error. With in.Quiet the error is already reported, and the activity instead
// ends at the first attempt that does not fail.
func poll(ctx context.Context, in wire.InstanceInput, check func() (wire.Instance, error)) (wire.Instance, error) {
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

// failingSince returns when the attempts of this activity began to fail, or zero. Attempts pass the time on as
// heartbeat details.
func failingSince(ctx context.Context) time.Time {
	var since time.Time
	if !activity.HasHeartbeatDetails(ctx) || activity.GetHeartbeatDetails(ctx, &since) != nil {
		return time.Time{}
	}
	return since
}

// pollDelay doubles with each attempt, from 250 milliseconds to 15 seconds.
func pollDelay(ctx context.Context) time.Duration {
	const first, longest = 250 * time.Millisecond, 15 * time.Second
	shift := min(attempt(ctx)-1, 8)
	return min(first<<shift, longest)
}
