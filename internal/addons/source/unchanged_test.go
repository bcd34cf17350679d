package source_test

import (
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/preview"
	"example.com/fairlead/internal/addons/source"
	"example.com/fairlead/internal/pkg/testutil"
)

func configMapNamed(name string) string {
	return "{apiVersion: v1, kind: ConfigMap, metadata: {name: \"" + name + "\"}}\n"
}

func configMapID(name string) manifest.ID {
	return manifest.ID{GroupKind: schema.GroupKind{Kind: "ConfigMap"}, Namespace: "trade", Name: name}
}

// folderOfKind returns a plain folder, a kustomization or a chart, depending on kind. It renders one ConfigMap.
func folderOfKind(kind int, name string) map[string]string {
	return []map[string]string{
		{name + "/all.yaml": configMapNamed(name)},
		{name + "/kustomization.yaml": "resources: [../bases/" + name + "]", "bases/" + name + "/kustomization.yaml": "resources: [all.yaml]", "bases/" + name + "/all.yaml": configMapNamed(name)},
		{name + "/Chart.yaml": "{apiVersion: v2, name: app, version: 1.0.0}", name + "/templates/all.yaml": configMapNamed(`{{ .Values.name | default "` + name + `" }}`)},
	}[kind%3]
}

// countingSources counts the renders of other add-ons.
type countingSources struct {
	*source.Sources

	renders atomic.Int32
}

func (s *countingSources) RenderUnmarked(ctx context.Context, a *addons.Addon) (source.Rendered, error) {
	s.renders.Add(1)

	return s.Sources.RenderUnmarked(ctx, a)
}

func TestPruneRendersOnlyTheAddonsThatACommitChanges(t *testing.T) {
	for _, count := range testutil.PickSize([]int{6}, []int{20, 200}) {
		t.Run(fmt.Sprint(count), func(t *testing.T) { pruneAmong(t, count) })
	}
}

// cpuTime returns what this process has used so far.
func cpuTime() time.Duration {
	var used syscall.Rusage

	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &used) // the arguments are valid

	return time.Duration(used.Utime.Nano() + used.Stime.Nano())
}

func pruneAmong(t *testing.T, count int) {
	w := newFixture(t)
	r := newRepo(t)

	files := map[string]string{}
	for i := range count {
		maps.Copy(files, folderOfKind(i, fmt.Sprint("app", i)))
	}

	r.commit(files)

	var all []client.Object

	for i := range count {
		a := r.addon(fmt.Sprint("app", i))
		a.Name = a.Spec.Source.Git.Path
		w.mustRender(a)

		all = append(all, a)
	}

	// app0 drops its object, and app1 gets it through a base outside its folder.
	r.commit(map[string]string{"app0/all.yaml": configMapNamed("other"), "bases/app1/all.yaml": configMapNamed("app0")})

	objects := fake.NewClientBuilder().WithScheme(w.admin.Scheme()).WithObjects(all...).Build()
	sources := &countingSources{Sources: w.Sources}
	directory := &preview.Directory{Live: objects, Cache: objects, Sources: sources}

	for id, taker := range map[string]string{"app0": "app1", "app2": "app2"} {
		began := time.Now()
		cpu := cpuTime()

		taking, err := directory.Of(all[0].(*addons.Addon)).Takes(t.Context(), configMapID(id))
		if want := "the add-on " + taker + " takes it over"; err != nil || taking.Note != want {
			t.Errorf("%s: %+v, %v; want %q", id, taking, err, want)
		}

		t.Logf("a prune among %d add-ons took %s, with %s of CPU", count, time.Since(began), cpuTime()-cpu)
	}

	if got := sources.renders.Load(); got != 1 {
		t.Errorf("two prunes rendered %d add-ons, want 1", got)
	}
}

func TestLastRenderIsReusedOnlyIfItsInputsAreUnchanged(t *testing.T) {
	w := newFixture(t)
	r := newRepo(t)
	values := w.configMap("values", "values.yaml", "name: first")

	w.charts.serve(t, "1.0.0", configMapNamed("sub"))
	w.charts.files["/base.yaml"] = []byte(configMapNamed("remote"))
	w.RemoteHosts = []string{strings.TrimPrefix(w.charts.URL, "http://")}

	umbrella := "{apiVersion: v2, name: app, version: 1.0.0, dependencies: [{name: shop, repository: '" + w.charts.URL + "', version: '%s'}]}"
	files := folderOfKind(2, "chart")
	maps.Copy(files, map[string]string{
		"plain/all.yaml": configMapNamed("plain"), "target.yaml": configMapNamed("linked"), "linked/all.yaml": configMapNamed("own"), "values.yaml": "name: file",
		"remote/kustomization.yaml": "resources: [" + w.charts.URL + "/base.yaml]",
		"exact/Chart.yaml":          fmt.Sprintf(umbrella, "1.0.0"), "range/Chart.yaml": fmt.Sprintf(umbrella, "1.x"),
		"lookup/Chart.yaml": files["chart/Chart.yaml"], "lookup/templates/all.yaml": configMapNamed(`n{{ len (lookup "v1" "ConfigMap" "default" "absent") }}`),
	})
	r.commit(files)
	w.must(os.Symlink("../target.yaml", filepath.Join(r.dir, "linked", "link.yaml")))
	r.commit(nil)

	commit := func(name, text string) func(*addons.Addon) {
		return func(*addons.Addon) { r.commit(map[string]string{name: text}) }
	}

	for _, test := range []struct {
		name   string
		addon  *addons.Addon
		change func(*addons.Addon)
		reused bool
	}{
		{name: "another folder", addon: r.addon("chart"), change: commit("other/all.yaml", settings), reused: true},
		{name: "an exact dependency", addon: r.addon("exact"), reused: true},
		{name: "a new file", addon: r.addon("plain"), change: commit("plain/new.yaml", settings)},
		{name: "a link's target", addon: r.addon("linked"), change: commit("target.yaml", settings)},
		{name: "a values file", addon: r.addon("chart", func(s *addons.AddonSpec) { s.ValuesFiles = []string{"values.yaml"} }), change: commit("values.yaml", "name: next")},
		{name: "the spec", addon: r.addon("chart"), change: func(a *addons.Addon) { a.Spec.Values = "name: next" }},
		{
			name: "valuesFrom", addon: r.addon("chart", func(s *addons.AddonSpec) {
				s.ValuesFrom = []addons.ValuesSource{{ConfigMapRef: &addons.ValuesRef{Name: "values"}}}
			}),
			change: func(*addons.Addon) {
				values.Data["values.yaml"] = "name: next"
				w.must(w.admin.Update(t.Context(), values))
			},
		},
		{name: "a deletion", addon: r.addon("chart"), change: func(a *addons.Addon) { w.Forget(a.Name) }},
		{name: "a remote file", addon: r.addon("remote")},
		{name: "a range of versions", addon: r.addon("range")},
		{name: "a lookup", addon: r.addon("lookup")},
	} {
		w.mustRender(test.addon)

		if test.change != nil {
			if _, reused := w.OwnedIfUnchanged(t.Context(), test.addon); !reused {
				t.Errorf("%s: not reused before the change", test.name)
			}

			test.change(test.addon)
		}

		if _, reused := w.OwnedIfUnchanged(t.Context(), test.addon); reused != test.reused {
			t.Errorf("%s: reused = %t, want %t", test.name, reused, test.reused)
		}
	}
}
