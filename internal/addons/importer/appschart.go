package importer

import (
	"cmp"
	"io/fs"
	"maps"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"example.com/fairlead/internal/addons/render"
	"example.com/fairlead/internal/pkg/fileutil"
)

// appsChart is the Argo project's chart that renders Applications from its values.
const appsChart = "argocd-apps"

// appsFromValues returns the apps that the argocd-apps chart would render, if add-on d uses that chart directly or
// as a dependency. The chart is a common way to bootstrap Argo CD. The apps are derived from d's values, so the
// chart need not be downloaded.
func appsFromValues(d *addon) (apps []object) {
	values, key, uses := appsValues(d)
	if !uses {
		return nil
	}
	if key != "" {
		values, _ = values[key].(map[string]any)
	}
	for _, kind := range []string{kindApplication, kindApplicationSet} {
		specs := byName(values[strings.ToLower(kind)+"s"])
		for _, name := range slices.Sorted(maps.Keys(specs)) {
			spec := maps.Clone(specs[name])
			o := &unstructured.Unstructured{Object: map[string]any{"apiVersion": groupArgo + "/v1alpha1", "kind": kind, "spec": spec}}
			o.Object["metadata"] = map[string]any{"name": name, "namespace": spec["namespace"], "annotations": spec["additionalAnnotations"]}
			for _, field := range []string{"name", "namespace", "additionalLabels", "additionalAnnotations", "finalizers"} {
				delete(spec, field)
			}
			apps = append(apps, object{Unstructured: o})
		}
	}
	return apps
}

// appsValues returns d's merged values and reports whether d uses the argocd-apps chart. If argocd-apps is a
// dependency of d's chart, `key` is the top-level key under which its values are nested.
func appsValues(d *addon) (values map[string]any, key string, uses bool) {
	budget := fileutil.LargeYAML.Budget()
	read := func(name string, into any) {
		if d.checkout != nil {
			// Errors are ignored here. Rendering the add-on reports a missing or malformed file.
			text, _ := fs.ReadFile(d.checkout.files, name)
			_ = budget.Read(text).Unmarshal(into)
		}
	}
	files := d.Spec.ValuesFiles
	if helm := d.Spec.Source.Helm; helm != nil {
		uses = helm.Chart == appsChart
	} else {
		dir := d.folder()
		var chart struct {
			Dependencies []struct{ Name, Alias string }
		}
		read(dir.join(chartFile).path, &chart)
		for _, dependency := range chart.Dependencies {
			if dependency.Name == appsChart {
				key, uses = cmp.Or(dependency.Alias, appsChart), true
			}
		}
		files = append([]string{dir.join("values.yaml").path}, files...)
	}

	if !uses {
		return nil, "", false
	}

	for _, name := range files {
		var more map[string]any
		read(name, &more)
		values = render.Merge(values, more)
	}
	return render.Merge(values, d.values), key, uses
}

// byName indexes the app specs in value by name. Version 2 of the argocd-apps chart takes them as a map, and
// version 1 as a list.
func byName(value any) map[string]map[string]any {
	specs := map[string]map[string]any{}
	add := func(key string, item any) {
		if spec, ok := item.(map[string]any); ok {
			name, _ := spec["name"].(string)
			specs[cmp.Or(name, key)] = spec
		}
	}
	list, _ := value.([]any)
	for _, item := range list {
		add("", item)
	}
	m, _ := value.(map[string]any)
	for key, item := range m {
		add(key, item)
	}
	return specs
}
