package v1alpha1

// ChartFilePrefix marks an entry of spec.valuesFiles that is read from the chart.
const ChartFilePrefix = "chart:"

// Parameter sets one chart value.
type Parameter struct {
	// name is the path of the value, such as image.tag or hosts[0].
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=1024
	// +required
	Name string `json:"name"`
	// value is parsed like a value of helm --set, except that commas need no escaping. Commas separate items only
	// if the whole value is a list in braces, such as {a,b}.
	// +kubebuilder:validation:MaxLength=65536
	// +optional
	Value string `json:"value,omitempty"`
	// forceString reads the value as helm --set-string does.
	// +optional
	ForceString bool `json:"forceString,omitempty"`
}

// Directory selects the YAML and JSON manifests of a folder. Patterns are matched against a file's path relative
// to the folder. As in Argo CD, * also matches slashes, and {a,b} matches a or b.
type Directory struct {
	// recurse reads subfolders too.
	// +optional
	Recurse bool `json:"recurse,omitempty"`
	// include reads only the files that match one of these patterns.
	// +kubebuilder:validation:items:MinLength=1
	// +kubebuilder:validation:items:MaxLength=1024
	// +kubebuilder:validation:MaxItems=64
	// +listType=atomic
	// +optional
	Include []string `json:"include,omitempty"`
	// exclude skips the files that match one of these patterns.
	// +kubebuilder:validation:items:MinLength=1
	// +kubebuilder:validation:items:MaxLength=1024
	// +kubebuilder:validation:MaxItems=64
	// +listType=atomic
	// +optional
	Exclude []string `json:"exclude,omitempty"`
}

// Kustomize overrides or extends the fields of a folder's kustomization.
type Kustomize struct {
	// namespace moves all objects to this namespace, like Flux's targetNamespace.
	// +kubebuilder:validation:MaxLength=63
	// +kubebuilder:validation:Pattern=`^([a-z0-9]([-a-z0-9]*[a-z0-9])?)?$`
	// +optional
	Namespace string `json:"namespace,omitempty"`
	// namePrefix is prepended to the names of all objects.
	// +kubebuilder:validation:MaxLength=253
	// +optional
	NamePrefix string `json:"namePrefix,omitempty"`
	// nameSuffix is appended to the names of all objects.
	// +kubebuilder:validation:MaxLength=253
	// +optional
	NameSuffix string `json:"nameSuffix,omitempty"`
	// components are paths of kustomize components, relative to the folder.
	// +kubebuilder:validation:items:MinLength=1
	// +kubebuilder:validation:items:MaxLength=1024
	// +kubebuilder:validation:MaxItems=64
	// +listType=atomic
	// +optional
	Components []string `json:"components,omitempty"`
	// ignoreMissingComponents skips the components that do not exist.
	// +optional
	IgnoreMissingComponents bool `json:"ignoreMissingComponents,omitempty"`
	// patches are appended to the kustomization's patches.
	// +kubebuilder:validation:MaxItems=64
	// +listType=atomic
	// +optional
	Patches []Patch `json:"patches,omitempty"`
	// images are merged into the kustomization's images.
	// +kubebuilder:validation:MaxItems=64
	// +listType=atomic
	// +optional
	Images []Image `json:"images,omitempty"`
	// replicas set the replica counts of workloads.
	// +kubebuilder:validation:MaxItems=64
	// +listType=atomic
	// +optional
	Replicas []Replica `json:"replicas,omitempty"`
	// commonLabels are added to objects, templates and selectors.
	// +optional
	CommonLabels map[string]string `json:"commonLabels,omitempty"`
	// commonAnnotations are added to objects and templates.
	// +optional
	CommonAnnotations map[string]string `json:"commonAnnotations,omitempty"`
	// labels are added to objects and templates, but not to selectors.
	// +optional
	Labels map[string]string `json:"labels,omitempty"`
	// commonMetadata is set on the objects only, not on their templates or selectors, as in Flux.
	// +optional
	CommonMetadata *Metadata `json:"commonMetadata,omitempty"`
}

// Image replaces the name, tag or digest of a container image.
type Image struct {
	// name is the image to replace, without its tag.
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=1024
	// +required
	Name string `json:"name"`
	// newName replaces the name.
	// +kubebuilder:validation:MaxLength=1024
	// +optional
	NewName string `json:"newName,omitempty"`
	// newTag replaces the tag.
	// +kubebuilder:validation:MaxLength=253
	// +optional
	NewTag string `json:"newTag,omitempty"`
	// digest replaces the tag with a digest.
	// +kubebuilder:validation:MaxLength=253
	// +optional
	Digest string `json:"digest,omitempty"`
}

// Replica sets the replica count of a workload.
type Replica struct {
	// name is the name of the workload.
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	// +required
	Name string `json:"name"`
	// count is the number of replicas.
	// +kubebuilder:validation:Minimum=0
	// +required
	Count int64 `json:"count"`
}

// Metadata holds labels and annotations.
type Metadata struct {
	// labels are the labels to set.
	// +optional
	Labels map[string]string `json:"labels,omitempty"`
	// annotations are the annotations to set.
	// +optional
	Annotations map[string]string `json:"annotations,omitempty"`
}

// Substitute holds the variables for Flux's ${VAR} substitution. Without any variable, nothing is
// substituted.
type Substitute struct {
	// values maps variable names to values. They override the variables that substitute.from reads.
	// +optional
	Values map[string]string `json:"values,omitempty"`
	// from reads variables from Secrets and ConfigMaps. Later entries override earlier ones.
	// +kubebuilder:validation:MaxItems=16
	// +listType=atomic
	// +optional
	From []VariablesSource `json:"from,omitempty"`
	// strict decides what happens to a variable that has no value and no default. With true, it is an error. With false,
	// it becomes empty. If strict is unset, it becomes empty once a person has approved the plan.
	// +optional
	Strict *bool `json:"strict,omitempty"`
}

// VariablesSource is a Secret or ConfigMap whose keys are variables.
//
// +kubebuilder:validation:XValidation:rule="has(self.secretRef) != has(self.configMapRef)",message="set exactly one of secretRef and configMapRef in each of substitute.from"
type VariablesSource struct {
	// secretRef names a Secret. Its values are masked in plans, diffs, statuses, Events and logs.
	// +optional
	SecretRef *DataRef `json:"secretRef,omitempty"`
	// configMapRef names a ConfigMap.
	// +optional
	ConfigMapRef *DataRef `json:"configMapRef,omitempty"`
	// optional ignores a missing Secret or ConfigMap.
	// +optional
	Optional bool `json:"optional,omitempty"`
}

// Decryption configures SOPS.
//
// +kubebuilder:validation:XValidation:rule="has(self.secretRef) || has(self.keyService) && self.keyService",message="set decryption.secretRef, decryption.keyService or both"
type Decryption struct {
	// secretRef names a Secret that holds age identities (private keys). Every entry of the Secret is read,
	// whatever its name.
	// +optional
	SecretRef DataRef `json:"secretRef,omitzero"`
	// keyService decrypts with the worker's SOPS key service, which can use cloud KMS, Vault, PGP and age keys.
	// The identities in secretRef are tried first.
	// +optional
	KeyService bool `json:"keyService,omitempty"`
}

// DataRef names a Secret or ConfigMap.
type DataRef struct {
	// name is the name of the Secret or ConfigMap.
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	// +required
	Name string `json:"name"`
	// namespace is the namespace of the Secret or ConfigMap. Defaults to the namespace that Fairlead runs in.
	// +kubebuilder:validation:MaxLength=63
	// +kubebuilder:validation:Pattern=`^([a-z0-9]([-a-z0-9]*[a-z0-9])?)?$`
	// +optional
	Namespace string `json:"namespace,omitempty"`
}
