package render

import (
	"slices"
	"strings"

	"helm.sh/helm/v3/pkg/chartutil"
)

// watchedCapabilities has the fields of chartutil.Capabilities, and notes the APIs that templates ask for in vain.
type watchedCapabilities struct {
	KubeVersion chartutil.KubeVersion
	APIVersions watchedAPIs
	HelmVersion any // its type is internal to Helm
}

// watchedAPIs must be a list, because templates also range over .Capabilities.APIVersions. A list has no fields, so
// the missing APIs are collected in a spare element beyond its length, one per line.
type watchedAPIs []string

func watch(c *chartutil.Capabilities) *watchedCapabilities {
	apis := make(watchedAPIs, len(c.APIVersions), len(c.APIVersions)+1)
	copy(apis, c.APIVersions)

	return &watchedCapabilities{c.KubeVersion, apis, c.HelmVersion}
}

// Copy is called by templates, which cannot modify the result.
func (c *watchedCapabilities) Copy() *watchedCapabilities { return c }

// Has is called by templates.
func (w watchedAPIs) Has(api string) bool {
	has := slices.Contains(w, api)
	if !has && cap(w) > len(w) && !slices.Contains(w.missing(), api) {
		w[:cap(w)][cap(w)-1] += api + "\n"
	}

	return has
}

func (w watchedAPIs) missing() []string { return strings.Fields(w[:cap(w)][cap(w)-1]) }
