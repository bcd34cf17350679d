package gitsync_test

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

func folderAt(name, fields string) string {
	return "name: " + name + "\nnamespace: web\ngit: {path: web" + fields + "}\n"
}

func TestPushUpdatesAddonsThatFollowABranch(t *testing.T) {
	w := newFixture(t, files{"addons/main.yaml": folderAt("main", ", revision: main"), "addons/next.yaml": folderAt("next", ", revision: next"), "web/cm.yaml": configMap("a")})
	w.sync("Synced")
	woken := func(push func()) (names []string) {
		before := map[string]string{"main": w.addon("main").Inputs(nil), "next": w.addon("next").Inputs(nil)}
		push()
		w.sync("Synced")
		for _, name := range []string{"main", "next"} {
			if equal(t, w.addon(name).Spec.Source.Git.Revision, name); w.addon(name).Inputs(nil) != before[name] {
				names = append(names, name)
			}
		}
		return names
	}
	equal(t, woken(func() { w.Push("Docs", files{"README.md": "x"}) }), nil)
	equal(t, woken(func() { w.Push("Change", files{"web/cm.yaml": configMap("b")}) }), []string{"main"})
	w.Git("switch", "-c", "next")
	equal(t, woken(func() { w.Push("Change", files{"web/cm.yaml": configMap("c")}) }), []string{"next"})

	w.Git("switch", "main")
	pinned := w.Push("Pin", files{"addons/main.yaml": folderAt("main", "")})
	w.sync("Synced")
	equal(t, w.addon("main").Spec.Source.Git.Revision, pinned)
}

func TestOtherSpellingOfTheRepositoryGetsItsCredentials(t *testing.T) {
	w := newFixture(t, files{"web/cm.yaml": configMap("a")})
	w.must(w.client.Create(t.Context(), &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "spelling"}, StringData: files{"token": "x"}}))
	w.patch(w.object, `{"spec":{"repo":"`+w.server.URL+`/","credentialsSecretRef":{"name":"spelling"}}}`)
	commit := w.Push("Add", files{"addons/same.yaml": folderAt("same", ", repo: '"+w.server.URL+"'"), "addons/fork.yaml": folderAt("fork", ", repo: '"+w.server.URL+"/fork'")})
	w.sync("Synced")
	want := addons.GitSource{Repo: w.server.URL + "/", Path: "web", Revision: commit, CredentialsSecretRef: &addons.SecretRef{Name: "spelling"}}
	equal(t, *w.addon("same").Spec.Source.Git, want)
	equal(t, w.addon("fork").Spec.Source.Git.CredentialsSecretRef, nil)

	w.patch(w.object, `{"spec":{"branch":"main"}}`)
	w.sync("Synced")
	want.Revision = "HEAD"
	equal(t, *w.addon("same").Spec.Source.Git, want)
}

func TestSameRepository(t *testing.T) {
	source := newFixture(t, nil).source
	source.BaseURL = "https://github.com"
	for pair, want := range map[[2]string]bool{
		{"https://github.com/a/b.git", "https://github.com/a/b"}:       true,
		{"https://GitHub.com:443/a/b.git/", "a/b"}:                     true,
		{"git@github.com:a/b.git", "ssh://git@github.com:22/a/b"}:      true,
		{"file:///srv/b.git", "/srv/b.git/"}:                           true,
		{"/srv/b.git", "/srv/b"}:                                       false,
		{"https://github.com/a/b", "http://github.com/a/b"}:            false,
		{"https://github.com/a/b", "git@github.com:a/b"}:               false,
		{"https://github.com/a/b", "https://github.com/a/b2"}:          false,
		{"https://github.com/a/b", "https://github.com.example/a/b"}:   false,
		{"https://github.com/a/b", "https://github.com:8443/a/b.git/"}: false,
		{"https://github.com/a/b", ""}:                                 false,
	} {
		if got := source.SameRepository(pair[0], pair[1]); got != want {
			t.Errorf("SameRepository(%q) = %t", pair, got)
		}
	}
}
