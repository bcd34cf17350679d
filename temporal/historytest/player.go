package historytest

import (
	"context"
	"fmt"
	"testing"
	"time"

	enumspb "go.temporal.io/api/enums/v1"
	historypb "go.temporal.io/api/history/v1"
	"go.temporal.io/sdk/client"

	"example.com/fairlead/internal/pkg/testutil/eventually"
)

// Player drives a workflow on a real server.
type Player struct {
	T      *testing.T
	Client client.Client
	// Name is both the workflow ID and its task queue.
	Name string

	first string // ID of the first run
}

// Start starts the workflow.
func (p *Player) Start(workflow string, input any) {
	p.T.Helper()
	run, err := p.Client.ExecuteWorkflow(p.T.Context(), client.StartWorkflowOptions{ID: p.Name, TaskQueue: p.Name}, workflow, input)
	if err != nil {
		p.T.Fatal(err)
	}
	p.first = run.GetRunID()
}

// Signal sends a signal.
func (p *Player) Signal(name string, arg any) {
	p.T.Helper()
	if err := p.Client.SignalWorkflow(p.T.Context(), p.Name, "", name, arg); err != nil {
		p.T.Fatal(err)
	}
}

// Ended waits for the workflow to complete, and fails the test if the workflow returns an error.
func (p *Player) Ended() {
	p.T.Helper()
	if err := p.Client.GetWorkflow(p.T.Context(), p.Name, "").Get(p.T.Context(), nil); err != nil {
		p.T.Fatal(err)
	}
}

// Idle waits until neither the workflow nor a child has a pending task or activity.
func (p *Player) Idle() {
	p.T.Helper()
	eventually.Until(p.T, "the workflow is idle", func() bool { return p.idle(p.Name) })
}

func (p *Player) idle(id string) bool {
	answer, err := p.Client.DescribeWorkflow(p.T.Context(), id, "")
	if err != nil { // a child may not have started yet
		return false
	}

	if answer.Status != enumspb.WORKFLOW_EXECUTION_STATUS_RUNNING {
		return id == p.Name // the parent has yet to handle the end of a child
	}

	d := answer.RawResponse
	idle := d.GetPendingWorkflowTask() == nil && len(d.GetPendingActivities()) == 0

	for _, child := range d.GetPendingChildren() {
		idle = idle && p.idle(child.GetWorkflowId())
	}

	if !idle {
		return false
	}

	// A request to another workflow shows only in the history, which must not have grown meanwhile.
	events := p.history(id, "").GetEvents()
	requests := 0

	for _, e := range events {
		switch e.GetEventType() {
		case enumspb.EVENT_TYPE_SIGNAL_EXTERNAL_WORKFLOW_EXECUTION_INITIATED, enumspb.EVENT_TYPE_REQUEST_CANCEL_EXTERNAL_WORKFLOW_EXECUTION_INITIATED:
			requests++
		case enumspb.EVENT_TYPE_EXTERNAL_WORKFLOW_EXECUTION_SIGNALED, enumspb.EVENT_TYPE_SIGNAL_EXTERNAL_WORKFLOW_EXECUTION_FAILED,
			enumspb.EVENT_TYPE_EXTERNAL_WORKFLOW_EXECUTION_CANCEL_REQUESTED, enumspb.EVENT_TYPE_REQUEST_CANCEL_EXTERNAL_WORKFLOW_EXECUTION_FAILED:
			requests--
		}
	}

	return requests == 0 && int64(len(events)) == d.GetWorkflowExecutionInfo().GetHistoryLength()
}

// minEvents is the length of the shortest history that is worth recording. A run with fewer events has only
// waited for a signal.
const minEvents = 8

// Keep waits until the workflow is idle, and checks that the history of each run replays. Each continue-as-new
// starts another run, and so does each child. Keep skips runs with fewer than minEvents events. If `record` is true, it also writes the
// histories to r.Dir, with `version` in their file names.
func (p *Player) Keep(r Recordings, version int, record bool) {
	p.T.Helper()
	p.Idle()

	for i, history := range p.histories(p.Name, p.first) {
		if len(history.GetEvents()) < minEvents {
			continue
		}
		if err := r.Replay(history); err != nil {
			p.T.Errorf("replay of run %d: %v", i+1, err)
		}
		if !record {
			continue
		}

		if err := r.Keep(fmt.Sprintf("v%d-%s-%d", version, p.Name, i+1), history); err != nil {
			p.T.Fatal(err)
		}
	}
}

// histories returns the history of a run and of the runs that continue it, each followed by those of its children.
func (p *Player) histories(id, run string) (all []*historypb.History) {
	p.T.Helper()

	for run != "" {
		history := p.history(id, run)
		all = append(all, history)

		for _, e := range history.GetEvents() {
			child := e.GetChildWorkflowExecutionStartedEventAttributes().GetWorkflowExecution()
			all = append(all, p.histories(child.GetWorkflowId(), child.GetRunId())...)
			run = e.GetWorkflowExecutionContinuedAsNewEventAttributes().GetNewExecutionRunId()
		}
	}

	return all
}

func (p *Player) history(id, run string) *historypb.History {
	p.T.Helper()
	ctx, cancel := context.WithTimeout(p.T.Context(), time.Minute)
	defer cancel()

	history, err := Read(ctx, p.Client, id, run)
	if err != nil {
		p.T.Fatal(err)
	}
	return history
}
