package render

import (
	"cmp"
	"errors"
	"fmt"

	"helm.sh/helm/v3/pkg/chartutil"
)

const (
	// helmVersion is the version that charts see as .Capabilities.HelmVersion.
	helmVersion = "v3.22.2"
	// helmKubeVersion is that Helm version's default Kubernetes version.
	helmKubeVersion = "v1.37.0"
)

// Request holds the inputs of a render other than the chart.
type Request struct {
	Release, Namespace string
	// Revision is .Release.Revision; zero means 1.
	Revision int
	// Upgrade sets .Release.IsUpgrade instead of .Release.IsInstall.
	Upgrade bool
	// SkipSchemaValidation ignores values.schema.json.
	SkipSchemaValidation bool
	// AllHooks makes Result.Set include the hooks that never run, such as tests.
	AllHooks bool
	// Replay, if set, controls the random functions.
	Replay *Replay
	// HelmVersion overrides .Capabilities.HelmVersion.Version. From version 4, the chart's default values are read
	// as by Helm 4, unless Helm3Values is set.
	HelmVersion string
	Helm3Values bool
	// Values override the chart's defaults.
	Values map[string]any
	Capabilities

	// Lookup implements the lookup template function. If it is nil, every lookup finds nothing.
	Lookup Lookup
	// OwnAPIs adds the APIs defined in the chart's crds folder to APIVersions. `helm install` does this; `helm
	// template` does not.
	OwnAPIs bool
	// Hash computes the digests of the request and of the objects that Lookup returns. It must be a keyed hash,
	// because both may contain secrets. It is required if Lookup is set or Digest is called.
	Hash func([]byte) string
	// Secrets are redacted from errors.
	Secrets [][]byte
}

var errNoHash = errors.New("the request has no Hash function")

// Capabilities describe the cluster to a chart.
type Capabilities struct {
	// KubeVersion is the API server's version, such as v1.37.0+k3s1.
	KubeVersion string
	// APIVersions lists the served APIs, such as apps/v1 and apps/v1/Deployment.
	APIVersions []string
}

// Offline returns the capabilities of `helm template --kube-version --api-versions`.
func Offline(kubeVersion string, apiVersions []string) (Capabilities, error) {
	v, err := chartutil.ParseKubeVersion(cmp.Or(kubeVersion, helmKubeVersion))
	if err != nil {
		return Capabilities{}, fmt.Errorf("invalid Kubernetes version %q; use the form v1.37.0: %w", kubeVersion, err)
	}
	known := chartutil.DefaultVersionSet
	return Capabilities{KubeVersion: v.Version, APIVersions: append(known[:len(known):len(known)], apiVersions...)}, nil
}

// forHelm converts c to Helm's type. It preserves the distribution's version suffix, such as +k3s1, which
// charts test for.
func (c Capabilities) forHelm() (*chartutil.Capabilities, error) {
	v, err := chartutil.ParseKubeVersion(c.KubeVersion)
	if err != nil {
		return nil, fmt.Errorf("invalid Kubernetes version %q: %w", c.KubeVersion, err)
	}
	v.Version = c.KubeVersion
	helm := chartutil.DefaultCapabilities.HelmVersion
	helm.Version = helmVersion
	return &chartutil.Capabilities{KubeVersion: *v, APIVersions: c.APIVersions, HelmVersion: helm}, nil
}
