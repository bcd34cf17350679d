//go:build soak

package e2e

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/ports"
	"example.com/fairlead/internal/pkg/testutil"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

const giteaConfig = `WORK_PATH = %[1]s
I_AM_BEING_UNSAFE_RUNNING_AS_ROOT = %[3]t
[server]
HTTP_ADDR = 127.0.0.1
HTTP_PORT = %[2]d
ROOT_URL = http://127.0.0.1:%[2]d/
DISABLE_SSH = true
OFFLINE_MODE = true
[database]
DB_TYPE = sqlite3
[security]
INSTALL_LOCK = true
[webhook]
ALLOWED_HOST_LIST = loopback
[cron.update_checker]
ENABLED = false
[log]
LEVEL = error
`

// startGitea returns the address of a Gitea server and a token of its user "ops".
func startGitea(t *testing.T) (address, token string) {
	address, token, _ = startGiteaWithReader(t)
	return address, token
}

// startGiteaWithReader also returns a token that may only read.
func startGiteaWithReader(t *testing.T) (address, token, readToken string) {
	free, err := ports.Reserve(1)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(free.Release)
	dir := t.TempDir()
	config := filepath.Join(dir, "app.ini")
	if err := os.WriteFile(config, fmt.Appendf(nil, giteaConfig, dir, free.Ports[0], os.Geteuid() == 0), 0o600); err != nil {
		t.Fatal(err)
	}
	gitea := func(args string) *exec.Cmd {
		cmd := exec.CommandContext(t.Context(), localtest.Program(t, "gitea"), append([]string{"--config", config}, strings.Fields(args)...)...)
		cmd.Env = append(os.Environ(), "HOME="+dir)
		return cmd
	}
	for _, args := range []string{
		"migrate",
		"admin user create --username ops --random-password --email ops@example.com --must-change-password=false",
		"admin user generate-access-token --username ops --token-name read --scopes read:repository --raw",
		"admin user generate-access-token --username ops --scopes all --raw",
	} {
		out, err := gitea(args).CombinedOutput()
		if err != nil {
			t.Fatalf("gitea %s: %v\n%s", args, err, out)
		}

		readToken = token
		token = regexp.MustCompile(`[0-9a-f]{40}`).FindString(string(out))
	}
	web := gitea("web")
	web.Stdout, web.Stderr = t.Output(), t.Output()
	if err := web.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = web.Wait() })
	address = fmt.Sprintf("127.0.0.1:%d", free.Ports[0])
	eventually.Until(t, "Gitea serves", func() bool {
		resp, err := http.Get("http://" + address + "/api/healthz")
		return err == nil && resp.Body.Close() == nil && resp.StatusCode == http.StatusOK
	})

	return address, token, readToken
}

func TestSoakGitea(t *testing.T) {
	t.Parallel()

	address, token := startGitea(t)
	authenticated := "http://ops:" + token + "@" + address
	post := func(path, body string) {
		t.Helper()
		resp, err := http.Post(authenticated+"/api/v1"+path, "application/json", strings.NewReader(body))
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = resp.Body.Close() }()
		if text, _ := io.ReadAll(resp.Body); resp.StatusCode != http.StatusCreated {
			t.Fatalf("POST %s: %s %s", path, resp.Status, text)
		}
	}
	post("/user/repos", `{"name": "gitops", "private": true, "auto_init": true, "default_branch": "main"}`)
	s := newStack(t)
	s.start()
	post("/repos/ops/gitops/hooks", `{"type": "gitea", "active": true, "events": ["push"],
		"config": {"url": "`+s.http+`/v1/webhooks/gitea", "content_type": "json", "secret": "s3cret"}}`)
	repo := testutil.CloneGitRepo(t, authenticated+"/ops/gitops.git")
	first := repo.Push("Add the folder", map[string]string{"addons/README.md": "x"})
	for name, value := range map[string]string{"gitea": token, "webhook": "s3cret"} {
		s.createObject("{apiVersion: v1, kind: Secret, metadata: {name: %s, namespace: fairlead-system}, stringData: {token: %q}}", name, value)
	}
	// With this interval, only the webhook can deliver a push in time.
	s.createObject(`{apiVersion: rendimiento.ai/v1alpha1, kind: GitSync, metadata: {name: gitea},
  spec: {repo: "http://%s/ops/gitops.git", interval: 24h, credentialsSecretRef: {name: gitea}, webhookSecretRef: {name: webhook}}}`, address)
	b := newBrowser(t)
	b.open(s.loginLink(), "main@"+first[:7])

	pushed := repo.Push("Add web", map[string]string{
		"addons/web.yaml": "name: web # the site\nnamespace: default\ngit: {path: web}\n",
		"web/cm.yaml":     "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: web}\n",
	})
	b.open(s.http+"/addons/web", "Synced", pushed[:7])
	b.click("#suspend", "Committed", "Suspended")
	if got := repo.Pull().Git("show", "--format=%an", "--numstat"); got != "operator\n\n1\t0\taddons/web.yaml" {
		t.Errorf("the console committed %q", got)
	}
	post("/repos/ops/gitops/branch_protections", `{"rule_name": "main"}`)
	b.click("#suspend", "Not applied yet", "/pulls/1")
	b.open(s.http+"/addons/web/revisions", "Add web", "suspend web")
	b.open(s.http+"/git", "Workflow")
	b.click(`a[href^="/workflow"]`, "gitsync/gitea/", "fairlead-gitsync")
	workflowFollowsGitSync(t, s)
}

// workflowFollowsGitSync checks that a GitSync's workflow is restarted after it is terminated, and completes
// when the GitSync is deleted.
func workflowFollowsGitSync(t *testing.T, s *stack) {
	temporal := s.temporal()
	id := "gitsync/gitea/" + s.kubectl("get", "gitsync", "gitea", "-o", "jsonpath={.metadata.uid}")
	becomes := func(status string) {
		eventually.Within(t, "the workflow is "+status, 2*time.Minute, func() bool {
			run, err := temporal.DescribeWorkflow(t.Context(), id, "")
			return err == nil && run.RawResponse.GetWorkflowExecutionInfo().GetStatus().String() == status
		})
	}
	if err := temporal.TerminateWorkflow(t.Context(), id, "", "test"); err != nil {
		t.Fatal(err)
	}
	becomes("Running")
	s.kubectl("delete", "gitsync", "gitea")
	becomes("Completed")
	s.kubectl("get", "radd", "web")
}
