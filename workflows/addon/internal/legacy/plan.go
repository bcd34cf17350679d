package legacy

import (
	"time"

	"example.com/fairlead/temporal/wire"
)

// Next returns the next step for the add-on, given the workflow's state and the claim (a snapshot of the Addon's
// desired state and status). It is a pure function.
func Next(s State, c wire.AddonClaim, now time.Time) Step {
	switch stop := stopOf(&s, c, now); {
	case c.Gone:
		return Step{Kind: End}
	case c.Deleting:
		return nextOfDeletion(s, c, stop, now)
	case stop != nil && stop.reason == reasonRetry:
		return nextOfFailure(s, c, stop, now)
	case stop != nil:
		return nextOfStop(s, c, stop, now)
	case s.Work.Done:
		return Step{Kind: Park}
	case s.Work.Preview == nil:
		return Step{Kind: Preview}
	case !s.pending(c):
		return nextOfNoChanges(s, c, now)
	}
	return nextOfSync(s, c, now)
}

// failing reports whether the add-on is backing off after a failure.
func (s *State) failing(now time.Time) bool {
	return s.Failure != nil && now.Before(s.Failure.Until)
}

// retrying returns the status of an add-on that is backing off.
func (s *State) retrying(c wire.AddonClaim, phase, message string) wire.AddonStatus {
	status := s.status(c, phase, message)
	status.NextTry = wholeSeconds(s.Failure.Until)
	return status
}

// waiting returns the status of a plan that is not executed yet.
func (s *State) waiting(c wire.AddonClaim, phase, message string) wire.AddonStatus {
	status := s.planned(c, phase, message)
	// Runs before version 5 did this only while they waited for an approval.
	if s.requested(c) && !s.approvedByUser(c) && (s.Version >= 5 || phase == wire.AddonOutOfSync) {
		// The pending sync request was for an earlier plan. Mark the request as handled, so that it cannot approve
		// this plan once the status shows it.
		status.AppliedSyncRequest = c.SyncRequest
	}
	return status
}

// waitsForDependencies reports whether the sync must wait until the add-on's dependencies are ready. A broken
// dependency must not prevent recovery, so a rollback does not wait. Neither does the health check after an
// upgrade, because that check may trigger a rollback.
func (s *State) waitsForDependencies() bool {
	verifying := s.stage() != stageNone && s.Sync.HealthyBy != 0 && s.Work.Preview.Writes == 0
	return s.Work.Preview.Rollback.Revision == 0 && !verifying
}

// pending reports whether a sync has work left.
func (s *State) pending(c wire.AddonClaim) bool {
	p := s.Work.Preview
	switch {
	case p.Writes > 0, s.Work.Event != "", p.Rollback.Revision > 0:
		return true
	case s.stage() == stageNone:
		return len(p.Hooks) > 0 || s.rejectedWithoutWrites() || s.awaitsVerification(c)
	case remediates(c, s.Sync.Lifecycle):
		return true
	}
	pre, post := splitHooks(p.Hooks)
	return s.Sync.Pre < len(pre) || s.Sync.Post < len(post) || len(p.Hooks) > 0 && s.Sync.Tidied != p.Hooks[len(p.Hooks)-1].Event
}

// awaitsVerification reports whether an earlier plan has begun this upgrade, which must then pass its health check.
func (s *State) awaitsVerification(c wire.AddonClaim) bool {
	return s.Version >= 9 && isResumed(s) && remediates(c, s.Work.Preview.Lifecycle)
}

func needsApproval(c wire.AddonClaim, p *wire.AddonPreview) bool {
	// An automatic rollback or a prune only completes an earlier sync, so that sync's approval covers it. The
	// rollback undoes a failed upgrade, and the prune performs postponed deletions.
	if p.Rollback.Automatic || p.Lifecycle == wire.LifecyclePrune {
		return false
	}
	return c.ManualSync || p.Counts.Replace > 0 || risks(p) != "" || p.Held || p.Rollback.Revision > 0
}

// approvedByUser reports whether a user approved the previewed plan. The user either named the plan's hash, or
// requested a sync while the status showed this plan.
func (s *State) approvedByUser(c wire.AddonClaim) bool {
	hash := s.Work.Preview.PlanHash
	return hash != "" && (c.Approve == hash || s.requested(c) && s.Stored.PlanHash == hash)
}

// requested reports whether a sync request has not been handled yet.
func (s *State) requested(c wire.AddonClaim) bool { return c.SyncRequest > s.Stored.AppliedSyncRequest }

// nextOfNoChanges handles a cluster that already matches the source.
func nextOfNoChanges(s State, c wire.AddonClaim, now time.Time) Step {
	p := s.Work.Preview
	status := s.synced(c, p.Health, p.Inventory)
	if s.Stored.Adopted && s.Stored.AppliedHash == p.Hash && s.Sync == nil {
		return publishOr(s, status, nextOfTests(s, c, now))
	}
	// Nothing has to be written, but the status must still record a completed sync. This happens, for example, if
	// the cluster already matches a new add-on or a new render.
	return s.finished(status, now)
}

// publishOr returns a Publish step if status differs from the stored one, or if hook or sync results are
// unpublished. If there is nothing to publish, it returns fallback.
func publishOr(s State, status wire.AddonStatus, fallback Step) Step {
	hasResults := len(s.Work.Ran) > 0 || s.Work.Ended != nil
	status.Sequence = s.Stored.Sequence
	if equal(status, s.Stored) && !hasResults {
		return fallback
	}
	status.Sequence++
	step := Step{Kind: Publish, Status: status}
	if s.Work.Preview != nil {
		step.Render = s.Work.Preview.Render
	}
	return step
}

// splitHooks separates the hooks that run before the objects are applied from those that run after.
func splitHooks(hooks []wire.AddonHook) (pre, post []wire.AddonHook) {
	for i, h := range hooks {
		if h.Event != hooks[0].Event || !isPreEvent(h.Event) {
			return hooks[:i], hooks[i:]
		}
	}
	return hooks, nil
}

// isPreEvent reports whether the hooks of event run before the objects are applied or deleted.
func isPreEvent(event string) bool { return len(event) > 4 && event[:4] == "pre-" }
