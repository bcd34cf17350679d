package legacy

import (
	"cmp"
	"time"

	"example.com/fairlead/temporal/wire"
)

// Version is the last plan version of this loop.
// A run keeps its version until it continues as new.
//
//	2: Fairlead 0.1.0
//	3: drift is corrected by applying the stored render again; the status has a warning field
//	   and new messages
//	4: rollback, remediation, eject and deferred prunes; the status has a risk field. The
//	   four features need no version check. Each is triggered by a field of an activity
//	   result, and earlier histories lack those fields.
//	5: tests; a failed hook ends a requested rollback; a rejected revision needs approval even
//	   if it writes nothing; health is polled while a plan waits; claims and publishes are
//	   local activities
//	6: a step without a result starts no rollback; failed syncs get the note of the followed
//	   clusters. A deletion waits for its dependents, and tests for a freeze; activity results
//	   that earlier histories lack trigger those two.
//	7: a followed cluster's hold names the rollback that also holds the plan. A plan can be
//	   approved past a dependency's waiting change, which a new field of the preview triggers.
//	   A signal reports a change of health, instead of a polling activity.
//	8: syncs, rollbacks and uninstalls are child workflows. The claim's field Operations
//	   triggers them, also in a run of version 7. A refused sync request is reported.
//	9: a change that has no plan is a failed operation; a sync request retries a failed add-on;
//	   a hold needs no retries; a brief sync and a short first run write fewer search attributes;
//	   a sync that resumes after its writes publishes and verifies them; the status retains an apply's inventory.
//	   A run of version 7 or 8 moves to it when it wakes.
const Version = 9

// oldestVersion is the oldest plan version that still replays.
const oldestVersion = 2

// Input is the argument of Workflow, for the first run and for each continue-as-new.
type Input struct {
	Addon wire.AddonRef `json:"addon"`
	// Version is the plan version of the run.
	Version int `json:"version,omitempty"`
	// State is carried over from the previous run; nil for the first run.
	State *State `json:"state,omitempty"`
	// Dirty means that the previous run had unhandled signals. Asks holds the sync requests among them.
	Dirty bool             `json:"dirty,omitempty"`
	Asks  []wire.SyncInput `json:"asks,omitempty"`
	// Drifted names the objects whose drift the previous run had not corrected yet.
	Drifted []string `json:"drifted,omitempty"`
}

// State is carried from run to run. The essential parts are also in the Addon's status, so the workflow can be
// terminated safely. Terminating it resets the retry backoff.
type State struct {
	Version int `json:"version"`
	// Stored is the last status known to be on the Addon.
	Stored wire.AddonStatus `json:"stored"`
	// Sync is the progress of the current sync or uninstall.
	Sync *wire.AddonSync `json:"sync,omitempty"`
	// LostPlan is the digest of a sync plan (the changes to apply) that must be computed again. Applying it failed
	// with wire.FailureLost, which means that stored data, such as the plan itself, is missing.
	LostPlan string `json:"lostPlan,omitempty"`
	// Work holds the results of the current reconcile.
	Work Work `json:"work,omitzero"`
	// Failure describes the last failed attempt, or is nil.
	Failure *Failure `json:"failure,omitempty"`
	// Settled is the time at which a run before version 7 stops polling the health of the applied objects, even if
	// they are not healthy yet.
	Settled time.Time `json:"settled,omitzero"`
	// Holds is set while the plan or an uninstall is held. The workflow polls until it changes.
	Holds *wire.AddonHolds `json:"holds,omitempty"`
	// Retired is true if the prune of some objects is deferred until the add-on is healthy.
	Retired bool `json:"retired,omitempty"`
	// Operations is the number of the last operation. FailedSubject is its subject if it failed (see subjectOf).
	Operations    int    `json:"operations,omitempty"`
	FailedSubject string `json:"failedSubject,omitempty"`
	// Known is the last change that got a plan, or a history entry for its failure.
	Known change `json:"known,omitzero"`
}

// Work holds the results of one reconcile. Each time the workflow reads the Addon again, State.merge clears every
// field except Stopped, Ran and Ended.
type Work struct {
	Preview *wire.AddonPreview `json:"preview,omitempty"`
	// Stopped counts the syncs of this reconcile that stopped because objects changed after the preview.
	Stopped int `json:"stopped,omitempty"`
	// Early is true once the objects that hooks need (wire.PartEarly) are applied.
	Early bool `json:"early,omitempty"`
	// Event is the hook event in progress, such as pre-install. Runs holds the run IDs of that event's hooks so
	// far, in order. Tidied is true once the hooks' objects have been cleaned up after a hook failed.
	Event  string   `json:"event,omitempty"`
	Runs   []string `json:"runs,omitempty"`
	Tidied bool     `json:"tidied,omitempty"`
	// HookFailed is the error of the last hook in Runs, if it failed.
	HookFailed string `json:"hookFailed,omitempty"`
	// Inconclusive means that a step ended without a result, as in an outage. The release itself may be fine.
	Inconclusive bool `json:"inconclusive,omitempty"`
	// Defined means that the sync changed CRDs, found new warnings or skipped a failed object, so a new preview
	// may give a different result.
	Defined bool `json:"defined,omitempty"`
	// Applied is the result of applying the plan.
	Applied *wire.AddonApplied `json:"applied,omitempty"`
	// Verified is the result of the health check after an upgrade. It is set only if the add-on became healthy
	// before the deadline for an automatic rollback.
	Verified *wire.AddonHealth `json:"verified,omitempty"`
	// Interim is the latest health that this check has reported before its verdict.
	Interim *wire.AddonHealth `json:"interim,omitempty"`
	// Tested is the result of the release's tests.
	Tested *wire.AddonTested `json:"tested,omitempty"`
	// Ejected is true once the add-on has been handed over to Helm, by writing Helm's release record.
	Ejected bool `json:"ejected,omitempty"`
	// Kept names the objects that an uninstall retained.
	Kept string `json:"kept,omitempty"`
	// Done is true once the result of the sync is published.
	Done bool `json:"done,omitempty"`

	// Ran and Ended are the hook and sync results to publish with the next status.
	Ran   []wire.AddonHookRun `json:"ran,omitempty"`
	Ended *wire.AddonSyncEnd  `json:"ended,omitempty"`
}

// Failure describes the last failed attempt and its retry.
type Failure struct {
	Message string `json:"message"`
	// Count is the number of consecutive failures.
	Count int `json:"count"`
	// Until is the time of the next retry.
	Until time.Time `json:"until"`
	// Inputs fingerprints the desired state that failed. A change triggers an immediate retry.
	Inputs string `json:"inputs,omitempty"`
	// Change is set if a preview failed. Revision is the source's, if the preview got that far.
	Change   *change `json:"change,omitempty"`
	Revision string  `json:"revision,omitempty"`
}

// The retry delay doubles from firstRetry up to maxRetry.
const (
	firstRetry = time.Minute
	maxRetry   = 15 * time.Minute
)

// fail records a failure and schedules the retry. It reports whether the failure repeats the previous one.
func (s *State) fail(message, inputs string, now time.Time) (repeated bool) {
	f := Failure{Message: clip(message), Count: 1, Inputs: inputs}
	if s.Failure != nil && s.Failure.Inputs == inputs {
		f.Count = s.Failure.Count + 1
		repeated = s.Failure.Message == f.Message
	}
	wait := firstRetry
	for i := 1; i < f.Count && wait < maxRetry; i++ {
		wait *= 2
	}
	f.Until = now.Add(min(wait, maxRetry))
	s.Failure = &f
	return repeated
}

// merge updates the state from a claim, which is the result of reading the Addon. It discards the previous
// preview.
func (s *State) merge(c wire.AddonClaim) {
	s.Work = Work{Ran: s.Work.Ran, Ended: s.Work.Ended, Stopped: s.Work.Stopped}
	s.Holds = nil
	if c.Gone {
		return
	}
	if !equal(c.Stored, s.Stored) { // the status was written by another workflow, or restored from a backup
		newer := c.Stored.Sequence > s.Stored.Sequence // the Addon's status is ahead, for example after a workflow reset
		c.Stored.Sequence = max(c.Stored.Sequence, s.Stored.Sequence)
		s.Stored = c.Stored
		if s.Sync == nil || newer {
			s.Sync = cloneSync(c.Stored.Sync)
		}
	}

	// After an upgrade or a termination, only the status shows that the spec is not new.
	if s.Stored.Revision != "" && s.Stored.ObservedGeneration == c.Generation {
		s.Known.Spec = cmp.Or(s.Known.Spec, c.Spec)
	}

	if s.Failure != nil && s.Failure.Inputs != c.Inputs {
		s.Failure = nil // the inputs changed, so retry now
	}
}

// equal compares statuses by value. It ignores WaitingFor, which released histories lack, and which changes only
// together with the message.
func equal(a, b wire.AddonStatus) bool {
	as, bs := a.Sync, b.Sync
	a.Sync, b.Sync = nil, nil
	a.WaitingFor = b.WaitingFor
	same := a.LastSynced.Equal(b.LastSynced) && a.NextTry.Equal(b.NextTry)
	a.LastSynced, b.LastSynced = time.Time{}, time.Time{}
	a.NextTry, b.NextTry = time.Time{}, time.Time{}
	return same && a == b && sameSync(as, bs)
}

// cloneSync copies sync, so that changing it does not affect the stored status.
func cloneSync(sync *wire.AddonSync) *wire.AddonSync {
	if sync == nil {
		return nil
	}
	c := *sync
	return &c
}

func sameSync(a, b *wire.AddonSync) bool {
	if a == nil || b == nil {
		return a == b
	}
	return *a == *b
}
