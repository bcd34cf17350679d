package source

import (
	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/render"
)

// renderRequest returns the request that every render of an add-on's chart starts from: in the worker, offline, and
// for a kustomization's helmCharts. A spec field that the renderer needs belongs here, so that the three agree.
func (in *inputs) renderRequest(spec *addons.AddonSpec, release string, values map[string]any) render.Request {
	return render.Request{
		Release:              release,
		Namespace:            spec.Namespace,
		Values:               values,
		HelmVersion:          spec.HelmVersion,
		SkipSchemaValidation: spec.SkipSchemaValidation,
		Capabilities:         in.capabilities,
		Secrets:              in.secrets,
	}
}
