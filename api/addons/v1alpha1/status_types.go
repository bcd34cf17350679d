package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// Phase summarizes the state of an Addon.
//
// +kubebuilder:validation:Enum=Pending;Synced;OutOfSync;Blocked;Error;Suspended;Syncing;Uninstalling
type Phase string

// The phases of an Addon.
const (
	PhasePending      Phase = "Pending"
	PhaseSynced       Phase = "Synced"
	PhaseOutOfSync    Phase = "OutOfSync"
	PhaseBlocked      Phase = "Blocked"
	PhaseError        Phase = "Error"
	PhaseSuspended    Phase = "Suspended"
	PhaseSyncing      Phase = "Syncing"
	PhaseUninstalling Phase = "Uninstalling"
)

// AddonStatus is the observed state of an add-on. Only its workflow writes it.
type AddonStatus struct {
	// phase summarizes the state of the add-on.
	// +optional
	Phase Phase `json:"phase,omitempty"`
	// message explains the phase and any action required.
	// +kubebuilder:validation:MaxLength=4096
	// +optional
	Message string `json:"message,omitempty"`
	// warning lists problems that did not prevent the last sync, such as unknown fields or
	// unsupported annotations.
	// +kubebuilder:validation:MaxLength=4096
	// +optional
	Warning string `json:"warning,omitempty"`
	// uncorrectable names the objects, with their fields, that differ from the source although it has not changed. The
	// fields are immutable, so they retain their live values.
	// +kubebuilder:validation:MaxLength=1024
	// +optional
	Uncorrectable string `json:"uncorrectable,omitempty"`
	// observedGeneration is the metadata.generation that this status reflects.
	// +optional
	ObservedGeneration int64 `json:"observedGeneration,omitempty"`
	// observedInputs is a hash of the generation, deletion state, rendimiento.ai annotations and
	// dependency readiness that this status reflects.
	// +kubebuilder:validation:MaxLength=64
	// +optional
	ObservedInputs string `json:"observedInputs,omitempty"`
	// sequence orders status writes. A write with a lower value is rejected.
	// +kubebuilder:validation:Maximum=9007199254740991
	// +optional
	Sequence int64 `json:"sequence,omitempty"`
	// operation is the ID of the Temporal workflow of the current or last sync, rollback or uninstall.
	// +kubebuilder:validation:MaxLength=400
	// +optional
	Operation string `json:"operation,omitempty"`
	// nextTry is the time of the next retry after a failure.
	// +optional
	NextTry *metav1.Time `json:"nextTry,omitempty"`
	// interrupted is true if nothing has failed, and the add-on only waits until nextTry to resume an operation that
	// was canceled or terminated in Temporal. It is absent without nextTry.
	// +optional
	Interrupted *bool `json:"interrupted,omitempty"`
	// missing lists kinds and Namespaces whose absence is the only cause of the failure, such as
	// Certificate.v1.cert-manager.io or namespace/shop. The add-on is retried when one of them appears.
	// +kubebuilder:validation:MaxItems=8
	// +kubebuilder:validation:items:MaxLength=128
	// +listType=atomic
	// +optional
	Missing []string `json:"missing,omitempty"`

	// hold is set while the plan or an uninstall waits for a followed cluster, a window or the end of a freeze.
	// +optional
	Hold *Hold `json:"hold,omitempty"`

	// revision is the source revision: a chart's name and version, such as longhorn-1.10.2, or a commit. While a
	// plan is pending, it is the revision that the plan would apply.
	// +kubebuilder:validation:MaxLength=512
	// +optional
	Revision string `json:"revision,omitempty"`
	// summary shows the running revision, the pending one, and what that waits for.
	// +optional
	Summary *Summary `json:"summary,omitempty"`
	// releaseRevision is the Helm revision (.Release.Revision) of the last completed sync.
	// +optional
	ReleaseRevision int32 `json:"releaseRevision,omitempty"`
	// resolved is the exact source version found by the last reconcile.
	// +optional
	Resolved *Resolved `json:"resolved,omitempty"`
	// plan summarizes the changes that the next sync would make.
	// +optional
	Plan *Plan `json:"plan,omitempty"`
	// preview is the plan with masked, truncated diffs.
	// +optional
	Preview *Preview `json:"preview,omitempty"`
	// health is the aggregate health of the applied objects.
	// +optional
	Health *Health `json:"health,omitempty"`

	// objects lists up to 500 of the applied objects.
	// +kubebuilder:validation:MaxItems=500
	// +listType=atomic
	// +optional
	Objects []ObjectRef `json:"objects,omitempty"`
	// objectsTotal is the number of applied objects.
	// +optional
	ObjectsTotal int32 `json:"objectsTotal,omitempty"`
	// recreated lists up to 20 objects that were deleted outside Fairlead and now have a new UID: those that hold
	// data first, then the newest. The annotation rendimiento.ai/acknowledged removes entries.
	// +kubebuilder:validation:MaxItems=20
	// +listType=atomic
	// +optional
	Recreated []RecreatedObject `json:"recreated,omitempty"`
	// corrections counts the recent drift corrections of up to 20 fields. From the third, status.warning names the field.
	// +kubebuilder:validation:MaxItems=20
	// +listType=atomic
	// +optional
	Corrections []Correction `json:"corrections,omitempty"`
	// sets holds the digests of the data that is stored in Secrets: the plan, the rendered manifests and the
	// inventory of objects.
	// +optional
	Sets *Sets `json:"sets,omitempty"`
	// missingSets names the entries of status.sets whose Secrets are missing or damaged. If the plan is missing,
	// status.plan and status.preview list no items. If the inventory is missing, status.objects is empty.
	// +kubebuilder:validation:MaxItems=3
	// +kubebuilder:validation:items:MaxLength=16
	// +listType=atomic
	// +optional
	MissingSets []string `json:"missingSets,omitempty"`
	// hooks lists the hooks defined by the source.
	// +kubebuilder:validation:MaxItems=64
	// +listType=atomic
	// +optional
	Hooks []HookRef `json:"hooks,omitempty"`
	// hookRuns lists up to 20 of the most recently finished hooks, oldest first.
	// +kubebuilder:validation:MaxItems=20
	// +listType=atomic
	// +optional
	HookRuns []HookRun `json:"hookRuns,omitempty"`

	// adopted is true after the first completed sync, whether or not that sync took over existing objects.
	// +optional
	Adopted bool `json:"adopted,omitempty"`
	// appliedHash identifies the content of the last completed sync.
	// +kubebuilder:validation:MaxLength=128
	// +optional
	AppliedHash string `json:"appliedHash,omitempty"`
	// lastSynced is the time of the last completed sync.
	// +optional
	LastSynced *metav1.Time `json:"lastSynced,omitempty"`
	// appliedSyncRequest is the last spec.syncRequest that was processed.
	// +optional
	AppliedSyncRequest int64 `json:"appliedSyncRequest,omitempty"`
	// sync is the progress of an unfinished sync or uninstall.
	// +optional
	Sync *SyncProgress `json:"sync,omitempty"`
	// history lists the last 10 syncs and the last 10 drift corrections, oldest first.
	// +kubebuilder:validation:MaxItems=20
	// +listType=atomic
	// +optional
	History []HistoryEntry `json:"history,omitempty"`
	// releases lists up to 10 recent revisions that a rollback can restore, oldest first. The last healthy
	// revision is always included.
	// +kubebuilder:validation:MaxItems=10
	// +listType=atomic
	// +optional
	Releases []ReleaseRecord `json:"releases,omitempty"`
	// content has digests of the add-on's inputs from git, for the clusters that follow this one.
	// +optional
	Content *ContentHistory `json:"content,omitempty"`
	// rendered has digests of the fields that the add-on rendered, for the clusters that follow this one. It has none
	// of a value that comes from a Secret or from decryption.
	// +optional
	Rendered *ContentHistory `json:"rendered,omitempty"`
	// soaks says what the latest releases ran and how they fared, oldest first, for the clusters that follow this one.
	// +kubebuilder:validation:MaxItems=30
	// +listType=atomic
	// +optional
	Soaks []SoakRecord `json:"soaks,omitempty"`
	// unrun lists the changed inputs of workloads that no pod ran when their release became healthy. For the clusters
	// that follow this one, such an input starts to soak when a pod does.
	// +kubebuilder:validation:MaxItems=64
	// +listType=atomic
	// +optional
	Unrun []UnrunInput `json:"unrun,omitempty"`
	// rollback is set when a rollback starts. It is cleared when the definition changes or the add-on is synced
	// again.
	// +optional
	Rollback *RollbackStatus `json:"rollback,omitempty"`
	// definitionHash identifies the spec and the files in git at the last sync of the source. It does not cover
	// referenced Secrets and ConfigMaps, so that rotating one does not end a rollback.
	// +kubebuilder:validation:MaxLength=128
	// +optional
	DefinitionHash string `json:"definitionHash,omitempty"`
	// releaseHealth says whether the applied release has become healthy in time.
	// +optional
	ReleaseHealth *ReleaseHealth `json:"releaseHealth,omitempty"`
	// tests is the state of the applied release's tests, if spec.test is set.
	// +optional
	Tests *TestStatus `json:"tests,omitempty"`
	// ejectRefusal explains why Helm's release record could not be written. It is set only while the Addon has the
	// annotation rendimiento.ai/eject.
	// +kubebuilder:validation:MaxLength=1024
	// +optional
	EjectRefusal string `json:"ejectRefusal,omitempty"`
	// conditions holds Ready, which is True when the add-on is Synced and Healthy, and has passed any tests.
	// +kubebuilder:validation:MaxItems=8
	// +listType=map
	// +listMapKey=type
	// +optional
	Conditions []metav1.Condition `json:"conditions,omitempty"`
}

// SyncProgress is the progress of a sync or uninstall. Completed steps are not repeated.
type SyncProgress struct {
	// id identifies the sync and its hook runs.
	// +kubebuilder:validation:MaxLength=64
	// +required
	ID string `json:"id"`
	// lifecycle selects the hooks to run: install, upgrade, rollback or delete. Any other value runs no hooks.
	// +kubebuilder:validation:MaxLength=16
	// +optional
	Lifecycle string `json:"lifecycle,omitempty"`
	// hash identifies the content being synced.
	// +kubebuilder:validation:MaxLength=128
	// +optional
	Hash string `json:"hash,omitempty"`
	// planHash identifies the plan that was approved.
	// +kubebuilder:validation:MaxLength=80
	// +optional
	PlanHash string `json:"planHash,omitempty"`
	// who is the approver. Empty for an automatic sync.
	// +kubebuilder:validation:MaxLength=253
	// +optional
	Who string `json:"who,omitempty"`
	// verified is true if the approver authenticated with an API token.
	// +optional
	Verified bool `json:"verified,omitempty"`
	// pre is the number of pre hooks, such as pre-install, that have succeeded.
	// +optional
	Pre int32 `json:"pre,omitempty"`
	// applied is true once the objects have been applied or deleted.
	// +optional
	Applied bool `json:"applied,omitempty"`
	// post is the number of post hooks, such as post-install, that have succeeded.
	// +optional
	Post int32 `json:"post,omitempty"`
	// tidied is the last hook event, such as pre-install, for which the hooks' objects were cleaned up according
	// to their delete policies.
	// +kubebuilder:validation:MaxLength=63
	// +optional
	Tidied string `json:"tidied,omitempty"`
	// attempt is the number of hook failures in this sync.
	// +optional
	Attempt int32 `json:"attempt,omitempty"`
	// rollbackTo is the number of the revision in status.releases that a rollback restores.
	// +optional
	RollbackTo int32 `json:"rollbackTo,omitempty"`
	// healthyBy is the deadline for an applied upgrade to become healthy. After it, the upgrade is rolled back.
	// +optional
	HealthyBy *metav1.Time `json:"healthyBy,omitempty"`

	// plan is the digest of the plan that the sync applies, even if status.plan shows a newer one.
	// +kubebuilder:validation:MaxLength=64
	// +optional
	Plan string `json:"plan,omitempty"`
	// render is the digest of the rendered manifests that the sync applies.
	// +kubebuilder:validation:MaxLength=64
	// +optional
	Render string `json:"render,omitempty"`
	// revision is the source revision of that render.
	// +kubebuilder:validation:MaxLength=512
	// +optional
	Revision string `json:"revision,omitempty"`
	// commit is the commit of source.git that was read for that render.
	// +kubebuilder:validation:MaxLength=64
	// +optional
	Commit string `json:"commit,omitempty"`
	// attribution names the commit of the sync's plan.
	// +optional
	Attribution Attribution `json:"attribution,omitzero"`
	// definedBy has the ID, author and subject of the commit that had last changed the Addon when the sync began.
	// +kubebuilder:validation:MaxLength=512
	// +optional
	DefinedBy string `json:"definedBy,omitempty"`
	// generation is the metadata.generation that the sync applies.
	// +optional
	Generation int64 `json:"generation,omitempty"`
	// changes summarizes the whole plan, including the part that is already applied.
	// +kubebuilder:validation:MaxLength=1024
	// +optional
	Changes string `json:"changes,omitempty"`
	// writing is true once the pre hooks have finished, and objects may have been written.
	// +optional
	Writing bool `json:"writing,omitempty"`
	// failure is the shortened error of the last attempt, until the next one begins.
	// +kubebuilder:validation:MaxLength=512
	// +optional
	Failure string `json:"failure,omitempty"`
	// next is the source revision of a newer change that waits behind this sync.
	// +kubebuilder:validation:MaxLength=512
	// +optional
	Next string `json:"next,omitempty"`
	// nextGeneration is the metadata.generation for which that change was rendered. It is zero until then.
	// +optional
	NextGeneration int64 `json:"nextGeneration,omitempty"`
	// nextHash identifies the content of that change. It is empty if the change cannot be planned.
	// +kubebuilder:validation:MaxLength=128
	// +optional
	NextHash string `json:"nextHash,omitempty"`

	// healthTimeoutSeconds is the remediation.timeout from which healthyBy was computed.
	// +optional
	HealthTimeoutSeconds int64 `json:"healthTimeoutSeconds,omitempty"`
	// unchecked is true if the sync has replaced an upgrade that had written, and had not passed its health check.
	// +optional
	Unchecked bool `json:"unchecked,omitempty"`
	// stopCause is WriteBlocked or Reverted if the sync was stopped for that reason, until the next attempt begins.
	// +kubebuilder:validation:MaxLength=32
	// +optional
	StopCause string `json:"stopCause,omitempty"`
	// retained names the objects that an uninstall did not delete.
	// +kubebuilder:validation:MaxLength=1024
	// +optional
	Retained string `json:"retained,omitempty"`
}

// Resolved identifies the exact version of a source.
type Resolved struct {
	// version is the chart version, or the commit for a git source.
	// +kubebuilder:validation:MaxLength=253
	// +optional
	Version string `json:"version,omitempty"`
	// digest is the digest of the chart archive, or the commit for a git source.
	// +kubebuilder:validation:MaxLength=253
	// +optional
	Digest string `json:"digest,omitempty"`
	// commit is the commit of source.git that was read by the last reconcile that found the add-on Synced.
	// +kubebuilder:validation:MaxLength=64
	// +optional
	Commit string `json:"commit,omitempty"`
}

// HealthStatus is the health of applied objects.
//
// +kubebuilder:validation:Enum=Healthy;Progressing;Degraded;Missing;Unknown
type HealthStatus string

// The health statuses.
const (
	HealthHealthy     HealthStatus = "Healthy"
	HealthProgressing HealthStatus = "Progressing"
	HealthDegraded    HealthStatus = "Degraded"
	HealthMissing     HealthStatus = "Missing"
	HealthUnknown     HealthStatus = "Unknown"
)

// Health is the aggregate health of the applied objects.
type Health struct {
	// status is the health of the least healthy object.
	// +required
	Status HealthStatus `json:"status"`
	// message names the objects that are not healthy. If all are, it names the kinds whose health is only assumed.
	// +kubebuilder:validation:MaxLength=1024
	// +optional
	Message string `json:"message,omitempty"`
	// pods is Starting if a release that has been healthy only waits for pods to start, which restarts no soak. It is
	// Failing if pods make a workload Degraded.
	// +optional
	Pods PodsCause `json:"pods,omitempty"`
	// advisory is true if the status does not hold the add-on's dependents, because it rests only on routes and inferred
	// failures of objects that no sync has changed in the last 30 seconds.
	// +optional
	Advisory bool `json:"advisory,omitempty"`
}

// PodsCause says how pods account for a health status.
//
// +kubebuilder:validation:Enum=Starting;Failing
type PodsCause string

// The values of Health.Pods.
const (
	PodsStarting PodsCause = "Starting"
	PodsFailing  PodsCause = "Failing"
)

// AnyInput is the workload and input of the entry in status.unrun that stands for those that did not fit.
const AnyInput = "*"

// WorkloadInput identifies something that a workload's pods get only at their start.
type WorkloadInput struct {
	// namespace is that of the workload.
	// +kubebuilder:validation:MaxLength=63
	// +required
	Namespace string `json:"namespace"`
	// workload is a kind and a name, such as Deployment/web.
	// +kubebuilder:validation:MaxLength=320
	// +required
	Workload string `json:"workload"`
	// input is a ConfigMap or Secret in the same form. For the pod template, it equals workload.
	// +kubebuilder:validation:MaxLength=320
	// +required
	Input string `json:"input"`
}

// UnrunInput is a period in which no pod of a workload ran a changed input.
type UnrunInput struct {
	WorkloadInput `json:",inline"`

	// from is when the add-on was given the change.
	// +optional
	From metav1.Time `json:"from,omitzero"`
	// until is when a pod with the input was first seen serving, or the input was removed.
	// +optional
	Until *metav1.Time `json:"until,omitempty"`
}

// ObjectRef identifies a Kubernetes object.
type ObjectRef struct {
	// group is the API group; empty for the core group.
	// +kubebuilder:validation:MaxLength=253
	// +optional
	Group string `json:"group,omitempty"`
	// version is the API version.
	// +kubebuilder:validation:MaxLength=63
	// +required
	Version string `json:"version"`
	// kind is the kind of the object.
	// +kubebuilder:validation:MaxLength=63
	// +required
	Kind string `json:"kind"`
	// namespace is the namespace of the object. It is empty for a cluster-scoped object.
	// +kubebuilder:validation:MaxLength=63
	// +optional
	Namespace string `json:"namespace,omitempty"`
	// name is the name of the object.
	// +kubebuilder:validation:MaxLength=253
	// +required
	Name string `json:"name"`
}

// Correction counts how often the drift of one field was corrected.
type Correction struct {
	ObjectRef `json:",inline"`

	// pointer is the JSON pointer of the field. It is empty if the object was deleted or lost its ownership labels.
	// +kubebuilder:validation:MaxLength=1024
	// +optional
	Pointer string `json:"pointer,omitempty"`
	// manager is the field manager that last changed the field, if it is known.
	// +kubebuilder:validation:MaxLength=128
	// +optional
	Manager string `json:"manager,omitempty"`
	// count is the number of corrections. It starts again after 10 minutes without one.
	// +required
	Count int32 `json:"count"`
	// at is the time of the last correction.
	// +required
	At metav1.Time `json:"at"`
}

// Sets holds the digests of the data stored in Secrets for an add-on.
type Sets struct {
	// plan is the digest of the pending plan.
	// +kubebuilder:validation:MaxLength=64
	// +optional
	Plan string `json:"plan,omitempty"`
	// render is the digest of the rendered manifests that were last applied.
	// +kubebuilder:validation:MaxLength=64
	// +optional
	Render string `json:"render,omitempty"`
	// inventory is the digest of the list of the add-on's objects. Objects are listed before they are created, so
	// some of them may not exist.
	// +kubebuilder:validation:MaxLength=64
	// +optional
	Inventory string `json:"inventory,omitempty"`
}
