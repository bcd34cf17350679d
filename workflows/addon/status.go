package addon

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"example.com/fairlead/temporal/wire"
)

// maxMessage limits the texts in a status, in bytes. The workflow truncates them before it publishes, so that
// the status it reads back equals the one it sent.
const maxMessage = 1000

const (
	// maxQuotedReason fits any failed health check, whose message the activity has shortened, and leaves space in a
	// message for the plan to approve.
	maxQuotedReason = 660
	// maxSyncFailure leaves space in the 512 bytes of status.sync.failure for escaped quotes.
	maxSyncFailure = 480
)

// The methods in this file build the next status from the stored one. They are pure.

// status returns the stored status with a new phase and message.
func (s *State) status(c wire.AddonClaim, phase, message string) wire.AddonStatus {
	status := s.Stored
	status.Phase = phase
	status.Message = clip(message)
	status.NextTry = time.Time{}
	status.Missing = ""
	status.Hold = wire.AddonHold{}
	status.WaitingFor = ""
	status.Sync = cloneSync(s.Sync)
	s.observe(c, &status)

	return status
}

// observe records in status that it reflects the claim. Each status write changes the Addon's resource version, so that
// version alone must not make status differ from the stored one.
func (s *State) observe(c wire.AddonClaim, status *wire.AddonStatus) {
	status.ObservedGeneration = c.Generation
	status.ObservedInputs = c.Inputs
	status.ObservedResourceVersion = c.ResourceVersion

	if c.Inputs == s.Stored.ObservedInputs {
		status.ObservedResourceVersion = s.Stored.ObservedResourceVersion
	}
}

// planned returns the status with the results of a preview.
func (s *State) planned(c wire.AddonClaim, p *wire.AddonPreview, phase, message string) wire.AddonStatus {
	status := s.withPlan(s.status(c, phase, message), p)
	status.Health = healthOf(p.Health)
	status.EjectRefusal = clip(p.EjectRefusal)
	status.Uncorrectable = p.Uncorrectable
	status.UncorrectableObjects = p.UncorrectableObjects

	if p.Held {
		status.Definition = cmp.Or(p.Definition, status.Definition)
	}

	// A new definition ends a rollback that has finished.
	if p.Rollback.Revision == 0 && !p.Held && !s.rollsBackAutomatically() {
		status.Rollback = wire.AddonRollback{}
	}

	return status
}

// withPlan shows the previewed plan in status.
func (s *State) withPlan(status wire.AddonStatus, p *wire.AddonPreview) wire.AddonStatus {
	status.Revision = p.Revision
	status.Version = p.Version
	status.Digest = p.Digest
	status.PlanHash = p.PlanHash
	status.Counts = p.Counts
	status.Attribution = p.Attribution
	status.Sets.Plan = p.Plan
	status.Risk = clip(risks(p))
	status.Approval = s.approvalOf(p)

	return status
}

// withoutSync returns status without its sync and its plan.
func withoutSync(status wire.AddonStatus) wire.AddonStatus {
	status.Sync = nil
	status.PlanHash = ""
	status.Counts = wire.AddonCounts{}
	status.Attribution = wire.AddonAttribution{}
	status.Sets.Plan = ""
	status.Risk = ""
	status.Approval = ""

	return status
}

// stopped returns the status of a stop. p is the plan that waits, or nil.
func (s *State) stopped(c wire.AddonClaim, p *wire.AddonPreview, st *stop, now time.Time) wire.AddonStatus {
	status := s.status(c, st.phase, st.message)
	if p != nil {
		status = s.planned(c, p, st.phase, st.message)
		status.AppliedSyncRequest = s.handledRequest(c, p)
	}

	status.WaitingFor = cmp.Or(st.hold.Reason, st.waitingFor)

	switch {
	case st.reason == reasonRetry:
		status.NextTry = wholeSeconds(s.Failure.Until)
		status.Missing = s.Failure.Missing
	case st.reason == reasonSuspended: // nothing checks the objects
		status.Health = wire.AddonHealth{}
	case st.reason == reasonTestSchedule && s.Stored.Hold.Reason == "": // a result from during the freeze must not count
		status.Tests.Run = s.Stored.Sequence + 1
	}

	if st.hold.Reason != "" {
		status.Hold = st.hold
		status.Hold.Message = clip(st.hold.Message)
		status.Hold.Since = now.Unix()

		// The plan has waited all along if an uninstall is planned or canceled, or if 0.13.0 stored its hold as Follow.
		if s.Stored.Hold.Reason == st.hold.Reason || s.Stored.Hold.Overridable() && st.hold.Overridable() {
			status.Hold.Since = s.Stored.Hold.Since
		}
	}

	return status
}

// handledRequest returns appliedSyncRequest for a status in which p waits. A pending request for an earlier plan counts
// as handled, so that it cannot approve p once the status shows p.
func (s *State) handledRequest(c wire.AddonClaim, p *wire.AddonPreview) int64 {
	if s.approvedByUser(c, p) {
		return s.Stored.AppliedSyncRequest
	}

	return max(s.Stored.AppliedSyncRequest, c.SyncRequest)
}

// synced returns the status of a cluster that matches the previewed render.
func (s *State) synced(c wire.AddonClaim, p *wire.AddonPreview, health wire.AddonHealth, inventory string) wire.AddonStatus {
	objects := p.Counts.Unchanged + p.Counts.Create + p.Counts.Update + p.Counts.Replace

	message := fmt.Sprintf("%d objects match %s", objects, p.Revision)
	if objects == 1 {
		message = "1 object matches " + p.Revision
	}

	status := withoutSync(s.planned(c, p, wire.AddonSynced, clauses(message, p.Warning)))
	status.Warning = clip(p.Warning)
	status.Counts.Unchanged = objects
	status.Health = healthOf(health)
	status.Rollback = wire.AddonRollback{}
	status.AppliedSyncRequest = max(status.AppliedSyncRequest, c.SyncRequest)

	// This is the record of what runs.
	status.Adopted = true
	status.AppliedHash = p.Hash
	status.ReleaseRevision = p.ReleaseRevision
	status.Commit = p.Commit
	status.Definition = cmp.Or(p.Definition, status.Definition)
	status.Sets.Render = p.Render
	status.Sets.Inventory = cmp.Or(inventory, status.Sets.Inventory)

	return withTests(status, s.testsOnceSynced(c, p))
}

// historyEntry returns an entry of status.history for a sync.
func historyEntry(sync *wire.AddonSync, outcome, message string, now time.Time) *wire.AddonSyncEnd {
	return &wire.AddonSyncEnd{
		Revision: sync.Revision, PlanHash: sync.PlanHash, Approver: sync.Approver, At: wholeSeconds(now), Outcome: outcome, Message: clip(message),
		Attribution: sync.Attribution,
	}
}

// risks joins the reasons why the plan is dangerous.
func risks(p *wire.AddonPreview) string { return clauses(p.Mass, p.Risk) }

// clauses joins the texts that are not empty with semicolons.
func clauses(texts ...string) string {
	return strings.Join(slices.DeleteFunc(texts, func(text string) bool { return text == "" }), "; ")
}

func joined(failed, output string) string {
	if output == "" {
		return failed
	}
	return failed + ": " + output
}

func healthOf(h wire.AddonHealth) wire.AddonHealth {
	return wire.AddonHealth{Status: h.Status, Message: clip(h.Message), Cause: h.Cause, Pods: h.Pods, Advisory: h.Advisory, Inferred: h.Inferred}
}

// clip replaces control characters with spaces and truncates text to maxMessage bytes, followed by a marker.
func clip(text string) string {
	text = strings.Map(func(r rune) rune {
		if r < ' ' {
			return ' '
		}
		return r
	}, text)
	if len(text) <= maxMessage {
		return text
	}
	return strings.ToValidUTF8(text[:maxMessage], "") + " … (cut)"
}

// quote shortens a failure to limit bytes, for use in a status. Most of the result is its end, which has the cause.
func quote(failure string, limit int) string {
	const gap = " … "

	if len(failure) <= limit {
		return failure
	}

	start := limit / 4

	return strings.ToValidUTF8(failure[:start]+gap+failure[len(failure)-(limit-start-len(gap)):], "")
}

// wholeSeconds converts t to UTC and truncates it to the precision that the API server stores.
func wholeSeconds(t time.Time) time.Time { return t.UTC().Truncate(time.Second) }
