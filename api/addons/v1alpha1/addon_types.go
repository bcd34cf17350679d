package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// Addon is cluster software that Fairlead renders from a Helm chart or a git folder, applies,
// and keeps in sync.
//
// +kubebuilder:object:root=true
// +kubebuilder:subresource:status
// +kubebuilder:resource:scope=Cluster,shortName=radd,categories=fairlead
// +kubebuilder:printcolumn:name="Phase",type=string,JSONPath=`.status.phase`
// +kubebuilder:printcolumn:name="Namespace",type=string,JSONPath=`.spec.namespace`
// +kubebuilder:printcolumn:name="Revision",type=string,JSONPath=`.status['summary.version','summary.running','revision']`
// +kubebuilder:printcolumn:name="Pending",type=string,JSONPath=`.status.summary['pendingVersion','pending']`
// +kubebuilder:printcolumn:name="Waiting",type=string,JSONPath=`.status.summary.waitingFor`
// +kubebuilder:printcolumn:name="Until",type=string,JSONPath=`.status.summary.until`
// +kubebuilder:printcolumn:name="Age",type=date,JSONPath=`.metadata.creationTimestamp`
// +kubebuilder:printcolumn:name="Health",type=string,JSONPath=`.status.health.status`
// +kubebuilder:printcolumn:name="Message",type=string,JSONPath=`.status.conditions[?(@.type=="Ready")].message`,priority=1
// +kubebuilder:printcolumn:name="Rolled-Back-To",type=integer,JSONPath=`.status.rollback.revision`
// +kubebuilder:validation:XValidation:rule="!has(oldSelf.status) || !has(oldSelf.status.sequence) || (has(self.status) && has(self.status.sequence) && self.status.sequence >= oldSelf.status.sequence)",message="status.sequence may not go backwards: the stored status is newer; read the object again"
// +kubebuilder:validation:XValidation:rule="size(self.metadata.name) <= 63",message="the name of an add-on must be at most 63 characters, because it is used as a label value"
// +kubebuilder:validation:XValidation:rule="!has(self.spec.source.helm) || (has(self.spec.releaseName) && size(self.spec.releaseName) > 0) || size(self.metadata.name) <= 53",message="the name is also the Helm release name, which is limited to 53 characters: set spec.releaseName"
// +kubebuilder:validation:XValidation:rule="!has(self.spec.dependsOn) || !self.spec.dependsOn.exists(d, d.name == self.metadata.name)",message="an add-on cannot depend on itself: remove its own name from spec.dependsOn"
type Addon struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec is the desired state of the add-on.
	// +required
	Spec AddonSpec `json:"spec"`
	// status is the observed state. Only the add-on's workflow writes it.
	// The default makes Flux and Helm wait for the first reconcile.
	// +kubebuilder:default={observedGeneration: 0}
	// +optional
	Status AddonStatus `json:"status,omitempty"`
}

// AddonList is a list of Addon objects.
//
// +kubebuilder:object:root=true
type AddonList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []Addon `json:"items"`
}

// ReplacePolicy controls what happens when a change touches an immutable field.
//
// +kubebuilder:validation:Enum=Never;OnApproval
type ReplacePolicy string

// The replace policies.
const (
	// ReplaceNever shows the replacement in the plan and blocks the sync.
	ReplaceNever ReplacePolicy = "Never"
	// ReplaceOnApproval deletes and recreates the object once the plan is approved.
	ReplaceOnApproval ReplacePolicy = "OnApproval"
)

// CRDPolicy controls the CustomResourceDefinitions in a chart's crds folders.
//
// +kubebuilder:validation:Enum=Apply;Create;Skip
type CRDPolicy string

// The CRD policies. The empty policy means CRDsApply.
const (
	CRDsApply  CRDPolicy = "Apply"
	CRDsCreate CRDPolicy = "Create"
	CRDsSkip   CRDPolicy = "Skip"
)

// Remediation controls what happens when an upgrade fails.
type Remediation struct {
	// rollback returns to the last healthy release when an upgrade fails or is not healthy within
	// timeout. The failed upgrade is not retried until the definition changes or someone syncs.
	// +optional
	Rollback bool `json:"rollback,omitempty"`
	// timeout is how long an install, upgrade or rollback may take to become healthy, such as 90s or 1h30m.
	// It also applies without rollback. Defaults to 5m.
	// +kubebuilder:validation:MaxLength=18
	// +kubebuilder:validation:Pattern=`^([0-9]{1,5}h)?([0-9]{1,5}m)?([0-9]{1,5}s)?$`
	// +optional
	Timeout string `json:"timeout,omitempty"`
}

// AddonSpec is the desired state of an add-on.
type AddonSpec struct {
	// namespace is the Helm release namespace and the default for objects that specify none.
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=63
	// +kubebuilder:validation:Pattern=`^[a-z0-9]([-a-z0-9]*[a-z0-9])?$`
	// +required
	Namespace string `json:"namespace"`
	// source is the chart, the git folder, or both; or the OCI artifact.
	// +required
	Source AddonSource `json:"source"`
	// values are chart values as YAML text. Use valuesFrom for secrets. Values require a chart: either
	// source.helm, or a folder that contains a Chart.yaml.
	// +kubebuilder:validation:MaxLength=524288
	// +optional
	Values string `json:"values,omitempty"`
	// valuesFrom reads chart values from Secrets and ConfigMaps. Later entries override earlier ones. The
	// values field overrides all entries except those with a targetPath.
	// +kubebuilder:validation:MaxItems=16
	// +listType=atomic
	// +optional
	ValuesFrom []ValuesSource `json:"valuesFrom,omitempty"`
	// valuesFiles are values files in source.git or source.oci, relative to the top of the repository or artifact.
	// With the prefix "chart:", a file is read from the chart. Later files override earlier ones, and
	// valuesFrom and values override them all.
	// +kubebuilder:validation:MaxItems=32
	// +kubebuilder:validation:items:MinLength=1
	// +kubebuilder:validation:items:MaxLength=1024
	// +listType=atomic
	// +optional
	ValuesFiles []string `json:"valuesFiles,omitempty"`
	// ignoreMissingValuesFiles skips the valuesFiles that do not exist.
	// +optional
	IgnoreMissingValuesFiles bool `json:"ignoreMissingValuesFiles,omitempty"`
	// parameters set single values, as helm --set does. They override all other values.
	// +kubebuilder:validation:MaxItems=128
	// +listType=atomic
	// +optional
	Parameters []Parameter `json:"parameters,omitempty"`
	// releaseName is the Helm release name. Defaults to the add-on's name.
	// +kubebuilder:validation:MaxLength=53
	// +kubebuilder:validation:Pattern=`^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*)?$`
	// +optional
	ReleaseName string `json:"releaseName,omitempty"`
	// skipSchemaValidation skips checking the values against the chart's values.schema.json.
	// +optional
	SkipSchemaValidation bool `json:"skipSchemaValidation,omitempty"`
	// helmVersion is the version that the chart sees as .Capabilities.HelmVersion, such as v4.0.0.
	// From v4, the documents of a values file are merged and null defaults are dropped, as in Helm 4. The template
	// engine and its functions remain those of Helm 3.
	// +kubebuilder:validation:MaxLength=63
	// +kubebuilder:validation:Pattern=`^(v?[0-9]+\.[0-9]+\.[0-9]+([-+][-+.0-9A-Za-z]+)?)?$`
	// +optional
	HelmVersion string `json:"helmVersion,omitempty"`
	// crds controls the CustomResourceDefinitions in a chart's crds folders. Apply, the default,
	// creates and updates them; Create only creates missing ones, as Helm does; Skip ignores them.
	// +optional
	CRDs CRDPolicy `json:"crds,omitempty"`
	// patches are kustomize patches, applied in order to the rendered objects and hooks.
	// +kubebuilder:validation:MaxItems=64
	// +listType=atomic
	// +optional
	Patches []Patch `json:"patches,omitempty"`
	// images replace container images in the rendered objects and hooks, after patches.
	// +kubebuilder:validation:MaxItems=64
	// +listType=atomic
	// +optional
	Images []Image `json:"images,omitempty"`
	// directory selects the files of a folder that has no kustomization.
	// +optional
	Directory *Directory `json:"directory,omitempty"`
	// kustomize overrides fields of the git folder's kustomization. If the folder has no kustomization, one is
	// generated, as in Flux.
	// +optional
	Kustomize *Kustomize `json:"kustomize,omitempty"`
	// omit drops the matching objects from the git folder's manifests, such as a HelmRelease that source.helm
	// replaces.
	// +kubebuilder:validation:MaxItems=64
	// +listType=atomic
	// +optional
	Omit []PatchTarget `json:"omit,omitempty"`
	// substitute replaces ${VAR} references in the git folder's objects, in valuesFiles that are read from git,
	// and in values, parameters, patches and images.
	// +optional
	Substitute *Substitute `json:"substitute,omitempty"`
	// decryption decrypts files that SOPS encrypted.
	// +optional
	Decryption *Decryption `json:"decryption,omitempty"`

	// serviceAccountRef confines the add-on to the permissions of a ServiceAccount. Fairlead impersonates it to
	// plan, apply, run hooks, correct drift and prune, for a chart's lookups, and to read every Secret and
	// ConfigMap that the spec refers to. Without it, the add-on is applied as a cluster administrator.
	// +optional
	ServiceAccountRef *ServiceAccountRef `json:"serviceAccountRef,omitempty"`

	// adopt allows taking over objects managed by Helm, Argo CD or Flux, provided none of them
	// would change. With nothing to take over, the first sync is a normal install.
	// +optional
	Adopt bool `json:"adopt,omitempty"`
	// allowAdoptChanges allows taking over existing objects (see adopt) even if that changes them.
	// +optional
	AllowAdoptChanges bool `json:"allowAdoptChanges,omitempty"`
	// protectFrom annotates the objects so that the tool that managed them before cannot delete them, even if its
	// app is created again. It does not affect Fairlead's own pruning or uninstall.
	// +optional
	ProtectFrom GitOpsTool `json:"protectFrom,omitempty"`
	// prune deletes objects that were removed from the source.
	// +optional
	Prune bool `json:"prune,omitempty"`
	// createNamespace creates spec.namespace if it is missing. An existing namespace is not
	// modified.
	// +optional
	CreateNamespace bool `json:"createNamespace,omitempty"`
	// namespaceMetadata sets labels and annotations on the namespace named in spec.namespace. If this field is set,
	// the add-on creates and manages that namespace, but never deletes it.
	// +optional
	NamespaceMetadata *Metadata `json:"namespaceMetadata,omitempty"`
	// replacePolicy controls changes to immutable fields. With the policy Never, such a change blocks the sync.
	// With OnApproval, the object is deleted and recreated once the plan is approved. A finished Job whose manifest has
	// changed needs no approval if it has Flux's force annotation, or Argo CD's options Force=true and Replace=true.
	// +kubebuilder:default=Never
	// +optional
	ReplacePolicy ReplacePolicy `json:"replacePolicy,omitempty"`
	// ignoreDifferences lists fields whose live values are preserved.
	// +kubebuilder:validation:MaxItems=64
	// +listType=atomic
	// +optional
	IgnoreDifferences []IgnoredDifference `json:"ignoreDifferences,omitempty"`
	// removeKubectlFields treats a field that was added with kubectl as drift, and removes it. Replicas, the fields in
	// ignoreDifferences and those of controllers are retained. By default, such a field is only reported. A field that a
	// chart's hook sets with kubectl is removed too, unless it is in ignoreDifferences.
	// +optional
	RemoveKubectlFields bool `json:"removeKubectlFields,omitempty"`
	// dependsOn names add-ons that must be Synced and healthy before this one syncs. A rollback or a deletion
	// does not wait for them.
	// +kubebuilder:validation:MaxItems=32
	// +listType=map
	// +listMapKey=name
	// +optional
	DependsOn []Dependency `json:"dependsOn,omitempty"`

	// healthChecks decide the health of kinds that Fairlead does not know, such as custom resources.
	// +kubebuilder:validation:MaxItems=64
	// +listType=atomic
	// +optional
	HealthChecks []HealthCheck `json:"healthChecks,omitempty"`
	// test runs the chart's test hooks once an install or upgrade is healthy. A failure fails the release.
	// +optional
	Test bool `json:"test,omitempty"`
	// windows allow changes only while one of them is open. The windows of the add-on's GitSync apply as well.
	// +kubebuilder:validation:MaxItems=16
	// +listType=atomic
	// +optional
	Windows []Window `json:"windows,omitempty"`
	// remediation controls what happens when an upgrade fails.
	// +optional
	Remediation *Remediation `json:"remediation,omitempty"`

	// manualSync requires approval for every change, including drift correction. An automatic rollback needs no
	// approval of its own.
	// +optional
	ManualSync bool `json:"manualSync,omitempty"`
	// approve approves the plan with this hash (status.plan.hash) and no other.
	// +kubebuilder:validation:MaxLength=80
	// +kubebuilder:validation:XValidation:rule="self.matches('^([0-9a-v]{52})?$')",message="approve must be a full plan hash of 52 characters: copy it from status.plan.hash"
	// +optional
	Approve string `json:"approve,omitempty"`
	// syncRequest approves the plan that the status currently shows. Set it to a number greater than
	// status.appliedSyncRequest.
	// +kubebuilder:validation:Minimum=0
	// +optional
	SyncRequest int64 `json:"syncRequest,omitempty"`
	// suspend pauses syncing and drift correction. Deletion is still processed.
	// +optional
	Suspend bool `json:"suspend,omitempty"`

	// skipHooks disables all hooks.
	// +optional
	SkipHooks bool `json:"skipHooks,omitempty"`
	// hookTimeout is the timeout for each hook, in seconds. Defaults to 600.
	// +kubebuilder:validation:Minimum=0
	// +kubebuilder:validation:Maximum=86400
	// +optional
	HookTimeout int32 `json:"hookTimeout,omitempty"`

	// title is a display name.
	// +kubebuilder:validation:MaxLength=1024
	// +optional
	Title string `json:"title,omitempty"`
	// category groups add-ons for display, for example storage.
	// +kubebuilder:validation:MaxLength=1024
	// +optional
	Category string `json:"category,omitempty"`
	// description is free text for display.
	// +kubebuilder:validation:MaxLength=65536
	// +optional
	Description string `json:"description,omitempty"`
}

// ServiceAccountRef names a ServiceAccount.
type ServiceAccountRef struct {
	// namespace is the namespace of the ServiceAccount.
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=63
	// +kubebuilder:validation:Pattern=`^[a-z0-9]([-a-z0-9]*[a-z0-9])?$`
	// +required
	Namespace string `json:"namespace"`
	// name is the name of the ServiceAccount.
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	// +kubebuilder:validation:Pattern=`^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$`
	// +required
	Name string `json:"name"`
}

// IgnoredDifference selects fields whose live values are preserved.
type IgnoredDifference struct {
	// group is the API group of the objects. It is empty for the core group.
	// +kubebuilder:validation:MaxLength=253
	// +optional
	Group string `json:"group,omitempty"`
	// kind is the kind of the objects, such as Deployment.
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=63
	// +required
	Kind string `json:"kind"`
	// namespace limits the rule to one namespace. By default, all namespaces match.
	// +kubebuilder:validation:MaxLength=63
	// +optional
	Namespace string `json:"namespace,omitempty"`
	// name limits the rule to objects with this name. By default, all names match.
	// +kubebuilder:validation:MaxLength=253
	// +optional
	Name string `json:"name,omitempty"`
	// jsonPointers are the JSON pointers of the fields to ignore, such as /spec/replicas. * stands for every item of a list or key of a map.
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=32
	// +kubebuilder:validation:items:MaxLength=1024
	// +kubebuilder:validation:items:Pattern=`^(/([^/~]|~[01])*)+$`
	// +listType=atomic
	// +required
	JSONPointers []string `json:"jsonPointers"`
}

// Dependency refers to another add-on.
type Dependency struct {
	// name is the name of the Addon to wait for.
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=63
	// +required
	Name string `json:"name"`
}
