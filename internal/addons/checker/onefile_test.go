package checker_test

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"example.com/fairlead/internal/addons/checker"
	"example.com/fairlead/internal/addons/git"
	"example.com/fairlead/internal/addons/source"
	"example.com/fairlead/internal/pkg/testutil"
)

func TestOneFileIsCheckedWithItsFolderAndReportedAlone(t *testing.T) {
	for _, selector := range []string{"", "\nclusters: all"} {
		repo := testutil.NewGitRepo(t, map[string]string{
			"clusters.yaml":        "clusters: [{name: prod}]",
			"addons/broken.yaml":   definition("broken", "prun: true"),
			"addons/notes.txt":     "not a definition",
			"addons/settings.yaml": definition("settings", selector),
			"addons/web.yaml":      definition("web", "dependsOn: [{name: settings}]\nsubstitute: {from: [{configMapRef: {name: settings, namespace: shop}}]}"+selector),
			"settings/a.yaml":      configMap("settings", "{HOST: a}"),
			"web/a.yaml":           configMap("web", "{host: '${HOST}'}"),
		})
		repo.Push("Change", map[string]string{"settings/a.yaml": configMap("settings", "{HOST: b}")})
		top := repo.Git("rev-parse", "--show-toplevel")

		for file, want := range map[string][]string{
			"web.yaml":    {"ok       addons/web.yaml: 1 object", "+  host: b", "differ from HEAD~1: 1\n<nil>"},
			"broken.yaml": {`unknown field "prun"`, "1 of 1 definitions failed"},
			"notes.txt":   {"addons/notes.txt is not a definition"},
		} {
			var out strings.Builder

			c := checker.Check{Dir: filepath.Join(top, "addons", file), Repo: top, Against: "HEAD~1", Renderer: &source.Offline{Git: &git.Reader{Dir: t.TempDir()}}}
			err := c.Run(t.Context(), &out)
			got := strings.ReplaceAll(fmt.Sprint(out.String(), err), top+"/", "")

			for _, text := range want {
				if !strings.Contains(got, text) || strings.Contains(got, "settings") {
					t.Errorf("%s with %q: want %q and no other add-on, got:\n%s", file, selector, text, got)
				}
			}
		}
	}
}

func TestOneFileShowsItsConflictsWithLaterFiles(t *testing.T) {
	repo := testutil.NewGitRepo(t, map[string]string{
		"addons/copy.yaml":  definition("web", ""),
		"addons/web.yaml":   definition("web", ""),
		"addons/one.yaml":   definition("one", ""),
		"addons/two.yaml":   definition("two", ""),
		"addons/left.yaml":  definition("left", "dependsOn: [{name: right}]"),
		"addons/right.yaml": definition("right", "dependsOn: [{name: left}]"),
		"web/a.yaml":        configMap("web", "{}"),
		"one/a.yaml":        configMap("shared", "{}"),
		"two/a.yaml":        configMap("shared", "{}"),
		"left/a.yaml":       configMap("left", "{}"),
		"right/a.yaml":      configMap("right", "{}"),
	})
	top := repo.Git("rev-parse", "--show-toplevel")

	for file, want := range map[string]string{
		"copy.yaml": "the add-on web is also defined in web.yaml",
		"web.yaml":  "the add-on web is also defined in copy.yaml",
		"one.yaml":  "is also in the add-on two",
		"two.yaml":  "is also in the add-on one",
		"left.yaml": "dependsOn has a cycle: left, right, left",
	} {
		var out strings.Builder

		c := checker.Check{Dir: filepath.Join(top, "addons", file), Repo: top, Renderer: &source.Offline{Git: &git.Reader{Dir: t.TempDir()}}}
		err := c.Run(t.Context(), &out)

		if !strings.Contains(out.String(), want) {
			t.Errorf("%s: want %q, got %v and:\n%s", file, want, err, &out)
		}
	}
}

func TestOneFileInASubfolderSaysWhereItsDependencyWasNotFound(t *testing.T) {
	repo := testutil.NewGitRepo(t, map[string]string{
		"addons/base.yaml":     definition("base", ""),
		"addons/team/web.yaml": definition("web", "dependsOn: [{name: base}]"),
		"web/a.yaml":           configMap("web", "{}"),
	})
	top := repo.Git("rev-parse", "--show-toplevel")
	folder := filepath.Join(top, "addons", "team")

	var out strings.Builder

	c := checker.Check{Dir: filepath.Join(folder, "web.yaml"), Repo: top, Recursive: true, Renderer: &source.Offline{Git: &git.Reader{Dir: t.TempDir()}}}
	err := c.Run(t.Context(), &out)

	want := "it depends on base, which is not defined in " + folder + "; if a parent folder defines it, check that folder with -R"
	if err != nil || !strings.Contains(out.String(), want) {
		t.Errorf("want %q, got %v and:\n%s", want, err, &out)
	}
}
