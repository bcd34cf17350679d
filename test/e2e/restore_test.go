//go:build verify

package e2e

import (
	"net/http"
	"path/filepath"
	"strings"
	"testing"
)

func TestBackupAndRestoreAsPrinted(t *testing.T) {
	t.Parallel()
	w, old := newSite(t)
	w.wantOutput(old, "fairlead freeze --reason audit && fairlead unfreeze", "not frozen")
	if out := w.runDocumented(old, "fairlead backup"); !strings.Contains(out, "holds secrets") || strings.Contains(out, "warning") {
		t.Errorf("the backup printed %s", out)
	}
	w.wantFailure(old, "fairlead backup fairlead.backup", "pass --force")
	w.wantOutput(old, "FAIRLEAD_TOKEN_FILE=missing fairlead backup partial", "cooldowns: not saved")
	w.wantOutput(old, "fairlead restore --yes fairlead.backup", "No objects were created")
	old.stop()

	s := w.newCluster(t)
	s.start()
	w.wantFailure(s, "head -c -1 fairlead.backup > cut; fairlead restore --yes cut", "truncated or damaged")
	w.wantFailure(s, "fairlead restore fairlead.backup", "pass --take-over")
	w.wantFailure(s, "fairlead restore --yes fairlead.backup", "pass --take-over")
	w.wantFailure(s, "fairlead restore --new-instances fairlead.backup", "pass --yes")
	s.createObject(`{apiVersion: v1, kind: Secret, metadata: {namespace: default, name: gcp-demo-login}, stringData: {password: other}}`)
	w.wantFailure(s, "fairlead restore --yes fairlead.backup", "Secret default/gcp-demo-login differs from the backup in data.password")
	s.kubectl("delete", "secret", "gcp-demo-login")
	if out := s.kubectl("get", "proxies,addons", "-o", "name") + s.kubectl("get", "namespace", "kube-system", "-o", "jsonpath={.metadata.annotations}"); out != "" {
		t.Fatalf("a refused restore wrote %s", out)
	}

	s.kubectl("apply", "-f", filepath.Join(w.dir, "app.json"))
	const dryRun = "fairlead restore --dry-run fairlead.backup"
	w.wantOutput(s, "echo a-stale-token-of-the-old-installation > stale; FAIRLEAD_TOKEN_FILE=stale "+dryRun, "the cooldowns cannot be restored")
	s.kubectl("patch", "-n", "db", "secret/password", "-p", `{"stringData":{"password":"new"}}`)
	w.wantOutput(s, dryRun, "Secret db/password of Addon db differs from the backup in data.password")
	s.kubectl("delete", "-n", "db", "secret/password") // the documented remedy
	if out := w.runDocumented(s, "--dry-run"); !strings.Contains(out, "Restored cooldowns for 1 proxy.") || strings.Contains(out, "warning") {
		t.Errorf("the restore printed %s", out)
	}
	s.kubectl("wait", "-n", "db", "secret/password", "--for=create", "--timeout=2m")
	w.checkRestored(s, w.state)
	w.wantOutput(s, "fairlead activity", "audit")
	if _, body := s.request(http.MethodGet, "/v1/activity?action=import", ""); strings.Contains(string(body), "list replaced") {
		t.Errorf("the timeline has an import that nobody made: %s", body)
	}
	w.restoreAgain(s)
}

// restoreAgain uses the same file after the restored installation has changed.
func (w *site) restoreAgain(s *stack) {
	const restore = "fairlead restore --yes fairlead.backup"
	s.request(http.MethodDelete, "/v1/cooldowns?target=shop.test", "")
	w.wantOutput(s, restore, "skip     the saved cooldowns of 1 proxy")
	s.acquire(bannedRequest)

	s.kubectl("patch", "proxypool/demo", "--type=merge", "-p", `{"spec":{"replicas":4}}`)
	s.kubectl("delete", "proxypool/vendor", "secret/list", "--cascade=foreground")
	w.wantFailure(s, restore, "ProxyPool default/demo differs from the backup in spec.replicas")
	w.wantOutput(s, restore+" --only pool/vendor", "1 Proxy, 1 ProxyPool")
	s.kubectl("wait", "proxypool/vendor", "--for=condition=Ready", "--timeout=2m")

	w.wantOutput(s, "fairlead addon uninstall db --yes", "db")
	s.kubectl("wait", "addon/db", "--for=delete", "--timeout=2m")
	w.wantFailure(s, restore+" --only addon/db", "revert the commit that deleted addons/db.yaml")
}

// wantOutput runs a command that must succeed and print text.
func (w *site) wantOutput(s *stack, script, text string) {
	s.t.Helper()
	if out, err := w.shell(s, script).CombinedOutput(); err != nil || !strings.Contains(string(out), text) {
		s.t.Errorf("%s: %v\n%s\nwant success with %q", script, err, out, text)
	}
}
