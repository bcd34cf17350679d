package proposals

import (
	"net/http"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

func TestGitLabGetsNoPipelineOnTheBranchForAnOlderCommit(t *testing.T) {
	// The status is for the commit b.
	for name, tt := range map[string]struct {
		tip          string
		before, want []*pipeline
	}{
		"a merged commit": {
			"m", []*pipeline{{"b", "feature", ""}, {"m", "main", ""}},
			[]*pipeline{{"b", "feature", "success"}, {"m", "main", ""}},
		},
		"a former tip": {
			"m", []*pipeline{{"b", "main", ""}, {"b", "v1.0", ""}, {"m", "main", ""}},
			[]*pipeline{{"b", "main", "success"}, {"b", "v1.0", ""}, {"m", "main", ""}},
		},
		"one of several pushed commits": {
			"m", []*pipeline{{"m", "main", ""}},
			[]*pipeline{{"m", "main", ""}, {"b", "fairlead-statuses", "success"}},
		},
		"the tip": {
			"b", []*pipeline{{"b", "feature", ""}},
			[]*pipeline{{"b", "feature", ""}, {"b", "main", "success"}},
		},
	} {
		w := newWorld(t, gitlab)
		w.pipelines = tt.before

		g := w.gitSync()
		g.Status.Commit = tt.tip

		if err := w.cluster.Update(t.Context(), g); err != nil {
			t.Fatal(err)
		}

		w.set("b", addons.PhaseOutOfSync)
		w.wantPosts(time.Minute, "b pending: Waiting")
		w.set("b", addons.PhaseSynced)
		w.wantPosts(time.Minute, "b success: Applied")

		if diff := cmp.Diff(tt.want, w.pipelines, cmp.AllowUnexported(pipeline{})); diff != "" {
			t.Errorf("%s: pipelines (-want +got):\n%s", name, diff)
		}
	}
}

func TestGitLabGetsAStatusOnceItHasAnsweredAboutPipelines(t *testing.T) {
	w := newWorld(t, gitlab)
	w.set("b", addons.PhaseSynced)

	w.listOutage = http.StatusBadGateway
	w.wantPosts(time.Minute)

	// A token that may not list pipelines must not lose its statuses.
	w.listOutage = http.StatusForbidden
	w.wantPosts(5*time.Minute, "b success: Applied")
}
