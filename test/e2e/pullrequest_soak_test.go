//go:build soak

package e2e

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/internal/pkg/testutil"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

const protectedRepo = "/repos/ops/gitops"

// protectedStack is a stack whose GitSync reads a protected branch in Gitea.
type protectedStack struct {
	*stack
	b *browser
	// gitea is the server's URL, with the owner's token.
	gitea string
}

type pullRequest struct {
	Number int
	Title  string
	Body   string
	URL    string `json:"html_url"`
}

func TestSoakPullRequests(t *testing.T) {
	t.Parallel()

	address, token, readToken := startGiteaWithReader(t)
	s := protectedStack{stack: newStack(t), gitea: "http://ops:" + token + "@" + address}

	s.host("POST", "/user/repos", `{"name": "gitops", "private": true, "auto_init": true, "default_branch": "main"}`)
	testutil.CloneGitRepo(t, s.gitea+"/ops/gitops.git").Push("Add a chart", map[string]string{
		"addons/README.md":          "x",
		"web/Chart.yaml":            "{apiVersion: v2, name: web, version: 1.0.0}",
		"web/templates/cm.yaml":     "apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: {{.Release.Name}}\ndata:\n  word: {{.Values.word}}\n",
		"web/templates/secret.yaml": "apiVersion: v1\nkind: Secret\nmetadata:\n  name: {{.Release.Name}}\nstringData:\n  key: canary\n",
	})
	s.host("POST", protectedRepo+"/branch_protections", `{"rule_name": "main", "enable_push": false}`)

	s.start()

	defer func() {
		if t.Failed() {
			t.Log(s.kubectl("get", "gitsync,radd,events", "-A", "-o", "wide"))
		}
	}()

	s.createObject("{apiVersion: v1, kind: Secret, metadata: {name: gitea, namespace: fairlead-system}, stringData: {token: %q}}", token)
	s.createObject(`{apiVersion: rendimiento.ai/v1alpha1, kind: GitSync, metadata: {name: gitea},
  spec: {repo: "http://%s/ops/gitops.git", interval: 3s, credentialsSecretRef: {name: gitea}}}`, address)
	s.b = newBrowser(t)
	s.b.open(s.loginLink(), "main@")

	s.closeUninstall("kept")
	s.lackPermissions("kept", token, readToken)

	for _, style := range []string{"merge", "squash", "rebase"} {
		s.useCommands("cli-"+style, style)

		if style == "squash" || testutil.IsLongRun() {
			s.useConsole("web-"+style, style)
		}
	}
}

func (s protectedStack) useCommands(name, style string) {
	s.exits(3, "/pulls/", "install", name, "--git-sync=gitea", "-f", s.definitionFile(name, "draft"))
	s.exits(3, "/pulls/", "edit", name, "-f", s.definitionFile(name, "one"))
	s.merge(style, "+  word: one")
	s.awaitWord(name, "one")

	s.exits(3, "/pulls/", "edit", name, "-f", s.definitionFile(name, "two"))
	s.exits(4, "paused in this cluster", "suspend", name)
	s.merge(style, "+  word: two")

	// The pause outlasts the git sync that delivers the edit.
	s.kubectl("wait", "radd/"+name, "--for=jsonpath={.status.observedGeneration}=2", "--timeout=1m")
	s.kubectl("wait", "radd/"+name, "--for=jsonpath={.status.phase}=Suspended")
	s.awaitWord(name, "one")
	s.fairlead("addon", "resume", name)
	s.awaitWord(name, "two")

	s.exits(3, "/pulls/", "uninstall", name, "--yes")
	s.merge(style, "delete  ConfigMap")
	s.awaitWord(name, "")
}

func (s protectedStack) useConsole(name, style string) {
	b := s.b

	b.open(s.http + "/catalog/custom-git")

	for field, value := range map[string]string{"name": name, "namespace": "default", "path": "web", "gitSync": "gitea", "values": "word: one"} {
		b.fill(field, value)
	}

	b.click("#commit", "Not applied yet", "/pulls/")
	s.merge(style, "+  word: one")
	b.await("Synced")

	// The second edit starts from the text of the first.
	s.editWord("one", "draft", "/pulls/")
	s.editWord("draft", "two", s.onlyPullRequest().URL)
	b.checkLayout("proposal")
	s.merge(style, "+  word: two")
	s.awaitWord(name, "two")
	s.awaitNoLink()

	b.await("Pause here skips git")
	b.click("#suspend", "could not be committed", "in this cluster only", "Suspended")
	b.click("#pause", "has ended", "Synced")

	b.click("#remove", "Both choices delete the definition")
	b.fill("confirm", name)
	b.click("#uninstall", "Not applied yet", "/pulls/")
	s.merge(style, "delete  ConfigMap")
	s.awaitWord(name, "")
}

func (s protectedStack) closeUninstall(name string) {
	s.exits(3, "/pulls/", "install", name, "--git-sync=gitea", "-f", s.definitionFile(name, "one"))
	s.merge("squash", "+  word: one")
	s.awaitWord(name, "one")

	s.exits(3, "/pulls/", "uninstall", name, "--yes")
	open := s.onlyPullRequest()
	s.b.open(s.http+"/addons/"+name, open.URL)
	s.host("PATCH", fmt.Sprint(protectedRepo, "/pulls/", open.Number), `{"state": "closed"}`)
	s.awaitNoLink()

	s.b.click("#pause", "Suspended")
	s.fairlead("addon", "resume", name, "--local")
	s.b.await("Synced")
	s.fairlead("addon", "suspend", name, "--local")
	s.b.await("Suspended")
	s.b.click("#pause", "Synced")
}

func (s protectedStack) lackPermissions(name, token, readToken string) {
	use := func(token string) {
		s.kubectl("-n", "fairlead-system", "patch", "secret", "gitea", "-p", fmt.Sprintf(`{"stringData": {"token": "", "username": "ops", "password": %q}}`, token))
	}

	use(readToken)
	s.exits(1, "no write access", "uninstall", name, "--yes")
	s.editWord("one", "typed", "no write access", "write:repository")

	// Gitea has one scope for both, so only the repository can allow pushes without pull requests.
	use(token)
	s.host("PATCH", protectedRepo, `{"has_pull_requests": false}`)
	s.b.click("#review")
	s.b.click("#commit", "access to pull requests")

	s.host("PATCH", protectedRepo, `{"has_pull_requests": true}`)
	s.b.click("#review")
	s.b.click("#commit", "/pulls/")
	s.merge("merge", "+  word: typed")
	s.awaitWord(name, "typed")
}

func (s protectedStack) editWord(from, to string, want ...string) {
	s.t.Helper()
	s.b.click("#edit")
	s.b.fill("yaml", strings.Replace(s.b.value("yaml"), "word: "+from, "word: "+to, 1))
	s.b.click("#review", "Review your changes")
	s.b.click("#commit", want...)
}

func (s protectedStack) awaitNoLink() {
	s.t.Helper()
	eventually.Within(s.t, "the page links no pull request", time.Minute, func() bool { return !strings.Contains(s.b.text(), "/pulls/") })
}

// awaitWord waits for a value in the add-on's ConfigMap, or for its deletion if want is empty.
func (s protectedStack) awaitWord(name, want string) {
	s.t.Helper()
	eventually.Sees(s.t, name+" has the word "+want, time.Minute, func() (bool, string) {
		var got corev1.ConfigMap

		err := s.client().Get(s.t.Context(), client.ObjectKey{Namespace: "default", Name: name}, &got)

		return client.IgnoreNotFound(err) == nil && got.Data["word"] == want, fmt.Sprint(got.Data, err)
	})
}

func (s protectedStack) definitionFile(name, word string) string {
	file := filepath.Join(s.t.TempDir(), "definition.yaml")
	if err := os.WriteFile(file, fmt.Appendf(nil, "name: %s\nnamespace: default\ngit: {path: web}\nvalues: {word: %s}\n", name, word), 0o600); err != nil {
		s.t.Fatal(err)
	}

	return file
}

func (s protectedStack) exits(status int, want string, args ...string) {
	s.t.Helper()

	out, err := s.tryFairlead(append([]string{"addon"}, args...)...)
	if exit, ok := errors.AsType[*exec.ExitError](err); !ok || exit.ExitCode() != status || !strings.Contains(out, want) {
		s.t.Fatalf("addon %v: %v, want status %d and %q\n%s", args, err, status, want, out)
	}

	s.t.Log(out)
}

// merge checks the description of the open pull request, and merges it with the default message.
func (s protectedStack) merge(style, want string) {
	s.t.Helper()

	open := s.onlyPullRequest()
	if !strings.Contains(open.Body, want) || strings.Contains(open.Body, "canary") {
		s.t.Fatalf("want a description with %q and no secret, got:\n%s", want, open.Body)
	}

	s.host("POST", fmt.Sprint(protectedRepo, "/pulls/", open.Number, "/merge"), fmt.Sprintf(`{"Do": %q}`, style))
}

func (s protectedStack) onlyPullRequest() pullRequest {
	s.t.Helper()

	var open []pullRequest
	if err := json.Unmarshal(s.host("GET", protectedRepo+"/pulls?state=open", ""), &open); err != nil || len(open) != 1 {
		s.t.Fatalf("open pull requests = %v, %v; want one", open, err)
	}

	return open[0]
}

// host calls Gitea's API until it succeeds, because Gitea refuses a merge while it checks for conflicts.
func (s protectedStack) host(method, path, body string) (reply []byte) {
	s.t.Helper()
	eventually.Sees(s.t, method+" "+path, time.Minute, func() (bool, string) {
		req, _ := http.NewRequest(method, s.gitea+"/api/v1"+path, strings.NewReader(body))
		req.Header.Set("Content-Type", "application/json")

		resp, err := http.DefaultClient.Do(req)
		if err != nil {
			return false, err.Error()
		}
		defer func() { _ = resp.Body.Close() }()

		reply, _ = io.ReadAll(resp.Body)

		return resp.StatusCode/100 == 2, string(reply)
	})

	return reply
}
