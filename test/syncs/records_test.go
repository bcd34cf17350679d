//go:build verify

package syncs_test

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	enumspb "go.temporal.io/api/enums/v1"
	"go.temporal.io/api/workflowservice/v1"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/temporal/wire"
)

// The status drops its oldest entries beyond these numbers.
const (
	maxHistory  = 10
	maxHookRuns = 20
)

// row is an operation in Temporal's list of workflows.
type row struct {
	id     string
	status enumspb.WorkflowExecutionStatus
}

func (r *run) judgeRecords(found findings) {
	status := r.addon.Status

	jobs := slices.DeleteFunc(slices.Clone(status.HookRuns), func(h addons.HookRun) bool { return h.Kind != "Job" })

	// A hook that skipHooks has left behind belongs to no sync.
	if len(jobs) < len(r.finished) && len(status.HookRuns) < maxHookRuns && !r.skipsHooks {
		found.add("record-hook-missing", "%v finished, but status.hookRuns has %d Jobs", r.finished, len(jobs))
	}

	// With valuesFrom, all versions have one revision.
	if r.valuesFrom {
		return
	}

	for _, version := range r.deployed {
		entries := r.historyOf(version)
		if len(entries) == 0 && len(status.History) < maxHistory {
			found.add("record-missing", "v%d was deployed, but has no history entry", version)
		}

		denials := slices.DeleteFunc(slices.Clone(entries), func(e addons.HistoryEntry) bool { return !deniesWrites(e) })
		if version == 1 || len(denials) == 0 {
			continue
		}

		// These edits start a further sync of the version, which rightly writes nothing.
		syncsAgain := r.idleEdits > 0 || r.skipsHooks
		if !syncsAgain || len(denials) == len(entries) {
			found.add("record-wrong", "v%d changed the Deployment, but its history entry says %q", version, denials[0].Message)
		}
	}
}

func deniesWrites(e addons.HistoryEntry) bool {
	return strings.HasPrefix(e.Message, "only hooks ran") || strings.HasPrefix(e.Message, "no changes")
}

func (r *run) historyOf(version int) []addons.HistoryEntry {
	return slices.DeleteFunc(slices.Clone(r.addon.Status.History), func(e addons.HistoryEntry) bool { return r.versions[e.Revision] != version })
}

// checkRows polls, because Temporal's list cannot be watched.
func (r *run) checkRows() {
	for !r.rowsAreFinal(r.rows()) {
		if r.stalled() {
			r.report("record-rows", "an operation still runs, or the last one has the wrong outcome")
			return
		}

		r.pause(time.Second)
	}
}

func (r *run) rowsAreFinal(rows []row) bool {
	hasStatus := func(rows []row, status enumspb.WorkflowExecutionStatus) bool {
		return slices.ContainsFunc(rows, func(o row) bool { return o.status == status })
	}

	if len(rows) == 0 || hasStatus(rows[:len(rows)-1], enumspb.WORKFLOW_EXECUTION_STATUS_RUNNING) {
		return false
	}

	last := rows[len(rows)-1]
	health := cmp.Or(r.addon.Status.ReleaseHealth, &addons.ReleaseHealth{}).Result

	// Only a release that the scenario keeps from becoming healthy may leave its operation running, or fail it.
	switch last.status {
	case enumspb.WORKFLOW_EXECUTION_STATUS_RUNNING:
		return health == addons.ReleasePending && r.missesDeadline() && r.healthTimeout() == longTimeout
	case enumspb.WORKFLOW_EXECUTION_STATUS_FAILED:
		return health == addons.ReleaseUnhealthy && r.missesDeadline()
	case enumspb.WORKFLOW_EXECUTION_STATUS_COMPLETED: // a postponed prune may follow the failed operation
		return health == addons.ReleaseHealthy || strings.Contains(last.id, "/uninstall/") || hasStatus(rows, enumspb.WORKFLOW_EXECUTION_STATUS_FAILED)
	case enumspb.WORKFLOW_EXECUTION_STATUS_CANCELED: // a suspension also ends the wait for the release's health
		return r.needsNoSuccessor(last.id)
	default:
		return last.id == r.interrupted && r.needsNoSuccessor(last.id)
	}
}

// needsNoSuccessor reports whether an interrupted operation has left no work. Either it had already recorded its success,
// or skipHooks has removed its remaining steps. A sync without writes or hooks starts no operation.
func (r *run) needsNoSuccessor(operation string) bool {
	history := r.addon.Status.History

	last := len(history) - 1
	if r.skipsHooks && last >= 0 && history[last].Outcome == addons.OutcomeSucceeded && history[last].Message == "no changes" {
		return true
	}

	return slices.ContainsFunc(history, func(e addons.HistoryEntry) bool {
		return e.Workflow == operation && e.Outcome == addons.OutcomeSucceeded
	})
}

// rows returns the operations in order, or none if Temporal does not answer in time.
func (r *run) rows() (rows []row) {
	query := fmt.Sprintf("ParentWorkflowId = %q AND ExecutionStatus != 'ContinuedAsNew'", workflowID(r.addon))

	r.unlocked(func() {
		list, _ := r.temporal.ListWorkflow(r.ctx, &workflowservice.ListWorkflowExecutionsRequest{Query: query})
		for _, e := range list.GetExecutions() {
			rows = append(rows, row{e.GetExecution().GetWorkflowId(), e.GetStatus()})
		}
	})
	slices.SortFunc(rows, func(a, b row) int { return wire.OperationNumber(a.id) - wire.OperationNumber(b.id) })

	return rows
}

func (r *run) logRecords() {
	for _, e := range r.addon.Status.History {
		r.logf("history: %s %s %s by %q: %.200s", e.Revision, e.Purpose, e.Outcome, e.Who, e.Message)
	}

	for _, e := range r.addon.Status.Releases {
		r.logf("release: %d %s %s %s healthy=%t", e.Number, e.Revision, e.Outcome, e.Description, e.Healthy)
	}

	for _, e := range r.addon.Status.HookRuns {
		r.logf("hook run: %s %s %s", e.Kind, e.Name, e.Status)
	}

	for _, o := range r.rows() {
		r.logf("row: %s %s", o.id, o.status)
	}
}
