//go:build verify

package addons_test

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"path"
	"strings"
	"sync"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	api "example.com/fairlead/api/client"
	"example.com/fairlead/internal/pkg/testutil"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

// syncedRepo is a repository with a GitSync.
type syncedRepo struct {
	*testutil.GitRepo
	o    operator
	sync *addons.GitSync
}

func (o operator) gitSync(repo *testutil.GitRepo, spec addons.GitSyncSpec) syncedRepo {
	spec.Repo = cmp.Or(spec.Repo, repo.Remote)
	g := syncedRepo{repo, o, &addons.GitSync{ObjectMeta: metav1.ObjectMeta{Name: o.name}, Spec: spec}}
	o.must(o.client.Create(o.Context(), g.sync))
	o.Cleanup(func() {
		_ = o.client.Delete(context.Background(), g.sync)
		_ = o.client.Delete(context.Background(), o.addon()) // it may be gone already
	})
	return g
}

// until waits for a text that contains want. It keeps refreshing the GitSync, because branch heads are cached.
func (g syncedRepo) until(want string, got func() string) {
	g.o.Helper()
	eventually.Sees(g.o, want, timeout, func() (bool, string) {
		g.o.must(g.o.client.Patch(g.o.Context(), g.sync, mergePatch(`{"metadata":{"annotations":{%q:"%d"}}}`, addons.AnnotationRefresh, time.Now().Unix()/2)))
		text := got()
		return strings.Contains(text, want), text
	})
}

func (g syncedRepo) awaitAddon(e env, wantReleases string) {
	g.o.Helper()
	g.until("Synced: "+wantReleases+".", func() string {
		a := e.addon()
		e.must(client.IgnoreNotFound(e.client.Get(e.Context(), client.ObjectKeyFromObject(a), a)))
		return fmt.Sprintf("%s: %s. %s", a.Status.Phase, releases(a.Status), a.Status.Message)
	})
}

// withCommitStatuses serves a repository with a GitSync, and returns a function that lists the statuses of a commit.
func (o operator) withCommitStatuses(repo *testutil.GitRepo) (syncedRepo, func(commit string) string) {
	var mu sync.Mutex
	posted := map[string]string{}
	mux := http.NewServeMux()
	mux.Handle("/acme/infra.git/", http.StripPrefix("/acme/infra.git", repo.Handler()))
	mux.HandleFunc("POST /api/v1/repos/acme/infra/statuses/", func(w http.ResponseWriter, r *http.Request) {
		var status struct{ State, Description string }
		if err := json.NewDecoder(r.Body).Decode(&status); err != nil {
			o.Error(err)
		}
		mu.Lock()
		defer mu.Unlock()
		posted[path.Base(r.URL.Path)] += status.State + ": " + status.Description + "\n"
		w.WriteHeader(http.StatusCreated)
	})
	host := httptest.NewServer(mux)
	o.Cleanup(host.Close)
	o.must(o.client.Create(o.Context(), &corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{Namespace: "fairlead-system", Name: o.name}, StringData: map[string]string{"token": "t0ken"},
	}))
	g := o.gitSync(repo, addons.GitSyncSpec{
		Repo: host.URL + "/acme/infra.git", CredentialsSecretRef: &addons.SecretRef{Name: o.name}, CommitStatus: &addons.CommitStatus{Provider: "gitea", Cluster: "prod"},
	})
	return g, func(commit string) string {
		mu.Lock()
		defer mu.Unlock()
		return posted[commit]
	}
}

// reportsOnCommits breaks an add-on by its health, and then by its kustomization.
func reportsOnCommits(o operator) {
	const resources = "resources: [web.yaml]"
	g, statuses := o.withCommitStatuses(testutil.NewGitRepo(o.T, map[string]string{
		"addons/a.yaml": fmt.Sprintf("{name: %[1]s, namespace: %[1]s, git: {path: a}}", o.name), "a/kustomization.yaml": resources,
		"a/web.yaml": `{apiVersion: apps/v1, kind: Deployment, metadata: {name: web},
  spec: {selector: {matchLabels: {app: web}}, template: {metadata: {labels: {app: web}}, spec: {containers: [{name: web, image: web}]}}}}`,
	}))
	shows := func(commit, want string) {
		o.Helper()
		g.until(want, func() string { return statuses(commit) })
	}
	setStatus := func(status string) {
		web := &appsv1.Deployment{ObjectMeta: metav1.ObjectMeta{Namespace: o.name, Name: "web"}}
		o.must(o.client.Status().Patch(o.Context(), web, mergePatch(`{"status":{"observedGeneration":1,"replicas":1,"updatedReplicas":1,%s}}`, status)))
		o.refresh(addons.PhaseSynced)
	}
	first := g.Git("rev-parse", "HEAD")
	g.awaitAddon(o.env, "1 install Succeeded")
	setStatus(`"conditions":[{"type":"Progressing","status":"False","reason":"ProgressDeadlineExceeded"}]`)
	shows(first, "failure: Applied, but the add-on is not healthy")
	if got := statuses(first); strings.Contains(got, "success") {
		o.Errorf("statuses before the add-on was healthy:\n%swant no success", got)
	}
	setStatus(`"readyReplicas":1,"availableReplicas":1,"conditions":[{"type":"Progressing","status":"True","reason":"NewReplicaSetAvailable"},{"type":"Available","status":"True"}]`)
	shows(first, "success: Applied")
	g.until("Succeeded Healthy|Failed Degraded", o.timeline(api.ActionHealth))

	broken := g.Push("Name a missing file", map[string]string{"a/kustomization.yaml": "resources: [web.yaml, missing.yaml]"})
	shows(broken, "failure: Sync failed")
	readme := g.Push("Add READMEs", map[string]string{"README.md": "text", "a/README.md": "text"})
	g.until(readme, func() string { return g.sync.Status.Commit })
	fixed := g.Push("Drop the missing file", map[string]string{"a/kustomization.yaml": resources})
	shows(fixed, "success: Applied")
	o.wantEqual("the statuses of the READMEs", statuses(readme), "")
}

// answersOnCall suspends an add-on, and removes its definition.
func answersOnCall(o operator) {
	define := func(rest string) map[string]string {
		return map[string]string{"addons/a.yaml": fmt.Sprintf("{name: %[1]s, namespace: %[1]s, git: {path: a}, %s}", o.name, rest)}
	}
	const app = "{apiVersion: v1, kind: ConfigMap, metadata: {name: app}, data: {v: %s}}"
	files := define("")
	files["a/app.yaml"] = fmt.Sprintf(app, "a")
	g := o.gitSync(testutil.NewGitRepo(o.T, files), addons.GitSyncSpec{})
	g.awaitAddon(o.env, "1 install Succeeded")

	o.edit(`{"metadata":{"annotations":{"rendimiento.ai/paused":"true"}}}`, addons.PhaseSuspended)
	o.contains(o.cli("diff"), "no pending plan")
	o.edit(`{"metadata":{"annotations":{"rendimiento.ai/paused":null}}}`, addons.PhaseSynced)

	suspended := g.Push("Stop for the migration", define("suspend: true"))
	files = define("suspend: true, prune: true")
	files["a/app.yaml"] = fmt.Sprintf(app, "b")
	changed := g.Push("Change the value", files)
	g.until(changed, func() string { return g.sync.Status.Commit })
	g.until("suspended by test in Stop for the migration| resumed by Kubernetes API in | suspended by the annotation", o.timeline(api.ActionSuspension))
	details, err := o.apiClient().Addon(o.Context(), o.name)
	o.must(err)
	o.wantEqual("suspendedBy", cmp.Or(details.SuspendedBy, &api.CommitRef{}).ID, suspended)
	o.contains(o.cli("diff"), "-  v: a", "+  v: b", "until the add-on is resumed")
	o.wantEqual("after the diff", o.app(), "a")

	broken := g.Push("Break the folder", map[string]string{"a/app.yaml": "{"})
	g.until(broken, func() string { return g.sync.Status.Commit })
	out, err := o.try("diff", o.name)
	o.contains(fmt.Sprint(out, err), "cannot be planned", "a/app.yaml", "exit status 1")

	g.Push("Remove it", map[string]string{"addons/a.yaml": "", "addons/README.md": "text"})
	g.until("its objects are retained: ConfigMap "+o.name+"/app", o.timeline(api.ActionRemoval))
}

func (o operator) apiClient() *api.Client {
	c, err := api.New(api.Options{URL: o.apiURL, Token: testutil.OperatorToken})
	o.must(err)
	return c
}

// timeline returns a function that describes the add-on's entries with one action, newest first.
func (o operator) timeline(action string) func() string {
	c := o.apiClient()
	return func() string {
		page, err := c.Activity(o.Context(), api.ActivityFilter{Action: action, Name: o.name})
		o.must(err)
		var entries []string
		for _, e := range page.Entries {
			text := e.Outcome + " " + e.Message
			if e.Who != "" {
				text += " by " + e.Who + " in " + e.Subject
			}
			entries = append(entries, text)
		}
		return strings.Join(entries, "|")
	}
}
