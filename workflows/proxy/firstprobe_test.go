package proxy

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	enumspb "go.temporal.io/api/enums/v1"
	sdkpb "go.temporal.io/api/sdk/v1"
	"go.temporal.io/sdk/converter"
	"go.temporal.io/sdk/temporal"
	"go.temporal.io/sdk/testsuite"
	"go.temporal.io/sdk/workflow"

	"example.com/fairlead/internal/pkg/testutil/eventually"
	"example.com/fairlead/temporal/wire"
	"example.com/fairlead/workflows/internal/operation"
)

// probeScenarios cover the end of an operation.
var probeScenarios = map[string]func(p *player){
	"first-probe-passes": func(p *player) {
		p.start(nil)
		p.awaitStatus(wire.PhaseProvisioning, wire.ReasonCreated)
		p.Idle()

		parentRun := p.Client.GetWorkflow(p.T.Context(), p.Name, "").GetRunID()
		creation := p.operationID(wire.WorkflowProxyCreate, 1)
		p.expectDetails(p.Name, parentRun, "**running:**")
		p.expectDetails(creation, "", "wait for the first probe")

		p.makeReady()
		eventually.Until(p.T, "the next run", func() bool { return p.Client.GetWorkflow(p.T.Context(), p.Name, "").GetRunID() != parentRun })
		p.expectDetails(p.Name, parentRun, "Latest Execution", "running:", "next:")
		p.expectDetails(creation, "", "it passed a probe", "running:", "next:")

		p.change(func(o *fake) {
			o.claim.Deleting = true
			o.ended = wire.EndedLeases{Count: 2, Known: true}
		})
		p.Ended()
		p.expectDetails(p.Name, "", "This run has closed", "running:", "next:")
		p.expectDetails(p.operationID(wire.WorkflowProxyDelete, 2), "", "2 leases were ended", "running:", "next:")
	},
	"first-probe-fails": func(p *player) {
		p.start(nil)
		p.awaitStatus(wire.PhaseProvisioning, wire.ReasonCreated)
		p.signalHealth(false)
		p.awaitStatus(wire.PhaseUnhealthy, wire.ReasonCreated)
		p.change(func(o *fake) {
			o.claim.Hash = "v1:bb"
			o.claim.Changed = "spec.port"
		})
		p.makeReady()
	},
	"first-probe-is-late-and-inconclusive": func(p *player) {
		p.start(nil)
		eventually.Within(p.T, "the search attribute Reason=NotProbed", 2*time.Minute, func() bool {
			d, err := p.Client.DescribeWorkflow(p.T.Context(), p.Name, "")
			if err != nil {
				return false
			}

			reason, _ := d.TypedSearchAttributes.GetKeyword(wire.KeyReason)

			return reason == wire.ReasonNotProbed
		})

		if events := p.events(); !slices.Contains(events, enumspb.EVENT_TYPE_TIMER_FIRED) {
			p.T.Errorf("the creation has the events %v, want a timer before the report", events)
		}

		p.Signal(wire.SignalHealth, wire.Health{Incarnation: p.incarnation(), Inconclusive: true, Verdict: "target-down", ProbedAt: now})
	},
	"first-probe-never-comes": func(p *player) {
		p.claim.VerdictWithin = reportDelay + time.Second - probeMargin // shortens the test
		p.start(nil)
	},
}

// expectDetails reads a run's current details as the Temporal UI does.
func (p *player) expectDetails(id, run, want string, unwanted ...string) {
	p.T.Helper()

	var metadata sdkpb.WorkflowMetadata

	answer, err := p.Client.QueryWorkflow(p.T.Context(), id, run, "__temporal_workflow_metadata")
	if err == nil {
		err = answer.Get(&metadata)
	}

	has := func(text string) bool { return strings.Contains(metadata.GetCurrentDetails(), text) }
	if err != nil || !has(want) || slices.ContainsFunc(unwanted, has) {
		p.T.Errorf("details of %s = %q, %v; want %q, and none of %q", id, metadata.GetCurrentDetails(), err, want, unwanted)
	}
}

// endings runs the workflow once, and applies each event a minute after the last. It returns the next state, and a line
// for each operation: the minute at which it ended, its summary and its result.
func (o *fake) endings(t *testing.T, state *State, events ...event) (next *State, lines []string) {
	t.Helper()

	next = o.runOnce(t, state, func(env *testsuite.TestWorkflowEnvironment) {
		start := env.Now()

		env.SetOnChildWorkflowCompletedListener(func(_ *workflow.Info, result converter.EncodedValue, err error) {
			var out operation.Handover[handover]

			status := operation.Completed

			if failed, ok := errors.AsType[*temporal.ApplicationError](err); ok {
				status = operation.Failed
				err = failed.Details(&out)
			} else if err == nil {
				err = result.Get(&out)
			}

			if err != nil {
				t.Errorf("result of an operation: %v", err)
			}

			summary := strings.Replace(out.Summary, " default/demo on p", "", 1)
			lines = append(lines, fmt.Sprintf("%d %s | %s: %s", env.Now().Sub(start)/time.Minute, summary, status, out.Result))
		})

		for i, apply := range events {
			env.RegisterDelayedCallback(func() { apply(o, env) }, time.Duration(i+1)*time.Minute)
		}
	})

	return next, lines
}

type event func(*fake, *testsuite.TestWorkflowEnvironment)

func probed(h wire.Health) event {
	return func(o *fake, env *testsuite.TestWorkflowEnvironment) {
		h.Incarnation = newest(o.claim.Stored.Ledger).Incarnation
		env.SignalWorkflow(wire.SignalHealth, h)
	}
}

func changed(how func(*wire.Claim)) event {
	return func(o *fake, env *testsuite.TestWorkflowEnvironment) {
		how(&o.claim)
		env.SignalWorkflow(wire.SignalChanged, nil)
	}
}

func observed(state string) event {
	return func(o *fake, env *testsuite.TestWorkflowEnvironment) {
		o.instance.State = state
		env.SignalWorkflow(wire.SignalObserved, nil)
	}
}

const (
	created     = " Create: the Proxy has no running instance | "
	runsAt      = "Completed: running at the new address 127.64.0.1:3128; "
	passedProbe = runsAt + "it passed a probe"
	noVerdict   = runsAt + "no probe verdict: "
	foundDead   = "Failed: the instance at 127.64.0.1:3128 is Unhealthy: Dead: connection refused"
)

func TestOperationEndsWithTheFirstVerdict(t *testing.T) {
	pass := probed(wire.Health{Healthy: true, Verdict: "healthy"})
	dead := probed(wire.Health{Verdict: "dead", Message: "connection refused"})

	for name, tt := range map[string]struct {
		unhealthyAfter time.Duration
		events         []event
		want           []string
		phase          string
	}{
		"passed": {events: []event{pass}, want: []string{"1" + created + passedProbe}, phase: wire.PhaseReady},
		"dead":   {events: []event{dead}, want: []string{"1" + created + foundDead}, phase: wire.PhaseUnhealthy},
		"a failure below the threshold": {
			events: []event{probed(wire.Health{Inconclusive: true, Verdict: "auth"}), pass},
			want:   []string{"2" + created + passedProbe}, phase: wire.PhaseReady,
		},
		"the probe URL is down": {
			events: []event{probed(wire.Health{Inconclusive: true, Verdict: "target-down", Message: "restore it"})},
			want:   []string{"1" + created + noVerdict + "ProbeTargetDown: restore it"}, phase: wire.PhaseProvisioning,
		},
		"no prober": {want: []string{"10" + created + noVerdict + "none arrived within 10m0s"}, phase: wire.PhaseProvisioning},
		"paused": {
			events: []event{changed(func(c *wire.Claim) { c.Paused = true })},
			want:   []string{"1" + created + noVerdict + "the Proxy is paused"}, phase: wire.PhaseProvisioning,
		},
		"deleted": {
			events: []event{changed(func(c *wire.Claim) { c.Deleting = true })},
			want:   []string{"1" + created + noVerdict + "the Proxy was deleted", "1 Delete: the Proxy was deleted | Completed: all instances were deleted"},
			phase:  wire.PhaseDeleting,
		},
		"edited": {
			events: []event{changed(func(c *wire.Claim) {
				c.Hash = "v1:bb"
				c.Changed = "spec.port"
			}), pass},
			want:  []string{"1" + created + noVerdict + "another operation is due: spec.port changed", "2 Replace: spec.port changed | " + passedProbe},
			phase: wire.PhaseReady,
		},
		"stopped": {
			events: []event{observed(wire.StateStopped), pass},
			want:   []string{"1" + created + "Failed: the instance has passed no probe, and is Stopped", "2 Replace: the instance stopped:  | " + passedProbe},
			phase:  wire.PhaseReady,
		},
		"a failed probe neither delays the replacement nor makes it a retry": {
			unhealthyAfter: 90 * time.Second, events: []event{dead, func(*fake, *testsuite.TestWorkflowEnvironment) {}, pass},
			want:  []string{"1" + created + foundDead, "3 Replace: the instance did not respond to probes for 1m30s (replacement.unhealthyAfter) | " + passedProbe},
			phase: wire.PhaseReady,
		},
	} {
		t.Run(name, func(t *testing.T) {
			o := newFake()
			o.claim.VerdictWithin = 7 * time.Minute
			o.claim.UnhealthyAfter = tt.unhealthyAfter

			_, got := o.endings(t, nil, tt.events...)
			if diff := cmp.Diff(tt.want, got); diff != "" || o.claim.Stored.Phase != tt.phase {
				t.Errorf("phase = %s, want %s; operations (-want +got):\n%s", o.claim.Stored.Phase, tt.phase, diff)
			}
		})
	}
}

// The probe that reveals a halted instance says nothing about it once it runs again.
func TestRestartDoesNotFailWithAnEarlierProbe(t *testing.T) {
	pass := probed(wire.Health{Healthy: true, Verdict: "healthy"})
	o := newFake()
	state, _ := o.endings(t, nil, pass)

	o.instance.State = wire.StateHalted
	o.fail = func(activity string) error {
		if activity == wire.ActivityCreate {
			o.instance.State = wire.StateRunning
		}

		return nil
	}

	_, got := o.endings(t, state, probed(wire.Health{Verdict: "dead"}), pass)
	if diff := cmp.Diff([]string{"2 Create: the instance is halted, and is started again | " + passedProbe}, got); diff != "" {
		t.Errorf("operations (-want +got):\n%s", diff)
	}
}

func TestDeletionCountsTheEndedLeases(t *testing.T) {
	for want, ended := range map[string]wire.EndedLeases{
		"":                      {},
		"; 0 leases were ended": {Known: true},
		"; 1 lease was ended":   {Count: 1, Known: true},
	} {
		o := newFake()
		o.ended = ended

		_, got := o.endings(t, o.runOnce(t, nil, nil), changed(func(c *wire.Claim) { c.Deleting = true }))
		if diff := cmp.Diff([]string{"1 Delete: the Proxy was deleted | Completed: all instances were deleted" + want}, got); diff != "" {
			t.Errorf("operations (-want +got):\n%s", diff)
		}

		if counted := slices.Index(o.calls, wire.ActivityEndedLeases); counted < slices.Index(o.calls, wire.ActivityAwaitDeletion) {
			t.Errorf("activities = %v, want the count after the instance is gone", o.calls)
		}
	}
}

func TestFingerprintCausesNoWriteOfItsOwn(t *testing.T) {
	o := newFake()
	o.claim.Fingerprint = "Secret/login=1"
	state := o.runOnce(t, nil, nil)
	entry := o.claim.Stored.Ledger[0]

	if entry.Fingerprint != "Secret/login=1" {
		t.Errorf("fingerprint = %q, want that of the claim", entry.Fingerprint)
	}

	t.Log("an old CRD has dropped the field")

	entry.Fingerprint = ""
	state, _ = o.endings(t, state, changed(func(c *wire.Claim) { c.Stored.Ledger = []wire.Entry{entry} }))
	o.expectCalls(t, wire.ActivityClaim)

	t.Log("the Secret gets a label, so the next replacement must not blame it")
	o.endings(t, state, changed(func(c *wire.Claim) {
		c.Fingerprint = "Secret/login=2"
		c.Inputs = "in2"
	}))
	o.expectCalls(t, wire.ActivityClaim, wire.ActivityPublish)

	if got := o.claim.Stored.Ledger[0].Fingerprint; got != "Secret/login=2" {
		t.Errorf("fingerprint = %q, want the Secret's new version", got)
	}
}
