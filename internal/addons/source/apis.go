package source

import (
	"fmt"
	"path"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"example.com/fairlead/internal/addons/manifest"
)

// definedAPIs returns the APIs that are defined by the CRDs and APIServices among the rendered objects. The keys
// have the format of Helm's .Capabilities.APIVersions: group/version or group/version/Kind. A value is true if the
// API is listed in `served`.
//
// An APIService does not list its kinds. If its API is not served, the result has the extra key group/version/*,
// which stands for all of those kinds.
func definedAPIs(set manifest.Set, served []string) map[string]bool {
	out := map[string]bool{}
	for _, o := range set.Objects {
		spec, _ := o.Object["spec"].(map[string]any)
		switch {
		case o.GetKind() == "APIService":
			gv := fmt.Sprint(spec["group"], "/", spec["version"])
			if out[gv] = slices.Contains(served, gv); !out[gv] {
				out[gv+"/*"] = false
			}
		case manifest.IsDefinition(o.ID().GroupKind):
			kind, _, _ := unstructured.NestedString(spec, "names", "kind")
			versions, _ := spec["versions"].([]any)
			for _, v := range versions {
				version, _ := v.(map[string]any)
				gv := fmt.Sprint(spec["group"], "/", version["name"])
				for _, api := range []string{gv, gv + "/" + kind, gv + "/Scale"} {
					out[api] = slices.Contains(served, api)
				}
			}
		}
	}
	return out
}

// visibleAPIs returns the APIs that a chart sees in .Capabilities.APIVersions. These are the APIs that the cluster
// serves, with one exception: an API that the release itself defines is listed only if it was already served at
// the release's first render. Installing a chart's CRDs therefore does not change how the chart renders.
//
// `own` maps each API that the release defines to whether it was served at the first render.
func visibleAPIs(served []string, own map[string]bool) []string {
	out := slices.DeleteFunc(slices.Clone(served), func(api string) bool {
		_, defined := own[api]
		_, aggregated := own[path.Dir(api)+"/*"]
		return defined || aggregated
	})
	for api, visible := range own {
		if visible {
			out = append(out, api)
		}
	}
	slices.Sort(out)
	return out
}
