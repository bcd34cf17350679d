package addon

import (
	"cmp"
	"fmt"
	"time"

	"example.com/fairlead/temporal/wire"
)

// Next says what to do in a state. It is pure.
func Next(s State, c wire.AddonClaim, now time.Time) Step {
	switch {
	case c.Gone:
		return Step{Kind: End}
	case c.Deleting:
		return nextOfDeletion(s, c, now)
	case c.Suspended:
		return publishOr(s, s.status(c, wire.AddonSuspended, s.suspendedMessage()), Step{Kind: Park})
	case c.Problem != "":
		return publishOr(s, s.status(c, wire.AddonError, c.Problem), Step{Kind: Park})
	case c.Waits != "" && !s.Stored.Adopted:
		return publishOr(s, s.status(c, wire.AddonPending, c.Waits), Step{Kind: Park})
	case s.failing(now):
		return nextOfFailure(s, c)
	case s.Work.Done:
		return Step{Kind: Park}
	case s.Work.Preview == nil:
		return Step{Kind: Preview}
	}
	return nextOfPreview(s, c, now)
}

// failing says whether the next try is later.
func (s *State) failing(now time.Time) bool {
	return s.Failure != nil && now.Before(s.Failure.Until)
}

// park publishes the failure and waits for the next retry.
func (s *State) park(c wire.AddonClaim) Step {
	message := s.Failure.Message
	switch r := s.Stored.Rollback; {
	case r.Revision == 0:
	case s.Sync == nil:
		message = rolledBack(r) + "; " + message
	case s.Sync.RollbackTo > 0:
		message = fmt.Sprintf("rollback to revision %d: %s", r.Revision, message)
	}
	status := s.status(c, wire.AddonError, message)
	status.NextTry = seconds(s.Failure.Until)
	return publishOr(*s, status, Step{Kind: Park, Until: s.Failure.Until})
}

// nextOfPreview passes the previewed plan through the gates.
func nextOfPreview(s State, c wire.AddonClaim, now time.Time) Step {
	p := s.Work.Preview
	waits := cmp.Or(c.Waits, p.Waits)
	switch {
	case p.Blocked != "":
		return publishOr(s, s.planned(c, wire.AddonBlocked, asRollback(p, p.Blocked)), Step{Kind: Park})
	case p.Adopts != "" && !c.AllowAdoptChanges && s.stage() != stageApproved:
		return publishOr(s, s.planned(c, wire.AddonBlocked, p.Adopts), Step{Kind: Park})
	case !s.pending(c):
		return nextOfNothing(s, c, now)
	case waits != "" && s.waitsForDependencies():
		return publishOr(s, s.planned(c, wire.AddonPending, waits+", then: "+p.Summary), Step{Kind: Park})
	case !s.approved(c):
		return nextOfReview(s, c)
	}
	return nextOfSync(s, c, now)
}

// waitsForDependencies is false for a rollback and the health check that may cause one: a broken
// dependency must not prevent recovery.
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
		return len(p.Hooks) > 0
	case remediates(c, s.Sync.Lifecycle):
		return true
	}
	pre, post := split(p.Hooks)
	return s.Sync.Pre < len(pre) || s.Sync.Post < len(post) || len(p.Hooks) > 0 && s.Sync.Tidied != p.Hooks[len(p.Hooks)-1].Event
}

// approved reports whether the plan may be executed.
func (s *State) approved(c wire.AddonClaim) bool {
	return !needsApproval(c, s.Work.Preview) || s.stage() == stageApproved || s.asked(c)
}

func needsApproval(c wire.AddonClaim, p *wire.AddonPreview) bool {
	if p.Rollback.Automatic || p.Lifecycle == wire.LifecyclePrune { // the upgrade's approval covers these
		return false
	}
	return c.ManualSync || p.Counts.Replace > 0 || risks(p) != "" || p.Held || p.Rollback.Revision > 0
}

// asked says whether somebody approved this plan: by its hash, or by asking for a sync
// while the status showed it.
func (s *State) asked(c wire.AddonClaim) bool {
	hash := s.Work.Preview.PlanHash
	return hash != "" && (c.Approve == hash || s.requested(c) && s.Stored.PlanHash == hash)
}

// requested says whether a sync was asked for that was not answered yet.
func (s *State) requested(c wire.AddonClaim) bool { return c.SyncRequest > s.Stored.AppliedSyncRequest }

// nextOfNothing is where the cluster is as the source says.
func nextOfNothing(s State, c wire.AddonClaim, now time.Time) Step {
	p := s.Work.Preview
	status := s.synced(c, p.Health, p.Inventory)
	if s.Stored.Adopted && s.Stored.AppliedHash == p.Hash && s.Sync == nil {
		return publishOr(s, status, Step{Kind: Park})
	}
	return s.finished(status, now) // the first sync, or another content, that needs no write
}

// nextOfReview waits for an approval.
func nextOfReview(s State, c wire.AddonClaim) Step {
	p := s.Work.Preview
	message := fmt.Sprintf("waiting for approval of plan %s: %s", p.PlanHash, p.Summary)
	if why := risks(p); why != "" {
		message = why + "; " + message
	}
	if p.Held {
		message = fmt.Sprintf("%s; staying there until the source changes or someone syncs; %s", rolledBack(s.Stored.Rollback), message)
	}
	status := s.planned(c, wire.AddonOutOfSync, asRollback(p, message))
	if s.requested(c) { // it approved what the status showed, which this is not
		status.AppliedSyncRequest = c.SyncRequest
	}
	return publishOr(s, status, Step{Kind: Park})
}

// publishOr publishes a status that differs from the stored one, or has news beside it.
func publishOr(s State, status wire.AddonStatus, otherwise Step) Step {
	news := len(s.Work.Ran) > 0 || s.Work.Ended != nil
	status.Sequence = s.Stored.Sequence
	if equal(status, s.Stored) && !news {
		return otherwise
	}
	status.Sequence++
	step := Step{Kind: Publish, Status: status}
	if s.Work.Preview != nil {
		step.Render = s.Work.Preview.Render
	}
	return step
}

// split parts hooks into those before the objects and those after.
func split(hooks []wire.AddonHook) (pre, post []wire.AddonHook) {
	for i, h := range hooks {
		if h.Event != hooks[0].Event || !before(h.Event) {
			return hooks[:i], hooks[i:]
		}
	}
	return hooks, nil
}

// before says whether hooks of an event run before the objects.
func before(event string) bool { return len(event) > 4 && event[:4] == "pre-" }
