package addon

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	enumspb "go.temporal.io/api/enums/v1"
	"go.temporal.io/sdk/activity"
	"go.temporal.io/sdk/converter"
	"go.temporal.io/sdk/testsuite"

	"example.com/fairlead/internal/pkg/testutil/eventually"
	"example.com/fairlead/temporal/historytest"
	"example.com/fairlead/temporal/wire"
)

// recoveryScenarios cover local activities that fail, or whose workflow task is lost.
var recoveryScenarios = map[string]func(p *player){
	"kubernetes-hangs-and-refuses": func(p *player) {
		var attempts atomic.Int64
		retried := make(chan struct{})
		p.fail = func(string) error {
			switch attempts.Add(1) {
			case 1:
				<-retried
			case 2:
				close(retried)
			}
			return retryableFailure(wire.FailureTransient)
		}
		p.start()
		before, seen := p.awaitRegularActivity(), attempts.Load()
		p.until("three more attempts", func(*fake) bool { return attempts.Load() >= seen+3 })
		if after := p.events(); len(after) != len(before) || slices.Contains(after, enumspb.EVENT_TYPE_WORKFLOW_TASK_FAILED) {
			p.T.Errorf("the history went from %v to %v, want no new event and no failed workflow task", before, after)
		}
		p.change(func(o *fake) { o.fail = nil })
		p.awaitPhase(wire.AddonSynced)
	},
	// The signal fails the workflow task that ends the run, so the next task publishes again.
	"signalled-during-the-last-publish": func(p *player) {
		signal := sync.OnceFunc(func() {
			if err := p.Client.SignalWorkflow(p.T.Context(), p.Name, "", wire.SignalChanged, nil); err != nil {
				p.T.Error(err)
			}
		})
		p.apply = func(wire.AddonApplyInput) *wire.AddonApplied {
			p.fail = func(string) error {
				signal()
				return nil
			}
			return nil
		}
		p.start()
		p.awaitPhase(wire.AddonSynced)
		p.Idle()
		p.until("one sync in the history", func(o *fake) bool { return len(o.history) == 1 })
	},
}

// awaitRegularActivity returns the events once an activity is scheduled on the task queue.
func (p *player) awaitRegularActivity() (events []enumspb.EventType) {
	p.T.Helper()
	eventually.Until(p.T, "a regular activity", func() bool {
		events = p.events()
		return slices.Contains(events, enumspb.EVENT_TYPE_ACTIVITY_TASK_SCHEDULED)
	})
	return events
}

// events returns the types of the current run's events.
func (p *player) events() (types []enumspb.EventType) {
	p.T.Helper()
	h, err := historytest.Read(p.T.Context(), p.Client, p.Name, "")
	if err != nil {
		p.T.Fatal(err)
	}
	for _, e := range h.GetEvents() {
		types = append(types, e.GetEventType())
	}
	return types
}

func TestSyncThatALostTaskPublishedIsRecordedOnce(t *testing.T) {
	o := newFake()
	o.health = wire.AddonHealth{Status: "Progressing"}
	o.apply = func(wire.AddonApplyInput) *wire.AddonApplied {
		st := &o.claim.Stored
		st.Sequence += 2
		st.Phase, st.Sync, st.Adopted, st.AppliedHash = wire.AddonSynced, nil, true, "v1"
		o.history = []wire.AddonSyncEnd{{Outcome: wire.OutcomeSucceeded}}
		return nil
	}
	o.runOnce(t, nil, nil)
	o.expectPhase(t, wire.AddonSynced)

	if len(o.history) != 1 {
		t.Errorf("history = %+v, want one sync", o.history)
	}
}

func TestOnlyAPlanThatAwaitsApprovalIsPublishedThroughTheTaskQueue(t *testing.T) {
	for manual, want := range map[bool][]string{false: {previewed, wire.ActivityAddonApply}, true: {previewed, published}} {
		o := newFake()
		o.claim.ManualSync = manual
		var queued []string
		o.runOnce(t, nil, func(env *testsuite.TestWorkflowEnvironment) {
			env.SetOnActivityStartedListener(func(info *activity.Info, _ context.Context, _ converter.EncodedValues) {
				queued = append(queued, info.ActivityType.Name)
			})
		})
		if !slices.Equal(queued, want) {
			t.Errorf("manualSync %v: regular activities = %v, want %v", manual, queued, want)
		}
	}
}
