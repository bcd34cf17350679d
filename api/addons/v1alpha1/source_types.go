package v1alpha1

// AnnotationPruneWaitsFor on an Addon lists definition files, one on each line, that changed together with its source
// and that its GitSync could not apply. The Addon prunes nothing meanwhile, because its objects may be moving to those
// add-ons.
const AnnotationPruneWaitsFor = "rendimiento.ai/prune-waits-for"

// AnnotationUnchangedSince on an Addon is the commit that last changed its definition or folder. It is set only if the
// GitSync has since updated the Addon to later commits, which it does when it cannot tell what the folder renders.
const AnnotationUnchangedSince = "rendimiento.ai/unchanged-since"

// AddonSource is a Helm chart, a git folder, or both; or a folder in an OCI artifact.
//
// +kubebuilder:validation:XValidation:rule="has(self.helm) || has(self.git) || has(self.oci)",message="set source.helm, source.git or both, or set source.oci"
// +kubebuilder:validation:XValidation:rule="!has(self.oci) || !has(self.helm) && !has(self.git)",message="source.oci cannot be combined with source.helm or source.git"
// +kubebuilder:validation:XValidation:rule="has(self.helm) || !has(self.git) || has(self.git.path)",message="source.git.path is required without source.helm"
// +kubebuilder:validation:XValidation:rule="!has(self.helm) || !has(self.git) || !has(self.git.manifests)",message="with source.helm, name the folder of manifests in source.git.path"
type AddonSource struct {
	// helm is a chart in a Helm repository or an OCI registry.
	// +optional
	Helm *HelmSource `json:"helm,omitempty"`
	// git is a folder in a git repository. If source.helm is also set, the repository supplies additional
	// manifests and the files in spec.valuesFiles.
	// +optional
	Git *GitSource `json:"git,omitempty"`
	// oci is a folder in an OCI artifact, such as one from flux push artifact. It is built as a git folder is.
	// +optional
	OCI *OCISource `json:"oci,omitempty"`
}

// HelmSource is a chart in a Helm repository or an OCI registry.
//
// +kubebuilder:validation:XValidation:rule="self.repo.matches('^(https?|oci)://[^/]')",message="source.helm.repo must be a URL that begins with https://, http:// or oci://"
// +kubebuilder:validation:XValidation:rule="!self.repo.matches('^[a-z]+://[^/]*@')",message="source.helm.repo must not contain a user name or password: put them in a Secret and name it in source.helm.credentialsSecretRef"
// +kubebuilder:validation:XValidation:rule="!has(self.provider) || !has(self.credentialsSecretRef)",message="set only one of provider and credentialsSecretRef"
// +kubebuilder:validation:XValidation:rule="!has(self.provider) || self.repo.matches('^oci://[a-z0-9.-]+(/|$)') && (self.provider == 'aws' ? self.repo.matches('^oci://[0-9]{12}[.]dkr[.-]ecr[^/]*[.](amazonaws[.](com([.]cn)?|eu)|(c2s|csp[.]hci)[.]ic[.]gov|sc2s[.]sgov[.]gov|cloud[.]adc-e[.]uk|on[.]aws|on[.]amazonwebservices[.]com[.]cn)(/|$)') : self.provider == 'gcp' ? self.repo.matches('^oci://(([a-z]+[.])?gcr[.]io|[^/]+-docker[.]pkg[.]dev)(/|$)') : self.repo.matches('^oci://[^/]+[.]azurecr[.](io|cn|us)(/|$)'))",message="provider requires an oci:// repo in a registry of that cloud"
type HelmSource struct {
	// repo is the URL of a Helm repository (https://, http://) or of the registry path that
	// contains the chart (oci://).
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=2048
	// +required
	Repo string `json:"repo"`
	// chart is the chart name.
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	// +kubebuilder:validation:Pattern=`^[A-Za-z0-9._-]+(/[A-Za-z0-9._-]+)*$`
	// +required
	Chart string `json:"chart"`
	// version is an exact version or a range such as ~1.10.0 or ">=1.2 <2". A range selects the
	// newest match, which status.resolved reports.
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	// +kubebuilder:validation:Pattern=`^[-0-9A-Za-z._+*^~<>=!|, ]+$`
	// +required
	Version string `json:"version"`
	// digest pins the SHA-256 of the chart archive and overrides the digest in the repository
	// index. For an OCI registry it may also be the manifest digest.
	// +kubebuilder:validation:MaxLength=71
	// +kubebuilder:validation:Pattern=`^(sha256:[0-9a-f]{64})?$`
	// +optional
	Digest string `json:"digest,omitempty"`
	// versionMetadata replaces the build metadata of .Chart.Version, the part after "+". For a chart from an
	// OCIRepository, Flux puts 12 digits of the digest there. Charts copy the version into labels, so set this
	// field to preserve those labels when migrating from Flux.
	// +kubebuilder:validation:MaxLength=63
	// +kubebuilder:validation:Pattern=`^([-0-9A-Za-z]+(\.[-0-9A-Za-z]+)*)?$`
	// +optional
	VersionMetadata string `json:"versionMetadata,omitempty"`
	// credentialsSecretRef names a Secret with username and password, token, or .dockerconfigjson,
	// and optionally ca.crt. Credentials are sent only to the repository and to the token service
	// that a registry names.
	// +optional
	CredentialsSecretRef *SecretRef `json:"credentialsSecretRef,omitempty"`
	// provider logs in to a registry of that cloud with the worker's workload identity, instead of a Secret. An
	// Addon with serviceAccountRef cannot use it.
	// +optional
	Provider RegistryProvider `json:"provider,omitempty"`
}

// GitSource is a folder in a git repository.
//
// +kubebuilder:validation:XValidation:rule="self.repo.matches('^([A-Za-z0-9_.-]+/[A-Za-z0-9_.-]+|(https?|ssh)://[^/].*|[A-Za-z0-9_.-]+@[A-Za-z0-9_.-]+:.+|file:///.*|/.*)$')",message="source.git.repo must be owner/name, a URL that begins with https://, http:// or file:///, or an absolute path; for SSH, use ssh://user@host/path or user@host:path"
// +kubebuilder:validation:XValidation:rule="!self.repo.matches('^(https?://[^/]*|ssh://[^/]*:[^/]*)@') || self.repo.matches('^https?://[A-Za-z0-9._-]{1,50}@(bitbucket[.]org/|[^/@]+/(.*/)?_git/)')",message="source.git.repo must not contain a user name or password: put them in a Secret and name it in source.git.credentialsSecretRef"
// +kubebuilder:validation:XValidation:rule="!has(self.path) || !self.path.startsWith('/')",message="source.git.path must be relative to the repository root: remove the leading slash"
// +kubebuilder:validation:XValidation:rule="!has(self.path) || !self.path.matches('(^|/)[.][.](/|$)')",message="source.git.path must not leave the repository: remove the .. segments"
// +kubebuilder:validation:XValidation:rule="!has(self.manifests) || !self.manifests.matches('^/|(^|/)[.][.](/|$)')",message="source.git.manifests must be relative to the repository root, without .. segments"
type GitSource struct {
	// repo is owner/name (on github.com), a URL, or the absolute path of a local repository.
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=2048
	// +required
	Repo string `json:"repo"`
	// path is a folder with a kustomization, a Helm chart or plain YAML files. Use "." for the
	// repository root. With source.helm it is an optional folder of manifests.
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=1024
	// +optional
	Path string `json:"path,omitempty"`
	// manifests is a folder of additional manifests, for use when source.git.path is a Helm chart. They are
	// applied together with that chart.
	// +kubebuilder:validation:MaxLength=1024
	// +optional
	Manifests string `json:"manifests,omitempty"`
	// revision is a commit, a branch or a tag. Defaults to the repository's default branch.
	// +kubebuilder:validation:MaxLength=253
	// +kubebuilder:validation:Pattern=`^([^\s-]\S*)?$`
	// +optional
	Revision string `json:"revision,omitempty"`
	// credentialsSecretRef names a Secret with the repository's credentials, such as username and
	// password, or token. They are sent only to the repository's host.
	// +optional
	CredentialsSecretRef *SecretRef `json:"credentialsSecretRef,omitempty"`
	// dependencies configures the download of the charts that the folder refers to: the dependencies in a
	// Chart.yaml, and the charts that a kustomization names.
	// +optional
	Dependencies *ChartDependencies `json:"dependencies,omitempty"`
}

// ChartDependencies configures the download of the charts that a git folder refers to.
type ChartDependencies struct {
	// credentials are the logins for private chart repositories. A chart uses the entry with the longest repo
	// that matches its repository. Without a match, it is downloaded anonymously.
	// +kubebuilder:validation:MaxItems=16
	// +listType=atomic
	// +optional
	Credentials []ChartCredentials `json:"credentials,omitempty"`
}

// ChartCredentials is the login for a Helm repository or an OCI registry.
//
// +kubebuilder:validation:XValidation:rule="has(self.provider) != has(self.secretRef)",message="set exactly one of secretRef and provider"
// +kubebuilder:validation:XValidation:rule="!has(self.provider) || self.repo.matches('^oci://[a-z0-9.-]+(/|$)') && (self.provider == 'aws' ? self.repo.matches('^oci://[0-9]{12}[.]dkr[.-]ecr[^/]*[.](amazonaws[.](com([.]cn)?|eu)|(c2s|csp[.]hci)[.]ic[.]gov|sc2s[.]sgov[.]gov|cloud[.]adc-e[.]uk|on[.]aws|on[.]amazonwebservices[.]com[.]cn)(/|$)') : self.provider == 'gcp' ? self.repo.matches('^oci://(([a-z]+[.])?gcr[.]io|[^/]+-docker[.]pkg[.]dev)(/|$)') : self.repo.matches('^oci://[^/]+[.]azurecr[.](io|cn|us)(/|$)'))",message="provider requires an oci:// repo in a registry of that cloud"
type ChartCredentials struct {
	// repo is a URL such as oci://registry.example.com or https://charts.example.com/team. It matches the
	// repositories that have the same scheme, host and port, and that are at or below its path.
	// +kubebuilder:validation:MaxLength=2048
	// +kubebuilder:validation:Pattern=`^(https?|oci)://[^/@?#\s]+(/[^?#\s]*)?$`
	// +required
	Repo string `json:"repo"`
	// secretRef names a Secret with the same keys as that of source.helm.credentialsSecretRef.
	// +optional
	SecretRef SecretRef `json:"secretRef,omitzero"`
	// provider logs in with the worker's workload identity, as source.helm.provider does.
	// +optional
	Provider RegistryProvider `json:"provider,omitempty"`
}

// SecretRef names a Secret in the namespace that Fairlead runs in. For an Addon with serviceAccountRef, a Secret
// of that name in the ServiceAccount's namespace takes precedence.
type SecretRef struct {
	// name is the name of the Secret.
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	// +required
	Name string `json:"name"`
}

// ValuesSource is a key of a Secret or of a ConfigMap.
//
// +kubebuilder:validation:XValidation:rule="has(self.secretRef) != has(self.configMapRef)",message="set exactly one of secretRef and configMapRef in each of valuesFrom"
type ValuesSource struct {
	// secretRef names a Secret.
	// +optional
	SecretRef *ValuesRef `json:"secretRef,omitempty"`
	// configMapRef names a ConfigMap.
	// +optional
	ConfigMapRef *ValuesRef `json:"configMapRef,omitempty"`
	// targetPath is the path of a single chart value, such as auth.password, in the syntax of helm --set. That
	// value is set to the content of the Secret's or ConfigMap's key, and overrides spec.values.
	// +kubebuilder:validation:MaxLength=253
	// +optional
	TargetPath string `json:"targetPath,omitempty"`
	// literal sets the value at targetPath to the key's content byte for byte, as helm --set-literal does. Otherwise
	// the content is read as by helm --set. If that alters it, the plan waits for approval, unless literal is written as false.
	// +optional
	Literal *bool `json:"literal,omitempty"`
}

// ValuesRef selects a key that holds values as YAML text, or a single value if targetPath is set.
type ValuesRef struct {
	// name is the name of the Secret or ConfigMap.
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	// +required
	Name string `json:"name"`
	// namespace is the namespace of the Secret or ConfigMap. Defaults to the namespace that Fairlead runs in.
	// If namespace is set and the add-on's git folder defines the same object, that definition is read instead
	// of the object in the cluster.
	// +kubebuilder:validation:MaxLength=63
	// +kubebuilder:validation:Pattern=`^([a-z0-9]([-a-z0-9]*[a-z0-9])?)?$`
	// +optional
	Namespace string `json:"namespace,omitempty"`
	// key is the key that holds the values.
	// +kubebuilder:default=values.yaml
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	// +optional
	Key string `json:"key,omitempty"`
	// optional ignores a missing Secret, ConfigMap or key.
	// +optional
	Optional bool `json:"optional,omitempty"`
}
