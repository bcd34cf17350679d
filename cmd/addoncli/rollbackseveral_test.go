package addoncli_test

import (
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/promotion"
)

// newReleases gives the clusters of newClusters releases. The previous healthy one is 1 in prod-a, and 2 in prod-b.
// prod-c is rolled back, and prod-done has only one release.
func newReleases(t *testing.T) map[string]*shell {
	t.Helper()

	shells := newClusters(t)

	for name, healthy := range map[string][]bool{"prod-a": {true, true}, "prod-b": {true, true, false, true}, "prod-c": {true, true, true}, "prod-done": {true}} {
		shells[name].edit("demo", func(a *addons.Addon) {
			for i, is := range healthy {
				a.Status.Releases = append(a.Status.Releases, addons.ReleaseRecord{Number: int32(i + 1), Revision: "storage-1", Outcome: addons.OutcomeSucceeded, Healthy: is})
			}
		})

		reactIn(t, name, func(path string) {
			if strings.HasSuffix(path, "/sync") {
				shells[name].edit("demo", installed)
			}
		})
	}

	shells["prod-c"].edit("demo", func(a *addons.Addon) { a.Status.Rollback = &addons.RollbackStatus{Revision: 1} })

	return shells
}

// wantRollbacks compares the changes since its last call with a request in prod-a and prod-b. Each is followed by an
// approval if the cluster is named, and otherwise by its withdrawal.
func wantRollbacks(t *testing.T, shells map[string]*shell, approved ...string) {
	t.Helper()

	want := map[string][]string{
		"prod-a": {"POST /v1/addons/demo/releases/1/rollback", "DELETE /v1/addons/demo/rollback"},
		"prod-b": {"POST /v1/addons/demo/releases/2/rollback", "DELETE /v1/addons/demo/rollback"},
	}
	for _, name := range approved {
		want[name][1] = `POST /v1/addons/demo/sync {"plan":"` + hashOf(name) + `"}`
	}

	got := map[string][]string{}

	for name, s := range shells {
		if len(s.mutations) > 0 {
			got[name] = s.mutations
		}

		s.mutations = nil
	}

	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("changes by cluster (-want +got):\n%s", diff)
	}
}

func TestRollbackOfSeveralClustersReturnsEachToItsPreviousRelease(t *testing.T) {
	shells := newReleases(t)
	s := shells["prod-a"]

	s.mustFail("pass --yes", "rollback", "demo", "--context", "prod-[abc]")
	wantRollbacks(t, shells)

	s.mustRun("rollback", "demo", "--context", "prod-[abc]", "--dry-run")
	s.wantPrinted("would roll back to revision 2 with plan " + hashOf("prod-b"))
	wantRollbacks(t, shells)

	t.Setenv("NO_COLOR", "1")

	s.terminal = true
	s.in = "n\n"
	s.mustFail("canceled", "rollback", "demo", "--context", "prod-[abc]")
	wantRollbacks(t, shells)

	s.in = "y\n"
	s.mustFail("failed on 2 of 6 clusters: down, prod-done", "rollback", "demo", "--context", "prod-[abc],prod-done,prod-none,down")
	s.wantPrinted("== prod-a, prod-b: 1 to update", "Approve on prod-a, prod-b? [y/N] CLUSTER", "prod-b      rolled back to revision 2\n",
		"prod-c      unchanged: ", "prod-done   cannot roll back: no earlier release was healthy\n", "prod-none   unchanged: not installed\n")
	wantRollbacks(t, shells, "prod-a", "prod-b")
}

func TestRollbackOfSeveralClustersWithYesIsARequestWithoutAHash(t *testing.T) {
	shells := newReleases(t)
	s := shells["prod-a"]
	shells["prod-b"].edit("demo", needsHash)

	s.mustFail("failed on 1 of 2 clusters: prod-b", "rollback", "demo", "--context", "prod-[ab]", "--yes")
	s.wantPrinted("--plan " + hashOf("prod-b") + " --to-revision 2 --context 'prod-b'")
	wantRollbacks(t, shells, "prod-a")
}

func TestRollbackOfSeveralClustersRequestsNothingInOneThatIsBehind(t *testing.T) {
	shells := newReleases(t)

	// prod-a runs the second version. prod-b runs the fourth, and returns to the second.
	for _, name := range []string{"prod-a", "prod-b"} {
		shells[name].edit("demo", func(a *addons.Addon) {
			a.Status.Content = &addons.ContentHistory{}

			for i := range a.Status.Releases {
				a.Status.Releases[i].Hash = name + strconv.Itoa(i)
				promotion.Append(a.Status.Content, promotion.Content{promotion.Digest(i): {}}, start)
				a.Status.Content.Records[i].Hash = a.Status.Releases[i].Hash
			}
		})
	}

	s := shells["prod-a"]
	s.mustRun("rollback", "demo", "--context", "prod-[ab]", "--yes")
	s.wantPrinted("skipped: it already runs the inputs to which prod-b returns", "rolled back to revision 2")

	if len(s.mutations) > 0 {
		t.Errorf("changes in prod-a = %q, want none", s.mutations)
	}
}

func TestRollbackOfSeveralClustersUndoesOnlyAnUnfinishedSync(t *testing.T) {
	s := newReleases(t)["prod-a"]
	s.edit("demo", func(a *addons.Addon) { a.Status.Sync = &addons.SyncProgress{PlanHash: planHash} })

	s.mustRun("rollback", "demo", "--context", "prod-a*", "--dry-run")
	s.wantPrinted("would roll back to revision 2 ")
}

func TestRollbackOfSeveralClustersRefusesWhatDiffersBetweenThem(t *testing.T) {
	shells := newClusters(t)
	s := shells["prod-a"]

	s.mustFail("--to-revision takes one context", "rollback", "demo", "--context", "prod-*", "--to-revision", "1")
	s.mustFail("--plan takes one context", "rollback", "demo", "--context", "prod-*", "--plan", planHash)
	s.mustFail("a rollback to a commit takes one context", "rollback", "demo", "4f2a9c1", "--context", "prod-*")
	s.mustFail("a rollback to a revision takes one context", "rollback", "demo", "3", "--context", "prod-*")
	wantApproved(t, shells)
}
