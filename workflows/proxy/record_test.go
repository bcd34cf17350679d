package proxy

import (
	"flag"
	"fmt"
	"maps"
	"os"
	"slices"
	"testing"
	"time"

	enumspb "go.temporal.io/api/enums/v1"
	"go.temporal.io/sdk/client"
	"go.temporal.io/sdk/temporal"
	sdkworker "go.temporal.io/sdk/worker"

	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/testutil/eventually"
	"example.com/fairlead/temporal/historytest"
	"example.com/fairlead/temporal/wire"
)

var record = flag.Bool("record", false, "record new histories for the replay test, on a real Temporal server")

func TestMain(m *testing.M) { os.Exit(localtest.Main(m)) }

// soakScenarios repeat the test that is named beside them, which needs no server. TestReplay has their histories.
var soakScenarios = []string{
	"created-and-deleted",                                                                    // TestWorkflowLifecycle
	"stopped-and-recreated", "quota-cut-by-deletion", "superseded", "slow-to-come-and-to-go", // TestWorkflowOnFailures
	"drained-by-the-timeout", "an-edit-taken-back", // TestDraining
	"paused", "moved", "provider-gone-and-back", // TestNext
	"creation-budget",                   // TestCreationBudget
	"adopted",                           // TestAdoption
	"a-status-refused",                  // TestDeletionProceedsWhenStatusIsRejected
	"banned",                            // TestABannedAddressIsReplaced
	"banned-and-External",               // TestBans
	"banned-and-given-the-same-address", // TestTheSameAddressIsReplacedThreeTimes
	"banned-as-the-api-is-away",         // TestBanCountWithUnresponsiveAPI
	"first-probe-never-comes",           // TestOperationEndsWithTheFirstVerdict
	"hints-for-nothing",                 // TestIrrelevantLeaseSignalRunsNoActivity
}

// With -record, TestRecord runs every scenario and saves the histories.
func TestRecord(t *testing.T) {
	playScenarios(t, func(name string) bool { return *record || !slices.Contains(soakScenarios, name) })
}

// playScenarios runs the chosen scenarios on a real server, and replays their histories.
func playScenarios(t *testing.T, chosen func(name string) bool) {
	c := localtest.TemporalClient(t, func(o *client.Options) { o.Identity = "recorder" })

	for _, some := range []map[string]func(*player){probeScenarios, operationScenarios, recoveryScenarios, startupScenarios, rolloutScenarios, banScenarios, failureScenarios, scenarios} {
		for _, name := range slices.Sorted(maps.Keys(some)) {
			if !chosen(name) {
				continue
			}

			t.Run(name, func(t *testing.T) {
				t.Parallel()
				p := newPlayer(t, c, name)
				some[name](p)

				if want, ok := wantOperations[name]; ok {
					localtest.ExpectOperations(t, c, name, want)
				}

				p.Keep(recordings, Version, *record)
			})
		}
	}
}

// player runs one scenario: a real workflow with fake activities.
type player struct {
	*fake
	*historytest.Player
}

func newPlayer(t *testing.T, c client.Client, name string) *player {
	p := &player{fake: newFake(), Player: &historytest.Player{T: t, Client: c, Name: name}}
	p.claim.Provider = name // gives each scenario its own provider queue
	main := sdkworker.New(c, name, sdkworker.Options{DeadlockDetectionTimeout: time.Minute})
	recordings.Register(main)
	p.register(main)
	calls := sdkworker.New(c, wire.ProviderQueue(name), sdkworker.Options{})
	p.register(calls)
	for _, w := range []sdkworker.Worker{main, calls} {
		if err := w.Start(); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(w.Stop)
	}
	return p
}

// start starts the workflow with the state of a previous run, or nil for a new Proxy.
func (p *player) start(state *State) {
	p.T.Helper()
	p.Start(wire.WorkflowProxy, Input{Proxy: p.ref(), Version: Version, State: state})
}

// change edits the fake and signals the workflow, as the starter would.
func (p *player) change(how func(o *fake)) {
	p.T.Helper()
	p.mu.Lock()
	how(p.fake)
	p.mu.Unlock()
	p.Signal(wire.SignalChanged, nil)
}

// interrupt signals the workflow, and returns once it has requested cancellation of the running activity.
func (p *player) interrupt() {
	p.T.Helper()
	if err := p.Client.SignalWorkflow(p.T.Context(), p.Name, "", wire.SignalChanged, nil); err != nil {
		p.T.Error(err)
		return
	}
	// This runs in an activity's goroutine, where eventually.Until must not fail the test.
	for deadline := time.Now().Add(time.Minute); time.Now().Before(deadline); time.Sleep(20 * time.Millisecond) {
		answer, err := p.Client.DescribeWorkflow(p.T.Context(), p.Name, "")
		if err == nil && len(answer.RawResponse.GetPendingChildren()) > 0 {
			answer, err = p.Client.DescribeWorkflow(p.T.Context(), answer.RawResponse.GetPendingChildren()[0].GetWorkflowId(), "")
		}

		if err != nil {
			p.T.Error(err)
			return
		}
		for _, a := range answer.RawResponse.GetPendingActivities() {
			if a.GetState() == enumspb.PENDING_ACTIVITY_STATE_CANCEL_REQUESTED {
				return
			}
		}
	}
	p.T.Error("no cancellation was requested within a minute")
}

// until waits until ok returns true.
func (p *player) until(what string, ok func(o *fake) bool) {
	p.T.Helper()
	eventually.Sees(p.T, what, time.Minute, func() (bool, string) {
		p.mu.Lock()
		defer p.mu.Unlock()
		return ok(p.fake), fmt.Sprintf("the status %+v, the calls %v", p.claim.Stored, p.calls)
	})
}

// awaitStatus waits for a phase and the reason of its Provisioned condition.
func (p *player) awaitStatus(phase, reason string) {
	p.T.Helper()
	p.until(phase+"/"+reason, func(o *fake) bool {
		c := condition(o.claim.Stored.Conditions, wire.ConditionProvisioned)
		return o.claim.Stored.Phase == phase && c != nil && c.Reason == reason
	})
}

// makeReady waits for the instance, signals a passing probe, and waits until the proxy is Ready.
func (p *player) makeReady() {
	p.T.Helper()
	p.awaitStatus(wire.PhaseProvisioning, wire.ReasonCreated)
	p.signalHealth(true)
	p.awaitStatus(wire.PhaseReady, wire.ReasonCreated)
}

// signalHealth signals a probe result.
func (p *player) signalHealth(healthy bool) {
	p.T.Helper()
	h := wire.Health{Incarnation: p.incarnation(), Healthy: healthy, Verdict: map[bool]string{true: "healthy", false: "dead"}[healthy], LatencyMillis: 7, ProbedAt: now}
	p.Signal(wire.SignalHealth, h)
}

// setInstanceState changes the instance's state and signals the workflow, as a sweep would.
func (p *player) setInstanceState(state string) {
	p.T.Helper()
	p.mu.Lock()
	p.instance.State = state
	p.mu.Unlock()
	p.Signal(wire.SignalObserved, nil)
}

func (p *player) incarnation() int64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	return newest(p.claim.Stored.Ledger).Incarnation
}

// failActivities makes activities fail by name.
func failActivities(failures map[string]error) func(*fake) {
	return func(o *fake) { o.fail = func(activity string) error { return failures[activity] } }
}

func failure(kind string, nonRetryable bool) error {
	return temporal.NewApplicationErrorWithOptions("why: "+kind, kind, temporal.ApplicationErrorOptions{
		NonRetryable: nonRetryable, NextRetryDelay: 200 * time.Millisecond, Details: []any{wire.FailureDetail{Attempt: 1}},
	})
}

// ref gives each scenario its own UID, and so its own operation IDs.
func (p *player) ref() wire.ProxyRef {
	own := ref
	own.UID = wire.HashMessage(p.Name)

	return own
}

// operationID returns the ID of one of the scenario's operations.
func (p *player) operationID(workflowType string, number int) string {
	return wire.OperationID(wire.ProxyID(p.ref()), workflowType, number)
}
