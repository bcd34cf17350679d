//go:build verify && soak

package addons_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/attribution"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

// TestSoakOneRepositoryForManyClusters takes three clusters, and then a fourth, through the life of one definition.
func TestSoakOneRepositoryForManyClusters(t *testing.T) {
	w := newWaves(t, 4*time.Second, clustersWith("staging", "s0", "prod-eu", "e0", "prod-us", "u0"))
	staging := w.join("staging")
	w.join("prod-eu")
	us := w.join("prod-us")
	w.awaitRelease("prod-us", "1.0.0", "u0")

	t.Log("an upgrade in waves")
	w.definition.version = "1.0.1"
	w.push("addons/app.yaml", w.definition.String())
	w.awaitRelease("prod-us", "1.0.1", "u0")
	w.checkWaves("_1.0.1_")

	t.Log("a bad value, and its fix")
	w.definition.value = "bad.${{ cluster.domain }}"
	bad := w.push("addons/app.yaml", w.definition.String())
	w.awaitRejection("prod-eu", bad)
	w.awaitRejection("prod-us", bad)

	w.definition.value = "shop.${{ cluster.domain }}-fixed"
	fix := w.push("addons/app.yaml", w.definition.String())
	fixed := w.awaitRelease("prod-us", "1.0.1", "u0-fixed")
	w.checkWaves("-fixed_")

	if got := fixed.Status.History[len(fixed.Status.History)-1].Commit; got != fix {
		t.Errorf("the history names commit %s, want %s", got, fix)
	}

	t.Log("a pin, and its release")
	w.definition.version = "1.0.2"
	w.definition.more = "overrides: [{clusters: [prod-us], helm: {version: 1.0.1}}]\n"
	w.awaitRead(us, w.push("addons/app.yaml", w.definition.String()))
	w.awaitRelease("prod-eu", "1.0.2", "e0-fixed")

	if pinned := w.awaitRelease("prod-us", "1.0.1", "u0-fixed"); pinned.Generation != fixed.Generation || attribution.Of(pinned).ID != fix {
		t.Errorf("the pinned Addon was written for commit %s", attribution.Of(pinned).ID)
	}

	w.definition.more = ""
	w.push("addons/app.yaml", w.definition.String())
	w.awaitRelease("prod-us", "1.0.2", "u0-fixed")

	t.Log("a fourth cluster")
	releases := len(staging.history("app"))
	w.push("clusters.yaml", clustersWith("staging", "s0", "prod-eu", "e0", "prod-us", "u0", "prod-ap", "a0"))
	w.join("prod-ap")
	w.awaitRelease("prod-ap", "1.0.2", "a0-fixed")

	if ran := staging.history("app"); len(ran) != releases {
		t.Errorf("another cluster's entry caused a release in staging: %v", ran)
	}

	t.Log("a deselection")
	w.definition.more = "exceptClusters: [prod-us]\n"
	w.push("addons/app.yaml", w.definition.String())
	eventually.Within(t, "prod-us has no Addon", timeout, func() bool {
		var all addons.AddonList

		us.must(us.client.List(t.Context(), &all))

		return len(all.Items) == 0
	})

	if us.tag("app") == "" {
		t.Error("the deselection deleted the Deployment")
	}

	w.awaitRelease("prod-eu", "1.0.2", "e0-fixed")
}

// TestSoakConfigMapsWaitForStaging has one ConfigMap for each cluster, from a GitSync that follows no other.
func TestSoakConfigMapsWaitForStaging(t *testing.T) {
	w := newWaves(t, time.Second, clustersWith("staging", "s0", "prod", "p0"))
	settings := func(own string) string {
		files := map[string]string{}

		for _, cluster := range []string{"staging", "prod"} {
			files[cluster+"/settings.yaml"] = fmt.Sprintf("{name: settings, namespace: fairlead-system, git: {path: %s/objects}}", cluster)
			files[cluster+"/objects/all.yaml"] = "{apiVersion: v1, kind: ConfigMap, metadata: {name: settings}, data: {own: " + own + "}}"
		}

		return w.repo.Push("Set "+own, files)
	}

	w.definition.more = "valuesFrom: [{configMapRef: {name: settings, key: own}, targetPath: own}]\n"
	w.push("addons/app.yaml", strings.NewReplacer("clusters: all\n", "", "${{ cluster.domain }}", "x").Replace(w.definition.String()))
	settings("same")

	// Staging polls its ConfigMap's folder only when the test asks.
	for name, interval := range []time.Duration{time.Hour, time.Second} {
		cluster := []string{"staging", "prod"}[name]
		s := w.join(cluster)
		spec := addons.GitSyncSpec{Repo: w.repo.Remote, Path: cluster, Interval: &metav1.Duration{Duration: interval}}
		s.must(s.client.Create(t.Context(), &addons.GitSync{ObjectMeta: metav1.ObjectMeta{Name: "cluster"}, Spec: spec}))
	}

	w.awaitRelease("prod", "1.0.0", "x")

	staging := w.stages["staging"]
	prod := w.stages["prod"]

	settings("bad")
	prod.awaitHold("app", "staging may not have read the last commit of the add-on settings")

	refresh := fmt.Appendf(nil, `{"metadata":{"annotations":{%q:"now"}}}`, addons.AnnotationRefresh)
	staging.must(staging.client.Patch(t.Context(), &addons.GitSync{ObjectMeta: metav1.ObjectMeta{Name: "cluster"}}, client.RawPatch(types.MergePatchType, refresh)))
	prod.awaitHold("app", "staging has not accepted a change to ConfigMap fairlead-system/settings")

	if ran := fmt.Sprint(prod.history("app")); strings.Contains(ran, "bad") {
		t.Errorf("production ran %s", ran)
	}
}

// checkWaves checks that each cluster got the release with the given text a soak after the cluster before it.
func (w *waves) checkWaves(text string) {
	w.Helper()

	var previous time.Time

	for _, name := range w.names {
		runs := w.stages[name].history("app")
		began := runs[slices.IndexFunc(runs, func(r tagRun) bool { return strings.Contains(r.tag, text) })].from

		if began.Sub(previous) < w.soak {
			w.Errorf("%s got %s only %s after the cluster before it, want %s", name, text, began.Sub(previous), w.soak)
		}

		previous = began
	}
}

func (w *waves) awaitRead(s *stage, commit string) {
	w.Helper()
	eventually.Within(w, "the GitSync has read "+commit, timeout, func() bool {
		var g addons.GitSync

		s.must(s.client.Get(w.Context(), client.ObjectKey{Name: "main"}, &g))

		return g.Status.Commit == commit
	})
}
