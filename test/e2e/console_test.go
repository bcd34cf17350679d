//go:build verify

package e2e

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/google/go-cmp/cmp"

	"example.com/fairlead/internal/pkg/testutil"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

// TestConsole visits every page of one stack. Each step builds on the one before.
func TestConsole(t *testing.T) {
	t.Parallel()
	s := newStack(t)
	receivers := s.startWithReceivers()
	b := newBrowser(t)
	repo := testutil.CloneGitRepo(t, s.example("gitops.git"))
	signInToConsole(t, s, b)

	s.createObject(`{apiVersion: crawl.example.com/v1alpha1, kind: ProxyPool, metadata: {name: eu, namespace: default},
  spec: {replicas: 3, template: {spec: {provider: process, attributes: {region: eu}}}}}`)
	s.createObject(`{apiVersion: crawl.example.com/v1alpha1, kind: Proxy, metadata: {name: demo, namespace: default},
  spec: {mode: Managed, provider: process, attributes: {region: us}}}`)
	pushPredecessorDefinitions(t, s, repo)

	manageAddonInConsole(t, s, b, repo)
	manageProxiesInConsole(s, b)
	reviewPushesInConsole(t, s, b, repo)
	reviewActivityInConsole(t, s, b, receivers)
	checkWorkflowLinks(t, s, b)
	editFromTheCommandLine(t, s, repo)
	pollsAddNoHistory(t, s)
	holdChangesInConsole(t, s, b, repo)
}

func (s *stack) loginLink() (link string) {
	eventually.Until(s.t, "the login link is printed", func() bool {
		link = regexp.MustCompile(`http\S+/login\?code=\w+`).FindString(s.out.String())
		return link != ""
	})
	return link
}

func signInToConsole(t *testing.T, s *stack, b *browser) {
	b.open(s.loginLink(), "Nothing needs attention")
	b.click("#logout", "API token")
	b.open(s.loginLink(), "already used")
	b.open(s.http+"/pools", "API token")
	b.checkLayout("login")
	token, err := os.ReadFile(filepath.Join(s.dir, "operator.token"))
	if err != nil {
		t.Fatal(err)
	}
	b.fill("token", string(token))
	b.click("button", "No pools yet")
	b.checkLayout("empty")
}

func manageAddonInConsole(t *testing.T, s *stack, b *browser, repo *testutil.GitRepo) {
	greets := func(want string) {
		t.Helper()
		eventually.Until(t, "the greeting is "+want, func() bool { return s.greeting("greeter") == want })
	}
	b.click(`nav [href="/catalog"]`, "Longhorn", "Greeter")
	b.checkLayout("catalog")
	b.click(`[href="/catalog/greeter"]`, "Service port")
	b.fill("field.greeting", "Good morning")
	b.fill("values", "- oops")
	b.click("#commit", "expected one YAML map")
	b.fill("values", "port: 80 # plain HTTP")
	b.click("#preview", "port: 80 # plain HTTP")
	b.checkLayout("install")
	b.click("#commit", "Committed", "OutOfSync", "4 to create", "Approve and sync")
	b.click("[name=plan]", "Synced", "approved by operator")
	greets("Good morning from greeter")

	b.click("#edit", "addons/greeter.yaml")
	original := b.value("yaml")
	repo.Pull().Push("Name the owner", map[string]string{"addons/greeter.yaml": "# Owner: platform\n" + original})
	b.fill("yaml", strings.NewReplacer("morning", "evening", "80 #", "8080 #").Replace(original))
	b.click("#review", "changed in git while you were editing", "-# Owner: platform")
	b.checkLayout("edit")
	b.fill("yaml", "# Owner: platform\n"+b.value("yaml"))
	b.click("#review", "Review your changes", "+  port: 8080")
	b.fill("yaml", b.value("yaml")+"# unseen\n")
	b.click("#commit", "Nothing is committed yet", "+# unseen")
	b.checkLayout("edit-review")
	b.click("#commit", "Committed")
	b.open(s.http+"/addons/greeter", "-  greeting: Good morning", "+  greeting: Good evening", "Approve and sync")
	b.checkLayout("addon")
	b.click("[name=plan]", "Synced")
	greets("Good evening from greeter")

	b.click("#compare", "Revision 1 to 2", "approved by operator", "-  greeting: Good morning", "+  greeting: Good evening")
	b.checkLayout("compare")
	b.open(s.http+"/addons/greeter", "Synced")
	b.click("#restore-1", "rollback to revision 1", "+  greeting: Good morning", "Approve and roll back")
	b.click("[name=plan]", "Rolled back to revision 1", "Undo the rollback and sync")
	greets("Good morning from greeter")
	b.checkLayout("rolled-back")
	b.click("[name=plan]", "Synced")
	greets("Good evening from greeter")

	b.click("#revisions", "Name the owner")
	b.checkLayout("revisions")
	b.click("[name=commit]", "+  greeting: Good morning", "Approve and sync")
	b.click("[name=plan]", "Synced")
	greets("Good morning from greeter")
	b.click("#suspend", "Suspended", "Resume")
	b.click("#suspend", "Synced")
	s.kubectl("annotate", "radd/greeter", "rendimiento.ai/paused=true")
	b.await("kubectl annotate radd greeter rendimiento.ai/paused-")
	if browse(b, chromedp.Evaluate[bool](`document.querySelector("#suspend") !== null`)) {
		t.Error("a paused add-on offers Suspend")
	}
	s.kubectl("annotate", "radd/greeter", "rendimiento.ai/paused-")
	b.await("Synced")

	b.click("#remove", "Stop managing")
	b.fill("confirm", "yes")
	b.click("#uninstall", "Type greeter to confirm the uninstall")
	b.checkLayout("remove")
	b.fill("confirm", "greeter")
	b.click("#uninstall", "Committed")
	greets("")

	var want []string
	for _, verb := range []string{"install", "update", "roll back", "suspend", "resume", "uninstall"} {
		want = append(want, "addons: "+verb+" greeter (by operator via fairlead)")
	}
	if diff := cmp.Diff(want, strings.Split(repo.Pull().Git("log", "--reverse", "--author=operator", "--format=%s"), "\n")); diff != "" {
		t.Errorf("commits (-want +got):\n%s", diff)
	}
}

func manageProxiesInConsole(s *stack, b *browser) {
	lease, _ := s.acquire(`{"selector": {"region": "us"}, "target": "shop.example", "ttlSeconds": 3600}`)
	b.open(s.http+"/pools", "3 / 3")
	b.checkLayout("pools")
	b.click(".name", "3 Ready", "Provider process")
	b.checkLayout("pool")
	b.open(s.http+"/providers", "process")
	b.checkLayout("providers")
	b.open(s.http+"/proxies", "1–4 of 4")
	b.checkLayout("proxies")
	b.fill("q", "region=us")
	b.click(".filter button", "1–1 of 1")
	b.click(".name", "shop.example", "Workflow")
	b.click("#cooldown", "Cooldown started", "All targets")
	b.checkLayout("proxy")
	if code := s.call(http.MethodPost, "/v1/leases", `{"selector": {"region": "us"}, "target": "news.example"}`, nil); code != http.StatusConflict {
		s.t.Errorf("a lease during the cooldown: status %d", code)
	}
	b.click("button[name=target]", "No cooldowns")
	b.click("#replace", "Replacement requested", "Draining")
	b.open(s.http, "Proxies that are unavailable or cooling down", "demo")
	b.checkLayout("overview")
	s.release(lease)
}

func reviewPushesInConsole(t *testing.T, s *stack, b *browser, repo *testutil.GitRepo) {
	repo.Pull().Push("Add a typo", map[string]string{"addons/garage.yaml": "name: garage\ngit:\n\tpath: garage\n"})
	b.open(s.http+"/addons/umami", "Blocked", "<script>track()</script>")
	b.click("#allow", "Synced")
	b.open(s.http+"/addons", "addons/garage.yaml:3: tab", "longhorn-1.10.2")
	b.checkLayout("addons")
	b.click(`[href="/addons/longhorn"]`, "Secret longhorn-system/backup", "Approve and sync")
	b.checkLayout("addon-new")
	if text := b.text(); strings.Contains(text, "c4nary") || strings.Contains(text, "YzRuYXJ5") {
		t.Errorf("the page shows a secret:\n%s", text)
	}
	// A live update keeps the keyboard focus, and announces a different plan.
	browse(b, chromedp.Evaluate[chromedp.Void](`document.querySelector("#live a").focus()`))
	const file = "addons/longhorn.yaml"
	repo.Push("Enable the check", map[string]string{file: strings.Replace(repo.Pull().Git("show", "HEAD:"+file), "jobEnabled: false", "jobEnabled: true", 1)})
	b.await("The plan changed while this page was open")
	if !browse(b, chromedp.Evaluate[bool](`document.activeElement === document.querySelector("#live a")`)) {
		t.Error("a live update moved the keyboard focus")
	}
	b.click("[name=plan]", "Synced")
	b.open(s.http+"/git", "Skipped addons/garage.yaml")
	b.click("#sync-local", "Sync requested")
	b.checkLayout("git")
}

// holdChangesInConsole freezes the add-ons, and follows two clusters. The stack stands in for both, and the token of
// the second is missing.
func holdChangesInConsole(t *testing.T, s *stack, b *browser, repo *testutil.GitRepo) {
	b.open(s.http+"/addons", "Freeze all add-ons")
	b.fill("reason", "incident 4711: <b>storage</b> is degraded")
	b.click("#start-freeze", "Add-ons are frozen by operator", "<b>storage</b>")
	const file = "addons/longhorn.yaml"
	repo.Push("Disable the check", map[string]string{file: strings.Replace(repo.Pull().Git("show", "HEAD:"+file), "jobEnabled: true", "jobEnabled: false", 1)})
	b.open(s.http+"/addons/longhorn", "Approve and sync")
	b.click("[name=plan]", "Plan approved")
	b.open(s.http+"/addons", "Waiting: Freeze")
	b.checkLayout("frozen")

	s.kubectl("-n", "fairlead-system", "create", "secret", "generic", "staging", "--from-file=token="+filepath.Join(s.dir, "operator.token"))
	s.kubectl("patch", "gitsync/local", "--type=merge", "-p", fmt.Sprintf(`{"spec":{"follow":[
{"name":"staging","url":%[1]q,"tokenSecretRef":{"name":"staging"}},{"name":"canary","url":%[1]q,"tokenSecretRef":{"name":"missing"}}]}}`, s.http))
	b.click(`nav [href="/clusters"]`, "staging", "canary is unreachable", "longhorn-1.10.2")
	b.checkLayout("clusters")
	b.click("#unfreeze", "The freeze has ended")
	if strings.Contains(b.text(), "Add-ons are frozen") {
		t.Error("the banner remains after the freeze")
	}
}
