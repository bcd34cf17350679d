//go:build soak && node

package e2e

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"example.com/fairlead/internal/pkg/testutil/eventually"
	"example.com/fairlead/temporal/wire"
)

// notifyOfFailingPods upgrades one add-on to a crash loop, and another to a missing image. The first
// is still Syncing when it notifies, because it waits for its rollback.
func notifyOfFailingPods(t *testing.T, s *stack, b *browser) {
	var alerts sync.Map

	receiver := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		var n wire.Notification
		if json.NewDecoder(r.Body).Decode(&n) == nil && n.Type == "addon-unhealthy" && !n.Resolved {
			alerts.Store(n.Cluster+"/"+n.Name, n.Message)
		}
	}))
	t.Cleanup(receiver.Close)

	s.kubectl("-n", "fairlead-system", "create", "secret", "generic", "ops", "--from-literal=url="+receiver.URL, "--from-literal=signingKey=whsec_"+strings.Repeat("A", 32))

	url, _ := chartRepository(t, "test/e2e/testdata/crasher")
	upgrades := map[string]string{"crashes": "crash: true", "missing": "tag: missing"}

	for _, name := range slices.Sorted(maps.Keys(upgrades)) {
		s.createObject(`{apiVersion: rendimiento.ai/v1alpha1, kind: Addon, metadata: {name: %s}, spec: {namespace: %[1]s, createNamespace: true, remediation: {rollback: %t},
  source: {helm: {repo: %q, chart: crasher, version: 1.2.3}}}}`, name, name == "crashes", url)
	}

	s.kubectl("wait", "--for=condition=Ready", "radd/crashes", "radd/missing", "--timeout=120s")

	upgraded := time.Now()

	for _, name := range slices.Sorted(maps.Keys(upgrades)) {
		values := upgrades[name]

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

	b.open(s.http+"/addons?health=Degraded", "missing")
	b.checkLayout("addons-degraded")
	b.open(s.http+"/addons/crashes", "kubectl -n crashes logs web-")
	b.checkLayout("addon-failing-pod")
}
