package editor_test

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	"example.com/fairlead/activities/git"
	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/proposals/editor"
	"example.com/fairlead/internal/gitops"
	"example.com/fairlead/internal/gitops/checkout"
	"example.com/fairlead/internal/testutil/gittest"
)

const web = "name: web\nnamespace: default\ngit: {path: v1}\n"

var request = gitops.Request{Name: "web", Who: "ann"}

// forge has the paths and the response shapes of a host's API reference.
type forge struct {
	project, reply, open, permission string
	calls                            []string
}

var forges = map[string]forge{
	"github": {
		"/api/v3/repos/o/r", `{"id":99,"number":7,"url":"api","html_url":"https://host.example/7","state":%q,"body":%q}`, "open", "Pull requests: write",
		[]string{"POST /pulls [base body head title]", "GET /pulls/7 []", "PATCH /pulls/7 [body title]"},
	},
	"gitlab": {
		"/api/v4/projects/o%2Fr", `{"id":99,"iid":7,"web_url":"https://host.example/7","state":%q,"description":%q}`, "opened", "scope api",
		[]string{"POST /merge_requests [description source_branch target_branch title]", "GET /merge_requests/7 []", "PUT /merge_requests/7 [description title]"},
	},
}

// world is a repository whose branch main is protected.
type world struct {
	*gittest.Repo
	*editor.Editor
	t *testing.T

	mu sync.Mutex
	// state is that of the pull request. If it is empty, the API denies access.
	state  string
	calls  []string
	fields map[string]string
}

func newWorld(t *testing.T, f forge, local bool) *world {
	objects := "{apiVersion: v1, kind: Secret, metadata: {name: web, labels: {helm.sh/chart: %s}}, stringData: {key: canary%[1]s}}\n---\n" +
		"{apiVersion: v1, kind: ConfigMap, metadata: {name: web, labels: {helm.sh/chart: %[1]s}}, data: {key: %q}}\n"
	w := &world{t: t, state: f.open, Repo: gittest.New(t, map[string]string{
		"addons/web.yaml": web, "v1/all.yaml": fmt.Sprintf(objects, "v1", "a"), "v2/all.yaml": fmt.Sprintf(objects, "v2", "```\n@all\n/merge"),
	})}
	w.must(os.WriteFile(filepath.Join(w.Remote, "hooks", "update"), []byte("#!/bin/sh\n[ $1 != refs/heads/main ]\n"), 0o700))

	backend := http.StripPrefix("/o/r.git", w.Handler())
	server := httptest.NewServer(http.HandlerFunc(func(out http.ResponseWriter, r *http.Request) {
		w.mu.Lock()
		defer w.mu.Unlock()

		switch resource, isAPI := strings.CutPrefix(r.URL.EscapedPath(), cmp.Or(f.project, "none")); {
		case !isAPI:
			backend.ServeHTTP(out, r)
		case resource == "":
			_, _ = fmt.Fprint(out, `{"default_branch":"main"}`)
		case w.state == "" || r.Header.Get("Authorization") != "Bearer t0ken":
			http.Error(out, "t0ken", http.StatusForbidden)
		default:
			w.fields = nil
			_ = json.NewDecoder(r.Body).Decode(&w.fields)
			w.calls = append(w.calls, fmt.Sprint(r.Method, " ", resource, " ", slices.Sorted(maps.Keys(w.fields))))
			_, _ = fmt.Fprintf(out, f.reply, w.state, strings.Repeat("x", 1<<16))
		}
	}))
	t.Cleanup(server.Close)

	spec := addons.GitSyncSpec{Repo: server.URL + "/o/r.git", CredentialsSecretRef: &addons.SecretRef{Name: "git"}}
	if local {
		spec = addons.GitSyncSpec{Repo: w.Remote, RequirePullRequest: true}
	}

	scheme := runtime.NewScheme()
	w.must(errors.Join(addons.AddToScheme(scheme), corev1.AddToScheme(scheme)))
	c := fake.NewClientBuilder().WithScheme(scheme).WithObjects(
		&addons.GitSync{ObjectMeta: metav1.ObjectMeta{Name: "main"}, Spec: spec},
		&corev1.Secret{ObjectMeta: metav1.ObjectMeta{Name: "git"}, Data: map[string][]byte{"token": []byte("t0ken")}},
	).Build()
	w.Editor = &editor.Editor{Client: c, Source: &checkout.Source{Git: &git.Reader{Dir: t.TempDir()}, Secrets: c}, Log: slog.New(slog.DiscardHandler)}

	return w
}

func TestPullRequestLifecycle(t *testing.T) {
	for name, f := range forges {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, f, false)
			edit := w.editRequest()
			text := strings.Replace(web, "v1", "v2", 1)

			w.locked(func() { w.state = "" })
			w.contains(w.rejected(w.Put(t.Context(), edit, text)), f.permission)
			w.locked(func() { w.state = f.open })

			first := w.proposed(w.Put(t.Context(), edit, text))
			w.equal(first, gitops.Proposal{Branch: w.branches(), URL: "https://host.example/7"})
			w.locked(func() {
				description := w.fields["body"] + w.fields["description"]
				w.contains(description, "\n````diff\nlabel helm.sh/chart: v1 -> v2 (objects: 2)\n")
				w.equal(strings.Contains(description, "canary"), false)
				w.equal(strings.Contains(description, "+    helm.sh/chart"), false)
			})

			w.equal(w.proposed(w.Remove(t.Context(), request, true)), first)
			w.locked(func() {
				w.equal(fmt.Sprint(w.calls), fmt.Sprint(f.calls))
				w.equal(w.fields["title"], "addons: uninstall web [Fairlead-Uninstall: web]")
				w.state = "closed"
			})

			open, err := w.Proposal(t.Context(), "web")
			w.must(err)
			w.equal(open, gitops.Proposal{})
		})
	}
}

func TestProposalRetainsThePushesOfOthers(t *testing.T) {
	w := newWorld(t, forge{}, false)
	fromMain := w.editRequest()
	first := w.proposed(w.Put(t.Context(), fromMain, web+"prune: true\n"))
	w.equal(first, gitops.Proposal{Branch: w.branches()})
	stale := w.editRequest()

	w.Git("fetch")
	w.Git("switch", first.Branch)
	own := w.Push("Review", map[string]string{"addons/web.yaml": web + "# reviewed\n"})

	w.contains(w.rejected(w.Put(t.Context(), fromMain, web+"adopt: true\n")), "already proposes")
	_, err := w.Put(t.Context(), stale, web+"adopt: true\n")
	w.equal(errors.As(err, new(*gitops.ConflictError)), true)

	w.equal(w.proposed(w.Patch(t.Context(), request, gitops.Flags{Adopt: new(true)})), first)
	w.Git("pull", "--ff-only")
	w.equal(w.Git("rev-parse", "HEAD^"), own)
	w.equal(w.Git("show", "HEAD:addons/web.yaml"), web+"# reviewed\nadopt: true")
}

func TestProposedUninstallServesNoOtherRemoval(t *testing.T) {
	w := newWorld(t, forge{}, true)
	first := w.proposed(w.Remove(t.Context(), request, true))
	w.equal(w.proposed(w.Remove(t.Context(), request, true)), first)
	w.contains(w.rejected(w.Remove(t.Context(), request, false)), "already proposes to uninstall")

	w.Git("push", "origin", "--delete", first.Branch)
	second := w.proposed(w.Remove(t.Context(), request, false))
	w.Git("fetch")
	w.equal(strings.Contains(w.Git("log", "origin/"+second.Branch), checkout.UninstallTrailer), false)
}

func TestSuspensionAndLostRaceAreNotProposed(t *testing.T) {
	w := newWorld(t, forge{}, false)
	w.rejected(w.Patch(t.Context(), request, gitops.Flags{Suspend: new(true)}))

	w.must(os.Remove(filepath.Join(w.Remote, "hooks", "update")))
	w.must(os.WriteFile(filepath.Join(w.Remote, "refs", "heads", "main.lock"), nil, 0o600))
	w.rejected(w.Remove(t.Context(), request, true))
	w.equal(w.branches(), "")
}

func (w *world) editRequest() gitops.Request {
	draft, err := w.Draft(w.t.Context(), "web")
	w.must(err)

	return gitops.Request{Name: "web", Who: "ann", Version: draft.Version}
}

func (w *world) branches() string {
	return w.Git("--git-dir", w.Remote, "branch", "--list", "fairlead-*")
}

func (w *world) locked(f func()) {
	w.mu.Lock()
	defer w.mu.Unlock()

	f()
}

func (w *world) proposed(done gitops.Commit, err error) gitops.Proposal {
	w.t.Helper()

	proposed, ok := errors.AsType[*gitops.ProposedError](err)
	if !ok || done.Commit != "" {
		w.t.Fatalf("got commit %q and error %v, want a proposal", done.Commit, err)
	}

	return proposed.Proposal
}

func (w *world) rejected(_ gitops.Commit, err error) string {
	w.t.Helper()

	if !errors.Is(err, gitops.ErrRejected) || strings.Contains(err.Error(), "t0ken") {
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
