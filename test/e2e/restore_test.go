package e2e

import (
	"path/filepath"
	"strings"
	"testing"
)

func TestBackupAndRestoreAsPrinted(t *testing.T) {
	t.Parallel()
	w, old := newSite(t)
	if out := w.asPrinted(old, "fairlead backup"); !strings.Contains(out, "holds secrets") || strings.Contains(out, "warning") {
		t.Errorf("the backup printed %s", out)
	}
	w.refuses(old, "fairlead backup fairlead.backup", "pass --force")
	old.stop()

	s := w.newCluster(t)
	s.start()
	w.refuses(s, "head -c -1 fairlead.backup > cut; fairlead restore --yes cut", "truncated or damaged")
	w.refuses(s, "fairlead restore fairlead.backup", "pass --yes")
	s.createObject(`{apiVersion: v1, kind: Secret, metadata: {namespace: default, name: gcp-demo-login}, stringData: {password: other}}`)
	w.refuses(s, "fairlead restore --yes fairlead.backup", "Secret default/gcp-demo-login differs")
	s.kubectl("delete", "secret", "gcp-demo-login")
	if out := s.kubectl("get", "proxies,addons", "-o", "name") + s.kubectl("get", "namespace", "kube-system", "-o", "jsonpath={.metadata.annotations}"); out != "" {
		t.Fatalf("a refused restore wrote %s", out)
	}

	s.kubectl("apply", "-f", filepath.Join(w.dir, "app.json"))
	w.asPrinted(s, "--dry-run")
	w.checkRestored(s)
}
