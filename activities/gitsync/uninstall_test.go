package gitsync_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"

	"example.com/fairlead/internal/addons/promotion"
)

// newFollower returns a fixture with the add-ons a, b and c, whose followed cluster releases nothing.
func newFollower(t *testing.T) *fixture {
	staging := httptest.NewServer(http.NotFoundHandler())
	t.Cleanup(staging.Close)

	w := newFixture(t, files{"addons/a.yaml": chart("a"), "addons/b.yaml": chart("b"), "addons/c.yaml": chart("c")})
	w.sync("Synced")
	w.addFinalizer("a")
	w.addFinalizer("b")
	w.patch(w.object, fmt.Sprintf(`{"spec":{"follow":[{"name":"staging","url":%q}]}}`, staging.URL))

	return w
}

func (w *fixture) pushUninstall(name string) {
	w.Push("Remove "+name+"\n\nFairlead-Uninstall: "+name, files{"addons/" + name + ".yaml": ""})
}

func TestHeldUninstallsOutlastTheHistoryAndAreNoMassRemoval(t *testing.T) {
	w := newFollower(t)

	for _, name := range []string{"a", "b"} {
		w.pushUninstall(name)
		status := w.sync("Synced")
		contains(t, status.ProblemOf(name), "a followed cluster is unreachable")
		equal(t, w.deletionState(name), "managed")
	}

	// A sync reads 200 commits.
	for range 2 {
		for range 101 {
			w.Git("commit", "--allow-empty", "--message", "Other work")
		}

		w.Git("push", "origin", "HEAD")
		w.sync("Synced")
	}

	w.patch(w.object, `{"spec":{"follow":null}}`)
	w.sync("Synced")
	equal(t, []string{w.deletionState("a"), w.deletionState("b")}, []string{"uninstalled", "uninstalled"})
}

func TestAHeldUninstallCanBeWithdrawn(t *testing.T) {
	w := newFollower(t)
	w.pushUninstall("a")
	w.sync("Synced")
	w.Git("commit", "--amend", "--message", "Remove a")
	w.Git("push", "--force", "origin", "HEAD")
	w.sync("Synced")

	w.pushUninstall("b")
	w.sync("Synced")
	w.Push("Restore b", files{"addons/b.yaml": chart("b")})
	w.Push("Remove b", files{"addons/b.yaml": ""})
	w.sync("Synced")

	equal(t, []string{w.deletionState("a"), w.deletionState("b")}, []string{"released", "released"})
}

func TestAPauseHoldsAnUninstallUnlessAPersonApprovesIt(t *testing.T) {
	w := newFollower(t)
	w.pushUninstall("a")
	w.patch(w.addon("a"), `{"metadata":{"annotations":{"rendimiento.ai/paused":"true"}}}`)

	held := w.sync("Synced").HeldUninstalls[0]
	contains(t, held.Message, "paused in this cluster")

	w.patch(w.addon("a"), fmt.Sprintf(`{"metadata":{"annotations":{%q:%q}}}`, promotion.UninstallApprovedAnnotation, held.Commit))
	w.sync("Synced")
	equal(t, w.deletionState("a"), "uninstalled")
}
