package proxy

import (
	"slices"
	"sync"
	"testing"

	enumspb "go.temporal.io/api/enums/v1"

	"example.com/fairlead/internal/pkg/testutil/eventually"
	"example.com/fairlead/temporal/historytest"
	"example.com/fairlead/temporal/wire"
)

// recoveryScenarios cover local activities that fail, or whose workflow task is lost.
var recoveryScenarios = map[string]func(p *player){
	"kubernetes-refuses": func(p *player) {
		failActivities(map[string]error{wire.ActivityPublish: failure(wire.FailureTransient, false)})(p.fake)
		p.start(nil)
		p.until("the first attempt", func(o *fake) bool { return slices.Contains(o.calls, wire.ActivityPublish) })
		before := p.awaitRegularActivity()
		p.mu.Lock()
		seen := len(p.calls)
		p.mu.Unlock()
		p.until("three more attempts", func(o *fake) bool { return len(o.calls) >= seen+3 })
		if after := p.events(); len(after) != len(before) || slices.Contains(after, enumspb.EVENT_TYPE_WORKFLOW_TASK_FAILED) {
			p.T.Errorf("the history went from %v to %v, want no new event and no failed workflow task", before, after)
		}
		p.change(func(o *fake) { o.fail = nil })
		p.makeReady()
	},
	// The signal fails the workflow task that ends the run, so the next task claims and publishes again.
	"signalled-during-the-last-publish": func(p *player) {
		p.start(nil)
		p.awaitStatus(wire.PhaseProvisioning, wire.ReasonCreated)
		p.Idle()
		p.signalDuringNextPublish(wire.SignalChanged)
		p.makeReady()
		p.Idle()
		d, err := p.Client.DescribeWorkflow(p.T.Context(), p.Name, "")
		if err != nil {
			p.T.Fatal(err)
		}
		if phase, _ := d.TypedSearchAttributes.GetKeyword(wire.KeyProxyPhase); phase != wire.PhaseReady {
			p.T.Errorf("search attribute %s = %q, want Ready", wire.KeyProxyPhase.GetName(), phase)
		}
	},
	// The repeated workflow task receives the signal before it has read the Proxy's ban limit.
	"banned-during-the-first-publish": func(p *player) {
		p.claim = external().claim
		p.setBanLimit(5)
		p.signalDuringNextPublish(wire.SignalLease)
		p.start(nil)
		p.awaitStatus(wire.PhaseProvisioning, wire.ReasonBanned)
	},
	"settings-corrected-as-the-failure-is-published": func(p *player) {
		refused := false
		p.fail = func(activity string) error {
			switch {
			case p.claim.ProviderConfig == "corrected":
			case activity == wire.ActivityCreate:
				refused = true
				return failure(wire.FailurePermanent, true)
			case activity == wire.ActivityPublish && refused:
				p.claim.ProviderConfig = "corrected"
				p.signalFromActivity(wire.SignalChanged)
			}
			return nil
		}
		p.start(nil)
		p.awaitStatus(wire.PhaseProvisioning, wire.ReasonCreated)
	},
}

// signalDuringNextPublish sends a signal while the workflow task that publishes the next status is still open.
func (p *player) signalDuringNextPublish(name string) {
	signal := sync.OnceFunc(func() { p.signalFromActivity(name) })
	p.mu.Lock()
	defer p.mu.Unlock()
	p.fail = func(activity string) error {
		if activity == wire.ActivityPublish {
			signal()
		}
		return nil
	}
}

// signalFromActivity is Signal for a goroutine that must not call t.Fatal.
func (p *player) signalFromActivity(name string) {
	if err := p.Client.SignalWorkflow(p.T.Context(), p.Name, "", name, nil); err != nil {
		p.T.Error(err)
	}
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

// events returns the types of the creation's events.
func (p *player) events() (types []enumspb.EventType) {
	p.T.Helper()

	h, err := historytest.Read(p.T.Context(), p.Client, p.operationID(wire.WorkflowProxyCreate, 1), "")
	if err != nil {
		p.T.Fatal(err)
	}
	for _, e := range h.GetEvents() {
		types = append(types, e.GetEventType())
	}
	return types
}

// A lost workflow task has published the status for an edit. The next task starts from the state before that.
func TestEditThatALostTaskPublishedStillTakesEffect(t *testing.T) {
	afterLostTask := func(w *world, edit func(*wire.Claim)) State {
		before := w.published().state
		w.claim.Stored, w.claim.Inputs = before.Stored, "in2"
		edit(&w.claim)
		w.state.merge(w.claim, now)
		w.claim.Stored = w.published().state.Stored
		before.merge(w.claim, now)
		return before
	}
	failed := newProxyWorld().withInstance(wire.StateRunning)

	failed.state.LastFailure = &CallFailure{Type: wire.FailurePermanent, Message: "no such image"}
	if s := afterLostTask(failed, func(*wire.Claim) {}); s.LastFailure != nil {
		t.Errorf("trouble = %+v, want none after an edit", s.LastFailure)
	}
	probed := external().healthy(true)
	probed.state.Health.Incarnation = 0
	if s := afterLostTask(probed, func(c *wire.Claim) { c.Endpoint = &wire.Endpoint{Host: "10.0.0.10", Port: 8080} }); s.Health != nil {
		t.Errorf("health = %+v, want none for a new endpoint", s.Health)
	}
}
