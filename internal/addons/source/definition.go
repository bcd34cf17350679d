package source

import (
	"encoding/json"
	"fmt"
	"slices"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

// definitionHash returns Rendered.Definition, or "" if the pipeline did not run. It covers only the fields that
// shape the render, so that approving a plan or editing a title does not count as a new definition. A git revision
// counts by its files, because a commit may change only other add-ons.
func (s *Sources) definitionHash(spec *addons.AddonSpec, p *pipelineOutput) string {
	if p == nil {
		return ""
	}
	var source []string
	for _, file := range p.public {
		source = append(source, s.Hash(file))
	}
	slices.Sort(source)
	if helm := spec.Source.Helm; helm != nil {
		source = append(source, helm.Repo, helm.Chart, helm.Version, helm.Digest, helm.VersionMetadata)
	} else if p.chart != nil {
		source = append(source, p.chart.content)
	}

	spec = spec.WithoutWaivers()
	fields, _ := json.Marshal(addons.AddonSpec{ // a spec was decoded from JSON, so encoding cannot fail
		Namespace: spec.Namespace, ReleaseName: spec.ReleaseName, HelmVersion: spec.HelmVersion, CRDs: spec.CRDs, SkipHooks: spec.SkipHooks,
		Values: spec.Values, ValuesFrom: spec.ValuesFrom, ValuesFiles: spec.ValuesFiles, Parameters: spec.Parameters, Substitute: spec.Substitute,
		Patches: spec.Patches, Images: spec.Images, Directory: spec.Directory, Kustomize: spec.Kustomize, Omit: spec.Omit,
		CreateNamespace: spec.CreateNamespace, NamespaceMetadata: spec.NamespaceMetadata,
	})
	return s.Hash(fmt.Appendf(fields, "%q", slices.Compact(source)))
}
