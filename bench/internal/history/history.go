// Package history exports workflow histories and checks them for secrets and oversized
// events.
package history

import (
	"bytes"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"slices"

	historypb "go.temporal.io/api/history/v1"
	"go.temporal.io/api/serviceerror"
	"go.temporal.io/api/workflowservice/v1"
	"go.temporal.io/sdk/client"
	"google.golang.org/protobuf/proto"
)

// maxEvent is the size limit of a history event, in bytes.
const maxEvent = 64 << 10

// Runs returns the run IDs of a workflow, or nil if the workflow does not exist. Temporal's list is eventually
// consistent, so Runs fails if the newest run is missing. To detect other gaps, check that the result includes
// every run that Links returns.
func Runs(ctx context.Context, c client.Client, namespace, id string) (map[string]bool, error) {
	desc, err := c.DescribeWorkflow(ctx, id, "")
	var notFound *serviceerror.NotFound
	if errors.As(err, &notFound) { // the Kubernetes object was deleted before its workflow was started
		return nil, nil
	}
	if err != nil {
		return nil, err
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

// Links returns the IDs of the runs that an event refers to through continue-as-new or a reset.
func Links(e *historypb.HistoryEvent) []string {
	started := e.GetWorkflowExecutionStartedEventAttributes()
	reset := e.GetWorkflowTaskFailedEventAttributes()
	all := []string{
		started.GetFirstExecutionRunId(), started.GetContinuedExecutionRunId(), started.GetOriginalExecutionRunId(),
		e.GetWorkflowExecutionContinuedAsNewEventAttributes().GetNewExecutionRunId(), reset.GetBaseRunId(), reset.GetNewRunId(),
	}
	return slices.DeleteFunc(all, func(runID string) bool { return runID == "" })
}

// Problem returns a description of the problem if the event is too large or contains one of the given secrets.
// Otherwise it returns "". Build the secrets argument with Disguises: payloads are JSON, so a secret in a byte
// slice appears as base64.
func Problem(e *historypb.HistoryEvent, secrets [][]byte) string {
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
