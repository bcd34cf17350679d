package source

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strings"

	"helm.sh/helm/v3/pkg/chart/loader"
	"helm.sh/helm/v3/pkg/release"
	"sigs.k8s.io/yaml"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/storage"
	"example.com/fairlead/internal/pkg/fileutil"
)

// sourceHeader precedes each template's output in the manifest of a Helm release.
const sourceHeader = "---\n# Source: "

// Export returns the applied render as a Helm release. The caller must set its revision number and status.
// Export fetches the chart, because Helm needs it for --reuse-values. The result contains secrets.
func (s *Sources) Export(ctx context.Context, a *addons.Addon, applied storage.Render) (*release.Release, error) {
	in, err := s.read(ctx, a)
	if err == nil {
		var out *release.Release
		if out, err = s.export(ctx, a, in, applied); err == nil {
			return out, nil
		}
	}
	return nil, redactError(fmt.Errorf("%s: %w", describeSource(a), err), in.secrets)
}

func (s *Sources) export(ctx context.Context, a *addons.Addon, in *inputs, applied storage.Render) (*release.Release, error) {
	p, err := s.reproduce(ctx, a, in, applied)
	if err != nil {
		return nil, err
	}
	out := &release.Release{Name: a.Release(), Namespace: a.Spec.Namespace, Config: p.values}
	if out.Chart, err = loader.LoadArchive(bytes.NewReader(p.chart.Archive)); err != nil {
		return nil, err
	}
	var text strings.Builder
	for _, o := range applied.Set.Objects {
		// Omit the objects that are not part of a Helm release, so that `helm uninstall` does not delete them. They
		// come from the chart's crds folder, the add-on's manifest folder or spec.createNamespace.
		if o.CRD || o.Folder || o.Source == createdNamespace {
			continue
		}
		body, err := yaml.Marshal(o.Object)
		if err != nil {
			return nil, fmt.Errorf("encode %s: %w", o.ID(), err)
		}
		text.WriteString(sourceHeader + o.Source + "\n" + string(body))
	}
	out.Manifest = text.String()
	out.Hooks, err = helmHooks(slices.DeleteFunc(slices.Clone(applied.Set.Hooks), func(h manifest.Hook) bool { return h.Folder }))
	return out, err
}

func helmHooks(all []manifest.Hook) ([]*release.Hook, error) {
	var out []*release.Hook
	for _, h := range all {
		body, err := yaml.Marshal(h.Object.Object)
		if err != nil {
			return nil, fmt.Errorf("encode hook %s: %w", h.ID(), err)
		}
		out = append(out, &release.Hook{
			Name: h.GetName(), Kind: h.GetKind(), Path: h.Source, Manifest: string(body), Weight: h.Weight,
			Events:            convertStrings[release.HookEvent](h.Events),
			DeletePolicies:    convertStrings[release.HookDeletePolicy](h.DeletePolicies),
			OutputLogPolicies: convertStrings[release.HookOutputLogPolicy](h.LogPolicies),
		})
	}
	return out, nil
}

func convertStrings[To, From ~string](in []From) []To {
	out := slices.Grow([]To(nil), len(in))
	for _, s := range in {
		out = append(out, To(s))
	}
	return out
}

// HelmObjects parses the manifest of a Helm release, and gives its objects their namespaces.
func HelmObjects(record *release.Release, scope manifest.Scope) (manifest.Set, error) {
	var set manifest.Set

	budget := fileutil.LargeYAML.BudgetBeyond(fileutil.AnyLength)

	for part := range strings.SplitSeq("\n"+record.Manifest, "\n"+sourceHeader) {
		template, _, _ := strings.Cut(part, "\n")

		objects, err := manifest.ParseHelmWithin(budget, template, strings.TrimPrefix(part, template))
		if err != nil { // the error is dropped because it may quote a secret
			return manifest.Set{}, fmt.Errorf("revision %d of Helm release %s has an invalid manifest", record.Version, record.Name)
		}
		set.Objects = append(set.Objects, objects...)
	}
	return manifest.Place(set, manifest.Placement{Namespace: record.Namespace, Scope: scope}).Set, nil
}
