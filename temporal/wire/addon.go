package wire

import "time"

// QueueAddons is the task queue of the workflows and activities of add-ons: their worker
// has rights that others need not have, and can run apart.
const QueueAddons = "fairlead-addons"

// WaitsOf is the task queue, beside one of workflows, of the activities that mostly wait: they
// must not take the places of those that do not.
func WaitsOf(queue string) string { return queue + "-waits" }

// Workflow types of add-ons.
const (
	// WorkflowAddon keeps one Addon.
	WorkflowAddon = "Addon"
	// WorkflowAddonSweep looks at all add-ons once.
	WorkflowAddonSweep = "AddonSweep"
)

// SweepAddonsID is the Schedule of WorkflowAddonSweep. No provider has the name.
const SweepAddonsID = SweepPrefix + "addons"

// AddonID is the workflow id of an Addon.
func AddonID(ref AddonRef) string { return "addon/" + ref.Name + "/" + ref.UID }

// SignalMoved tells an Addon workflow that its source is not the one any more that failed: it is
// tried at once.
const SignalMoved = "moved"

// SignalSync asks an Addon workflow for a sync; its payload is a SyncInput, or nothing.
const SignalSync = "sync"

// UpdateSync does the same, and answers when it was written on the object.
const UpdateSync = "sync"

// Activities of add-ons, as the Temporal UI lists them.
const (
	ActivityAddonClaim   = "ClaimAddon"
	ActivityAddonPreview = "PreviewAddon"
	ActivityAddonPublish = "PublishAddonStatus"
	ActivityAddonApply   = "ApplyAddon"
	ActivityAddonHeal    = "HealAddon"
	ActivityAddonHook    = "RunHook"
	ActivityAddonTidy    = "TidyHooks"
	ActivityAddonSettle  = "AwaitHealth"
	ActivityAddonVerify  = "VerifyUpgrade"
	ActivityAddonEject   = "EjectToHelm"
	ActivityAddonRemove  = "RemoveObjects"
	ActivityAddonRelease = "ReleaseAddon"
	ActivityAddonAsk     = "AskForSync"
	ActivitySweepAddons  = "SweepAddons"
)

// AddonRef names one Addon object for good.
type AddonRef struct {
	Name string `json:"name"`
	UID  string `json:"uid"`
}

func (r AddonRef) String() string { return r.Name }

// AddonClaim is the truth about an Addon, read once.
type AddonClaim struct {
	// Gone: no object with this UID exists any more.
	Gone bool `json:"gone,omitempty"`

	Generation int64  `json:"generation,omitempty"`
	Inputs     string `json:"inputs,omitempty"`
	Deleting   bool   `json:"deleting,omitempty"`
	// Uninstall: the deletion removes the objects too.
	Uninstall bool `json:"uninstall,omitempty"`
	// Eject is true if the deletion hands the release over to Helm.
	Eject bool `json:"eject,omitempty"`
	// Dependents names the add-ons that depend on one that is being uninstalled.
	Dependents string `json:"dependents,omitempty"`
	Suspended  bool   `json:"suspended,omitempty"`
	// Waits says which add-ons must be synced and healthy first; empty for none.
	Waits string `json:"waits,omitempty"`
	// Problem says why it cannot be synced or uninstalled at all, as that its dependencies are
	// a circle.
	Problem string `json:"problem,omitempty"`

	ManualSync        bool `json:"manualSync,omitempty"`
	AllowAdoptChanges bool `json:"allowAdoptChanges,omitempty"`
	// Approve is the hash of the plan that may be applied.
	Approve     string   `json:"approve,omitempty"`
	SyncRequest int64    `json:"syncRequest,omitempty"`
	Approver    Approver `json:"approver,omitzero"`
	// HookTimeout is how long one hook may take.
	HookTimeout time.Duration `json:"hookTimeout,omitempty"`
	// RollbackRequest is the revision that someone asked to roll back to, or zero.
	RollbackRequest int32 `json:"rollbackRequest,omitempty"`
	// RollbackAfter is how long an upgrade may take to become healthy; zero disables automatic
	// rollback. LastHealthy is the revision to return to, or zero.
	RollbackAfter time.Duration `json:"rollbackAfter,omitempty"`
	LastHealthy   int32         `json:"lastHealthy,omitempty"`
	// Hooks of the render that was applied, that an uninstall runs: those of pre-delete,
	// then those of post-delete. It is told of objects that are being uninstalled.
	Hooks []AddonHook `json:"hooks,omitempty"`

	Stored AddonStatus `json:"stored"`
}

// Approver is who asked for a sync.
type Approver struct {
	Name string `json:"name,omitempty"`
	// Verified by a token of the HTTP API.
	Verified bool `json:"verified,omitempty"`
}

// AddonStatus is what a workflow publishes of an Addon. Lists and differences are not in
// it: the activity that publishes reads them from the set store.
type AddonStatus struct {
	Sequence           int64  `json:"sequence"`
	Phase              string `json:"phase,omitempty"`
	Message            string `json:"message,omitempty"`
	ObservedGeneration int64  `json:"observedGeneration,omitempty"`
	ObservedInputs     string `json:"observedInputs,omitempty"`
	// Warning lists problems that did not prevent the last sync.
	Warning string `json:"warning,omitempty"`
	// NextTry is when what failed is tried again, in whole seconds; zero if it is not.
	NextTry time.Time `json:"nextTry,omitzero"`

	Revision string `json:"revision,omitempty"`
	// ReleaseRevision is the Helm revision of the last completed sync.
	ReleaseRevision int32 `json:"releaseRevision,omitempty"`
	// Version and Digest are what exactly the source was.
	Version string `json:"version,omitempty"`
	Digest  string `json:"digest,omitempty"`

	// PlanHash and Counts are of what a sync would do. The hash is empty if it would do
	// nothing.
	PlanHash string      `json:"planHash,omitempty"`
	Counts   AddonCounts `json:"counts"`
	// Risk explains why the plan needs approval even without manualSync.
	Risk   string      `json:"risk,omitempty"`
	Sets   AddonSets   `json:"sets"`
	Health AddonHealth `json:"health,omitzero"`

	// Adopted is set by the first completed sync, and stays.
	Adopted bool `json:"adopted,omitempty"`
	// AppliedHash is the content that the last completed sync applied.
	AppliedHash        string    `json:"appliedHash,omitempty"`
	LastSynced         time.Time `json:"lastSynced,omitzero"`
	AppliedSyncRequest int64     `json:"appliedSyncRequest,omitempty"`
	// Sync is how far an unfinished sync, or uninstall, has got; nil for none.
	Sync *AddonSync `json:"sync,omitempty"`
	// Rollback is set from the start of a rollback until the source changes or is synced again.
	Rollback AddonRollback `json:"rollback,omitzero"`
}

// AddonRollback describes a rollback. The zero value means none.
type AddonRollback struct {
	// Revision is the number of the restored release.
	Revision int32 `json:"revision,omitempty"`
	// SourceHash identifies the content that was rolled back.
	SourceHash string `json:"sourceHash,omitempty"`
	// Automatic is true for a remediation, and Reason is the failure that caused it.
	Automatic bool   `json:"automatic,omitempty"`
	Reason    string `json:"reason,omitempty"`
}

// AddonCounts are the numbers of objects that a sync would act on.
type AddonCounts struct {
	Create     int32 `json:"create,omitempty"`
	Update     int32 `json:"update,omitempty"`
	Replace    int32 `json:"replace,omitempty"`
	Prune      int32 `json:"prune,omitempty"`
	Unchanged  int32 `json:"unchanged,omitempty"`
	Unverified int32 `json:"unverified,omitempty"`
}

// AddonSets are digests in the set store.
type AddonSets struct {
	// Plan that waits to be applied, or is being applied.
	Plan string `json:"plan,omitempty"`
	// Render that was applied last.
	Render string `json:"render,omitempty"`
	// Inventory is every object that is, or may be, in the cluster.
	Inventory string `json:"inventory,omitempty"`
}

// AddonHealth is how the applied objects are together.
type AddonHealth struct {
	Status  string `json:"status,omitempty"`
	Message string `json:"message,omitempty"`
}

// AddonSync is an unfinished sync. What it counts as done is not done again.
type AddonSync struct {
	// ID tells the hooks of this sync from those of others.
	ID string `json:"id"`
	// Lifecycle says which hooks run: install, upgrade, rollback, delete, or none.
	Lifecycle string `json:"lifecycle,omitempty"`
	// Hash of the content; another one is another sync.
	Hash string `json:"hash,omitempty"`
	// PlanHash that was approved; empty while nothing is.
	PlanHash string   `json:"planHash,omitempty"`
	Approver Approver `json:"approver,omitzero"`
	// Pre and Post are how many hooks of the first and second event have succeeded.
	Pre  int `json:"pre,omitempty"`
	Post int `json:"post,omitempty"`
	// Applied: the objects are written, or deleted, and only the second event is left.
	Applied bool `json:"applied,omitempty"`
	// Tidied is the event whose hooks were tidied up after, the last one.
	Tidied string `json:"tidied,omitempty"`
	// Attempt counts how often hooks of it failed: a run again is another run.
	Attempt int `json:"attempt,omitempty"`
	// RollbackTo is the revision that a rollback restores.
	RollbackTo int32 `json:"rollbackTo,omitempty"`
	// HealthyBy is the Unix time at which an unhealthy upgrade is rolled back; zero until it is applied.
	HealthyBy int64 `json:"healthyBy,omitempty"`
}

// Lifecycles of a sync.
const (
	LifecycleInstall  = "install"
	LifecycleUpgrade  = "upgrade"
	LifecycleDelete   = "delete"
	LifecycleRollback = "rollback"
	// LifecyclePrune only deletes objects whose approved prune waited for a rollout.
	LifecyclePrune = "prune"
)

// Phases of an Addon; the API type lists the same.
const (
	AddonPending      = "Pending"
	AddonSynced       = "Synced"
	AddonOutOfSync    = "OutOfSync"
	AddonBlocked      = "Blocked"
	AddonError        = "Error"
	AddonSuspended    = "Suspended"
	AddonSyncing      = "Syncing"
	AddonUninstalling = "Uninstalling"
)

// Outcomes of a sync; the API type lists the same.
const (
	OutcomeSucceeded = "Succeeded"
	OutcomeFailed    = "Failed"
	OutcomeStopped   = "Stopped"
)

// Healthy is the health of add-ons whose objects all work.
const Healthy = "Healthy"
