package gitsync_test

import (
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

func TestRecursiveReadsNestedDefinitions(t *testing.T) {
	w := newFixture(t, files{
		"addons/a.yaml": chart("a"), "addons/team/db/addon.yaml": chart("b"), "addons/team/db/cm.yaml": configMap("a"),
		"addons/team/db/values.yaml": "name: db\nnamespace: db\n", "addons/team/db/kustomization.yaml": "namespace: db\nresources: [cm.yaml]\n",
	})
	status := w.sync("Synced")
	equal(t, status.Unread, []addons.InvalidFile{{
		File: "addons/team/db/addon.yaml", Addon: "b",
		Message: "addons/team/db/addon.yaml is not read: it is in a subfolder; set recursive: true on the GitSync",
	}})

	w.patch(w.object, `{"spec":{"recursive":true}}`)
	status = w.sync("Synced")
	equal(t, status.Applied, []string{"a", "b"})
	equal(t, status.Unread, nil)

	w.Push("Typo", files{"addons/team/c.yaml": "name: c\nnamespace: c\nhlem: {}\n"})
	status = w.sync("InvalidDefinitions")
	contains(t, status.ProblemOf("c"), `unknown field "hlem"`)
	equal(t, status.ProblemOf("a"), "")

	w.Push("Overwrite", files{"addons/team/c.yaml": "", "addons/team/db/addon.yaml": "TODO\n"})
	status = w.sync("InvalidDefinitions")
	contains(t, status.ProblemOf("b"), "it is not recognized as a definition")

	w.server.Close()
	status = w.sync("FetchFailed")
	contains(t, status.ProblemOf("a"), "list the branches")
}

func TestDefinitionThatIsNotReadIsNotDeleted(t *testing.T) {
	const uninstall = "Tidy\n\nFairlead-Uninstall: a"
	w := newFixture(t, files{"addons/a.yaml": chart("a"), "addons/README.md": "x", "staging/a.yaml": chart("a"), "empty/README.md": "x"})
	w.sync("Synced")
	w.addFinalizer("a")
	retained := func(file, reason string) {
		t.Helper()
		equal(t, w.sync("InvalidDefinitions").Invalid, []addons.InvalidFile{{
			File: file, Addon: "a", Message: file + " is not read: " + reason + ". Addon a is retained until this file is read or deleted",
		}})
		equal(t, w.deletionState("a"), "managed")
	}
	w.patch(w.object, `{"spec":{"path":"empty"}}`)
	retained("addons/a.yaml", "it is outside the folder empty")
	w.patch(w.object, `{"spec":{"path":"addons"}}`)

	from := "addons/a.yaml"
	for _, to := range [][2]string{
		{"addons/team/a.yaml", "it is in a subfolder; set recursive: true on the GitSync"},
		{"addons/a.json", "its name does not end in .yaml or .yml"},
		{"addons/a", "its name does not end in .yaml or .yml"},
		{"addons/.a.yaml", "names that start with a dot are ignored"},
		{"archive/old.yaml", "it is outside the folder addons"},
	} {
		w.Push("Move", files{from: "", to[0]: chart("a")})
		retained(to[0], to[1])
		from = to[0]
	}

	// staging/a.yaml existed alongside the original, so it is a separate definition and does not retain the
	// Addon.
	w.Push(uninstall, files{from: ""})
	w.sync("Synced")
	equal(t, w.deletionState("a"), "uninstalled")
	equal(t, w.addon("a").Annotations["rendimiento.ai/removed-by"], "test")
}

func TestDefinitionMovesToAnotherGitSync(t *testing.T) {
	w := newFixture(t, files{"addons/a.yaml": chart("a"), "addons/README.md": "x"})
	w.sync("Synced")
	other := &addons.GitSync{ObjectMeta: metav1.ObjectMeta{Name: "team"}, Spec: addons.GitSyncSpec{Repo: w.server.URL + "/", Path: "addons/team"}}
	w.must(w.client.Create(t.Context(), other))
	w.Push("Hand over", files{"addons/a.yaml": "", "addons/team/a.yaml": chart("a")})
	status := w.sync("Synced")
	equal(t, status.Removed, []string{"a"})
	equal(t, status.Unread, nil)
}
