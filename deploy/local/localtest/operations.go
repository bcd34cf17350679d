package localtest

import (
	"fmt"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	workflowpb "go.temporal.io/api/workflow/v1"
	"go.temporal.io/api/workflowservice/v1"
	"go.temporal.io/sdk/client"

	"example.com/fairlead/internal/pkg/testutil/eventually"
	"example.com/fairlead/temporal/wire"
)

// This file lets tests check an object's operations as the Temporal UI lists them.

// ExpectOperations waits until the children of a workflow are as wanted, in the form "sync Failed, rollback Completed".
func ExpectOperations(t *testing.T, c client.Client, parentID, want string) {
	t.Helper()

	request := &workflowservice.ListWorkflowExecutionsRequest{Query: fmt.Sprintf("ParentWorkflowId = %q AND ExecutionStatus != 'ContinuedAsNew'", parentID)}

	eventually.Sees(t, "the operations "+want, time.Minute, func() (bool, string) {
		list, err := c.ListWorkflow(t.Context(), request)
		slices.SortFunc(list.GetExecutions(), func(a, b *workflowpb.WorkflowExecutionInfo) int {
			return wire.OperationNumber(a.GetExecution().GetWorkflowId()) - wire.OperationNumber(b.GetExecution().GetWorkflowId())
		})

		var got []string
		for _, e := range list.GetExecutions() {
			got = append(got, path.Base(path.Dir(e.GetExecution().GetWorkflowId()))+" "+e.GetStatus().String())
		}

		return err == nil && strings.Join(got, ", ") == want, fmt.Sprintf("%q (error: %v)", got, err)
	})
}
