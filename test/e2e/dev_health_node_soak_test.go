//go:build soak && node

package e2e

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/testutil/eventually"
	"example.com/fairlead/temporal/wire"
)

// TestSoakNodeFailingPodsNotify upgrades one add-on to a crash loop, and another to a missing image. The first
// is still Syncing when it notifies, because it waits for its rollback.
func TestSoakNodeFailingPodsNotify(t *testing.T) {
	localtest.Alone(t)

	var alerts sync.Map

	receiver := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		var n wire.Notification
		if json.NewDecoder(r.Body).Decode(&n) == nil && n.Type == "addon-unhealthy" && !n.Resolved {
			alerts.Store(n.Cluster+"/"+n.Name, n.Message)
		}
	}))
	defer receiver.Close()

	s := newStack(t)
	s.flags = append(s.flags, "--node", "--node-subnet=79", "--cluster-name=staging", "--notify=ops")
	s.start()
	s.kubectl("-n", "fairlead-system", "create", "secret", "generic", "ops", "--from-literal=url="+receiver.URL, "--from-literal=signingKey=whsec_"+strings.Repeat("A", 32))

	url, _ := chartRepository(t, "test/e2e/testdata/crasher")
	upgrades := map[string]string{"crashes": "crash: true", "missing": "tag: missing"}

	for name := range upgrades {
		s.createObject(`{apiVersion: rendimiento.ai/v1alpha1, kind: Addon, metadata: {name: %s}, spec: {namespace: %[1]s, createNamespace: true, remediation: {rollback: %t},
  source: {helm: {repo: %q, chart: crasher, version: 1.2.3}}}}`, name, name == "crashes", url)
	}

	s.kubectl("wait", "--for=condition=Ready", "radd/crashes", "radd/missing", "--timeout=120s")

	upgraded := time.Now()

	for name, values := range upgrades {
		s.kubectl("patch", "radd", name, "--type=merge", fmt.Sprintf(`--patch={"spec":{"values":%q}}`, values))
	}

	for _, name := range []string{"crashes", "missing"} {
		eventually.Within(t, name+" notifies", 90*time.Second-time.Since(upgraded), func() bool {
			message, notified := alerts.Load("staging/" + name)
			if notified {
				t.Logf("after %s: %s", time.Since(upgraded), message)
			}

			return notified
		})
	}

	eventually.Sees(t, "the CLI names the log", time.Minute, func() (bool, string) {
		out := s.fairlead("addon", "objects", "crashes")
		return strings.Contains(out, "kubectl -n crashes logs web-"), out
	})

	b := newBrowser(t)
	b.open(s.loginLink(), "staging")
	b.open(s.http+"/addons?health=Degraded", "missing")
	b.checkLayout("addons-degraded")
	b.open(s.http+"/addons/crashes", "kubectl -n crashes logs web-")
	b.checkLayout("addon-failing-pod")
	s.stop()
}
