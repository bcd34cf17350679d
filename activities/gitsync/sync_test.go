package gitsync_test

import (
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/definition"
)

func TestOnlyChangedDefinitionsAreWritten(t *testing.T) {
	w := newFixture(t, files{"addons/a.yaml": chart("a"), "addons/b.yml": chart("b") + "valuesFrom: [{secretRef: {name: b}}]\ndependsOn: []\n---\n", "addons/README.md": "x"})
	equal(t, w.sync("Synced").Applied, []string{"a", "b"})
	w.patch(w.addon("a"), `{"metadata":{"annotations":{"rendimiento.ai/paused":"true"}},"spec":{"syncRequest":3,"approve":"`+strings.Repeat("a", 52)+`"}}`)
	a, b := w.addon("a"), w.addon("b")

	commit := w.Push("Prune a", files{"addons/a.yaml": chart("a") + "prune: true\n"})
	status := w.sync("Synced")
	equal(t, status.Applied, []string{"a"})
	_, first := a.DefinedIn()
	a.Annotations[addons.AnnotationPrevious] = first + ".." + first
	a.Spec.Prune, a.Annotations[addons.AnnotationSource] = true, "addons/a.yaml@"+commit
	a.Annotations[addons.AnnotationCommitAuthor], a.Annotations[addons.AnnotationCommitSubject] = "test", "Prune a"
	equal(t, w.addon("a").Spec, a.Spec)
	equal(t, w.addon("a").Annotations, a.Annotations)
	equal(t, w.addon("b"), b)
	equal(t, w.sync("Synced"), status)

	w.patch(w.addon("b"), `{"spec":{"suspend":true}}`)
	w.sync("Synced")
	equal(t, w.addon("b").Spec, b.Spec)
}

func TestPinMovesOnlyWithTheRender(t *testing.T) {
	w := newFixture(t, files{
		"addons/web.yaml": "name: web\nnamespace: web\ngit: {path: web}\n", "web/kustomization.yaml": "resources: [../base]\n",
		"base/kustomization.yaml": "resources: [cm.yaml]\n", "base/cm.yaml": configMap("a"),
		"addons/chart.yaml": "name: chart\nnamespace: web\ngit: {path: chart}\n",
		"chart/Chart.yaml":  "{apiVersion: v2, name: chart, version: 1.0.0}\n", "chart/templates/cm.yaml": configMap("a"),
	})
	pins := func() []string {
		w.sync("Synced")
		return []string{w.addon("web").Spec.Source.Git.Revision, w.addon("chart").Spec.Source.Git.Revision}
	}
	first := w.sync("Synced").Commit
	w.Push("Docs", files{"web/README.md": "x"})
	w.Push("More docs", files{"README.md": "x"})
	equal(t, pins(), []string{first, first})
	base := w.Push("Base", files{"base/cm.yaml": configMap("b")})
	equal(t, pins(), []string{base, first})
	template := w.Push("Template", files{"chart/templates/cm.yaml": configMap("b")})
	equal(t, pins(), []string{base, template})

	w.Git("commit", "--amend", "--message=Reworded")
	w.Git("push", "--force", "origin", "HEAD")
	equal(t, pins(), []string{base, w.Git("rev-parse", "HEAD")})
}

func TestUnreadableRepoDeletesNothing(t *testing.T) {
	w := newFixture(t, files{"addons/storage.yaml": chart("a")})
	w.sync("Synced")
	before := w.addon("a")

	w.Push("Break", files{"addons/storage.yaml": "helm:\n\tchart: x\n"})
	contains(t, w.sync("InvalidDefinitions").Invalid[0].Message, "addons/storage.yaml:2: tab")
	w.Push("Rename and break", files{"addons/storage.yaml": "", "addons/other.yaml": chart("a") + "prnue: true\n"})
	contains(t, w.sync("InvalidDefinitions").Invalid[0].Message, `addons/other.yaml:4: unknown field "prnue"`)
	w.Push("Lose the folder", files{"addons": "", "README.md": "x"})
	w.sync("PathNotFound")
	w.server.Close()
	w.sync("FetchFailed")
	equal(t, w.addon("a"), before)
}

func TestUnownedAddonsAreNotModified(t *testing.T) {
	w := newFixture(t, files{"addons/a.yaml": chart("a") + "prune: true\n", "addons/b.yaml": chart("b")})
	d, err := definition.Parse("a.yaml", []byte(chart("a")))
	w.must(err)
	w.must(w.client.Create(t.Context(), d.Addon()))
	contains(t, w.sync("InvalidDefinitions").Invalid[0].Message, "was not created from git")
	a, b := w.addon("a"), w.addon("b")
	equal(t, a.Generation, 1)

	w.Push("Copy", files{"addons/a.yaml": chart("b") + "prune: true\n"})
	contains(t, w.sync("InvalidDefinitions").Invalid[0].Message, "already defined in addons/b.yaml")

	first := w.object
	w.object = &addons.GitSync{ObjectMeta: metav1.ObjectMeta{Name: "second"}, Spec: first.Spec}
	w.must(w.client.Create(t.Context(), w.object))
	contains(t, w.sync("InvalidDefinitions").Invalid[1].Message, "managed by GitSync "+first.Name)
	equal(t, w.addon("a"), a)
	equal(t, w.addon("b"), b)
}

func TestOnlyTheRemovingCommitUninstalls(t *testing.T) {
	const uninstall = "Remove\n\nFairlead-Uninstall: a"
	remove, restore := files{"addons/a.yaml": ""}, files{"addons/a.yaml": chart("a")}
	for name, test := range map[string]struct {
		want string
		act  func(w *fixture)
	}{
		"plain removal of an annotated Addon": {"released", func(w *fixture) {
			w.patch(w.addon("a"), `{"metadata":{"annotations":{"rendimiento.ai/uninstall":"true"}}}`)
			w.Push("Remove", remove)
		}},
		"trailer for another add-on": {"released", func(w *fixture) { w.Push(uninstall+"b", remove) }},
		"trailer below the tip":      {"uninstalled", func(w *fixture) { w.Push(uninstall, remove); w.Push("Later", nil) }},
		"reverted uninstall":         {"released", func(w *fixture) { w.Push(uninstall, remove); w.Push("Revert", restore); w.Push("Remove", remove) }},
		"renamed file":               {"managed", func(w *fixture) { w.Push(uninstall, files{"addons/a.yaml": "", "addons/b.yaml": chart("a")}) }},
		"merged branch": {"uninstalled", func(w *fixture) {
			w.Git("switch", "-c", "topic")
			w.Push(uninstall, remove)
			w.Git("switch", "main")
			w.Git("merge", "--no-ff", "--no-edit", "topic")
			w.Git("push", "origin", "HEAD")
		}},
		"trailer in the merge commit": {"uninstalled", func(w *fixture) {
			w.Git("switch", "-c", "topic")
			w.Push("Remove", remove)
			w.Git("switch", "main")
			w.Git("merge", "--no-ff", "--message", uninstall, "topic")
			w.Push("Later", nil)
		}},
		"trailer in a later merge": {"released", func(w *fixture) {
			w.Push("Remove", remove)
			w.Git("switch", "-c", "topic")
			w.Push("Docs", files{"README.md": "x"})
			w.Git("switch", "main")
			w.Git("merge", "--no-ff", "--message", uninstall, "topic")
			w.Push("Later", nil)
		}},
		"squashed uninstall": {"uninstalled", func(w *fixture) {
			w.squash(func() {
				w.Push("Remove", remove)
				w.Push("Restore", restore)
				w.Push(uninstall, remove)
				w.Push("Docs", nil)
			})
		}},
		"squashed and withdrawn": {"released", func(w *fixture) {
			w.squash(func() { w.Push(uninstall, remove); w.Push("Restore", restore); w.Push("Remove", remove) })
		}},
		"force push back to an earlier uninstall": {"released", func(w *fixture) {
			w.patch(w.addon("a"), `{"metadata":{"finalizers":null}}`)
			earlier := w.Push(uninstall, remove)
			w.sync("Synced")
			w.Push("Install again", restore)
			w.sync("Synced")
			w.addFinalizer("a")
			w.Git("push", "--force", "origin", earlier+":main")
		}},
	} {
		t.Run(name, func(t *testing.T) {
			w := newFixture(t, files{"addons/a.yaml": chart("a"), "addons/README.md": "x"})
			w.sync("Synced")
			w.addFinalizer("a")
			test.act(w)
			w.sync("Synced")
			equal(t, w.deletionState("a"), test.want)
		})
	}
}

func TestMassRemovalWaitsForApproval(t *testing.T) {
	w := newFixture(t, files{"addons/a.yaml": chart("a"), "addons/b.yaml": chart("b"), "addons/c.yaml": chart("c"), "addons/d.yaml": chart("d")})
	w.sync("Synced")
	w.addFinalizer("a")
	w.addFinalizer("b")
	w.Push("Remove\n\nFairlead-Uninstall: a", files{"addons/a.yaml": "", "addons/b.yaml": ""})
	w.patch(w.object, `{"spec":{"approveRemoval":"`+w.sync("RemovalNeedsApproval").PendingRemoval.Hash+`"}}`)

	// The approval does not extend to a larger removal.
	w.Push("Remove more", files{"addons/c.yaml": ""})
	pending := w.sync("RemovalNeedsApproval").PendingRemoval
	equal(t, w.deletionState("a"), "managed")
	api := w.api()
	equal(t, api.post("/v1/gitsyncs/"+w.object.Name+"/sync", `{"approveRemoval":"stale"}`), 409)
	equal(t, api.post("/v1/gitsyncs/"+w.object.Name+"/sync", `{"approveRemoval":"`+pending.Hash+`"}`), 202)
	equal(t, w.sync("Synced").Removed, []string{"a", "b", "c"})
	equal(t, []string{w.deletionState("a"), w.deletionState("b"), w.deletionState("d")}, []string{"uninstalled", "released", "managed"})

	w.Push("Install again", files{"addons/a.yaml": chart("a")})
	w.sync("WaitingForDeletion")
}

func TestOnlyItsOwnFileIsAProblemOfAnAddon(t *testing.T) {
	w := newFixture(t, files{"addons/web.yaml": chart("web")})
	w.sync("Synced")

	problemAfter := func(change files) string {
		w.Push("Edit", change)
		status := w.sync("InvalidDefinitions")

		return status.ProblemOf("web")
	}
	invalid := chart("web") + "prnue: true\n"

	// The copy sorts before the original.
	equal(t, problemAfter(files{"addons/copy.yaml": chart("web")}), "")
	equal(t, problemAfter(files{"addons/copy.yaml": invalid}), "")
	contains(t, problemAfter(files{"addons/web.yaml": invalid}), "addons/web.yaml:4")

	// The Addon still records web.yaml, but its definition has moved.
	contains(t, problemAfter(files{"addons/web.yaml": ""}), "addons/copy.yaml:4")
}
