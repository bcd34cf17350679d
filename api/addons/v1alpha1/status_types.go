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

// UncorrectableObject is an object whose immutable fields differ from the source.
type UncorrectableObject struct {
	// object is a kind and a name, such as ConfigMap shop/settings.
	// +kubebuilder:validation:MaxLength=640
	// +required
	Object string `json:"object"`
	// fields names the fields, separated by commas.
	// +kubebuilder:validation:MaxLength=256
	// +required
	Fields string `json:"fields"`
}

// AddonStatus is the observed state of an add-on. Only its workflow writes it.
type AddonStatus struct {
	// phase summarizes the state of the add-on.
	// +optional
	Phase Phase `json:"phase,omitempty"`
	// message explains the phase and any action required.
	// +kubebuilder:validation:MaxLength=4096
	// +optional
	Message string `json:"message,omitempty"`
	// messageCause is the part of message, or of rollback.reason, that says why pods do not run. A view that shortens
	// those texts removes it last.
	// +kubebuilder:validation:MaxLength=512
	// +optional
	MessageCause string `json:"messageCause,omitempty"`
	// warning lists problems that did not prevent the last sync, such as unknown fields or
	// unsupported annotations.
	// +kubebuilder:validation:MaxLength=4096
	// +optional
	Warning string `json:"warning,omitempty"`
	// syncWarning is warning without the fields that another writer keeps changing. It is set only while there are such fields.
	// +kubebuilder:validation:MaxLength=1024
	// +optional
	SyncWarning string `json:"syncWarning,omitempty"`
	// uncorrectable names the objects, with their fields, that differ from the source although it has not changed. The
	// fields are immutable, so they retain their live values.
	// +kubebuilder:validation:MaxLength=1024
	// +optional
	Uncorrectable string `json:"uncorrectable,omitempty"`
	// uncorrectableObjects lists up to 20 of those objects.
	// +kubebuilder:validation:MaxItems=20
	// +listType=atomic
	// +optional
	UncorrectableObjects []UncorrectableObject `json:"uncorrectableObjects,omitempty"`
	// observedGeneration is the metadata.generation that this status reflects.
	// +optional
	ObservedGeneration int64 `json:"observedGeneration,omitempty"`
	// observedInputs is a hash of the generation, deletion state, rendimiento.ai annotations and
	// dependency readiness that this status reflects.
	// +kubebuilder:validation:MaxLength=64
	// +optional
	ObservedInputs string `json:"observedInputs,omitempty"`
	// observedResourceVersion is the metadata.resourceVersion at which observedInputs was read. This status answers every
	// request up to that version.
	// +kubebuilder:validation:MaxLength=64
	// +optional
	ObservedResourceVersion string `json:"observedResourceVersion,omitempty"`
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
