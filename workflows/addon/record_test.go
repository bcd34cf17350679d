package addon

import (
	"flag"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	historypb "go.temporal.io/api/history/v1"
	"go.temporal.io/sdk/client"
	sdkworker "go.temporal.io/sdk/worker"
	"go.temporal.io/sdk/workflow"

	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/testutil/eventually"
	"example.com/fairlead/temporal/historytest"
	"example.com/fairlead/temporal/wire"
)

var record = flag.Bool("record", false, "record new histories for the replay test, on a real Temporal server")

func TestMain(m *testing.M) { os.Exit(localtest.Main(m)) }

// recordings are histories recorded on a real server. `make record` writes new ones.
var recordings = historytest.Recordings{Dir: "../testdata/addon", Register: func(w sdkworker.WorkflowRegistry) {
	w.RegisterWorkflowWithOptions(Workflow, workflow.RegisterOptions{Name: wire.WorkflowAddon})
	registerOperations(w)
}}

func registerOperations(w interface {
	RegisterWorkflowWithOptions(fn any, options workflow.RegisterOptions)
}) {
	w.RegisterWorkflowWithOptions(SyncAddon, workflow.RegisterOptions{Name: wire.WorkflowAddonSync})
	w.RegisterWorkflowWithOptions(RollBackAddon, workflow.RegisterOptions{Name: wire.WorkflowAddonRollback})
	w.RegisterWorkflowWithOptions(UninstallAddon, workflow.RegisterOptions{Name: wire.WorkflowAddonUninstall})
}

func TestReplay(t *testing.T) { recordings.ReplayAll(t) }

// Without a recorded history for a phase, a change could break its replay unnoticed.
func TestRecordingsHaveEveryPhase(t *testing.T) {
	var all strings.Builder

	recordings.Each(t, fmt.Sprintf("v%d-", Version), func(_ string, h *historypb.History) {
		all.WriteString(strings.Join(historytest.Summaries(h), "\n"))
	})

	for _, phase := range []string{
		wire.AddonPending, wire.AddonSynced, wire.AddonOutOfSync, wire.AddonBlocked,
		wire.AddonError, wire.AddonSuspended, wire.AddonSyncing, wire.AddonUninstalling,
	} {
		if !strings.Contains(all.String(), "status "+phase) {
			t.Errorf("no recording has a status with phase %s", phase)
		}
	}
}

// soakScenarios repeat the test that is named beside them, which needs no server. TestReplay has their histories.
var soakScenarios = []string{
	"hooks",                   // TestHooksRunInOrderAroundApply
	"hook-failed-and-mended",  // TestAFailedHookIsRetriedAlone
	"gates",                   // TestGates
	"source-gone-and-back",    // TestFailuresAreRetriedWithBackoff
	"failed-and-source-moved", // TestSourceChangeRetriesImmediately
	"unhealthy-and-healthy",   // TestHealthSignalPublishesWithoutAPreview
	"uninstalled",             // TestUninstall
}

// With -record, TestRecord runs every scenario and saves the histories.
func TestRecord(t *testing.T) {
	playScenarios(t, func(name string) bool { return *record || !slices.Contains(soakScenarios, name) })
}

// playScenarios runs the chosen scenarios on a real server, and replays their histories.
func playScenarios(t *testing.T, chosen func(name string) bool) {
	c := localtest.TemporalClient(t, func(o *client.Options) { o.Identity = "recorder" })

	for _, some := range []map[string]func(*player){operationScenarios, candidateScenarios, recoveryScenarios, scenarios} {
		for _, name := range slices.Sorted(maps.Keys(some)) {
			if !chosen(name) {
				continue
			}

			t.Run(name, func(t *testing.T) {
				t.Parallel()
				p := newPlayer(t, c, name)
				some[name](p)

				want, ok := wantOperations[name]
				if !ok {
					want = "sync Completed"
				}

				localtest.ExpectOperations(t, c, name, want)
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
	for _, queue := range []string{name, wire.WaitsOf(name)} {
		w := sdkworker.New(c, queue, sdkworker.Options{DeadlockDetectionTimeout: time.Minute, MaxHeartbeatThrottleInterval: time.Second})
		recordings.Register(w)
		p.register(w)
		if err := w.Start(); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(w.Stop)
	}
	return p
}

func (p *player) start() {
	p.T.Helper()
	p.Start(wire.WorkflowAddon, Input{Addon: p.ref(), Version: Version})
}

// change edits the fake and signals the workflow, as the starter would.
func (p *player) change(how func(o *fake)) {
	p.T.Helper()
	p.mu.Lock()
	how(p.fake)
	p.claim.Generation++
	p.claim.Inputs = fmt.Sprintf("in%d", p.claim.Generation)
	p.mu.Unlock()
	p.Signal(wire.SignalChanged, nil)
}

// awaitPhase waits until phase is published for the latest inputs.
func (p *player) awaitPhase(phase string) {
	p.T.Helper()
	p.until("phase "+phase, func(o *fake) bool {
		return o.claim.Stored.Phase == phase && o.claim.Stored.ObservedInputs == o.claim.Inputs
	})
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

// ref gives each scenario its own UID, and so its own operation IDs.
func (p *player) ref() wire.AddonRef {
	own := ref
	own.UID = wire.HashMessage(p.Name)

	return own
}

// operationID returns the ID of one of the scenario's operations.
func (p *player) operationID(workflowType string, number int) string {
	return wire.OperationID(wire.AddonID(p.ref()), workflowType, number)
}
