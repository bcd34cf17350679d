package wire

import (
	"time"
)

// AddonStatus is the part of an Addon's status that its workflow publishes. The publishing activity adds object
// lists and diffs from the set store (see AddonSets).
type AddonStatus struct {
	Sequence           int64  `json:"sequence"`
	Phase              string `json:"phase,omitempty"`
	Message            string `json:"message,omitempty"`
	ObservedGeneration int64  `json:"observedGeneration,omitempty"`
	ObservedInputs     string `json:"observedInputs,omitempty"`
	// ObservedResourceVersion changes only together with ObservedInputs.
	ObservedResourceVersion string `json:"observedResourceVersion,omitempty"`
	// Warning lists problems that did not prevent the last sync.
	Warning string `json:"warning,omitempty"`
	// Uncorrectable and UncorrectableObjects are those of the last AddonPreview. The pointer keeps the status comparable.
	Uncorrectable        string                `json:"uncorrectable,omitempty"`
	UncorrectableObjects *[]AddonUncorrectable `json:"uncorrectableObjects,omitempty"`
	// NextTry is the time of the next retry, in whole seconds, or zero if none is scheduled.
	NextTry time.Time `json:"nextTry,omitzero"`
	// Missing has the entries of status.missing, separated by spaces.
	Missing string `json:"missing,omitempty"`
	// WaitingFor names what stops the plan or an uninstall, for the Addon's status.summary.
	WaitingFor string `json:"waitingFor,omitempty"`
	// Hold is set while the plan or an uninstall is held.
	Hold AddonHold `json:"hold,omitzero"`

	Revision string `json:"revision,omitempty"`
	// ReleaseRevision is the Helm revision of the last completed sync.
	ReleaseRevision int32 `json:"releaseRevision,omitempty"`
	// Version and Digest identify the exact source.
	Version string `json:"version,omitempty"`
	Digest  string `json:"digest,omitempty"`
	// Commit is the commit of source.git that the add-on was last found to match.
	Commit string `json:"commit,omitempty"`

	// PlanHash and Counts describe the pending plan. The hash is empty if there are no changes.
	PlanHash string      `json:"planHash,omitempty"`
	Counts   AddonCounts `json:"counts"`
	// Attribution is that of the pending plan.
	Attribution AddonAttribution `json:"attribution,omitzero"`
	// Risk explains why the plan needs approval even without manualSync.
	Risk string `json:"risk,omitempty"`
	// Approval is ApprovalAny or ApprovalHash while there is a plan. A status of release 0.12.0 or earlier lacks it.
	Approval string `json:"approval,omitempty"`

	Sets   AddonSets   `json:"sets"`
	Health AddonHealth `json:"health,omitzero"`

	// Adopted is set by the first completed sync, and never cleared.
	Adopted bool `json:"adopted,omitempty"`
	// AppliedHash identifies the content that the last completed sync applied.
	AppliedHash        string    `json:"appliedHash,omitempty"`
	LastSynced         time.Time `json:"lastSynced,omitzero"`
	AppliedSyncRequest int64     `json:"appliedSyncRequest,omitempty"`
	// Sync is the progress of an unfinished sync or uninstall, or nil.
	Sync *AddonSync `json:"sync,omitempty"`
	// Rollback is set from the start of a rollback until the definition changes or the source is synced again.
	Rollback AddonRollback `json:"rollback,omitzero"`
	// Definition is the AddonPreview.Definition of the last sync of the source. A rollback does not change it.
	Definition string `json:"definition,omitempty"`
	// ReleaseHealth says whether the applied release has become healthy. It is zero if 0.12.0 or earlier applied it.
	ReleaseHealth AddonReleaseHealth `json:"releaseHealth,omitzero"`
	// Tests is the state of the applied release's tests.
	Tests AddonTests `json:"tests,omitzero"`
	// EjectRefusal explains why a requested eject would fail.
	EjectRefusal string `json:"ejectRefusal,omitempty"`
}

// AddonUncorrectable is an entry of status.uncorrectableObjects.
type AddonUncorrectable struct {
	Object string `json:"object"`
	Fields string `json:"fields"`
}

// The requests that can approve a plan. They match those of the API type.
const (
	ApprovalAny  = "Any"
	ApprovalHash = "Hash"
)

// AddonReleaseHealth is the wait for the applied release to become healthy.
type AddonReleaseHealth struct {
	// Result is ReleasePending, ReleaseHealthy or ReleaseUnhealthy. Message gives the cause of the last.
	Result  string `json:"result,omitempty"`
	Message string `json:"message,omitempty"`
	// Deadline is the Unix time at which a pending release is judged.
	Deadline int64 `json:"deadline,omitempty"`
}

// Results of the wait for a release's health. They match those of the API type.
const (
	ReleasePending   = "Pending"
	ReleaseHealthy   = "Healthy"
	ReleaseUnhealthy = "Unhealthy"
)

// AddonTests is the state of a release's tests. The zero value means that none are requested.
type AddonTests struct {
	// Result is TestsPending, TestsPassed or TestsFailed. Message describes a failure.
	Result  string `json:"result,omitempty"`
	Message string `json:"message,omitempty"`
	// Run distinguishes this run of the tests from earlier ones.
	Run int64 `json:"run,omitempty"`
	// RollsBack is true if the run follows an upgrade, so that a failure can start an automatic rollback.
	RollsBack bool `json:"rollsBack,omitempty"`
}

// Results of a release's tests. They match those of the API type.
const (
	TestsPending = "Pending"
	TestsPassed  = "Passed"
	TestsFailed  = "Failed"
)

// AddonRollback describes a rollback. The zero value means none.
type AddonRollback struct {
	// Revision is the release revision that the rollback restores.
	Revision int32 `json:"revision,omitempty"`
	// SourceHash identifies the source content that the rollback undid.
	SourceHash string `json:"sourceHash,omitempty"`
	// Automatic is true if a failed upgrade triggered the rollback. Reason then describes that failure.
	// A requested rollback has a Reason only if it failed.
	Automatic bool   `json:"automatic,omitempty"`
	Reason    string `json:"reason,omitempty"`
	// Unrestored names the objects that the cluster would not take back.
	Unrestored string `json:"unrestored,omitempty"`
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

// AddonSets holds the digests of an add-on's plan, render and inventory. Their content is too large for a workflow
// history, so activities save it in the set store and look it up by digest.
type AddonSets struct {
	// Plan is the plan that is pending or being applied.
	Plan string `json:"plan,omitempty"`
	// Render is the last applied render. During the first sync, it is the render that is being applied.
	Render string `json:"render,omitempty"`
	// Inventory lists the add-on's objects. An object is listed before it is applied, so it may not exist yet.
	Inventory string `json:"inventory,omitempty"`
}

// AddonHealth is the aggregate health of the applied objects.
type AddonHealth struct {
	Status  string `json:"status,omitempty"`
	Message string `json:"message,omitempty"`
	// Cause is status.health.cause.
	Cause AddonPodFailure `json:"cause,omitzero"`
	// Pods is status.health.pods. The workflow only passes it on.
	Pods string `json:"pods,omitempty"`
	// Advisory is status.health.advisory.
	Advisory bool `json:"advisory,omitempty"`
	// Inferred is status.health.inferred.
	Inferred string `json:"inferred,omitempty"`
	// PendingUntil is set if ActivityAddonVerify has no verdict yet. It is the deadline in Unix seconds, which moves
	// while the rollout advances.
	PendingUntil int64 `json:"pendingUntil,omitempty"`
	// Passed is set if ActivityAddonVerify accepts the upgrade, even though Status may show a failure with another cause.
	Passed bool `json:"passed,omitempty"`
}

// AddonPodFailure says why a pod does not run. Its fields are those of the API type.
type AddonPodFailure struct {
	Reason    string `json:"reason,omitempty"`
	Container string `json:"container,omitempty"`
	Message   string `json:"message,omitempty"`
}

// CountsAsHealthy is the API type's method of that name.
func (h AddonHealth) CountsAsHealthy() bool {
	return h.Status == Healthy || h.Inferred == InferredPending
}

// AddonSync is the progress of an unfinished sync. Steps recorded here are not repeated.
type AddonSync struct {
	// ID distinguishes the hook runs of this sync from those of other syncs.
	ID string `json:"id"`
	// Lifecycle is one of the Lifecycle constants, and selects the hooks to run. If it is empty, no hooks run.
	Lifecycle string `json:"lifecycle,omitempty"`
	// Hash identifies the rendered content.
	Hash string `json:"hash,omitempty"`
	// PlanHash identifies the plan that the sync may apply. It is empty until a plan has passed the approval
	// checks.
	PlanHash string   `json:"planHash,omitempty"`
	Approver Approver `json:"approver,omitzero"`
	// Pre and Post count the pre and post hooks that have succeeded.
	Pre  int `json:"pre,omitempty"`
	Post int `json:"post,omitempty"`
	// Applied is true once the objects are written or deleted, and only the post hooks remain.
	Applied bool `json:"applied,omitempty"`
	// Tidied is the last hook event, such as pre-install, whose hook objects were cleaned up.
	Tidied string `json:"tidied,omitempty"`
	// Attempt counts hook failures. It is part of a hook's run ID, so that a retry is a new run.
	Attempt int `json:"attempt,omitempty"`
	// RollbackTo is the revision that a rollback restores.
	RollbackTo int32 `json:"rollbackTo,omitempty"`
	// HealthyBy is the Unix time by which an upgrade must be healthy; otherwise it is rolled back. It also limits
	// the wait before PostSync hooks. HealthyBy is zero until the objects are applied, and while those hooks run.
	HealthyBy int64 `json:"healthyBy,omitempty"`

	// Plan and Render are the digests of what the sync applies, whichever plan the status shows. Revision, Commit and
	// Generation say what they were rendered from, and Changes is the summary of the whole plan. A sync that began under
	// release 0.9.0 or earlier has none of the fields from here on.
	Plan       string `json:"plan,omitempty"`
	Render     string `json:"render,omitempty"`
	Revision   string `json:"revision,omitempty"`
	Commit     string `json:"commit,omitempty"`
	Generation int64  `json:"generation,omitempty"`
	Changes    string `json:"changes,omitempty"`
	// Writing is true once the pre hooks have finished, and objects may have been written.
	Writing bool `json:"writing,omitempty"`
	// Failure is the shortened error of the last attempt, until the next one begins.
	Failure string `json:"failure,omitempty"`
	// Next is the revision of a newer change that waits behind this sync. NextGeneration is set once that change has
	// been rendered, and NextHash identifies its content if it can be planned.
	Next           string `json:"next,omitempty"`
	NextGeneration int64  `json:"nextGeneration,omitempty"`
	NextHash       string `json:"nextHash,omitempty"`

	// HealthTimeout is the remediation.timeout from which HealthyBy was computed, in seconds. A sync that began under
	// release 0.10.0 or earlier has none of the fields from here on.
	HealthTimeout int64 `json:"healthTimeout,omitempty"`
	// Unchecked is true if the sync has replaced an upgrade that had written, and had not passed its health check.
	Unchecked bool `json:"unchecked,omitempty"`
	// StopCause is one of the Stop constants, until the next attempt begins.
	StopCause string `json:"stopCause,omitempty"`
	// Retained names the objects that an uninstall did not delete.
	Retained string `json:"retained,omitempty"`
	// Attribution is that of the sync's plan.
	Attribution AddonAttribution `json:"attribution,omitzero"`

	// DefersPostSync is true if the sync has PostSync hooks, and runs them last, once the release is healthy. A sync that
	// began under release 0.13.0 or earlier runs them among the other post hooks.
	DefersPostSync bool `json:"defersPostSync,omitempty"`
}

// Defers reports whether the sync runs h only once the release is healthy.
func (s *AddonSync) Defers(h AddonHook) bool { return s.DefersPostSync && h.PostSync }

// Causes for which a sync that has not failed was stopped in favor of a newer change.
const (
	// StopWriteBlocked means that its writes took far longer than usual.
	StopWriteBlocked = "WriteBlocked"
	// StopReverted means that the source was reverted before its first write.
	StopReverted = "Reverted"
)

// Lifecycles of a sync. The lifecycle determines which Helm hooks run.
const (
	LifecycleInstall  = "install"
	LifecycleUpgrade  = "upgrade"
	LifecycleDelete   = "delete"
	LifecycleRollback = "rollback"
	// LifecyclePrune is a sync that only deletes objects. An earlier sync postponed their deletion until its
	// rollout had finished. The approval of that earlier sync covers the deletion.
	LifecyclePrune = "prune"
)

// Phases of an Addon. They match those of the API type.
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

// Outcomes of a sync. They match those of the API type.
const (
	OutcomeSucceeded = "Succeeded"
	OutcomeFailed    = "Failed"
	OutcomeStopped   = "Stopped"
)

// Healthy is the health status of an add-on whose objects are all healthy.
const Healthy = "Healthy"

// InferredPending marks a health that is Unknown only because custom resources still report progress.
const InferredPending = "Pending"
