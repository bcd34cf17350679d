package v1alpha1

import (
	"cmp"
	"strings"
)

// OCISource is a folder in an OCI artifact. As in Flux, digest takes precedence over semver, and semver over tag.
//
// +kubebuilder:validation:XValidation:rule="!has(self.path) || !self.path.matches('^/|(^|/)[.][.](/|$)')",message="source.oci.path must be relative to the artifact's root, without .. segments"
// +kubebuilder:validation:XValidation:rule="!has(self.provider) || !has(self.credentialsSecretRef)",message="set only one of provider and credentialsSecretRef"
// +kubebuilder:validation:XValidation:rule="!has(self.provider) || self.repo.matches('^oci://[a-z0-9.-]+(/|$)') && (self.provider == 'aws' ? self.repo.matches('^oci://[0-9]{12}[.]dkr[.-]ecr[^/]*[.](amazonaws[.](com([.]cn)?|eu)|(c2s|csp[.]hci)[.]ic[.]gov|sc2s[.]sgov[.]gov|cloud[.]adc-e[.]uk|on[.]aws|on[.]amazonwebservices[.]com[.]cn)(/|$)') : self.provider == 'gcp' ? self.repo.matches('^oci://(([a-z]+[.])?gcr[.]io|[^/]+-docker[.]pkg[.]dev)(/|$)') : self.repo.matches('^oci://[^/]+[.]azurecr[.](io|cn|us)(/|$)'))",message="provider requires an oci:// repo in a registry of that cloud"
type OCISource struct {
	// repo is the URL of the artifact's repository, without a tag or digest, such as
	// oci://registry.example.com/manifests/podinfo.
	// +kubebuilder:validation:MaxLength=2048
	// +kubebuilder:validation:Pattern=`^oci://[^/@?#\s]+(/[a-z0-9][a-z0-9._-]*)+$`
	// +required
	Repo string `json:"repo"`
	// tag is the artifact's tag. It is never read as a range. Defaults to latest.
	// +kubebuilder:validation:MaxLength=128
	// +kubebuilder:validation:Pattern=`^([A-Za-z0-9_][A-Za-z0-9._-]*)?$`
	// +optional
	Tag string `json:"tag,omitempty"`
	// semver is a range such as 6.x or ">=1.2 <2". It selects the newest tag that matches, which status.resolved
	// reports.
	// +kubebuilder:validation:MaxLength=253
	// +kubebuilder:validation:Pattern=`^[-0-9A-Za-z._+*^~<>=!|, ]*$`
	// +optional
	Semver string `json:"semver,omitempty"`
	// digest is the digest of the artifact's manifest.
	// +kubebuilder:validation:MaxLength=71
	// +kubebuilder:validation:Pattern=`^(sha256:[0-9a-f]{64})?$`
	// +optional
	Digest string `json:"digest,omitempty"`
	// path is a folder with a kustomization, a Helm chart or plain YAML files. Defaults to the artifact's root.
	// +kubebuilder:validation:MaxLength=1024
	// +optional
	Path string `json:"path,omitempty"`
	// credentialsSecretRef names a Secret with the same keys as that of source.helm.credentialsSecretRef.
	// +optional
	CredentialsSecretRef *SecretRef `json:"credentialsSecretRef,omitempty"`
	// provider logs in with the worker's workload identity, as source.helm.provider does.
	// +optional
	Provider RegistryProvider `json:"provider,omitempty"`
	// mediaType selects the first layer of that media type. It is required if the artifact has several layers. The
	// layer must be a tar archive compressed with gzip.
	// +kubebuilder:validation:MaxLength=255
	// +optional
	MediaType string `json:"mediaType,omitempty"`
}

// Reference returns the digest, range or tag that selects the artifact.
func (s *OCISource) Reference() string { return cmp.Or(s.Digest, s.Semver, s.Tag, "latest") }

// At returns a copy of s that selects the artifact of a revision. For any other revision, it selects what s does.
func (s *OCISource) At(revision string) *OCISource {
	_, digest := SplitArtifact(revision)

	pinned := *s
	pinned.Digest = cmp.Or(digest, s.Digest)

	return &pinned
}

// MayMoveFrom reports whether s can have selected a revision, and can select another one without an edit.
func (s *OCISource) MayMoveFrom(revision string) bool {
	tag, _ := SplitArtifact(revision)

	return tag != "" && s.Digest == "" && (s.Semver != "" || tag == s.Reference())
}

// ArtifactRevision returns the revision of a release from an artifact, as Flux writes it: 6.1.0@sha256:…, or the digest
// alone if the tag is empty.
func ArtifactRevision(tag, digest string) string { return strings.TrimPrefix(tag+"@"+digest, "@") }

// SplitArtifact is the inverse of ArtifactRevision. Both results are empty for the revision of a chart or a commit.
func SplitArtifact(revision string) (tag, digest string) {
	i := strings.Index(revision, "sha256:")
	if i < 0 {
		return "", ""
	}

	return strings.TrimSuffix(revision[:i], "@"), revision[i:]
}
