package wire

import "time"

// AddonPreviewInput is the input of ActivityAddonPreview.
type AddonPreviewInput struct {
	Addon AddonRef `json:"addon"`
	// Generation of the claim: another one by now is another claim's.
	Generation int64 `json:"generation"`
}

// AddonPreview is what the source renders to, and what a sync of it would do.
type AddonPreview struct {
	Revision string `json:"revision,omitempty"`
	Version  string `json:"version,omitempty"`
	Digest   string `json:"digest,omitempty"`
	// Hash of the content: another one after any change of what is rendered.
	Hash string `json:"hash"`
	// ReleaseRevision is the Helm revision of the render; zero for a folder of manifests.
	ReleaseRevision int32 `json:"releaseRevision,omitempty"`
	// Render, and if there is something to do Plan, are stored.
	Render string `json:"render"`
	Plan   string `json:"plan,omitempty"`
	// Inventory is stored if there is something to do: what may be there from now on. It is
	// set too if there is nothing to do and the one of the status was not exact.
	Inventory string      `json:"inventory,omitempty"`
	PlanHash  string      `json:"planHash,omitempty"`
	Counts    AddonCounts `json:"counts"`
	// Writes is how many objects a sync would write or delete. It is more than the counts
	// tell if objects have their content and lack our marks.
	Writes int `json:"writes,omitempty"`
	// Summary names the first of them.
	Summary string `json:"summary,omitempty"`
	// Blocked says what must not be done, and the remedy; empty for nothing.
	Blocked string `json:"blocked,omitempty"`
	// Adopts says what an adoption would change; empty for nothing.
	Adopts string `json:"adopts,omitempty"`
	// Mass says that a sync would remove suspiciously much; empty if not.
	Mass string `json:"mass,omitempty"`
	// Risk is any other reason why the plan needs approval.
	Risk string `json:"risk,omitempty"`
	// Waits names a dependency that has not applied the same commit yet.
	Waits string `json:"waits,omitempty"`
	// Rollback is set if the plan restores a stored release instead of the source.
	Rollback AddonRollback `json:"rollback,omitzero"`
	// Held is true if the source still has the content that was rolled back.
	Held bool `json:"held,omitempty"`
	// Retired is true if some objects are pruned once the add-on is healthy.
	Retired bool `json:"retired,omitempty"`
	// Warning is for people.
	Warning string `json:"warning,omitempty"`
	// Lifecycle of a sync now, and its hooks: those before, then those after.
	Lifecycle string      `json:"lifecycle,omitempty"`
	Hooks     []AddonHook `json:"hooks,omitempty"`
	// Health of what was applied.
	Health AddonHealth `json:"health,omitzero"`
}

// AddonHook is a hook that a sync runs.
type AddonHook struct {
	// Event as Helm has it, as pre-install.
	Event string `json:"event"`
	Kind  string `json:"kind"`
	// Name of the object, cut at 63 bytes.
	Name string `json:"name"`
	// Works is set if it has an end, as that of a Job: it is not run again then.
	Works bool `json:"works,omitempty"`
}

// AddonPublishInput is the input of ActivityAddonPublish.
type AddonPublishInput struct {
	Addon  AddonRef    `json:"addon"`
	Status AddonStatus `json:"status"`
	// Render that the status speaks of: its hooks are listed. Empty leaves them.
	Render string `json:"render,omitempty"`
	// Ran are the hooks that ended since the last status.
	Ran []AddonHookRun `json:"ran,omitempty"`
	// Ended is the sync that ended since then.
	Ended *AddonSyncEnd `json:"ended,omitempty"`
}

// AddonHookRun is the end of a hook.
type AddonHookRun struct {
	Event   string    `json:"event"`
	Kind    string    `json:"kind"`
	Name    string    `json:"name"`
	Failed  bool      `json:"failed,omitempty"`
	Message string    `json:"message,omitempty"`
	At      time.Time `json:"at"`
}

// AddonSyncEnd is the end of a sync.
type AddonSyncEnd struct {
	Revision string    `json:"revision,omitempty"`
	PlanHash string    `json:"planHash,omitempty"`
	Approver Approver  `json:"approver,omitzero"`
	At       time.Time `json:"at"`
	// Outcome is Succeeded, Failed or Stopped.
	Outcome string `json:"outcome"`
	Message string `json:"message,omitempty"`
}

// Parts of a plan.
const (
	// PartEarly is the CustomResourceDefinitions of crds folders and the namespace of the
	// add-on: hooks need them.
	PartEarly = "early"
	// PartRest is all else; then it prunes.
	PartRest = "rest"
	// PartAll is both.
	PartAll = "all"
)

// AddonApplyInput is the input of ActivityAddonApply.
type AddonApplyInput struct {
	Addon AddonRef `json:"addon"`
	// Plan in the set store, and which part of it.
	Plan string `json:"plan"`
	Part string `json:"part"`
	// Approved plans may replace objects.
	Approved bool `json:"approved,omitempty"`
}

// AddonApplied is what became of a plan.
type AddonApplied struct {
	// Moved says what was not any more as it was reviewed; empty for nothing.
	Moved string `json:"moved,omitempty"`
	// Failed says what could not be done; empty for nothing.
	Failed string `json:"failed,omitempty"`
	// Inventory is exact now; empty if the plan was not done whole.
	Inventory string `json:"inventory,omitempty"`
	Written   int    `json:"written,omitempty"`
	Deleted   int    `json:"deleted,omitempty"`
	// Replan is set if planning again would report more warnings.
	Replan bool `json:"replan,omitempty"`
	// Retired is true if some objects are pruned once the add-on is healthy.
	Retired bool `json:"retired,omitempty"`
	// Defined: the cluster has other kinds than the render was made for.
	Defined bool        `json:"defined,omitempty"`
	Health  AddonHealth `json:"health,omitzero"`
}

// AddonHookInput is the input of ActivityAddonHook: one run of one hook.
type AddonHookInput struct {
	Addon  AddonRef `json:"addon"`
	Render string   `json:"render"`
	Event  string   `json:"event"`
	// Number of the hook among those of the event, from 0.
	Number int `json:"number"`
	// Run tells it from all others.
	Run     string        `json:"run"`
	Timeout time.Duration `json:"timeout"`
}

// AddonHookResult is how a hook ended.
type AddonHookResult struct {
	// Failed says why; empty if it succeeded.
	Failed string `json:"failed,omitempty"`
	// Output is the end of what it printed, if it asks for that.
	Output string `json:"output,omitempty"`
}

// AddonTidyInput is the input of ActivityAddonTidy: what the hooks of an event have left is
// deleted as their policies say.
type AddonTidyInput struct {
	Addon  AddonRef `json:"addon"`
	Render string   `json:"render"`
	Event  string   `json:"event"`
	// Runs of the first hooks of the event, by number; the last of them failed if Failed.
	Runs   []string `json:"runs"`
	Failed bool     `json:"failed,omitempty"`
}

// AddonSettleInput is the input of ActivityAddonSettle, which returns when there is
// more to tell of the health than Told.
type AddonSettleInput struct {
	Addon     AddonRef    `json:"addon"`
	Inventory string      `json:"inventory"`
	Told      AddonHealth `json:"told"`
}

// AddonVerifyInput is the input of ActivityAddonVerify, which returns the objects' health once
// they have stayed healthy for a moment, or at the deadline.
type AddonVerifyInput struct {
	Addon     AddonRef  `json:"addon"`
	Inventory string    `json:"inventory"`
	Deadline  time.Time `json:"deadline"`
}

// AddonRemoveInput is the input of ActivityAddonRemove.
type AddonRemoveInput struct {
	Addon     AddonRef `json:"addon"`
	Inventory string   `json:"inventory"`
}

// AddonRemoved is what became of the objects of an add-on.
type AddonRemoved struct {
	Deleted int `json:"deleted,omitempty"`
	// Kept names what is left in the cluster on purpose.
	Kept string `json:"kept,omitempty"`
	// Failed says what could not be deleted; empty for nothing.
	Failed string `json:"failed,omitempty"`
}

// AddonReleaseInput is the input of ActivityAddonRelease.
type AddonReleaseInput struct {
	Addon AddonRef `json:"addon"`
	// Uninstalled is true if the add-on's objects were deleted.
	Uninstalled bool `json:"uninstalled,omitempty"`
	// Kept is told to people.
	Kept string `json:"kept,omitempty"`
}

// SyncInput is the input of ActivityAddonAsk, and without Addon the payload of SignalSync
// and UpdateSync.
type SyncInput struct {
	Addon AddonRef `json:"addon,omitzero"`
	// Plan is the hash to approve; empty for the one that the status shows.
	Plan string `json:"plan,omitempty"`
	// Who asks, for the history.
	Who string `json:"who,omitempty"`
}

// AddonSweepResult is the result of WorkflowAddonSweep and ActivitySweepAddons.
type AddonSweepResult struct {
	Addons int `json:"addons"`
	// Started is how many had no workflow, Woken how many differ from their status.
	Started int `json:"started,omitempty"`
	Woken   int `json:"woken,omitempty"`
	// Problem is what could not be looked at.
	Problem string `json:"problem,omitempty"`
}

// MaxDrifted is the largest number of objects that an AddonDrift names.
const MaxDrifted = 50

// AllObjects stands for every object of the add-on in AddonDrift.Objects.
const AllObjects = "*"

// AddonDrift is the input of ActivityAddonHeal and, without Addon, an optional payload of
// SignalChanged. A run of plan version 2 ignores the payload and reconciles in full.
type AddonDrift struct {
	Addon AddonRef `json:"addon,omitzero"`
	// Objects names the objects to compare, as "Deployment.apps shop/web".
	Objects []string `json:"objects,omitempty"`
}

// AddonHealed is the result of ActivityAddonHeal.
type AddonHealed struct {
	// Summary lists the restored objects. If it is empty, nothing was written.
	Summary   string      `json:"summary,omitempty"`
	Revision  string      `json:"revision,omitempty"`
	PlanHash  string      `json:"planHash,omitempty"`
	Inventory string      `json:"inventory,omitempty"`
	Health    AddonHealth `json:"health,omitzero"`
	// Render is set if the stored render was updated, for example to follow a rotated password.
	Render string `json:"render,omitempty"`
	// Reconcile is set if some drift must pass the gates of a full reconcile.
	Reconcile bool `json:"reconcile,omitempty"`
}
