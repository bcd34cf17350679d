package runs_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"go.temporal.io/sdk/client"
	"go.temporal.io/sdk/worker"
	"go.temporal.io/sdk/workflow"

	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/testutil/eventually"
	"example.com/fairlead/temporal/runs"
)

func TestFindOpensTheLatestWork(t *testing.T) {
	c := localtest.TemporalClient(t)
	w := worker.New(c, "queue", worker.Options{})
	w.RegisterWorkflow(object)
	w.RegisterWorkflow(operation)
	w.RegisterActivity(heal)

	if err := w.Start(); err != nil {
		t.Fatal(err)
	}

	defer w.Stop()

	for all, want := range map[string]string{"heal,sync rollback,": "rollback", "sync,heal,": "object"} {
		run, err := c.ExecuteWorkflow(t.Context(), client.StartWorkflowOptions{ID: "object", TaskQueue: "queue"}, object, strings.Split(all, ","))
		if err != nil {
			t.Fatal(err)
		}

		if err := run.Get(t.Context(), nil); err != nil {
			t.Fatal(err)
		}

		// Find has a timeout, which a stalled machine can exceed.
		eventually.Sees(t, all+" opens "+want, time.Minute, func() (bool, string) {
			id, runID := runs.LastRun(t.Context(), c, "object")

			return id == want && (runID != "") == (want == "object"), id + " " + runID
		})
	}
}

// object has a run for each element. Each of its words is "heal" or the ID of a child.
func object(ctx workflow.Context, runs []string) (err error) {
	if len(runs) == 0 {
		return nil
	}

	for step := range strings.FieldsSeq(runs[0]) {
		if step == "heal" {
			err = workflow.ExecuteActivity(workflow.WithStartToCloseTimeout(ctx, time.Minute), heal).Get(ctx, nil)
		} else {
			err = workflow.ExecuteChildWorkflow(workflow.WithWorkflowID(ctx, step), operation).Get(ctx, nil)
		}

		if err != nil {
			return err
		}
	}

	return workflow.NewContinueAsNewError(ctx, object, runs[1:])
}

func operation(workflow.Context) error { return nil }

func heal(context.Context) error { return nil }
