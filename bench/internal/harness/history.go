package harness

import (
	"bytes"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"strings"

	enumspb "go.temporal.io/api/enums/v1"
	historypb "go.temporal.io/api/history/v1"
	"go.temporal.io/api/serviceerror"
	"go.temporal.io/api/workflowservice/v1"
	"go.temporal.io/sdk/client"
	"google.golang.org/protobuf/proto"
)

// This file exports workflow histories and checks them for secrets, oversized events and failed workflow tasks.

// maxEvent is the size limit of a history event, in bytes.
const maxEvent = 64 << 10

// ErrWorkflowOpen means that a workflow is still running.
var ErrWorkflowOpen = errors.New("the workflow is still open")

// EventsByRun holds the events of a workflow by run ID.
type EventsByRun map[string][]*historypb.HistoryEvent

// ExportHistory returns every run of a closed workflow, or none if the workflow does not exist. Temporal's list of runs is
// eventually consistent, so ExportHistory fails while the list lacks a run that a history links to, or a known one. Pass the
// runs that were terminated, canceled or reset as known, because they may have no link.
func ExportHistory(ctx context.Context, c client.Client, namespace, id string, known []string) (EventsByRun, error) {
	listed, err := listRuns(ctx, c, namespace, id)
	if err != nil {
		return nil, err
	}

	runs := EventsByRun{}
	known = slices.Clone(known)

	for runID := range listed {
		runs[runID], err = RunEvents(ctx, c, id, runID)
		if err != nil {
			return nil, err
		}

		for _, e := range runs[runID] {
			known = append(known, LinkedRuns(e)...)
		}
	}

	for _, runID := range known {
		if !listed[runID] {
			return nil, fmt.Errorf("the list of runs is incomplete: it lacks %s", runID)
		}
	}

	return runs, nil
}

// RunEvents returns the history of one run.
func RunEvents(ctx context.Context, c client.Client, id, runID string) (all []*historypb.HistoryEvent, err error) {
	for events := c.GetWorkflowHistory(ctx, id, runID, false, enumspb.HISTORY_EVENT_FILTER_TYPE_ALL_EVENT); events.HasNext(); {
		e, err := events.Next()
		if err != nil {
			return nil, fmt.Errorf("read run %s of %s: %w", runID, id, err)
		}

		all = append(all, e)
	}

	return all, nil
}

// ChildWorkflows returns the distinct IDs of the child workflows that the runs have requested. A parent that is terminated
// may never record that its child started.
func ChildWorkflows(runs EventsByRun) (ids []string) {
	for _, events := range runs {
		for _, e := range events {
			if child := e.GetStartChildWorkflowExecutionInitiatedEventAttributes(); child != nil {
				ids = append(ids, child.GetWorkflowId())
			}
		}
	}

	slices.Sort(ids)

	return slices.Compact(ids)
}

// listRuns returns the run IDs of a closed workflow, or nil if it does not exist. It fails if the newest run is missing.
func listRuns(ctx context.Context, c client.Client, namespace, id string) (map[string]bool, error) {
	desc, err := c.DescribeWorkflow(ctx, id, "")
	var notFound *serviceerror.NotFound
	if errors.As(err, &notFound) { // its object was deleted, or its parent closed, before it was started
		return nil, nil
	}
	if err != nil {
		return nil, err
	}

	if desc.Status == enumspb.WORKFLOW_EXECUTION_STATUS_RUNNING {
		return nil, ErrWorkflowOpen
	}

	runs := map[string]bool{}
	req := &workflowservice.ListWorkflowExecutionsRequest{Namespace: namespace, Query: "WorkflowId = '" + id + "'", PageSize: 1000}
	for {
		list, err := c.ListWorkflow(ctx, req)
		if err != nil {
			return nil, err
		}
		for _, e := range list.GetExecutions() {
			runs[e.GetExecution().GetRunId()] = true
		}
		if req.NextPageToken = list.GetNextPageToken(); len(req.NextPageToken) == 0 {
			break
		}
	}
	if newest := desc.WorkflowExecution.RunID; !runs[newest] {
		return nil, fmt.Errorf("the list of runs is incomplete: it lacks the newest run, %s", newest)
	}
	return runs, nil
}

// LinkedRuns returns the IDs of the runs that an event refers to through continue-as-new or a reset.
func LinkedRuns(e *historypb.HistoryEvent) []string {
	started := e.GetWorkflowExecutionStartedEventAttributes()
	reset := e.GetWorkflowTaskFailedEventAttributes()
	all := []string{
		started.GetFirstExecutionRunId(), started.GetContinuedExecutionRunId(), started.GetOriginalExecutionRunId(),
		e.GetWorkflowExecutionContinuedAsNewEventAttributes().GetNewExecutionRunId(), reset.GetBaseRunId(), reset.GetNewRunId(),
	}
	return slices.DeleteFunc(all, func(runID string) bool { return runID == "" })
}

// EventProblem returns a description of the problem if the event is too large or contains one of the given secrets.
// Otherwise it returns "". Build the secrets argument with Disguises: payloads are JSON, so a secret in a byte
// slice appears as base64.
func EventProblem(e *historypb.HistoryEvent, secrets [][]byte) string {
	data, err := proto.Marshal(e)
	if err != nil {
		return "cannot be encoded: " + err.Error()
	}
	if len(data) > maxEvent {
		return fmt.Sprintf("has %d bytes", len(data))
	}
	for _, s := range secrets {
		if bytes.Contains(data, s) {
			return "contains a secret"
		}
	}
	return ""
}

// FailedTask describes a workflow task that the workflow's code failed: by a panic, nondeterminism or an invalid
// command. It returns "" for other events, including the tasks that a reset, a termination or a late signal fails.
func FailedTask(e *historypb.HistoryEvent) string {
	// The SDK reports a task that gets no CPU for a second as a panic with this code.
	const deadlock = "TMPRL1101"

	task := e.GetWorkflowTaskFailedEventAttributes()
	message := task.GetFailure().GetMessage()
	panicked := task.GetFailure().GetApplicationFailureInfo().GetType() == "PanicError" && !strings.Contains(message, deadlock)
	invalid := strings.HasPrefix(task.GetCause().String(), "Bad")

	if panicked || invalid || task.GetCause() == enumspb.WORKFLOW_TASK_FAILED_CAUSE_NON_DETERMINISTIC_ERROR {
		return fmt.Sprintf("has the cause %s: %s", task.GetCause(), message)
	}

	return ""
}

// Disguises returns the forms in which a secret value, the canary, can appear: as plain text, and as base64.
// There are three base64 forms, because base64 encodes groups of three bytes and the canary can start at any
// offset in a group.
func Disguises(canary string) [][]byte {
	all := [][]byte{[]byte(canary)}
	for before := range 3 {
		text := base64.StdEncoding.EncodeToString([]byte("xxx"[:before] + canary))
		// Drop the first and last group (four characters each), because they may contain bits of the surrounding
		// text.
		all = append(all, []byte(text[4:len(text)-4]))
	}
	return all
}
