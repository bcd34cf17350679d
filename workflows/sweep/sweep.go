// Package sweep holds the short, scheduled workflows that detect changes which trigger no Kubernetes event,
// such as an orphaned instance.
package sweep

import (
	"strings"
	"time"

	"go.temporal.io/sdk/temporal"
	"go.temporal.io/sdk/workflow"

	"example.com/fairlead/temporal/wire"
)

const (
	// scheduleToStart limits the wait for a worker. It is short because the next run follows soon.
	scheduleToStart = 50 * time.Second
	// sweepTimeout limits one sweep, and deleteTimeout one deletion.
	sweepTimeout  = 2 * time.Minute
	deleteTimeout = time.Minute
	// addonsTimeout limits the add-on sweep, which renders every add-on. It is below the Schedule's run
	// timeout. addonsHeartbeat is the sweep's heartbeat timeout.
	addonsTimeout   = 9 * time.Minute
	addonsHeartbeat = time.Minute
	// maxOutcome limits the reported outcome for one orphan, in bytes.
	maxOutcome = 200
)

// Provider sweeps one provider and deletes confirmed orphans. An instance without a Proxy is first only a suspect.
// It is confirmed as an orphan if the next complete sweep suspects it too.
//
// A failed run is not retried, because the next scheduled run does the same work. That run uses the suspects of
// the last successful run.
func Provider(ctx workflow.Context, in wire.SweepInput) (wire.SweepResult, error) {
	previous := previousSuspects(ctx)
	var current wire.Sweep
	activityCtx := withOptions(ctx, wire.ProviderQueue(in.Provider), sweepTimeout, "check the instances of provider "+in.Provider)
	if err := workflow.ExecuteActivity(activityCtx, wire.ActivitySweep, in).Get(ctx, &current); err != nil {
		return wire.SweepResult{}, err
	}
	confirmed := confirmSuspects(previous, current)
	result := wire.SweepResult{Sweep: current, Orphans: confirmed.orphans}
	result.Suspects = confirmed.suspects
	for _, s := range confirmed.toDelete {
		outcome, err := deleteOrphan(ctx, in.Provider, s)
		if err != nil {
			return result, err
		}
		result.Kills = append(result.Kills, wire.Kill{Name: s.Name, Outcome: outcome})
	}
	return result, nil
}

// previousSuspects returns the suspects of the last completed run.
func previousSuspects(ctx workflow.Context) []wire.Suspect {
	if !workflow.HasLastCompletionResult(ctx) {
		return nil
	}
	var last wire.SweepResult
	if err := workflow.GetLastCompletionResult(ctx, &last); err != nil {
		workflow.GetLogger(ctx).Warn("cannot read the previous sweep's result; no orphans will be deleted in this run", "error", err)
		return nil
	}
	return last.Suspects
}

// deleteOrphan deletes s and describes the outcome. It returns an error only if the workflow is cancelled.
func deleteOrphan(ctx workflow.Context, provider string, s wire.Suspect) (string, error) {
	activityCtx := withOptions(ctx, wire.ProviderQueue(provider), deleteTimeout, "delete orphan "+s.Name)
	var o wire.OrphanOutcome
	err := workflow.ExecuteActivity(activityCtx, wire.ActivityDeleteOrphan, wire.OrphanInput{Provider: provider, Suspect: s}).Get(ctx, &o)
	switch {
	case ctx.Err() != nil:
		return "", ctx.Err()
	case err != nil:
		return truncate("failed: " + err.Error()), nil
	case !o.Deleted:
		return truncate("skipped: " + o.Reason), nil
	}
	return "deleted", nil
}

// Objects starts a workflow for each Proxy that has none, and deletes the ProviderHealth objects of removed
// providers.
func Objects(ctx workflow.Context) (wire.ObjectSweepResult, error) {
	var result wire.ObjectSweepResult
	activityCtx := withOptions(ctx, wire.QueueMain, sweepTimeout, "find objects without a workflow")
	err := workflow.ExecuteActivity(activityCtx, wire.ActivitySweepObjects).Get(ctx, &result)
	return result, err
}

// Addons checks all add-ons once. It starts missing workflows, and signals the add-ons whose status is out of
// date.
func Addons(ctx workflow.Context) (wire.AddonSweepResult, error) {
	var result wire.AddonSweepResult
	activityCtx := withOptions(ctx, wire.QueueAddons, addonsTimeout, "check all add-ons")
	activityCtx = workflow.WithHeartbeatTimeout(activityCtx, addonsHeartbeat)
	err := workflow.ExecuteActivity(activityCtx, wire.ActivitySweepAddons).Get(ctx, &result)
	return result, err
}

func withOptions(ctx workflow.Context, queue string, attempt time.Duration, summary string) workflow.Context {
	return workflow.WithActivityOptions(ctx, workflow.ActivityOptions{
		TaskQueue:              queue,
		ScheduleToStartTimeout: scheduleToStart,
		StartToCloseTimeout:    attempt,
		ScheduleToCloseTimeout: scheduleToStart + attempt,
		RetryPolicy:            &temporal.RetryPolicy{MaximumAttempts: 1},
		Summary:                summary,
	})
}

func truncate(text string) string {
	if len(text) > maxOutcome {
		text = text[:maxOutcome]
	}
	return strings.ToValidUTF8(text, "")
}
