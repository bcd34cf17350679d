package gitsync_test

import (
	"context"
	"errors"
	"testing"

	api "example.com/fairlead/api/client"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/addons/proposals"
	"example.com/fairlead/internal/addons/request"
)

var uninstallA = request.Edit{Name: "a", Who: "ann"}

// hasSecrets sets the Secrets that an uninstall would delete.
func (w *fixture) hasSecrets(names ...string) {
	w.planUninstall = func(context.Context, string) (items []api.PlanItem, _ error) {
		for _, name := range names {
			items = append(items, api.PlanItem{Object: api.Object{Kind: "Secret", Namespace: "web", Name: name}, Action: "prune"})
		}

		return items, nil
	}
}

func (w *fixture) editor() *proposals.Editor {
	return &proposals.Editor{Client: w.client, Source: w.source, Log: localtest.Quiet(), PlanUninstall: w.planUninstall}
}

// newProposedUninstall proposes to uninstall the add-on a with the Secrets one and two. It returns the proposal's branch.
func newProposedUninstall(t *testing.T) (*fixture, string) {
	w := newFixture(t, files{"addons/a.yaml": chart("a"), "addons/b.yaml": chart("b")})
	w.patch(w.object, `{"spec":{"requirePullRequest":true}}`)
	w.sync("Synced")
	w.addFinalizer("a")
	w.hasSecrets("one", "two")

	_, err := w.editor().Remove(t.Context(), uninstallA, true)

	proposed, ok := errors.AsType[*request.ProposedError](err)
	if !ok {
		t.Fatalf("error = %v, want a proposal", err)
	}

	w.Push("Other work", files{"README.md": "x"})
	w.sync("Synced")
	w.Git("fetch", "origin")

	return w, "origin/" + proposed.Proposal.Branch
}

func (w *fixture) mergeCommit(branch string) { w.Git("merge", "--no-edit", branch) }

func (w *fixture) squashTitle(branch string) {
	w.Git("merge", "--squash", branch)
	w.Git("commit", "--message", w.Git("log", "-1", "--format=%s", branch))
}

func TestAMergedUninstallWaitsIfItWouldDeleteMore(t *testing.T) {
	for name, test := range map[string]struct {
		merge func(*fixture, string)
		cause string
	}{
		"a merge commit": {(*fixture).mergeCommit, "would now also delete Secret web/newer;"},
		"a rebase":       {func(w *fixture, branch string) { w.Git("cherry-pick", branch) }, "would now also delete Secret web/newer;"},
		"a squash": {func(w *fixture, branch string) {
			w.Git("merge", "--squash", branch)
			w.Git("commit", "--no-edit")
		}, "would now also delete Secret web/newer;"},
		"a squash with only the title": {(*fixture).squashTitle, "the objects to delete have changed"},
	} {
		t.Run(name, func(t *testing.T) {
			w, branch := newProposedUninstall(t)
			w.hasSecrets("one", "newer")
			test.merge(w, branch)
			w.Git("push", "origin", "HEAD")

			// The second poll no longer reads the commits of the merge as new.
			for range 2 {
				status := w.sync("Synced")
				contains(t, status.ProblemOf("a"), test.cause)
				contains(t, status.ProblemOf("a"), "`fairlead addon uninstall a`")
				equal(t, w.deletionState("a"), "managed")
			}

			_, err := w.editor().Remove(t.Context(), uninstallA, true)
			w.must(err)
			w.sync("Synced")
			equal(t, w.deletionState("a"), "uninstalled")
		})
	}
}

func TestAMergedUninstallOtherwiseGoesAhead(t *testing.T) {
	for name, merge := range map[string]func(*fixture, string){
		"the same objects, and only the title": (*fixture).squashTitle,
		"fewer objects": func(w *fixture, branch string) {
			w.hasSecrets("two")
			w.Git("merge", "--message", w.Git("log", "-1", "--format=%s", branch), branch)
		},
		"a commit without the list": func(w *fixture, _ string) {
			w.hasSecrets("newer")
			w.pushUninstall("a")
		},
		"another cluster's list": func(w *fixture, _ string) {
			w.hasSecrets("newer")
			w.Push("Remove\n\nFairlead-Uninstall: a\nFairlead-Uninstall-Objects: a 00000000 0123456789ab", files{"addons/a.yaml": ""})
		},
	} {
		t.Run(name, func(t *testing.T) {
			w, branch := newProposedUninstall(t)
			merge(w, branch)
			w.Git("push", "origin", "HEAD")
			w.sync("Synced")
			equal(t, w.deletionState("a"), "uninstalled")
		})
	}
}
