package starter

import (
	"bytes"
	"hash/fnv"
	"slices"
	"time"

	commonpb "go.temporal.io/api/common/v1"
	enumspb "go.temporal.io/api/enums/v1"
	temporalclient "go.temporal.io/sdk/client"
	"go.temporal.io/sdk/converter"
	"go.temporal.io/sdk/temporal"

	"example.com/fairlead/temporal/wire"
)

const (
	// objectSweepInterval is the time between two runs of the object sweep, which starts missing Proxy
	// workflows.
	objectSweepInterval = time.Minute
	// catchUpWindow limits how late a sweep may start after a Temporal outage. A sweep that would start later
	// is skipped, because the next one does the same work.
	catchUpWindow = time.Minute
	// runTimeout stops a sweep that hangs. A Schedule skips its runs while an earlier one is in progress, so a
	// hung sweep would block all later ones.
	runTimeout = 10 * time.Minute
)

// desired returns the Schedules that this starter should maintain.
func (s *Schedules) desired() []temporalclient.ScheduleOptions {
	var all []temporalclient.ScheduleOptions
	if s.AddonsEvery > 0 {
		all = append(all, schedule(s.AddonsEvery, temporalclient.ScheduleWorkflowAction{
			ID:            wire.SweepAddonsID,
			Workflow:      wire.WorkflowAddonSweep,
			TaskQueue:     wire.QueueAddons,
			StaticSummary: "Sweep of all add-ons",
		}))
	}
	if s.Providers == nil {
		return all
	}
	all = append(all, schedule(objectSweepInterval, temporalclient.ScheduleWorkflowAction{
		ID:            wire.SweepObjectsID,
		Workflow:      wire.WorkflowObjectSweep,
		TaskQueue:     wire.QueueMain,
		StaticSummary: "Sweep of all objects",
	}))
	for _, name := range s.Providers.Names() {
		all = append(all, schedule(s.Every, temporalclient.ScheduleWorkflowAction{
			ID:                    wire.SweepID(name),
			Workflow:              wire.WorkflowSweep,
			TaskQueue:             wire.QueueMain,
			Args:                  []any{wire.SweepInput{Provider: name}},
			StaticSummary:         "Sweep of provider " + name,
			TypedSearchAttributes: temporal.NewSearchAttributes(wire.KeyProvider.ValueSet(name)),
		}))
	}
	return all
}

// manages reports whether this starter manages the Schedule with the given ID. With the --only flag, add-ons and
// proxies can have separate starters, and each must leave the other's Schedules alone.
func (s *Schedules) manages(id string) bool {
	if id == wire.SweepAddonsID {
		return s.AddonsEvery > 0
	}
	return s.Providers != nil
}

func schedule(every time.Duration, action temporalclient.ScheduleWorkflowAction) temporalclient.ScheduleOptions {
	action.WorkflowRunTimeout = runTimeout
	return temporalclient.ScheduleOptions{
		ID:                 action.ID,
		Spec:               temporalclient.ScheduleSpec{Intervals: []temporalclient.ScheduleIntervalSpec{{Every: every, Offset: offset(action.ID, every)}}},
		Action:             &action,
		Overlap:            enumspb.SCHEDULE_OVERLAP_POLICY_SKIP,
		CatchupWindow:      catchUpWindow,
		TriggerImmediately: true, // run once when the Schedule is created
		Memo:               map[string]any{memoOwnerKey: memoOwner},
	}
}

// offset returns how far into each interval a Schedule fires. It is derived from a stable hash of the ID, so that
// the Schedules do not all fire at once. It is in whole seconds, which is Temporal's resolution.
func offset(id string, every time.Duration) time.Duration {
	seconds := uint64(every / time.Second) // #nosec G115 -- intervals are validated to be at least a second
	if seconds == 0 {
		return 0
	}
	h := fnv.New64a()
	_, _ = h.Write([]byte(id))                            // writing to a hash cannot fail
	return time.Duration(h.Sum64()%seconds) * time.Second // #nosec G115 -- less than the interval
}

// ownedByFairlead reports whether the memo marks a Schedule as Fairlead's.
func ownedByFairlead(m *commonpb.Memo) bool {
	var by string
	p := m.GetFields()[memoOwnerKey]
	return p != nil && converter.GetDefaultDataConverter().FromPayload(p, &by) == nil && by == memoOwner
}

// sameSchedule reports whether a Schedule matches o, ignoring whether it is paused.
func sameSchedule(actual temporalclient.Schedule, o temporalclient.ScheduleOptions) bool {
	got, ok := actual.Action.(*temporalclient.ScheduleWorkflowAction)
	want, wanted := o.Action.(*temporalclient.ScheduleWorkflowAction)
	policy := temporalclient.SchedulePolicies{Overlap: o.Overlap, CatchupWindow: o.CatchupWindow}
	return ok && wanted && actual.Spec != nil && actual.Policy != nil &&
		sameSpec(*actual.Spec, o.Spec) && *actual.Policy == policy && sameAction(got, want)
}

func sameSpec(actual, want temporalclient.ScheduleSpec) bool {
	return slices.Equal(actual.Intervals, want.Intervals) &&
		len(actual.Calendars)+len(actual.CronExpressions)+len(actual.Skip) == 0 && actual.Jitter == 0
}

func sameAction(actual, want *temporalclient.ScheduleWorkflowAction) bool {
	provider, _ := actual.TypedSearchAttributes.GetKeyword(wire.KeyProvider)
	wanted, _ := want.TypedSearchAttributes.GetKeyword(wire.KeyProvider)
	return actual.ID == want.ID && actual.Workflow == want.Workflow && actual.TaskQueue == want.TaskQueue &&
		actual.StaticSummary == want.StaticSummary && provider == wanted &&
		actual.WorkflowRunTimeout == want.WorkflowRunTimeout && actual.WorkflowExecutionTimeout == 0 &&
		sameInput(actual.Args, want.Args)
}

// sameInput compares the encoded arguments from Temporal with the desired ones.
func sameInput(actual, want []any) bool {
	return slices.EqualFunc(actual, want, func(actual, want any) bool {
		got, ok := actual.(*commonpb.Payload)
		p, err := converter.GetDefaultDataConverter().ToPayload(want)
		return ok && err == nil && bytes.Equal(got.GetData(), p.GetData())
	})
}
