//go:build verify

package syncs_test

import (
	"slices"

	"k8s.io/apimachinery/pkg/api/equality"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/temporal/wire"
)

// observeHealthCheck follows the health check of an upgrade from one status to the next, and from a sync to its successor.
func (r *run) observeHealthCheck(before, now addons.AddonStatus) {
	if !r.rollback || before.LastHealthy() == 0 {
		return
	}

	for _, e := range now.History {
		if !slices.ContainsFunc(before.History, func(old addons.HistoryEntry) bool { return equality.Semantic.DeepEqual(old, e) }) {
			r.checkTimedOut(e)
			r.checkSuccess(e, before.Sync)
		}
	}

	sync := now.Sync
	if sync == nil || sync.Lifecycle != wire.LifecycleUpgrade {
		return
	}

	r.owesCheck = r.owesCheck || sync.Applied

	if sync.HealthyBy != nil {
		r.checkIdleSuccessor(now)
		r.lastWait = sync
	}
}

// checkSuccess judges a new history entry. last is status.sync as it was just before.
func (r *run) checkSuccess(e addons.HistoryEntry, last *addons.SyncProgress) {
	if e.Purpose == addons.PurposeRollback {
		r.lastWait = nil
	}

	if e.Outcome != addons.OutcomeSucceeded || e.Purpose == addons.PurposeHeal {
		return
	}

	version := r.versions[e.Revision]
	healthy := r.served[version] && !r.awaitsOperator(version)
	waited := last != nil && last.HealthyBy != nil

	switch {
	case e.Purpose != "", !r.owesCheck:
	case !waited:
		r.report("unchecked-success", "v%d is recorded as succeeded without a health wait: %s", version, e.Message)
	case !healthy && !r.valuesFrom: // with valuesFrom, all versions have one revision
		r.report("unchecked-success", "v%d is recorded as succeeded, but was never healthy: %s", version, e.Message)
	}

	r.owesCheck = false
	r.lastWait = nil
}

// checkIdleSuccessor checks that a change without writes or hooks needs no approval, and keeps the deadline.
func (r *run) checkIdleSuccessor(now addons.AddonStatus) {
	if r.valuesFrom || r.runsHooks() {
		return
	}

	sync := now.Sync
	version := r.versions[sync.Revision]

	if r.versions[sync.Next] == version && summaryOf(r.addon).WaitingFor == addons.WaitingForApproval {
		r.report("needless-approval", "a change without writes or hooks waits for an approval")
	}

	last := r.lastWait
	inherits := last != nil && last.ID != sync.ID && r.versions[last.Revision] == version

	if inherits && !r.timeoutEdited && !sync.HealthyBy.Equal(last.HealthyBy) {
		r.report("deadline-restarted", "a change without writes or hooks moved the deadline from %s to %s", last.HealthyBy, sync.HealthyBy)
	}
}

func (r *run) runsHooks() bool { return !r.noHooks && !r.skipsHooks }
