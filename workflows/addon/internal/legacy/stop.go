package legacy

import (
	"cmp"
	"fmt"
	"time"

	"example.com/fairlead/temporal/wire"
)

// override is how a user lets a plan proceed although the reason to stop it still applies.
type override int

const (
	noOverride override = iota
	byApproval
	byAllowAdoptChanges
)

// reason is one cause of a stop. docs/addons/reference.md has a row for each.
type reason struct {
	// waitingFor is the reason's name in status.summary. It is empty if waiting does not help.
	waitingFor string
	phase      string
	override   override
	// status builds the status, with or without the previewed plan.
	status func(s *State, c wire.AddonClaim, phase, message string) wire.AddonStatus
}

var (
	reasonSuspended    = &reason{"Resume", wire.AddonSuspended, noOverride, (*State).suspended}
	reasonProblem      = &reason{"", wire.AddonError, noOverride, (*State).status}
	reasonFirstInstall = &reason{"Dependencies", wire.AddonPending, noOverride, (*State).status}
	reasonRetry        = &reason{"Retry", wire.AddonError, noOverride, (*State).retrying}
	reasonBlocked      = &reason{"", wire.AddonBlocked, noOverride, (*State).planned}
	reasonAdoption     = &reason{"", wire.AddonBlocked, byAllowAdoptChanges, (*State).planned}
	reasonDependencies = &reason{"Dependencies", wire.AddonPending, noOverride, (*State).waiting}
	reasonTheirChange  = &reason{"Dependencies", wire.AddonPending, byApproval, (*State).waiting}
	reasonDependents   = &reason{"Dependents", wire.AddonPending, noOverride, (*State).status}
	reasonApproval     = &reason{"Approval", wire.AddonOutOfSync, byApproval, (*State).waiting}
	// These take waitingFor from their hold: Follow, Window or Freeze.
	reasonFollow            = &reason{"", wire.AddonPending, byApproval, (*State).waiting}
	reasonSchedule          = &reason{"", wire.AddonPending, noOverride, (*State).waiting}
	reasonTestSchedule      = &reason{"", wire.AddonPending, noOverride, (*State).postponedTests}
	reasonUninstallSchedule = &reason{"", wire.AddonPending, noOverride, (*State).status}
)

// stop says why a sync or an uninstall may not proceed.
type stop struct {
	*reason
	message string
	// hold is set if the end of the stop must be polled. It is one of holds.
	hold  wire.AddonHold
	holds *wire.AddonHolds
}

// stopOf returns what stops the add-on, or nil: the first reason that applies and that no user has overridden. It
// is a pure function. The checks of a previewed plan are called gates.
func stopOf(s *State, c wire.AddonClaim, now time.Time) *stop {
	for _, st := range append(s.stopsOfAddon(c, now), s.stopsOfPlan(c)...) {
		if !s.overridden(c, st.override) {
			return &st
		}
	}
	return nil
}

// stopsOfAddon lists the stops that need no preview, in order of precedence.
func (s *State) stopsOfAddon(c wire.AddonClaim, now time.Time) (stops []stop) {
	if c.Suspended && !c.Deleting {
		stops = append(stops, stop{reason: reasonSuspended, message: "suspended: syncing and drift correction are paused"})
	}
	if c.Problem != "" {
		stops = append(stops, stop{reason: reasonProblem, message: c.Problem})
	}
	// A first install waits for its dependencies even before its preview.
	if c.Waits != "" && !s.Stored.Adopted && !c.Deleting {
		stops = append(stops, stop{reason: reasonFirstInstall, message: c.Waits})
	}
	if s.failing(now) {
		stops = append(stops, stop{reason: reasonRetry, message: s.failureMessage(c)})
	}
	if c.Deleting {
		stops = append(stops, s.stopsOfDeletion(c)...)
	}
	return stops
}

// stopsOfDeletion lists the stops that apply only to a deletion, in order of precedence.
func (s *State) stopsOfDeletion(c wire.AddonClaim) (stops []stop) {
	if h := c.Holds; !c.Eject && waitsForSchedule(h, s.Stored.Phase == wire.AddonUninstalling) {
		stops = append(stops, stop{reasonUninstallSchedule, h.Schedule.Message + "; then: uninstall", h.Schedule, &h})
	}
	if c.Waits != "" {
		stops = append(stops, stop{reason: reasonDependents, message: c.Waits})
	}
	return stops
}

// stopsOfPlan lists the stops of the previewed plan, if there is one, in order of precedence.
func (s *State) stopsOfPlan(c wire.AddonClaim) (stops []stop) {
	p := s.Work.Preview
	if p == nil || s.Work.Done || c.Deleting {
		return nil
	}
	if p.Blocked != "" {
		stops = append(stops, stop{reason: reasonBlocked, message: asRollback(p, p.Blocked)})
	}
	if p.Adopts != "" {
		stops = append(stops, stop{reason: reasonAdoption, message: p.Adopts})
	}
	if s.pending(c) {
		return append(stops, s.stopsOfChanges(c, p)...)
	}
	if h := p.Holds; s.Sync == nil && s.testsDue() && s.Stored.AppliedHash == p.Hash && h.Schedule.Reason == wire.HoldFreeze {
		stops = append(stops, stop{reasonTestSchedule, h.Schedule.Message + "; then: run the tests", h.Schedule, &h})
	}
	return stops
}

// stopsOfChanges lists the stops that apply only if the plan has work to do, in order of precedence.
func (s *State) stopsOfChanges(c wire.AddonClaim, p *wire.AddonPreview) (stops []stop) {
	held := func(r *reason, hold wire.AddonHold) stop {
		return stop{r, asRollback(p, hold.Message+"; then: "+cmp.Or(p.Summary, s.restOfSync())), hold, new(p.Holds)}
	}
	begun := s.stage() != stageNone
	if waits := cmp.Or(c.Waits, p.Waits); waits != "" && s.waitsForDependencies() {
		stops = append(stops, stop{reason: reasonDependencies, message: waits + ", then: " + p.Summary})
	}
	// Once a sync of the content has passed the gates, it does not wait for these two again.
	if p.WaitsForChange != "" && !begun {
		stops = append(stops, stop{reason: reasonTheirChange, message: p.WaitsForChange + ", then: " + p.Summary})
	}
	if p.Holds.Follow.Reason != "" && !begun {
		follow := held(reasonFollow, p.Holds.Follow)
		if p.Held && s.Version >= 7 { // the end of the soak will not release this plan
			follow.message = s.heldMessage() + "; " + follow.message
		}
		stops = append(stops, follow)
	}
	// If only the health check is left, there is no plan that a user could approve.
	if needsApproval(c, p) && (p.PlanHash != "" || s.Version < 9) {
		stops = append(stops, stop{reason: reasonApproval, message: s.approvalMessage(p)})
	}
	if waitsForSchedule(p.Holds, begun && s.Stored.Phase == wire.AddonSyncing) {
		stops = append(stops, held(reasonSchedule, p.Holds.Schedule))
	}
	return stops
}

// restOfSync describes what remains of a sync that has no objects to change.
func (s *State) restOfSync() string {
	if s.Version >= 6 && s.stage() != stageNone && s.Sync.HealthyBy != 0 {
		return "check the upgrade's health again, and roll back unless it is healthy"
	}
	return "finish the sync"
}

// overridden reports whether a user has used the override. An approved sync that is running needs neither again.
func (s *State) overridden(c wire.AddonClaim, o override) bool {
	switch o {
	case byApproval:
		return s.stage() == stageApproved || s.approvedByUser(c)
	case byAllowAdoptChanges:
		return s.stage() == stageApproved || c.AllowAdoptChanges
	}
	return false
}

// nextOfStop publishes the stop. It then waits for a signal, for the time of the retry or for the holds to change.
func nextOfStop(s State, c wire.AddonClaim, st *stop, now time.Time) Step {
	status := st.status(&s, c, st.phase, st.message)
	status.WaitingFor = cmp.Or(st.hold.Reason, st.waitingFor)
	park := Step{Kind: Park, Holds: st.holds}
	if st.reason == reasonRetry {
		park.Until = s.Failure.Until
	}
	if st.holds != nil {
		status.Hold = st.hold
		status.Hold.Message, status.Hold.Since = clip(st.hold.Message), now.Unix()
		if s.Stored.Hold.Reason == st.hold.Reason {
			status.Hold.Since = s.Stored.Hold.Since
		}
	}
	return publishOr(s, status, park)
}

func (s *State) failureMessage(c wire.AddonClaim) string {
	message := s.Failure.Message
	switch r := s.Stored.Rollback; {
	case r.Revision == 0:
	case s.Sync == nil:
		message = rolledBack(r) + "; " + message
	case s.Sync.RollbackTo > 0:
		message = fmt.Sprintf("rollback to revision %d: %s", r.Revision, message)
	}
	return s.withOpenRequest(c, message)
}

func (s *State) approvalMessage(p *wire.AddonPreview) string {
	message := fmt.Sprintf("waiting for approval of plan %s: %s", p.PlanHash, p.Summary)
	if why := risks(p); why != "" {
		message = why + "; " + message
	}
	if p.Held {
		message = s.heldMessage() + "; " + message
	}
	return asRollback(p, message)
}
