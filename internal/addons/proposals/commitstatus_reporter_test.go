package proposals

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"path"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/attribution"
	"example.com/fairlead/internal/addons/checkout"
	"example.com/fairlead/internal/addons/git"
	"example.com/fairlead/internal/pkg/kube"
)

// world is a cluster with the add-on web, and a git host that enforces its provider's documented rules.
type world struct {
	t        *testing.T
	provider string
	cluster  client.Client
	addon    *addons.Addon
	now      time.Time

	mu       sync.Mutex
	outage   int
	requests int
	posts    []string
	// pipelines are GitLab's, oldest first. The ID of each is its index plus one.
	pipelines []*pipeline
	// listOutage, if set, is the status with which GitLab answers a request for them.
	listOutage int
}

type pipeline struct{ commit, ref, state string }

// pipelineFor chooses as GitLab's Ci::CreateCommitStatusService does: the commit's newest pipeline that matches ref and
// pipeline_id, as far as they are given, or else a new one. It returns 0 for an unknown pipeline_id.
func (w *world) pipelineFor(commit, ref string, id int) int {
	for i, p := range slices.Backward(w.pipelines) {
		if p.commit == commit && (ref == "" || ref == p.ref) && (id == 0 || id == i+1) {
			return i + 1
		}
	}
	if id != 0 {
		return 0
	}

	// Without a ref, GitLab takes the first branch that contains the commit.
	if ref == "" {
		ref = "main"
	}

	w.pipelines = append(w.pipelines, &pipeline{commit: commit, ref: ref})
	return len(w.pipelines)
}

// listPipelines responds with the newest pipeline that matches the query.
func (w *world) listPipelines(out http.ResponseWriter, r *http.Request) {
	query := r.URL.Query()
	if r.URL.EscapedPath() != "/api/v4/projects/acme%2Finfra/pipelines" || r.Header.Get("Authorization") != "Bearer t0ken" || query.Get("per_page") != "1" {
		w.t.Errorf("invalid request: %s", r.URL)
	}

	if w.listOutage != 0 {
		out.WriteHeader(w.listOutage)
		return
	}

	for i, p := range slices.Backward(w.pipelines) {
		if p.commit == query.Get("sha") && (!query.Has("ref") || p.ref == query.Get("ref")) {
			_, _ = fmt.Fprintf(out, `[{"id":%d,"sha":%q,"ref":%q}]`, i+1, p.commit, p.ref)
			return
		}
	}

	_, _ = io.WriteString(out, "[]")
}

func (w *world) ServeHTTP(out http.ResponseWriter, r *http.Request) {
	w.mu.Lock()
	defer w.mu.Unlock()

	if strings.HasSuffix(r.URL.Path, "/pipelines") {
		w.listPipelines(out, r)
		return
	}

	if r.Method == http.MethodGet { // git is not served
		out.WriteHeader(http.StatusNotFound)
		return
	}
	var p struct {
		State, Context, Description, Ref string
		Pipeline                         int `json:"pipeline_id"`
	}
	err, commit := json.NewDecoder(r.Body).Decode(&p), path.Base(r.URL.Path)
	states := map[string]string{github: "error failure pending success", gitlab: "pending running success failed canceled"}[w.provider]
	w.requests++
	switch {
	case w.outage == http.StatusTooManyRequests:
		out.Header().Set("Retry-After", "3600")
		out.WriteHeader(w.outage)
	case w.outage == http.StatusForbidden:
		out.WriteHeader(w.outage)
		_, _ = io.WriteString(out, `{"message":"You have exceeded a secondary rate limit and have been temporarily blocked from content creation."}`)
	case w.outage != 0:
		out.WriteHeader(w.outage)
	case err != nil, r.Header.Get("Authorization") != "Bearer t0ken", !strings.Contains(states, p.State), len(p.Description) > 140, p.Context != "fairlead/prod/web":
		w.t.Errorf("invalid request: %+v, %v", p, err)
	case commit == "dropped":
		out.WriteHeader(http.StatusUnprocessableEntity)
	case w.provider != gitlab || w.updatePipeline(out, w.pipelineFor(commit, p.Ref, p.Pipeline), p.State):
		w.posts = append(w.posts, fmt.Sprint(commit, " ", p.State, ": ", p.Description))
	}
}

// updatePipeline responds as GitLab, and reports whether it accepted the status.
func (w *world) updatePipeline(out http.ResponseWriter, id int, state string) bool {
	switch {
	case id == 0:
		out.WriteHeader(http.StatusNotFound)
		return false
	case state == "pending" && w.pipelines[id-1].state == "pending":
		out.WriteHeader(http.StatusBadRequest)
		_, _ = io.WriteString(out, `{"message":"Cannot transition status via :enqueue from :pending"}`)
		return false
	}
	w.pipelines[id-1].state = state
	out.WriteHeader(http.StatusCreated)
	_, _ = fmt.Fprintf(out, `{"id":93,"status":%q,"pipeline_id":%d}`, state, id)
	return true
}

func newWorld(t *testing.T, provider string) *world {
	scheme, err := kube.Scheme()
	if err != nil {
		t.Fatal(err)
	}
	w := &world{t: t, provider: provider, now: time.Now()}
	server := httptest.NewServer(w)
	t.Cleanup(server.Close)
	w.addon = &addons.Addon{ObjectMeta: metav1.ObjectMeta{Name: "web", Labels: map[string]string{addons.LabelGitSync: "main"}}}
	w.cluster = fake.NewClientBuilder().WithScheme(scheme).WithObjects(w.addon,
		&corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: "system", Name: "git"}, Data: map[string][]byte{"token": []byte("t0ken")}},
		&addons.GitSync{ObjectMeta: metav1.ObjectMeta{Name: "main"}, Spec: addons.GitSyncSpec{
			Repo: server.URL + "/acme/infra.git", CredentialsSecretRef: &addons.SecretRef{Name: "git"}, CommitStatus: &addons.CommitStatus{Provider: provider, Cluster: "prod"},
		}, Status: addons.GitSyncStatus{Branch: "main"}},
	).Build()
	return w
}

// set puts the add-on at a commit and phase, after some more syncs.
func (w *world) set(commit string, phase addons.Phase, syncs ...addons.HistoryEntry) {
	w.addon.Annotations = map[string]string{addons.AnnotationSource: "web.yaml@" + commit}
	w.addon.Status.Phase, w.addon.Status.Revision, w.addon.Status.Plan = phase, "web-1.0.0", &addons.Plan{Hash: "1"}
	for _, e := range syncs {
		e.At = metav1.NewTime(w.now.Add(time.Second))
		w.addon.Status.History = append(w.addon.Status.History, e)
	}
	if err := w.cluster.Update(w.t.Context(), w.addon); err != nil {
		w.t.Fatal(err)
	}
}

// wantPosts lets time pass. Each check is made by a new StatusReporter, as if the API had restarted.
func (w *world) wantPosts(during time.Duration, want ...string) {
	w.t.Helper()
	w.posts, w.requests = nil, 0
	for end := w.now.Add(during); w.now.Before(end); {
		w.now = w.now.Add(20 * time.Second)
		now := func() time.Time { return w.now }

		r := &StatusReporter{
			Live: w.cluster, Addons: w.cluster, Source: &checkout.Source{Git: &git.Reader{Now: now, Dir: w.t.TempDir()}, Secrets: w.cluster, Namespace: "system"},
			ConsoleURL: func(context.Context) (string, error) { return "https://console/", nil }, Now: now, Log: slog.New(slog.DiscardHandler),
		}
		if err := r.Check(w.t.Context()); err != nil {
			w.t.Fatal(err)
		}
	}
	if diff := cmp.Diff(slices.Sorted(slices.Values(want)), slices.Sorted(slices.Values(w.posts))); diff != "" {
		w.t.Errorf("posts (-want +got):\n%s", diff)
	}
}

func (w *world) gitSync() *addons.GitSync {
	var g addons.GitSync
	if err := w.cluster.Get(w.t.Context(), client.ObjectKey{Name: "main"}, &g); err != nil {
		w.t.Fatal(err)
	}
	return &g
}

func succeeded(commit string) addons.HistoryEntry {
	return addons.HistoryEntry{Commit: commit, Outcome: addons.OutcomeSucceeded}
}

func TestACommitGetsOnePostForEachChangeOfItsState(t *testing.T) {
	w := newWorld(t, github)

	failure := addons.HistoryEntry{Commit: "c2", PlanHash: "p", Outcome: addons.OutcomeFailed}
	for _, step := range []struct {
		commit string
		phase  addons.Phase
		syncs  []addons.HistoryEntry
		want   []string
	}{
		{"c1", addons.PhaseOutOfSync, nil, []string{"c1 pending: Waiting for approval"}},
		{"c1", addons.PhaseSynced, []addons.HistoryEntry{succeeded("c1")}, []string{"c1 success: Applied"}},
		{"c1", addons.PhaseError, nil, nil}, // a later outage is not the commit's fault
		{"c2", addons.PhaseError, []addons.HistoryEntry{failure}, []string{"c2 failure: Sync failed"}},
		{"c2", addons.PhaseSyncing, nil, nil},
		{"c2", addons.PhaseError, []addons.HistoryEntry{failure}, nil},
		{"c2", addons.PhaseOutOfSync, []addons.HistoryEntry{{Purpose: addons.PurposeRollback, Outcome: addons.OutcomeSucceeded}}, []string{"c2 failure: Rolled back"}},
		{"c3", addons.PhaseOutOfSync, nil, []string{"c3 pending: Waiting for approval"}},
		{"c5", addons.PhaseSynced, []addons.HistoryEntry{succeeded("c4"), succeeded("c5")}, []string{
			"c3 success: " + included, "c5 success: Applied", "c4 success: Applied",
		}},
	} {
		w.set(step.commit, step.phase, step.syncs...)
		w.wantPosts(time.Minute, step.want...)
	}
}

func TestOvertakenCommitsGetAFinalStatus(t *testing.T) {
	w := newWorld(t, github)
	w.set("c1", addons.PhaseSynced)
	w.wantPosts(time.Minute, "c1 success: Applied")
	w.set("c3", addons.PhaseOutOfSync)

	w.addon.Annotations[attribution.SupersededAnnotation] = "c2 c1 c0"
	if err := w.cluster.Update(t.Context(), w.addon); err != nil {
		t.Fatal(err)
	}
	w.wantPosts(time.Minute, "c2 error: "+superseded, "c3 pending: Waiting for approval")
	w.set("c3", addons.PhaseSynced)
	w.wantPosts(time.Minute, "c2 success: "+included, "c3 success: Applied")
}

func TestGitLabsRefusalOfASecondPendingIsNoFailure(t *testing.T) {
	w := newWorld(t, gitlab)
	w.set("c1", addons.PhaseSyncing)
	w.wantPosts(time.Minute, "c1 pending: Waiting")
	w.set("c1", addons.PhaseOutOfSync)
	w.wantPosts(time.Minute)

	if failure := attribution.LedgerOf(w.gitSync()).Failure; failure != nil || w.requests != 1 {
		t.Errorf("failure %v after %d requests, want none after 1", failure, w.requests)
	}
	w.set("c2", addons.PhaseError)
	w.wantPosts(time.Minute, "c1 canceled: Not applied: replaced by a later commit", "c2 failed: Sync failed")
}

func TestAnOutageLosesNoStatusAndCausesFewRequests(t *testing.T) {
	for code, most := range map[int]int{http.StatusBadGateway: 9, http.StatusUnauthorized: 9, http.StatusTooManyRequests: 1} {
		w := newWorld(t, github)
		w.outage = code
		w.set("c1", addons.PhaseSynced, succeeded("c1"))
		w.wantPosts(20 * time.Second)
		w.set("c2", addons.PhaseSynced, succeeded("c2"))
		w.wantPosts(10 * time.Minute)

		if w.requests+1 > most || attribution.LedgerOf(w.gitSync()).Failure == nil {
			t.Errorf("HTTP %d: %d requests in 10 minutes, want at most %d and a recorded failure", code, w.requests+1, most)
		}
		w.outage, w.now = 0, w.now.Add(time.Hour)
		w.wantPosts(time.Minute, "c2 success: Applied", "c1 success: Applied")
	}
}

func TestACommitThatTheHostRefusesHoldsUpNoOther(t *testing.T) {
	w := newWorld(t, github)
	w.set("dropped", addons.PhaseSynced)
	w.wantPosts(time.Minute)
	w.set("c2", addons.PhaseSynced)
	w.wantPosts(2*time.Minute, "c2 success: Applied")

	if failure := attribution.LedgerOf(w.gitSync()).Failure; failure != nil {
		t.Errorf("failure = %v, want none", failure)
	}
}

func TestOnlyThePushThatBrokeADefinitionIsBlamed(t *testing.T) {
	w := newWorld(t, github)
	for _, step := range []struct {
		tip  string
		want []string
	}{{"c1", []string{"c1 failure: Not applied: the definition is invalid"}}, {"c2", nil}} {
		g := w.gitSync()
		g.Status = addons.GitSyncStatus{Commit: step.tip, Invalid: []addons.InvalidFile{{File: "web.yaml", Addon: "web"}}}
		if err := w.cluster.Update(t.Context(), g); err != nil {
			t.Fatal(err)
		}
		w.wantPosts(time.Minute, step.want...)
	}
}

func TestEndpoints(t *testing.T) {
	for _, test := range []struct{ provider, repo, apiURL, want string }{
		{github, "git@github.com:acme/infra.git", "", "https://api.github.com/repos/acme/infra/statuses/c"},
		{github, "https://git.example/acme/infra", "", "https://git.example/api/v3/repos/acme/infra/statuses/c"},
		{gitlab, "https://gitlab.com/acme/ops/infra.git", "", "https://gitlab.com/api/v4/projects/acme%2Fops%2Finfra/statuses/c"},
		{gitlab, "https://x.example/gitlab/acme/infra.git", "https://x.example/gitlab/api/v4/", "https://x.example/gitlab/api/v4/projects/acme%2Finfra/statuses/c"},
		{gitlab, "ssh://git@x.example:2222/acme/infra.git", "https://x.example/gitlab/api/v4", "https://x.example/gitlab/api/v4/projects/acme%2Finfra/statuses/c"},
		{gitea, "https://x.example:3000/git/acme/infra.git", "", "https://x.example:3000/git/api/v1/repos/acme/infra/statuses/c"},
	} {
		got, err := host{CommitStatus: addons.CommitStatus{Provider: test.provider, APIURL: test.apiURL}, address: test.repo}.endpoint("c")
		if err != nil || got.String() != test.want {
			t.Errorf("%s: endpoint = %v, %v, want %s", test.repo, got, err, test.want)
		}
	}
}
