package v1alpha1

import (
	"cmp"
	"path"
	"strings"
)

// This file holds the questions that have one answer for several kinds of source.

// Folder returns the path of the add-on's folder in its git repository or OCI artifact, and reports whether it has
// either. The path is empty if git supplies only values files.
func (s *AddonSource) Folder() (dir string, hasFiles bool) {
	switch {
	case s.OCI != nil:
		return path.Clean(s.OCI.Path), true
	case s.Git != nil:
		return s.Git.Path, true
	}

	return "", false
}

// Manifests returns the folder of manifests beside a chart in Folder, or "". Only source.git has one.
func (s *AddonSource) Manifests() string { return cmp.Or(s.Git, &GitSource{}).Manifests }

// Registry describes the repository that a chart or an artifact is downloaded from.
//
// +kubebuilder:object:generate=false
type Registry struct {
	Repo                 string
	CredentialsSecretRef *SecretRef
	Provider             RegistryProvider
}

// Registry returns the repository and login of source.helm or source.oci, and reports whether the add-on has either.
func (s *AddonSource) Registry() (_ Registry, ok bool) {
	switch {
	case s.OCI != nil:
		return Registry{Repo: s.OCI.Repo, CredentialsSecretRef: s.OCI.CredentialsSecretRef, Provider: s.OCI.Provider}, true
	case s.Helm != nil:
		return Registry{Repo: s.Helm.Repo, CredentialsSecretRef: s.Helm.CredentialsSecretRef, Provider: s.Helm.Provider}, true
	}

	return Registry{}, false
}

// Versioned returns the chart of source.helm. If source.oci selects its tag with semver, it describes the artifact in
// the same form, because a registry lists the versions of both alike. Otherwise it returns nil.
func (s *AddonSource) Versioned() *HelmSource {
	if s.OCI == nil || s.OCI.Semver == "" || s.OCI.Digest != "" {
		return s.Helm
	}

	parent, name := path.Split(s.OCI.Repo)

	return &HelmSource{Repo: parent, Chart: name, Version: s.OCI.Semver}
}

// SetVersion replaces the version or range that Versioned returns, which must not be nil.
func (s *AddonSource) SetVersion(version string) {
	if s.OCI != nil {
		s.OCI.Semver = version
	} else {
		s.Helm.Version = version
	}
}

// VersionIn returns the version in the revision of a release. ok is false for a revision of another chart or of
// another kind of source. Versioned must not return nil.
func (s *AddonSource) VersionIn(revision string) (version string, ok bool) {
	if s.OCI == nil {
		return strings.CutPrefix(revision, path.Base(s.Helm.Chart)+"-")
	}

	// A tag cannot contain the plus sign of build metadata, so it has an underscore instead.
	tag, _ := SplitArtifact(revision)

	return strings.ReplaceAll(tag, "_", "+"), tag != ""
}
