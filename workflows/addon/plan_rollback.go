package addon

import (
	"fmt"
	"time"

	"example.com/fairlead/temporal/wire"
)

// remediates reports whether a sync is rolled back automatically if it fails. That is the case if automatic
// rollback is enabled (RollbackAfter), there is a healthy revision to return to, and the sync is an upgrade.
func remediates(c wire.AddonClaim, lifecycle string) bool {
	return c.RollbackAfter > 0 && c.LastHealthy > 0 && lifecycle == wire.LifecycleUpgrade
}

// nextOfFailure returns the step that follows a failure: start an automatic rollback, or wait for the next retry.
func nextOfFailure(s State, c wire.AddonClaim) Step {
	if s.Work.Preview == nil || s.stage() < stageRunning || !remediates(c, s.Sync.Lifecycle) {
		return s.parkUntilRetry(c)
	}
	// Write the decision to the status before the rollback starts. If this workflow is terminated, the next one
	// then continues the rollback.
	rollback := wire.AddonRollback{Revision: c.LastHealthy, SourceHash: s.Sync.Hash, Automatic: true, Reason: s.Failure.Message}
	status := s.status(c, wire.AddonSyncing, fmt.Sprintf("rolling back to revision %d: %s", rollback.Revision, rollback.Reason))
	status.Sequence++
	status.Rollback = rollback
	status.Sync = &wire.AddonSync{ID: s.Sync.ID + "r", Lifecycle: wire.LifecycleRollback, RollbackTo: rollback.Revision}
	return Step{Kind: Publish, Status: status, Render: s.Work.Preview.Render, Replan: true}
}

// nextToVerify returns the next step in waiting for an applied upgrade to become healthy. It first sets a deadline
// and then writes it to the Addon's status, so that a restart of the workflow does not extend the wait.
func (s *State) nextToVerify(c wire.AddonClaim, now time.Time) Step {
	if s.Sync.HealthyBy == 0 {
		next := *s.Sync
		next.HealthyBy = now.Add(c.RollbackAfter).Unix()
		return Step{Kind: Begin, Sync: &next}
	}
	deadline := time.Unix(s.Sync.HealthyBy, 0).UTC()
	if s.Stored.Sync.HealthyBy != s.Sync.HealthyBy {
		message := fmt.Sprintf("waiting for %s to become healthy; rolling back to revision %d at %s otherwise",
			s.Work.Preview.Revision, c.LastHealthy, deadline.Format(time.RFC3339))
		status := s.planned(c, wire.AddonSyncing, message)
		if a := s.Work.Applied; a != nil {
			status.Health = healthOf(a.Health)
		}
		return publishOr(*s, status, Step{Kind: Park})
	}
	return Step{Kind: Verify, Until: deadline}
}

// rolledBack describes a finished rollback.
func rolledBack(r wire.AddonRollback) string {
	if r.Automatic {
		return fmt.Sprintf("rolled back to revision %d after the upgrade failed (%s)", r.Revision, truncateSummary(r.Reason))
	}
	return fmt.Sprintf("rolled back to revision %d", r.Revision)
}

// asRollback prefixes text with "rollback to revision N" if p is the preview of a rollback. Otherwise it
// returns text unchanged.
func asRollback(p *wire.AddonPreview, text string) string {
	if p == nil || p.Rollback.Revision == 0 {
		return text
	}
	return joined(fmt.Sprintf("rollback to revision %d", p.Rollback.Revision), text)
}
