package importer

import (
	"cmp"
	"path"
	"slices"
	"strings"

	"github.com/Masterminds/semver/v3"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

// This file converts the OCI sources of Flux and Argo CD. An import never downloads an artifact, so its add-on has no
// checkout, and only a cluster knows its objects.

// argoConnectionKeys are the keys of an Argo CD repository Secret that change how it connects to a registry.
var argoConnectionKeys = []string{"insecure", "insecureOCIForceHttp", "tlsClientCertData", "proxy", "useAzureWorkloadIdentity"}

// ociRepositorySpec is the spec of a Flux OCIRepository.
type ociRepositorySpec struct {
	sourceAccess
	Ref struct {
		Digest string `json:"digest"`
		SemVer string `json:"semver"`
		Tag    string `json:"tag"`
	} `json:"ref"`
	LayerSelector struct {
		MediaType string `json:"mediaType"`
		Operation string `json:"operation"`
	} `json:"layerSelector"`
}

// fluxArtifact returns the source for a Kustomization's folder in an OCIRepository, or nil if that was not found.
func (im *importer) fluxArtifact(a *app, source ref, folder string) *addons.OCISource {
	o, found := im.findSource(a, source)
	if !found {
		a.refuse("%s was not found", source)
		return nil
	}

	o = im.substituted(o)

	var spec ociRepositorySpec

	a.decodeSource(o, &spec)

	// A suspended source stays at its last artifact, while the add-on would follow the tag.
	for _, field := range o.fieldsSet(append([]string{"suspend"}, fluxConnectionFields...)) {
		a.refuse("%s: spec.%s cannot be carried over", o.ref(), field)
	}

	if operation := cmp.Or(spec.LayerSelector.Operation, "extract"); operation != "extract" {
		a.refuse("%s: spec.layerSelector.operation cannot be carried over: an add-on always extracts the layer", o.ref())
	}

	artifact := a.ociSource(o, source.namespace, spec)
	artifact.Path = path.Clean("./" + folder)

	// Flux ignores the tag beside a range, and so also a digest in that tag.
	if artifact.Semver != "" {
		artifact.Digest = spec.Ref.Digest
	}

	return artifact
}

// ociSource converts the OCIRepository o, whether it holds manifests or a chart.
func (a *app) ociSource(o object, namespace string, spec ociRepositorySpec) *addons.OCISource {
	tag, digest, _ := strings.Cut(spec.Ref.Tag, "@")

	artifact := &addons.OCISource{
		Repo: strings.TrimSuffix(spec.URL, "/"), MediaType: spec.LayerSelector.MediaType,
		Tag: tag, Semver: spec.Ref.SemVer, Digest: cmp.Or(spec.Ref.Digest, digest),
	}
	artifact.CredentialsSecretRef, artifact.Provider = a.fluxLogin(o, namespace, spec.sourceAccess)

	return artifact
}

// readsArtifact reports whether a is a Kustomization with an OCIRepository.
func (a *app) readsArtifact() bool {
	return a.object.stringAt("spec", "sourceRef", "kind") == kindOCIRepository
}

func (d *addon) isArtifact() bool { return d.Spec.Source.OCI != nil }

func isOCI(url string) bool { return strings.HasPrefix(url, "oci://") }

// mayBePackagedChart reports whether an Application's source names a chart, or an artifact that is not known to be a
// folder. Argo CD has the path "." both for a packaged chart and for the top of any other artifact.
func (c *sourceConverter) mayBePackagedChart() bool {
	if c.source.Chart != "" {
		return true
	}

	isWholeArtifact := isOCI(c.source.RepoURL) && path.Clean(c.source.Path) == "."

	return isWholeArtifact && cmp.Or(c.sourceType(location{}), "Helm") == "Helm"
}

// argoArtifact returns the source for an Application's folder in an artifact.
func (c *sourceConverter) argoArtifact() *addons.OCISource {
	s := c.source
	artifact := &addons.OCISource{Repo: strings.TrimSuffix(s.RepoURL, "/"), Path: path.Clean("./" + s.Path), CredentialsSecretRef: c.artifactLogin()}

	// For Argo CD, a version such as 6.1 is a tag, although it is a valid range too.
	_, notVersion := semver.NewVersion(s.TargetRevision)
	_, notRange := semver.NewConstraint(s.TargetRevision)

	switch tag, digest := addons.SplitArtifact(s.TargetRevision); {
	case s.TargetRevision == "":
		c.app.refuse("its source %s has no targetRevision, which Argo CD requires for an artifact", identity(s.RepoURL))
	case digest != "":
		artifact.Tag = tag
		artifact.Digest = digest
	case notVersion == nil || notRange != nil:
		artifact.Tag = s.TargetRevision
	default:
		artifact.Semver = s.TargetRevision
	}

	// A range such as 6.x is also a valid tag, which Argo CD looks up first.
	if artifact.Semver != "" && literalName.MatchString(artifact.Semver) {
		c.app.note("if the registry has a tag %s, Argo CD deploys that; then replace oci.semver with oci.tag", artifact.Semver)
	}

	return artifact
}

// artifactLogin returns the copy of Argo CD's Secret for an artifact, or nil. It refuses the app if a Secret changes how
// Argo CD connects to the registry.
func (c *sourceConverter) artifactLogin() *addons.SecretRef {
	if c.live == nil {
		return nil
	}

	// A forge serves git and artifacts on one host, but Argo CD does not use the login of one for the other.
	secrets := slices.DeleteFunc(slices.Clone(c.live.repositories), func(secret object) bool {
		url := dataOf(secret)["url"]
		return !isOCI(url) || credentialsRank(secret.GetLabels()[argoSecretType], identity(url), identity(c.source.RepoURL)) == 0
	})

	for _, secret := range secrets {
		for _, key := range argoConnectionKeys {
			if value := dataOf(secret)[key]; value != "" && value != "false" {
				c.app.refuse("%s: %s cannot be carried over", secret.ref(), key)
			}
		}
	}

	return c.app.copyCredentials(c.credentialsAmong(secrets, c.source.RepoURL))
}
