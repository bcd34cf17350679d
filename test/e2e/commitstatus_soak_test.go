//go:build soak

package e2e

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"example.com/fairlead/internal/pkg/testutil"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

type giteaStatus struct {
	ID                           int
	Status, Context, Description string
	TargetURL                    string `json:"target_url"`
}

// giteaStatuses returns all statuses that were posted on a commit, oldest first.
func giteaStatuses(t *testing.T, repoAPI, commit string) (all []giteaStatus) {
	resp, err := http.Get(repoAPI + "/statuses/" + commit)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = resp.Body.Close() }()
	if err := json.NewDecoder(resp.Body).Decode(&all); err != nil {
		t.Fatalf("statuses of %s: %s: %v", commit, resp.Status, err)
	}
	slices.SortFunc(all, func(a, b giteaStatus) int { return a.ID - b.ID })
	return all
}

func TestSoakCommitStatuses(t *testing.T) {
	t.Parallel()

	address, token := startGitea(t)
	authenticated := "http://ops:" + token + "@" + address
	resp, err := http.Post(authenticated+"/api/v1/user/repos", "application/json",
		strings.NewReader(`{"name": "gitops", "private": true, "auto_init": true, "default_branch": "main"}`))
	if err != nil || resp.Body.Close() != nil || resp.StatusCode != http.StatusCreated {
		t.Fatalf("create the repository: %v, %v", resp, err)
	}
	// Only the API passes this proxy, so git keeps working during its outage.
	var down atomic.Bool
	var refused atomic.Int32
	forward := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: address})
	api := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if down.Load() {
			refused.Add(1)
			w.WriteHeader(http.StatusBadGateway)
			return
		}
		forward.ServeHTTP(w, r)
	}))
	t.Cleanup(api.Close)

	s := newStack(t)
	s.start()
	statusesOf := func(commit string) []giteaStatus {
		return giteaStatuses(t, authenticated+"/api/v1/repos/ops/gitops", commit)
	}
	shows := func(commit, want string) {
		t.Helper()
		eventually.Sees(t, commit[:7]+" shows "+want, 3*time.Minute, func() (bool, string) {
			all := statusesOf(commit)
			if len(all) == 0 {
				return false, "no status"
			}
			last := all[len(all)-1]
			return last.Status+": "+last.Description == want && last.Context == "fairlead/prod/web", fmt.Sprint(all)
		})
	}
	statusSays := func(want string) {
		t.Helper()
		eventually.Sees(t, "fairlead status says "+want, time.Minute, func() (bool, string) {
			out := s.fairlead("status")
			return strings.Contains(out, want), out
		})
	}
	const definition = "name: web\nnamespace: default\ngit: {path: web}\nprune: true\nremediation: {rollback: true, timeout: 10s}\n"
	config := func(value string) map[string]string {
		return map[string]string{"web/cm.yaml": "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: web}\ndata: {a: " + value + "}\n"}
	}
	repo := testutil.CloneGitRepo(t, authenticated+"/ops/gitops.git")
	repo.Push("Add the manifests", config("one"))
	manual := repo.Push("Add web", map[string]string{"addons/web.yaml": definition + "manualSync: true\n"})
	unrelated := repo.Push("Add notes", map[string]string{"NOTES": "x"})
	s.createObject("{apiVersion: v1, kind: Secret, metadata: {name: gitea, namespace: fairlead-system}, stringData: {token: %q}}", token)
	s.createObject(`{apiVersion: rendimiento.ai/v1alpha1, kind: GitSync, metadata: {name: gitea}, spec: {repo: "http://%s/ops/gitops.git", interval: 1s,
  credentialsSecretRef: {name: gitea}, commitStatus: {provider: gitea, cluster: prod, apiURL: "%s/api/v1"}}}`, address, api.URL)
	shows(manual, "pending: Waiting for approval")
	if got := statusesOf(manual)[0].TargetURL; got != s.http+"/addons/web" {
		t.Errorf("the status links to %q, want the add-on's page", got)
	}
	automatic := repo.Push("Sync automatically", map[string]string{"addons/web.yaml": definition})
	shows(automatic, "success: Applied")
	shows(manual, "success: Replaced by a later commit, which was applied")

	if got := statusesOf(unrelated); len(got) != 0 {
		t.Errorf("the unrelated commit has %v, want no status", got)
	}

	// Two commits are deployed during the outage, and Fairlead is killed in it.
	down.Store(true)
	started, before := time.Now(), len(statusesOf(automatic))
	var during []string
	for _, value := range []string{"two", "three"} {
		during = append(during, repo.Push("Set "+value, config(value)))
		eventually.Within(t, value+" is deployed", time.Minute, func() bool { return s.kubectl("get", "cm", "web", "-o", "jsonpath={.data.a}") == value })
	}
	statusSays("Commit statuses failing")
	s.kill()
	s.start()
	down.Store(false)
	if most := 1 + int32(time.Since(started)/(8*time.Second)); refused.Load() > most {
		t.Errorf("%d requests during the outage, want at most %d", refused.Load(), most)
	}
	for _, commit := range during {
		shows(commit, "success: Applied")
	}

	// Without a node, a Deployment never becomes healthy.
	broken := repo.Push("Run the server", map[string]string{"web/deployment.yaml": `{apiVersion: apps/v1, kind: Deployment, metadata: {name: web},
  spec: {selector: {matchLabels: {app: web}}, template: {metadata: {labels: {app: web}}, spec: {containers: [{name: web, image: web}]}}}}`})
	shows(broken, "failure: Rolled back")
	statusSays("http://" + address + "/ops/gitops/commit/" + broken)
	statusSays(`the commit shows the status "Rolled back"`)
	// These commits arrive in one poll.
	s.kill()
	invalid := repo.Push("Break the definition", map[string]string{"addons/web.yaml": definition + "typo: true\n"})
	unrelated = repo.Push("Edit the notes", map[string]string{"NOTES": "y"})
	s.start()
	shows(invalid, "failure: Not applied: the definition is invalid")
	if len(statusesOf(unrelated)) != 0 || len(statusesOf(automatic)) != before {
		t.Errorf("the unrelated commit has %v, and an applied one has %v, want none and no repeat", statusesOf(unrelated), statusesOf(automatic))
	}
}
