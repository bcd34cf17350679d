package addon_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/git"
	"example.com/fairlead/internal/addons/source"
	"example.com/fairlead/internal/pkg/testutil"
)

// push commits a file to the repository in dir, which it initializes if necessary.
func push(t *testing.T, dir, name, content string) {
	t.Helper()
	testutil.NeedsPrograms(t, "git")

	file := filepath.Join(dir, name)
	if err := os.MkdirAll(filepath.Dir(file), 0o750); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(file, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, args := range [][]string{{"init", "--quiet"}, {"add", "--all"}, {"commit", "--quiet", "--message=change"}} {
		cmd := exec.CommandContext(t.Context(), "git", args...) // #nosec G204 -- fixed test arguments
		cmd.Dir = dir
		cmd.Env = append(os.Environ(), "GIT_CONFIG_GLOBAL=/dev/null", "GIT_CONFIG_SYSTEM=/dev/null",
			"GIT_AUTHOR_NAME=a", "GIT_AUTHOR_EMAIL=a@example.com", "GIT_COMMITTER_NAME=a", "GIT_COMMITTER_EMAIL=a@example.com")
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("git %v: %v\n%s", args, err, out)
		}
	}
}

func TestSweepSignalsAddonsWhoseFolderChanged(t *testing.T) {
	l, namespace := looker(t, nil)
	l.Sources.(*source.Sources).Git = &git.Reader{Dir: t.TempDir()}
	repo := t.TempDir()
	object := func(name, color string) string { return strings.ReplaceAll(configMap(name, color), "NS", namespace) }
	var all []*addons.Addon
	for _, name := range []string{"shop", "web"} {
		push(t, repo, name+"/all.yaml", object(name, "red"))
	}
	for _, name := range []string{"shop", "web"} {
		a := syncedAddon(name)
		a.Spec = addons.AddonSpec{Namespace: namespace, Source: addons.AddonSource{Git: &addons.GitSource{Repo: repo, Path: name}}}
		recordObserved(t, l, a)
		all = append(all, a)
	}
	s, w := sweepOf(t, l, all)
	for _, step := range []struct {
		what, file, content string
		woken               []string
	}{
		{what: "a file that is in no folder", file: "README.md", content: "words"},
		{what: "an object of one of them", file: "web/all.yaml", content: object("web", "blue"), woken: []string{"web"}},
	} {
		t.Run(step.what, func(t *testing.T) {
			push(t, repo, step.file, step.content)
			if got := run(t, s); got.Problem != "" || got.Woken != len(step.woken) {
				t.Errorf("the result is %+v", got)
			}
			if diff := cmp.Diff(step.woken, w.drain()); diff != "" {
				t.Errorf("woken (-want +got):\n%s", diff)
			}
		})
	}
}
