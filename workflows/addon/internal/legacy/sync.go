package legacy

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"example.com/fairlead/temporal/wire"
	"example.com/fairlead/workflows/internal/operation"
)

func describeSync(op *operation.Record, s *State, addon wire.AddonRef, c wire.AddonClaim) {
	op.Type = wire.WorkflowAddonSync
	op.Summary = fmt.Sprintf("Sync %s to %s", addon, s.Work.Preview.Revision)
	describePlan(op, s, c, triggerOf(s))
}

func describeTests(op *operation.Record, s *State, addon wire.AddonRef) {
	op.Type = wire.WorkflowAddonSync
	op.Summary = fmt.Sprintf("Test %s at %s", addon, s.Work.Preview.Revision)
	op.Facts.Add("trigger", "the release's tests are due")
}

// triggerOf says what made the previewed plan necessary.
func triggerOf(s *State) string {
	switch p := s.Work.Preview; {
	case p.Lifecycle == wire.LifecyclePrune:
		return "the rollout has finished, so its old objects are pruned"
	case isResumed(s):
		return "an unfinished sync resumes"
	case p.Hash == s.Stored.AppliedHash:
		return "the cluster differs from the source"
	case p.Cause != "":
		return p.Cause
	case !s.Stored.Adopted:
		return "the Addon was created"
	case p.Previous != p.Revision:
		return "the source has another revision"
	}

	return "the spec or the values changed"
}

// isResumed reports whether an earlier operation has begun the previewed sync.
func isResumed(s *State) bool {
	begun := s.Stored.Sync

	return begun != nil && begun.Hash == s.Work.Preview.Hash && begun.Lifecycle == s.Work.Preview.Lifecycle
}

// outcomeOfSync completes a sync once its content is applied and tested. An automatic rollback ends it as failed.
func outcomeOfSync(op *operation.Record, s *State, c wire.AddonClaim, next Step) operation.Outcome {
	awaitsTests := s.Sync == nil && s.Stored.Tests.Result == wire.TestsPending
	applies := s.Sync != nil && s.Sync.RollbackTo == 0
	synced := s.Sync == nil && !awaitsTests && s.Stored.AppliedHash == op.Subject

	switch reason := endOf(op, s, c, next, applies || awaitsTests); {
	case reason == "":
		return operation.Outcome{}
	case synced && op.Failure == "":
		return operation.Done(s.Stored.Message)
	default:
		return op.Unfinished(reason)
	}
}

// nextOfSync returns the next step for a plan that is ready to be applied. The caller has already checked that the
// plan is not blocked and is not waiting for a dependency or an approval.
func nextOfSync(s State, c wire.AddonClaim, now time.Time) Step {
	p := s.Work.Preview
	switch stage := s.stage(); {
	case stage < stageUnpublished:
		return Step{Kind: Begin, Sync: s.begin(c)}
	case stage == stageUnpublished, s.Stored.Phase != wire.AddonSyncing: // a retry must first set the phase back to Syncing
		return publishOr(s, s.planned(c, wire.AddonSyncing, s.progressMessage(p.Hooks, p.Summary)), Step{Kind: Park})
	}
	return s.afterProgress(s.nextSyncStep(c, now), c, wire.AddonSyncing, p.Hooks, p.Summary)
}

// nextSyncStep returns the next step of a running sync. The order is: pre hooks, apply, post hooks. An upgrade
// that can be rolled back automatically then waits until it is healthy.
func (s *State) nextSyncStep(c wire.AddonClaim, now time.Time) Step {
	if s.Work.HookFailed != "" {
		return s.afterFailedHook()
	}
	pre, post := splitHooks(s.Work.Preview.Hooks)
	if !s.Sync.Applied {
		return s.nextToApply(pre, len(post) > 0)
	}
	if step, ok := s.nextHook(post, s.Sync.Post); ok {
		return step
	}
	if remediates(c, s.Sync.Lifecycle) && s.Work.Verified == nil {
		return s.nextToVerify(c, now)
	}
	return s.completed(c, now)
}

// afterProgress returns `next`, or a Publish step if the sync's progress must be written to the status first.
// Writing the progress between steps keeps a restarted workflow from repeating finished hooks. A sync without
// hooks does not need this.
func (s *State) afterProgress(next Step, c wire.AddonClaim, phase string, hooks []wire.AddonHook, rest string) Step {
	hasMore := next.Kind == Hook || next.Kind == Tidy || next.Kind == Apply || next.Kind == Remove
	if !hasMore || len(hooks) == 0 || sameSync(s.Stored.Sync, s.Sync) {
		return next
	}
	status := s.status(c, phase, s.progressMessage(hooks, rest))
	if s.Work.Preview != nil {
		status = s.planned(c, phase, status.Message)
	}
	return publishOr(*s, status, Step{Kind: Park})
}

// progressMessage describes what remains of a sync or uninstall: the next hook, if any, and the changes to the
// objects. `rest` is the text that describes those changes.
func (s *State) progressMessage(hooks []wire.AddonHook, rest string) string {
	text := rest
	done := s.Sync.Pre + s.Sync.Post
	if s.Sync.Applied {
		text = fmt.Sprintf("%d hooks have run", done)
	}
	if done < len(hooks) {
		next := hooks[done]
		hook := fmt.Sprintf("hook %d of %d, %s %s %s", done+1, len(hooks), next.Event, next.Kind, next.Name)
		switch {
		case rest == "", s.Sync.Applied && !isPreEvent(next.Event):
			text = hook
		case isPreEvent(next.Event):
			text = hook + "; then " + rest
		default:
			text = rest + "; then " + hook
		}
	}
	if s.Failure != nil {
		text = fmt.Sprintf("try %d: %s", s.Failure.Count+1, text)
	}
	return asRollback(s.Work.Preview, text)
}

// nextToApply returns the next step of a sync that has not applied all its objects. Without hooks, one step
// applies everything. With hooks, the order is: CRDs and the namespace, pre hooks, the remaining objects.
func (s *State) nextToApply(pre []wire.AddonHook, hasPost bool) Step {
	if len(pre) == 0 && !hasPost {
		return s.apply(wire.PartAll)
	}
	if !s.Work.Early {
		return s.apply(wire.PartEarly)
	}
	if step, ok := s.nextHook(pre, s.Sync.Pre); ok {
		return step
	}
	return s.apply(wire.PartRest)
}

// begin returns the sync record for the preview. It retains the progress of an unfinished sync of the same
// content.
func (s *State) begin(c wire.AddonClaim) *wire.AddonSync {
	p := s.Work.Preview
	next := wire.AddonSync{Lifecycle: p.Lifecycle, Hash: p.Hash, RollbackTo: p.Rollback.Revision}
	if s.Sync != nil && s.Sync.Hash == p.Hash && s.Sync.Lifecycle == p.Lifecycle && s.Sync.RollbackTo == next.RollbackTo {
		next = *s.Sync
	}

	// A sync without a plan has made its writes, even if the result of its apply was lost.
	next.Applied = p.Writes == 0 && (next.Applied || s.Version >= 9 && p.Plan == "")
	next.PlanHash, next.Approver = s.planHash(), wire.Approver{}
	if s.approvedByUser(c) {
		next.Approver = c.Approver
		if next.Approver.Name == "" {
			next.Approver.Name = "unknown"
		}
	}
	return &next
}

func (s *State) apply(part string) Step {
	approved := s.Sync.Approver != (wire.Approver{}) || s.Work.Preview.Rollback.Automatic
	return Step{Kind: Apply, Plan: s.Stored.Sets.Plan, Part: part, Approved: approved}
}

// nextHook returns the next step for the hooks of one event, such as pre-install. The step runs a hook or, after
// the last hook, cleans up (Tidy). `done` is the number of these hooks that have succeeded, including in earlier
// reconciles. nextHook returns false once all have succeeded and the cleanup has run.
func (s *State) nextHook(hooks []wire.AddonHook, done int) (Step, bool) {
	if len(hooks) == 0 {
		return Step{}, false
	}
	ran, event := 0, hooks[0].Event
	if s.Work.Event == event {
		ran = len(s.Work.Runs)
	}
	// `ran` counts the hooks that this reconcile has handled, whereas `done` includes earlier reconciles. Go through
	// the hooks from the first one, unless an earlier reconcile finished them all. Then clean up.
	switch {
	case done >= len(hooks) && s.Sync.Tidied == event:
		return Step{}, false
	case ran < len(hooks) && (done < len(hooks) || ran > 0):
		step := Step{Kind: Hook, Hook: hooks[ran], Number: ran, Run: s.hookRunID(event, ran)}
		// Skip a Job or Pod (Works is true) that has already succeeded, by clearing Run. Apply any other hook, such
		// as a ServiceAccount, again: a later hook may need it, and the cleanup after a failure may have deleted it.
		if ran < done && hooks[ran].Works {
			step.Run = ""
		}
		return step, true
	}
	return Step{Kind: Tidy, Hook: hooks[0], Number: len(hooks)}, true
}

// hookRunID returns the ID of the current attempt of the hook with the given event and index.
func (s *State) hookRunID(event string, number int) string {
	return fmt.Sprintf("%s/%s/%d/%d", s.Sync.ID, event, number, s.Sync.Attempt)
}

// afterFailedHook returns the next step after a hook has failed: first Tidy, which cleans up the hooks, and then
// Stumble, which records the failure.
func (s *State) afterFailedHook() Step {
	if !s.Work.Tidied {
		return Step{Kind: Tidy, Hook: wire.AddonHook{Event: s.Work.Event}}
	}
	return Step{Kind: Stumble, Message: s.Work.HookFailed}
}

// completed returns the step that publishes the result of a sync with no work left.
func (s *State) completed(c wire.AddonClaim, now time.Time) Step {
	return s.finished(s.appliedStatus(c), now)
}

// appliedStatus returns the status of a cluster to which the previewed plan was applied.
func (s *State) appliedStatus(c wire.AddonClaim) wire.AddonStatus {
	p := s.Work.Preview
	applied := cmp.Or(s.Work.Applied, &wire.AddonApplied{Health: p.Health})
	status := s.synced(c, *cmp.Or(s.Work.Verified, &applied.Health), s.inventory())
	if applied.Refused != "" {
		status.Warning = clip(strings.TrimSuffix(applied.Refused+"; "+status.Warning, "; "))
	}
	if r := p.Rollback; r.Revision > 0 {
		r.Unrestored = cmp.Or(applied.Unrestored, r.Unrestored)
		status.Rollback = r
		status.Phase, status.Message = wire.AddonOutOfSync, clip(rolledBack(r))
	}
	return status
}

// inventory returns the digest of the most recent inventory.
func (s *State) inventory() string {
	return cmp.Or(s.appliedInventory(), s.Stored.Sets.Inventory)
}

// appliedInventory returns the digest of the inventory after this sync's writes, or "" if they are not complete.
func (s *State) appliedInventory() string {
	switch {
	case s.Work.Applied != nil:
		return s.Work.Applied.Inventory
	case s.resumesAfterWrites():
		return cmp.Or(s.Work.Preview.Inventory, s.Stored.Sets.Inventory)
	}

	return ""
}

// resumesAfterWrites reports whether an earlier reconcile made the writes of this sync. It may have ended before it
// published them, so the preview takes the place of their result.
func (s *State) resumesAfterWrites() bool {
	p := s.Work.Preview

	return s.Version >= 9 && p != nil && s.Work.Applied == nil && matchesPreview(s.Sync, p) && s.Sync.Applied && p.Writes == 0 && p.Blocked == ""
}

// finished returns the step that publishes `status` with a history entry for the successful sync.
func (s *State) finished(status wire.AddonStatus, now time.Time) Step {
	p := s.Work.Preview
	status.LastSynced = wholeSeconds(now)
	status.Sequence = s.Stored.Sequence + 1
	end := s.historyEntry(wire.OutcomeSucceeded, s.withHoldNote(asRollback(p, cmp.Or(p.Summary, s.withoutWrites()))), now)
	end.Passed = s.Work.Verified != nil && s.Work.Verified.Passed

	if s.Stored.AppliedHash == p.Hash && p.Writes > 0 && s.Sync != nil && s.Sync.Approver == (wire.Approver{}) && s.Sync.Lifecycle == "" {
		end.Message = "healed: " + end.Message
	}
	return Step{Kind: Publish, Status: status, Render: p.Render, Ended: &end, Done: true}
}

// withoutWrites describes a sync whose last plan changed no object. Its hooks may still have done work, such as a migration.
func (s *State) withoutWrites() string {
	hooks := s.Work.Preview.Hooks

	switch {
	case len(hooks) == 0 && s.Version >= 9 && isResumed(s):
		return "an earlier attempt applied the changes"
	case len(hooks) == 0:
		return "no changes"
	}

	var ran []string
	for _, h := range hooks {
		ran = append(ran, h.Event+" "+h.Kind+" "+h.Name)
	}
	return "only hooks ran: " + strings.Join(ran, ", ")
}

// historyEntry returns the sync history entry for the current sync.
func (s *State) historyEntry(outcome, message string, now time.Time) wire.AddonSyncEnd {
	end := wire.AddonSyncEnd{At: wholeSeconds(now), Outcome: outcome, Message: clip(message)}
	p := s.Work.Preview
	if p != nil {
		end.Revision = p.Revision
	}
	if s.Sync != nil && (p == nil || s.Sync.Hash == p.Hash) { // if the hashes differ, s.Sync is an abandoned sync of an older render
		end.PlanHash, end.Approver = s.Sync.PlanHash, s.Sync.Approver
	}
	return end
}

// countHook records that a hook has succeeded.
func (s *State) countHook(event string, number int) {
	if isPreEvent(event) {
		s.Sync.Pre = max(s.Sync.Pre, number+1)
	} else {
		s.Sync.Post = max(s.Sync.Post, number+1)
	}
}
