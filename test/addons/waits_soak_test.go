//go:build soak

package addons_test

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

// TestSoakWaits runs its scenarios one after another, because a freeze and a restart affect the whole cluster.
func TestSoakWaits(t *testing.T) {
	parallelUnlessLong(t)

	s := newStage(t, localtest.Fairlead(t), "24h")
	for name, play := range byName(map[string]func(*graph){
		"freeze": rechecksAfterFreeze, "window": endsWindowWait, "dependency": judgesRolledBackDependency,
		"tests": resumesRandomTest, "order": ordersSeparateDeletions, "own-account": retainsOwnAccount, "nested": uninstallsContainedAddons,
	}) {
		t.Run(name, func(t *testing.T) { play(newGraph(s, s.subtest(t, name))) })
	}
}

// add creates an Addon for a folder of the repository. more is JSON for its spec.
func (g *graph) add(name, folder, more string) {
	source := addons.AddonSource{Git: &addons.GitSource{Repo: g.repo, Path: folder}}
	a := &addons.Addon{ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: addons.AddonSpec{Namespace: g.name, Prune: true, Source: source}}
	g.must(json.Unmarshal([]byte(more), &a.Spec))
	g.must(g.client.Create(g.Context(), a))
}

// addStaged installs the staged chart with the tag "one".
func (g *graph) addStaged(name, more string) {
	if _, err := os.Stat(filepath.Join(g.repo, "chart")); err != nil {
		g.must(os.CopyFS(filepath.Join(g.repo, "chart"), os.DirFS("testdata/staged")))
		g.commit(g.repo)
	}
	g.add(name, "chart", `{"namespace":"default","values":"tag: one"`+more+`}`)
	g.stage.awaitTag(name, "one")
}

func (g *graph) patch(o client.Object, format string, args ...any) {
	g.Helper()
	g.must(g.client.Patch(g.Context(), o, client.RawPatch(types.MergePatchType, fmt.Appendf(nil, format, args...))))
}

func (g *graph) setSpec(name, spec string) {
	g.patch(&addons.Addon{ObjectMeta: metav1.ObjectMeta{Name: name}}, `{"spec":%s}`, spec)
}

func (g *graph) awaitMessage(name, text string) {
	g.Helper()
	a := g.stage.awaitAddon(name, "the message has "+text, func(s *addons.AddonStatus) bool { return strings.Contains(s.Message, text) })
	g.Logf("%s: %s: %s", name, a.Status.Phase, a.Status.Message)
}

func (g *graph) awaitGone(name string) {
	eventually.Within(g, name+" is gone", timeout, func() bool {
		return g.client.Get(g.Context(), client.ObjectKey{Name: name}, &addons.Addon{}) != nil
	})
}

// testJobs waits until the namespace has only `count` unfinished Jobs, and returns all.
func (g *graph) testJobs(count int) []batchv1.Job {
	g.Helper()
	var jobs batchv1.JobList
	eventually.Within(g, "the test runs", timeout, func() bool {
		g.must(g.client.List(g.Context(), &jobs, client.InNamespace(g.name)))
		return len(jobs.Items) == count && jobs.Items[0].Status.StartTime == nil
	})
	return jobs.Items
}

func (g *graph) finish(job batchv1.Job, tag string) {
	job.Spec.Template.Spec.Containers[0].Image = "app:" + tag
	g.must(operator{env: g.env}.finishJob(&job))
}

const neverOpen = `{"windows":[{"cron":"0 0 29 2 *","duration":"1s"}]}`

func rechecksAfterFreeze(g *graph) {
	s := g.stage
	for _, name := range []string{"recovers", "stays-down"} {
		g.addStaged(name, `,"remediation":{"rollback":true,"timeout":"12s"}`)
	}
	for _, name := range []string{"recovers", "stays-down"} {
		s.setBroken(name, true)
		g.setSpec(name, `{"values":"tag: two"}`)
		g.awaitMessage(name, "to become healthy")
	}
	s.fairlead("freeze", "--reason", "incident")
	for _, name := range []string{"recovers", "stays-down"} {
		g.awaitMessage(name, "check the upgrade's health again")
	}
	g.setSpec("stays-down", neverOpen) // a rollback needs no window
	s.setBroken("recovers", false)
	s.awaitAddon("stays-down", "it is still held", func(s *addons.AddonStatus) bool { return s.Hold != nil })
	s.fairlead("unfreeze")
	s.awaitAddon("stays-down", "it is rolled back", func(st *addons.AddonStatus) bool { return st.Rollback != nil && s.tag("stays-down") == "one" })
	if got, want := releases(s.awaitTag("recovers", "two").Status), "1 install Succeeded, 2 upgrade Succeeded"; got != want {
		g.Errorf("releases = %s, want %s", got, want)
	}
}

func endsWindowWait(g *graph) {
	s := g.stage
	g.addStaged("nightly", "")
	g.setSpec("nightly", fmt.Sprintf(`{"values":"tag: two","windows":[{"cron":"%d * * * *","duration":"5m"}]}`, time.Now().Add(70*time.Second).UTC().Minute()))
	s.awaitHold("nightly", "the next window opens")
	s.fairlead("freeze", "--reason", "incident")
	s.awaitHold("nightly", "frozen")
	// No field of the hold changes with the freeze's reason, but its message must.
	s.fairlead("freeze", "--reason", "a second reason")
	s.awaitHold("nightly", "a second reason")
	s.kill("worker")
	s.fairlead("freeze", "--reason", "a third reason")
	s.launch("worker")
	s.awaitHold("nightly", "a third reason")
	// The end of the freeze is not lost while the worker is down.
	s.kill("worker")
	s.fairlead("unfreeze")
	s.launch("worker")
	s.awaitTag("nightly", "two")
}

func judgesRolledBackDependency(g *graph) {
	s := g.stage
	g.addStaged("base", `,"remediation":{"rollback":true,"timeout":"5s"}`)
	g.addStaged("user", `,"dependsOn":[{"name":"base"}]`)
	g.setSpec("base", `{"values":"tag: crash"}`)
	g.awaitMessage("base", "to become healthy")
	g.setSpec("user", `{"values":"tag: two"}`)
	g.awaitMessage("user", "waits for base, which is rolled back; fix it")
	s.fairlead("addon", "sync", "user")
	s.awaitTag("user", "two")

	g.setSpec("user", `{"values":"tag: three"}`)
	s.awaitTag("user", "three")
}

func resumesRandomTest(g *graph) {
	s := g.stage
	g.write("chart/Chart.yaml", "{apiVersion: v2, name: random, version: 1.0.0}")
	g.write("chart/templates/a.yaml", `{apiVersion: v1, kind: ConfigMap, metadata: {name: a}, data: {v: "{{ .Values.v }}"}}
---
{apiVersion: batch/v1, kind: Job, metadata: {name: "test-{{ randAlpha 5 | lower }}", labels: {finished-by: test}, annotations: {helm.sh/hook: test}},
  spec: {template: {spec: {restartPolicy: Never, containers: [{name: c, image: app}]}}}}`)
	g.commit(g.repo)
	g.add("random", "chart", `{"test":true,"values":"v: a","remediation":{"rollback":true}}`)
	job := g.testJobs(1)[0]
	s.kill("worker")
	s.launch("worker")
	g.finish(job, "ok")
	s.awaitAddon("random", "the first Job counts", func(s *addons.AddonStatus) bool { return s.Ready() })

	// A failure during a freeze does not count. Each run replaces the Job of the one before.
	g.setSpec("random", `{"values":"v: b"}`)
	job = g.testJobs(1)[0]
	s.fairlead("freeze", "--reason", "incident")
	g.finish(job, "fail")
	g.awaitMessage("random", "then: run the tests")
	s.fairlead("unfreeze")
	g.finish(g.testJobs(1)[0], "ok")
	s.awaitAddon("random", "the upgrade stays", func(s *addons.AddonStatus) bool { return s.Ready() && len(s.Releases) == 2 })
}

func ordersSeparateDeletions(g *graph) {
	g.write("op/a.yaml", "{apiVersion: v1, kind: ConfigMap, metadata: {name: operator}}")
	g.write("app/a.yaml", "{apiVersion: v1, kind: ConfigMap, metadata: {name: mesh, finalizers: [example.com/cleanup]}}")
	g.commit(g.repo)
	g.add("demo-op", "op", "{}")
	g.add("demo-app", "app", `{"dependsOn":[{"name":"demo-op"}]}`)
	g.stage.awaitAddon("demo-app", "Ready", func(s *addons.AddonStatus) bool { return s.Ready() })
	g.Log(g.stage.fairlead("addon", "uninstall", "demo-op", "--yes"))
	g.awaitMessage("demo-op", "in case these are uninstalled too: demo-app")
	g.run("kubectl", "annotate", "radd", "demo-app", addons.AnnotationUninstall+"=true")
	g.run("kubectl", "delete", "radd", "demo-app", "--wait=false")
	g.awaitMessage("demo-op", "waits for the uninstall of demo-app")
	g.Log(g.stage.fairlead("addon", "list"))
	g.run("kubectl", "get", "configmap", "--namespace", g.name, "operator")
	g.patch(&corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: g.name, Name: "mesh"}}, `{"metadata":{"finalizers":null}}`)
	g.awaitGone("demo-op")
}

// uninstallsContainedAddons removes a parent that holds a custom resource and the Addon of its operator.
func uninstallsContainedAddons(g *graph) {
	const child = `{apiVersion: rendimiento.ai/v1alpha1, kind: Addon, metadata: {name: %s, annotations: {rendimiento.ai/uninstall: %q}},
  spec: {namespace: nested, source: {git: {repo: %q, path: %[1]s}}}}`
	g.write("child-op/crd.yaml", widgetDefinition, g.name)
	for name, uninstall := range map[string]string{"child-op": "true", "child-kept": "false"} {
		g.write(name+"/a.yaml", "{apiVersion: v1, kind: ConfigMap, metadata: {name: %s}}", name)
		g.write("parent/"+name+".yaml", child, name, uninstall, g.repo)
	}
	g.commit(g.repo)
	g.add("parent", "parent", "{}")
	for _, name := range []string{"child-op", "child-kept"} {
		eventually.Within(g, name+" is ready", timeout, func() bool {
			var a addons.Addon
			return g.client.Get(g.Context(), client.ObjectKey{Name: name}, &a) == nil && a.Status.Ready()
		})
	}
	g.write("parent/widget.yaml", "{apiVersion: nested.example.com/v1, kind: Widget, metadata: {name: w}}")
	g.commit(g.repo)
	g.setSpec("parent", `{"source":{"git":{"revision":"main"}}}`)
	g.stage.awaitAddon("parent", "the Widget exists", func(s *addons.AddonStatus) bool { return s.Phase == addons.PhaseSynced && s.ObjectsTotal == 3 })

	operator{env: g.env}.contains(g.stage.fairlead("addon", "uninstall", "parent", "--yes"),
		"child-kept: its objects keep running", "child-op: it is uninstalled too", "delete  ConfigMap nested/child-op: in add-on child-op")
	g.awaitGone("parent")
	if all := g.objects(); all["ConfigMap nested/child-op"] != nil || all["ConfigMap nested/child-kept"] == nil {
		g.Errorf("objects = %v, want the ConfigMap of child-kept, but not that of child-op", all)
	}
}

func retainsOwnAccount(g *graph) {
	g.write("team/team.yaml", teamObjects, g.name)
	g.commit(g.repo)
	g.run("kubectl", "apply", "--namespace", g.name, "--filename", filepath.Join(g.repo, "team"))
	g.add("team", "team", `{"adopt":true,"allowAdoptChanges":true,"serviceAccountRef":{"namespace":"`+g.name+`","name":"deployer"}}`)
	g.stage.awaitAddon("team", "Ready", func(s *addons.AddonStatus) bool { return s.Ready() })
	operator{env: g.env}.contains(g.stage.fairlead("addon", "uninstall", "team", "--yes"), "1 of its 3 objects", "delete  Secret own-account/variables")
	g.awaitGone("team")
}
