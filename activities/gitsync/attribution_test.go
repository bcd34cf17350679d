package gitsync_test

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.com/fairlead/internal/addons/attribution"
)

func TestAnAddonIsCreditedToTheCommitThatChangedIt(t *testing.T) {
	w := newFixture(t, files{
		"addons/a.yaml": chart("a"), "addons/web.yaml": "name: web\nnamespace: web\ngit: {path: web}\n",
		"web/kustomization.yaml": "resources: [../base]\n", "base/kustomization.yaml": "resources: [cm.yaml]\n", "base/cm.yaml": configMap("a"),
	})
	wantCredit := func(addon, id, subject string) {
		t.Helper()
		equal(t, attribution.Of(w.addon(addon)), attribution.Commit{ID: id, Author: "test", Subject: subject})
	}
	w.sync("Synced")

	definition := w.Push("Prune a", files{"addons/a.yaml": chart("a") + "prune: true\n"})
	base := w.Push("Edit the base", files{"base/cm.yaml": configMap("b")})
	w.Git("switch", "-c", "topic")
	w.Push("Add b", files{"addons/b.yaml": chart("b")})
	w.Git("switch", "main")
	w.Git("merge", "--no-ff", "--message", "Merge b", "topic")
	merged := w.Git("rev-parse", "HEAD")
	w.Push("Add a README", files{"README.md": "text"})
	w.sync("Synced")
	wantCredit("a", definition, "Prune a")
	wantCredit("web", base, "Edit the base")
	wantCredit("b", merged, "Merge b")

	single := w.Push("Retain a", files{"addons/a.yaml": chart("a")})
	w.sync("Synced")
	wantCredit("a", single, "Retain a")
}

func TestOvertakenCommitsAreListedForTheirStatuses(t *testing.T) {
	w := newFixture(t, files{"addons/a.yaml": chart("a")})
	first := w.sync("Synced").Commit
	w.must(w.client.Create(t.Context(), &corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: w.object.Name}, StringData: files{"token": "t0ken"},
	}))
	w.patch(w.object, `{"spec":{"credentialsSecretRef":{"name":"`+w.object.Name+`"},"commitStatus":{"provider":"gitea","cluster":"prod"}}}`)

	w.Push("Add a README", files{"README.md": "text"})
	overtaken := w.Push("Prune a", files{"addons/a.yaml": chart("a") + "prune: true\n"})
	w.Push("Edit the README", files{"README.md": "more"})
	w.Push("Adopt a", files{"addons/a.yaml": chart("a") + "adopt: true\n"})
	w.sync("Synced")
	// No workflow runs here, so the first commit was not applied either.
	equal(t, w.addon("a").Annotations[attribution.SupersededAnnotation], overtaken+" "+first)
}

func TestAMissingFolderIsBlamedOnTheCommitThatRemovedIt(t *testing.T) {
	w := newFixture(t, files{"addons/web.yaml": "name: web\nnamespace: web\ngit: {path: web}\n", "web/cm.yaml": configMap("a")})
	w.sync("Synced")

	removal := w.Push("Remove the folder", files{"web": ""})
	for _, text := range []string{"in the same push", "in a later push"} {
		w.Push("Edit the README", files{"README.md": text})
		w.sync("Synced")
		equal(t, attribution.Of(w.addon("web")).ID, removal)
	}

	restored := w.Push("Restore the folder", files{"web/cm.yaml": configMap("a")})
	w.sync("Synced")
	equal(t, attribution.Of(w.addon("web")).ID, restored)
	equal(t, w.addon("web").Spec.Source.Git.Revision, restored)
}

func TestANewAddonIsCreditedToTheCommitThatItRuns(t *testing.T) {
	w := newFixture(t, files{
		"addons/web.yaml":    "{name: web, namespace: web, git: {path: web}}",
		"addons/branch.yaml": "{name: branch, namespace: web, git: {path: web, revision: main}}",
		"addons/stable.yaml": "{name: stable, namespace: web, git: {path: web, revision: stable}}",
		"web/cm.yaml":        configMap("a"),
	})
	defined := w.Git("rev-parse", "HEAD")
	w.Git("push", "origin", "HEAD:refs/heads/stable")
	edited := w.Push("Edit the folder", files{"web/cm.yaml": configMap("b")})
	w.Push("Add a README", files{"README.md": "text"})

	w.sync("Synced")
	equal(t, attribution.Of(w.addon("web")).ID, edited)
	equal(t, attribution.Of(w.addon("branch")).ID, edited)
	equal(t, attribution.Of(w.addon("stable")).ID, defined)

	// The credit that an earlier release recorded lasts until the add-on changes.
	w.patch(w.addon("web"), `{"metadata":{"annotations":{"`+attribution.Annotation+`":"`+defined+`\ntest\nfirst"}}}`)
	w.Push("Edit the README", files{"README.md": "more"})
	w.sync("Synced")
	equal(t, attribution.Of(w.addon("web")).ID, defined)
}

func TestNoCommitIsCreditedIfTheSearchFails(t *testing.T) {
	w := newFixture(t, files{"addons/a.yaml": chart("a")})
	w.sync("Synced")
	w.Push("Suspend a", files{"addons/a.yaml": chart("a") + "suspend: true\n"})

	// The search gives up after 200 commits.
	for range 202 {
		w.Git("commit", "--allow-empty", "--message", "Change nothing")
	}

	tip := w.Push("Add a README", files{"README.md": "text"})
	w.sync("Synced")

	a := w.addon("a")
	_, read := a.DefinedIn()
	equal(t, read, tip)
	equal(t, a.Spec.Suspend, true)
	equal(t, attribution.Of(a), attribution.Commit{})
	equal(t, attribution.Suspension(a), attribution.Commit{})

	next := w.Push("Resume a", files{"addons/a.yaml": chart("a")})
	w.sync("Synced")
	equal(t, attribution.Of(w.addon("a")).ID, next)
}
