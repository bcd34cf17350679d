package cli

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/kustomize/kyaml/openapi"
	kyaml "sigs.k8s.io/kustomize/kyaml/yaml"

	"example.com/fairlead/activities/addon/charts"
	"example.com/fairlead/activities/addon/folder"
	"example.com/fairlead/activities/addon/manifest"
	"example.com/fairlead/activities/addon/render"
	"example.com/fairlead/activities/addon/source"
	"example.com/fairlead/api/addons/definition"
	addons "example.com/fairlead/api/addons/v1alpha1"
)

func (r *rendering) runDefinition(ctx context.Context, out, errs io.Writer) error {
	text, err := os.ReadFile(r.file)
	if err != nil {
		return fmt.Errorf("-f: %w", err)
	}
	d, err := definition.Parse(r.file, text)
	if err != nil {
		return err
	}
	var rendered string
	warn := func(format string, args ...any) { _, _ = fmt.Fprintf(errs, "warning: "+format+"\n", args...) }
	if d.Spec.Source.Helm != nil {
		rendered, err = r.definedChart(ctx, d, nil, warn)
	} else {
		rendered, err = r.definedFolder(ctx, d, warn)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", r.file, err)
	}
	_, err = io.WriteString(out, rendered)
	return err
}

// warner tells what the output lacks.
type warner func(format string, args ...any)

// definedChart renders the chart of a definition. repository is set for a chart in git.
func (r *rendering) definedChart(ctx context.Context, d *definition.Definition, repository fs.FS, warn warner) (string, error) {
	caps, err := render.Offline(r.kubeVersion, r.apiVersions)
	if err != nil {
		return "", fmt.Errorf("--%s: %w", flagKubeVersion, err)
	}
	for _, from := range d.Spec.ValuesFrom {
		if from.SecretRef != nil {
			warn("valuesFrom: Secret %s is skipped: rendering without a cluster", from.SecretRef.Name)
		} else {
			warn("valuesFrom: ConfigMap %s is skipped: rendering without a cluster", from.ConfigMapRef.Name)
		}
	}
	values, err := render.Values([]byte(d.Spec.Values))
	if err != nil {
		return "", err
	}
	chart, err := r.fetch(ctx, d.Spec.Source, repository, warn)
	if err != nil {
		return "", err
	}
	result, err := render.Chart(ctx, chart, render.Request{
		Release: cmp.Or(d.Spec.ReleaseName, d.Name), Namespace: d.Spec.Namespace, Values: values, Capabilities: caps,
		SkipSchemaValidation: r.skipSchema || d.Spec.SkipSchemaValidation, HelmVersion: cmp.Or(r.helmVersion, d.Spec.HelmVersion),
	})
	if err != nil {
		return "", err
	}
	if len(d.Spec.Patches) == 0 {
		return result.Text(r.withHooks), nil
	}
	set, err := result.Set()
	if err != nil {
		return "", err
	}
	return r.patched(ctx, d, set, warn)
}

// patched prints set with the definition's patches applied.
func (r *rendering) patched(ctx context.Context, d *definition.Definition, set manifest.Set, warn warner) (string, error) {
	// Patches may select by namespace. Without a cluster, only built-in kinds have a known scope.
	builtIn := func(k schema.GroupVersionKind) (namespaced, known bool) {
		return openapi.IsNamespaceScoped(kyaml.TypeMeta{APIVersion: k.GroupVersion().String(), Kind: k.Kind})
	}
	placed := manifest.Place(set, manifest.Placement{Namespace: d.Spec.Namespace, Scope: builtIn})
	set, warnings, err := folder.Patch(ctx, placed.Set, d.Spec.Patches)
	if err != nil {
		return "", err
	}
	for _, w := range warnings {
		warn("%s", w)
	}
	if r.withHooks {
		for _, h := range set.Hooks {
			set.Objects = append(set.Objects, h.Object)
		}
	}
	return textOf(set.Objects)
}

// fetch gets a chart from its repository, or from the cache.
func (r *rendering) fetch(ctx context.Context, from addons.AddonSource, repository fs.FS, warn warner) (_ *render.Source, err error) {
	dir := r.cacheDir
	if dir == "" {
		cache, err := os.UserCacheDir()
		if err != nil {
			return nil, fmt.Errorf("pass --%s, a directory for charts: %w", flagCacheDir, err)
		}
		dir = filepath.Join(cache, "fairlead", "charts")
	}
	fetcher := &charts.Fetcher{Dir: dir}
	var chart source.Package
	if from.Helm != nil {
		withoutCredentials("helm", from.Helm.CredentialsSecretRef, warn)
		chart, err = source.FetchChart(ctx, fetcher, from.Helm, nil)
	} else {
		chart, err = source.PackChart(ctx, fetcher, repository, from.Git.Path)
	}
	if err != nil {
		return nil, err
	}
	return render.Archive(chart.Archive)
}

func withoutCredentials(field string, ref *addons.SecretRef, warn warner) {
	if ref != nil {
		warn("%s.credentialsSecretRef: Secret %s is skipped: rendering without a cluster; trying without credentials", field, ref.Name)
	}
}
