package worker

import (
	"context"
	"errors"
	"time"

	"go.temporal.io/sdk/activity"
	"go.temporal.io/sdk/temporal"
	sdkworker "go.temporal.io/sdk/worker"
	"go.temporal.io/sdk/workflow"
	"k8s.io/utils/ptr"

	"example.com/fairlead/internal/pkg/text"
	"example.com/fairlead/starter"
	"example.com/fairlead/temporal/conn"
	"example.com/fairlead/temporal/outcome"
	"example.com/fairlead/temporal/runs"
	"example.com/fairlead/temporal/wire"
	addonworkflows "example.com/fairlead/workflows/addon"
	"example.com/fairlead/workflows/proxy"
)

// registerProxyOperations registers the operations of Proxies.
func registerProxyOperations(w sdkworker.Worker, o Options) {
	w.RegisterWorkflowWithOptions(proxy.CreateProxy, workflow.RegisterOptions{Name: wire.WorkflowProxyCreate})
	w.RegisterWorkflowWithOptions(proxy.ReplaceProxy, workflow.RegisterOptions{Name: wire.WorkflowProxyReplace})
	w.RegisterWorkflowWithOptions(proxy.DeleteProxy, workflow.RegisterOptions{Name: wire.WorkflowProxyDelete})

	register(w, wire.ActivityWake, (&starter.Signaller{Temporal: o.Temporal}).Changed)
}

// registerAddonOperations is registerProxyOperations for Addons.
func registerAddonOperations(w sdkworker.Worker, o Options) {
	w.RegisterWorkflowWithOptions(addonworkflows.SyncAddon, workflow.RegisterOptions{Name: wire.WorkflowAddonSync})
	w.RegisterWorkflowWithOptions(addonworkflows.RollBackAddon, workflow.RegisterOptions{Name: wire.WorkflowAddonRollback})
	w.RegisterWorkflowWithOptions(addonworkflows.UninstallAddon, workflow.RegisterOptions{Name: wire.WorkflowAddonUninstall})

	register(w, wire.ActivityWake, (&starter.Signaller{Temporal: o.Temporal}).AddonChanged)
}

// andUnstarted extends a sweep to the operations of the given types that Temporal will never run. That is only
// housekeeping, so it neither fails the sweep nor delays it for long.
func andUnstarted[Result wire.ObjectSweepResult | wire.AddonSweepResult](
	o Options, types []string, sweep func(context.Context) (Result, error),
) func(context.Context) (Result, error) {
	sweeper := &runs.UnstartedSweeper{Temporal: o.Temporal, Types: types}

	return func(ctx context.Context) (Result, error) {
		limited, cancel := context.WithTimeout(ctx, 10*time.Second)
		defer cancel()

		if err := sweeper.Sweep(limited, time.Now()); err != nil {
			o.Log.Warn("cannot check for operations that never started; the next sweep retries", "error", err)
		}

		return sweep(ctx)
	}
}

// registerStep registers an activity whose result can describe a failure. In an operation, such a result fails the
// activity, so that the Temporal UI draws it red. The workflow reads the result from the error.
//
// If the worker stops while the activity waits, another worker continues it. See outcome.RunWithHandover.
func registerStep[In, Out any](w sdkworker.Worker, name string, run func(context.Context, In) (Out, error), failure func(Out) string) {
	register(w, name, func(ctx context.Context, in In, resumed *wire.StillWaiting) (out Out, err error) {
		err = outcome.RunWithHandover(ctx, activity.GetWorkerStopChannel(ctx), ptr.Deref(resumed, wire.StillWaiting{}), func(ctx context.Context) error {
			out, err = run(ctx, in)

			return err
		})

		// A caller without the second argument, such as the one that deletes a stalled hook, would mistake StillWaiting
		// for the result.
		if waiting, ok := errors.AsType[*wire.StillWaiting](err); ok && resumed == nil {
			return out, &outcome.NotYet{After: time.Millisecond, What: waiting.For}
		}

		if err != nil || failure(out) == "" || !wire.IsOperation(activity.GetInfo(ctx).WorkflowType.Name) {
			return out, err
		}

		return out, temporal.NewNonRetryableApplicationError(conn.Scrub(failure(out)), wire.FailureStep, nil, out)
	})
}

func unhealthy(h wire.AddonHealth) string {
	if h.Status == wire.Healthy || h.Passed || h.PendingUntil != 0 {
		return ""
	}

	return text.Joined("not healthy in time: "+h.Status, h.Message)
}
