package proposals_test

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"helm.sh/helm/v3/pkg/release"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	addons "example.com/fairlead/api/addons/v1alpha1"
	api "example.com/fairlead/api/client"
	"example.com/fairlead/internal/addons/charts"
	"example.com/fairlead/internal/addons/checkout"
	"example.com/fairlead/internal/addons/git"
	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/proposals"
	"example.com/fairlead/internal/addons/render"
	"example.com/fairlead/internal/addons/render/rendertest"
	"example.com/fairlead/internal/addons/request"
	"example.com/fairlead/internal/addons/source"
	"example.com/fairlead/internal/pkg/testutil"
)

const web = "name: web\nnamespace: default\ngit: {path: v1}\n"

var editWeb = request.Edit{Name: "web", Who: "ann"}

// forge has the paths and the response shapes of a host's API reference.
type forge struct {
	project, reply, open, merged, permission string
	calls                                    []string
}

var forges = map[string]forge{
	"github": {
		"/api/v3/repos/o/r", `{"id":99,"number":%d,"url":"api","html_url":"https://host.example/%[1]d","body":%s,%s}`,
		`"state":"open","merge_commit_sha":"trial"`, `"state":"closed","merged":true,"merge_commit_sha":%q`, "Pull requests: write",
		[]string{"POST /pulls [base body head title]", "GET /pulls/1 []", "PATCH /pulls/1 [body]"},
	},
	"github without merge_commit_sha": {
		"/api/v3/repos/o/r", `{"id":99,"number":%d,"url":"api","html_url":"https://host.example/%[1]d","body":%s,%s}`,
		`"state":"open"`, `"state":"closed","merged":true,"in_events":%q`, "Pull requests: write",
		[]string{"POST /pulls [base body head title]", "GET /pulls/1 []", "PATCH /pulls/1 [body]"},
	},
	"gitlab": {
		"/api/v4/projects/o%2Fr", `{"id":99,"iid":%d,"web_url":"https://host.example/%[1]d","description":%s,%s}`,
		`"state":"opened"`, `"state":"merged","merge_commit_sha":null,"squash_commit_sha":%q`, "scope api",
		[]string{"POST /merge_requests [description source_branch target_branch title]", "GET /merge_requests/1 []", "PUT /merge_requests/1 [description]"},
	},
	"gitlab with fast-forward merges": {
		"/api/v4/projects/o%2Fr", `{"id":99,"iid":%d,"web_url":"https://host.example/%[1]d","description":%s,%s}`,
		`"state":"opened","sha":"head"`, `"state":"merged","merge_commit_sha":null,"squash_commit_sha":null,"sha":%q`, "scope api",
		[]string{"POST /merge_requests [description source_branch target_branch title]", "GET /merge_requests/1 []", "PUT /merge_requests/1 [description]"},
	},
}

// pull is a pull request on the forge. state holds fields of its reply.
type pull struct{ title, description, state string }

// failure is the forge's answer to one request.
type failure struct {
	status int
	body   string
}

// world is a repository whose branch main is protected.
type world struct {
	*testutil.GitRepo
	*proposals.Editor
	t     *testing.T
	forge forge
	// host is the URL of the server that has the repository.
	host      string
	refresher *proposals.Refresher

	mu  sync.Mutex
	now time.Time
	// failures holds the answers to the next requests for pull requests, and detection those for the repository.
	failures, detection []failure
	calls               []string
	pulls               []pull
	// logins lists the other paths on the host that have received credentials.
	logins []string
}

// cluster serves Ingresses. Its objects must not be read.
type cluster struct{ t *testing.T }

func (cluster) Refresh() {}

func (cluster) DeletedSecret(string, string) map[string]any { return nil }

func (cluster) HelmRelease(context.Context, string, string) (*release.Release, error) {
	return nil, nil
}

func (cluster) Capabilities(context.Context) (render.Capabilities, string, error) {
	return render.Capabilities{KubeVersion: "v1.31.4", APIVersions: []string{"v1", "networking.k8s.io/v1/Ingress", "own.example/v1"}}, "", nil
}

func (cluster) Scope() manifest.Scope {
	return func(k schema.GroupVersionKind) (bool, bool) { return k.Kind != "CustomResourceDefinition", true }
}

func (c cluster) Lookup(_ context.Context, q render.Question) (map[string]any, error) {
	c.t.Errorf("the cluster was asked for %v", q)
	return nil, nil
}

func newWorld(t *testing.T, f forge, local bool) *world {
	objects := "{apiVersion: v1, kind: Secret, metadata: {name: web, labels: {helm.sh/chart: %s}}, stringData: {key: canary%[1]s}}\n---\n" +
		"{apiVersion: v1, kind: ConfigMap, metadata: {name: web, labels: {helm.sh/chart: %[1]s}}, data: {key: %q}}\n"
	w := &world{t: t, forge: f, now: time.Now(), GitRepo: testutil.NewGitRepo(t, map[string]string{
		"addons/web.yaml": web, "v1/all.yaml": fmt.Sprintf(objects, "v1", "a"), "v2/all.yaml": fmt.Sprintf(objects, "v2", "```\n@all\n/merge"),
	})}

	// Only Fairlead pushes over HTTP.
	w.must(os.WriteFile(filepath.Join(w.Remote, "hooks", "update"), []byte("#!/bin/sh\n[ $1 != refs/heads/main -o -z \"$REQUEST_METHOD\" ]\n"), 0o700))

	server := httptest.NewServer(w)
	t.Cleanup(server.Close)
	w.host = server.URL

	spec := addons.GitSyncSpec{Repo: server.URL + "/o/r.git", CredentialsSecretRef: &addons.SecretRef{Name: "git"}}
	if local {
		spec = addons.GitSyncSpec{Repo: w.Remote, RequirePullRequest: true}
	}

	scheme := runtime.NewScheme()
	w.must(errors.Join(addons.AddToScheme(scheme), corev1.AddToScheme(scheme)))
	c := fake.NewClientBuilder().WithScheme(scheme).WithObjects(
		&addons.GitSync{ObjectMeta: metav1.ObjectMeta{Name: "main"}, Spec: spec},
		&addons.Addon{
			ObjectMeta: metav1.ObjectMeta{Name: "web", Labels: map[string]string{addons.LabelGitOps: "true"}},
			Status:     addons.AddonStatus{Phase: addons.PhaseSynced, ReleaseRevision: 1},
		},
		&corev1.Secret{ObjectMeta: metav1.ObjectMeta{Name: "git"}, Data: map[string][]byte{"token": []byte("t0ken")}},
		&corev1.Secret{ObjectMeta: metav1.ObjectMeta{Name: "values"}, Data: map[string][]byte{"values.yaml": []byte("word: canary")}},
	).Build()

	w.Editor = &proposals.Editor{
		Client: c, Source: &checkout.Source{Git: &git.Reader{Dir: t.TempDir()}, Secrets: c}, Cluster: "production", Log: slog.New(slog.DiscardHandler),
		Sources: &source.Sources{
			Charts: &charts.Fetcher{Dir: t.TempDir()}, Git: &git.Reader{Dir: t.TempDir()}, Renderer: rendertest.InProcess{}, Cluster: cluster{t}, Client: c,
			RemoteHosts: []string{"127.0.0.1"},
		},
	}
	w.refresher = &proposals.Refresher{Editor: w.Editor, Addons: c, Now: func() time.Time { return w.now }}

	return w
}

// ServeHTTP serves the forge's API, and the repository as o/r.git and o/private.git.
func (w *world) ServeHTTP(out http.ResponseWriter, r *http.Request) {
	w.mu.Lock()
	defer w.mu.Unlock()

	repository, _, isGit := strings.Cut(r.URL.Path, ".git/")
	resource, isAPI := strings.CutPrefix(r.URL.EscapedPath(), cmp.Or(w.forge.project, "none"))
	hasLogin := r.Header.Get("Authorization") != ""

	if hasLogin && repository != "/o/r" && !strings.HasPrefix(r.URL.Path, "/api/") {
		w.logins = append(w.logins, repository)
	}

	switch {
	case isGit && hasLogin:
		http.StripPrefix(repository+".git", w.Handler()).ServeHTTP(out, r)
	case !hasLogin:
		http.Error(out, "sign in", http.StatusUnauthorized)
	case !isAPI:
		http.NotFound(out, r)
	case resource == "" && !fail(out, &w.detection):
		_, _ = fmt.Fprint(out, `{"default_branch":"main"}`)
	case resource == "/issues/1/events":
		w.serveEvents(out, r)
	case resource != "" && !fail(out, &w.failures):
		w.servePull(out, r, resource)
	}
}

func fail(out http.ResponseWriter, next *[]failure) bool {
	if len(*next) == 0 {
		return false
	}

	http.Error(out, (*next)[0].body, (*next)[0].status)
	*next = (*next)[1:]

	return true
}

// serveEvents lists GitHub's events of the first pull request. Its merge is on the second page.
func (w *world) serveEvents(out http.ResponseWriter, r *http.Request) {
	const other = `{"event":"referenced","commit_id":"other"}`

	_, commit, _ := strings.Cut(w.pulls[0].state, `"in_events":`)

	switch r.URL.RawQuery {
	case "per_page=100&page=1":
		_, _ = fmt.Fprint(out, "[", strings.Repeat(other+",", 99), other, "]")
	case "per_page=100&page=2":
		_, _ = fmt.Fprintf(out, `[{"event":"merged","commit_id":%s},{"event":"closed","commit_id":null}]`, commit)
	default:
		http.NotFound(out, r)
	}
}

func (w *world) servePull(out http.ResponseWriter, r *http.Request, resource string) {
	var fields map[string]string

	_ = json.NewDecoder(r.Body).Decode(&fields)
	w.calls = append(w.calls, fmt.Sprint(r.Method, " ", resource, " ", slices.Sorted(maps.Keys(fields))))

	number, _ := strconv.Atoi(path.Base(resource))
	if r.Method == http.MethodPost {
		w.pulls = append(w.pulls, pull{state: w.forge.open})
		number = len(w.pulls)
	}

	p := &w.pulls[number-1]
	p.title = cmp.Or(fields["title"], p.title)
	p.description = cmp.Or(fields["body"], fields["description"], p.description)

	description, _ := json.Marshal(p.description)
	_, _ = fmt.Fprintf(out, w.forge.reply, number, description, p.state)
}

func (w *world) pull(number int) (p pull) {
	w.locked(func() { p = w.pulls[number-1] })
	return p
}

// edit proposes a text as a person, starting from their draft.
func (w *world) edit(who, text string) api.Proposal {
	w.t.Helper()
	return w.proposed(w.Put(w.t.Context(), w.requestOf(who), text))
}

func (w *world) editRequest() request.Edit { return w.requestOf("ann") }

func (w *world) requestOf(who string) request.Edit {
	r := request.Edit{Name: "web", Who: who}

	draft, err := w.Draft(w.t.Context(), r)
	w.must(err)
	r.Version = draft.Version

	return r
}

// poll runs the checks of the GitSync's next poll, and returns the open proposals.
func (w *world) poll() []api.Proposal {
	w.now = w.now.Add(time.Hour)
	w.must(w.refresher.Start(w.t.Context()))
	w.refresher.Wait()

	return request.OpenProposals(w.gitSync(nil))
}

// gitSync returns the GitSync, after storing a change to it if there is one.
func (w *world) gitSync(change func(*addons.GitSync)) *addons.GitSync {
	var g addons.GitSync

	w.must(w.Client.Get(w.t.Context(), client.ObjectKey{Name: "main"}, &g))

	if change != nil {
		change(&g)
		w.must(w.Client.Update(w.t.Context(), &g))
	}

	return &g
}

func (w *world) branches() string {
	return w.Git("--git-dir", w.Remote, "branch", "--list", "fairlead-*")
}

func (w *world) locked(f func()) {
	w.mu.Lock()
	defer w.mu.Unlock()

	f()
}

func (w *world) proposed(done request.Commit, err error) api.Proposal {
	w.t.Helper()

	proposed, ok := errors.AsType[*request.ProposedError](err)
	if !ok || done.Commit != "" {
		w.t.Fatalf("got commit %q and error %v, want a proposal", done.Commit, err)
	}

	return proposed.Proposal
}

func (w *world) rejected(_ request.Commit, err error) string {
	w.t.Helper()

	if !errors.Is(err, request.ErrRejected) || strings.Contains(err.Error(), "t0ken") {
		w.t.Fatalf("error = %v, want a rejection without the token", err)
	}

	return err.Error()
}

func (w *world) must(err error) {
	w.t.Helper()

	if err != nil {
		w.t.Fatal(err)
	}
}

func (w *world) equal(got, want any) {
	w.t.Helper()

	if got != want {
		w.t.Errorf("got %#v, want %#v", got, want)
	}
}

func (w *world) contains(got, want string) {
	w.t.Helper()

	if !strings.Contains(got, want) {
		w.t.Errorf("%q lacks %q", got, want)
	}
}

func (w *world) lacks(got, unwanted string) {
	w.t.Helper()

	if strings.Contains(got, unwanted) {
		w.t.Errorf("%q has %q", got, unwanted)
	}
}
