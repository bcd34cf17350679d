package workflows_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"go.temporal.io/sdk/temporal"
	"go.temporal.io/sdk/testsuite"
	"go.temporal.io/sdk/worker"
	"go.temporal.io/sdk/workflow"

	"example.com/fairlead/temporal/wire"
	"example.com/fairlead/workflows/gitsync"
	"example.com/fairlead/workflows/pool"
)

// A panic fails the workflow task, not the workflow. The replay of a history without a marker gets the default version.
func TestRunWithAnOldMarkerWaitsForItsRestart(t *testing.T) {
	const want = "the worker restarts such a run from the object's status"

	runPool := func(env *testsuite.TestWorkflowEnvironment) { env.ExecuteWorkflow(pool.Workflow, pool.Input{}) }
	runGitSync := func(env *testsuite.TestWorkflowEnvironment) { env.ExecuteWorkflow(gitsync.Workflow, wire.GitSyncRef{}) }

	for name, test := range map[string]struct {
		run              func(*testsuite.TestWorkflowEnvironment)
		recorded, newest workflow.Version
	}{
		"a pool without a marker":    {runPool, workflow.DefaultVersion, pool.Version},
		"a pool with a lower marker": {runPool, pool.Oldest - 1, pool.Version},
		"a GitSync without a marker": {runGitSync, workflow.DefaultVersion, gitsync.Version},
	} {
		env := new(testsuite.WorkflowTestSuite).NewTestWorkflowEnvironment()
		env.SetTestTimeout(time.Minute)
		env.SetWorkerOptions(worker.Options{DeadlockDetectionTimeout: time.Minute})
		env.OnGetVersion("plan", workflow.DefaultVersion, test.newest).Return(test.recorded)
		test.run(env)

		panicked, ok := errors.AsType[*temporal.PanicError](env.GetWorkflowError())
		if !ok || !strings.Contains(panicked.Error(), want) {
			t.Errorf("%s ended with %v, want a panic with %q", name, env.GetWorkflowError(), want)
		}
	}
}
