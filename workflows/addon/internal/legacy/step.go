package legacy

import (
	"time"

	"example.com/fairlead/temporal/wire"
)

// StepKind identifies the action of a Step.
type StepKind string

// Step kinds.
const (
	// Park waits for a signal, or until Step.Until if that is set.
	Park StepKind = "Park"
	// Preview renders the source and compares it with the cluster.
	Preview StepKind = "Preview"
	// Begin sets State.Sync to start or update a sync. It runs no activity.
	Begin StepKind = "Begin"
	// Publish writes the status.
	Publish StepKind = "Publish"
	// Apply applies a part of the plan.
	Apply StepKind = "Apply"
	// Hook runs one hook.
	Hook StepKind = "Hook"
	// Tidy deletes the hook objects of one event, such as pre-install, according to their delete policies.
	Tidy StepKind = "Tidy"
	// Verify waits for an upgrade to become healthy, at most until Step.Until.
	Verify StepKind = "Verify"
	// Test runs the test hooks of the applied release.
	Test StepKind = "Test"
	// Eject writes Helm's release record.
	Eject StepKind = "Eject"
	// Stumble records in State that the sync failed because of a hook. It runs no activity.
	Stumble StepKind = "Stumble"
	// Remove deletes the add-on's objects.
	Remove StepKind = "Remove"
	// Release removes the Addon's finalizer.
	Release StepKind = "Release"
	// End completes the workflow, because the Addon no longer exists.
	End StepKind = "End"
)

// Step is one action of the workflow, with its arguments. The function Next chooses it.
type Step struct {
	Kind StepKind
	// Until is the deadline of Park or Verify; zero for none.
	Until time.Time
	// Holds, if set, is what Park polls.
	Holds *wire.AddonHolds
	// Status is the status to publish, and Render is the digest of the render that it describes.
	Status wire.AddonStatus
	Render string
	// Ended is the sync history entry to publish with the status.
	Ended *wire.AddonSyncEnd
	// Ran lists the test hooks to publish with the status. It is a pointer, so that Step stays comparable.
	Ran *[]wire.AddonHookRun
	// Done means that this status completes the sync.
	Done bool
	// Replan is set on the Publish step that starts an automatic rollback, or that ends a failed requested one.
	// After publishing, the workflow clears State.Work and State.Failure, so that it previews again.
	Replan bool
	// unplanned is set on the Publish step that records a change which cannot be fetched, rendered or planned.
	unplanned bool
	// Sync is the sync to begin.
	Sync *wire.AddonSync
	// Plan is the digest of the plan to apply. Part selects which of the plan's objects to apply: wire.PartEarly
	// (those that hooks need), wire.PartRest or wire.PartAll. Approved allows the plan to replace objects.
	Plan, Part string
	Approved   bool
	// In a Hook step:
	//   - Hook is the hook to run.
	//   - Number is its index among the hooks of the same event, such as pre-install.
	//   - Run is the ID of this attempt. It is empty if the hook has already succeeded and must be skipped.
	//
	// In a Tidy step:
	//   - Hook.Event is the event whose hooks are cleaned up.
	//   - Number is how many hooks that event has, or 0 if a hook has failed.
	Hook   wire.AddonHook
	Number int
	Run    string
	// Message is the failure that a Stumble step records.
	Message string
}
