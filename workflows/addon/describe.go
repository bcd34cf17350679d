package addon

import (
	"cmp"
	"fmt"
	"strings"

	"example.com/fairlead/temporal/wire"
	"example.com/fairlead/workflows/internal/operation"
)

// The pure functions in this file describe an operation for the Temporal UI.

// briefWrites is the number of objects that take about a second to apply.
const briefWrites = 50

// newOperation describes the operation for a job.
func newOperation(s *State, addon wire.AddonRef, c wire.AddonClaim, j job) operation.Record {
	op := operation.Record{Type: wire.WorkflowAddonSync, Subject: s.subjectOf(j), Facts: operation.Facts{"Add-on: " + addon.Name}, Reported: progressOf(s.Stored)}

	switch j.Kind {
	case jobUninstall:
		op.Type = wire.WorkflowAddonUninstall
		op.Summary = "Uninstall " + addon.Name
		op.Reported.Phase = wire.AddonUninstalling
		op.Facts.Add("trigger", "the Addon was deleted with the annotation rendimiento.ai/uninstall")
		op.Facts.Add("revision", s.Stored.Revision)
	case jobUnplanned:
		describeUnplanned(&op, s, addon, c)

		return op
	case jobTest:
		op.Summary = fmt.Sprintf("Test %s at %s", addon, testedRevision(c, j))
		op.Facts.Add("trigger", "the release's tests are due")
	default:
		describePlan(&op, s, addon, c, j.Plan)
		op.Reported.Plan = j.Plan.PlanHash

		if !s.isBrief(c, j) {
			op.Reported.Phase = wire.AddonSyncing
			op.Reported.Healthy = j.Plan.Health.Status == wire.Healthy
		}
	}

	if s.Failure != nil && s.FailedSubject == op.Subject {
		op.Retry = true
		op.Failure = s.Failure.Message
		op.Summary += " (retries)"
		op.Facts.Add("retries after", op.Failure)
	}

	return op
}

// subjectOf identifies what a job works on. An operation ends when the subject changes.
func (s *State) subjectOf(j job) string {
	switch j.Kind {
	case jobUninstall:
		return wire.LifecycleDelete
	case jobUnplanned:
		return cmp.Or(s.Failure.Change.Content, s.Failure.Change.Spec)
	case jobTest:
		return s.Stored.AppliedHash
	case jobApply:
		return subjectOfPlan(j.Plan)
	}

	return string(j.Kind)
}

func subjectOfPlan(p *wire.AddonPreview) string {
	if p.Rollback.Revision > 0 {
		return subjectOfRollback(p.Rollback.Revision)
	}

	return p.Hash
}

func subjectOfRollback(revision int32) string { return fmt.Sprint("revision ", revision) }

// describePlan describes a sync or a rollback.
func describePlan(op *operation.Record, s *State, addon wire.AddonRef, c wire.AddonClaim, p *wire.AddonPreview) {
	op.Summary = fmt.Sprintf("Sync %s to %s", addon, p.Revision)

	if p.Rollback.Revision > 0 {
		op.Type = wire.WorkflowAddonRollback
		op.Summary = fmt.Sprintf("Roll back %s to revision %d (%s)", addon, p.Rollback.Revision, p.Revision)
	}

	approver := "no approval was required"

	if a := s.pinOf(c, p).Approver; a.Name != "" {
		op.Summary += ", approved by " + a.Name
		approver = a.Name + " (unverified)"

		if a.Verified {
			approver = a.Name + " (verified by a token)"
		}

		// The API has put the name that a Kubernetes user claims behind that of the token.
		if name, claimed := strings.CutSuffix(a.Name, ", unverified)"); claimed && a.Verified {
			approver = name + "; the token is verified, the user's name is not)"
		}
	}

	op.Facts.Add("trigger", s.triggerOf(p))
	op.Facts.Add("approver", approver)
	op.Facts.Add("followed clusters", p.Holds.Note)
	op.Facts.Add("from", p.Previous)
	op.Facts.Add("to", p.Revision)
	op.Facts.Add("objects", describeCounts(p.Counts))
	op.Facts.Add("changes", p.Summary)
	op.Facts.Add("plan", p.PlanHash)

	if s.resumes(p) {
		op.Facts.Add("follows", c.Operation)
	} else if s.Sync != nil && !s.syncs(p) {
		op.Facts.Add("supersedes", c.Operation)
	}
}

// triggerOf says what made a plan necessary.
func (s *State) triggerOf(p *wire.AddonPreview) string {
	switch {
	case p.Rollback.Automatic:
		return "the upgrade failed: " + p.Rollback.Reason
	case p.Rollback.Revision > 0:
		return "a rollback was requested"
	case p.Lifecycle == wire.LifecyclePrune:
		return "the rollout has finished, so its old objects are pruned"
	case s.resumes(p):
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

// isBrief reports whether a job has nothing to wait for. The search attributes of the Addon's workflow then show only
// its result.
func (s *State) isBrief(c wire.AddonClaim, j job) bool {
	p := j.Plan
	if p == nil {
		return j.Kind != jobUninstall
	}

	waits := len(p.Hooks) > 0 || p.Counts.Prune+p.Counts.Replace > 0 || s.remediatesPlan(c, p)

	return !waits && p.Writes <= briefWrites
}
