package addon

import (
	"time"

	"example.com/fairlead/temporal/wire"
	"example.com/fairlead/workflows/addon/internal/legacy"
)

// Next returns the next step of a run before plan version 10, given its state and the claim. It is a pure function.
//
// Deprecated: current runs decide in Workflow, and act in SyncAddon, RollBackAddon and UninstallAddon.
func Next(s State, c wire.AddonClaim, now time.Time) Step {
	return convert[Step](legacy.Next(convert[legacy.State](s), c, now))
}

// StepKind identifies the action of a Step.
//
// Deprecated: only runs before plan version 10 use it.
type StepKind string

// Step kinds.
//
// Deprecated: only runs before plan version 10 use them.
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
//
// Deprecated: only runs before plan version 10 use it.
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

// Work holds the results of one reconcile.
//
// Deprecated: only runs before plan version 10 use it.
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
