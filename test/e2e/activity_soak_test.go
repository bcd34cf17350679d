//go:build soak

package e2e

import (
	"strings"
	"testing"
	"time"

	"example.com/fairlead/internal/pkg/testutil/eventually"
)

func TestSoakActivityAndNotificationsSurviveADeadReceiverAndARestart(t *testing.T) {
	t.Parallel()

	s := newStack(t)
	r := s.startWithReceivers()
	setDown := func(down bool) {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.down = down
	}
	shows := func(want string, args ...string) {
		t.Helper()
		eventually.Sees(t, "the timeline shows "+want, 2*time.Minute, func() (bool, string) {
			out := s.fairlead(append([]string{"activity"}, args...)...)
			if strings.Contains(out, "c4nary") {
				t.Fatalf("the timeline shows a receiver's URL:\n%s", out)
			}
			return strings.Contains(out, want), out
		})
	}

	setDown(true)
	url, _ := chartRepository(t, "test/e2e/testdata/crasher")
	s.createObject(`{apiVersion: rendimiento.ai/v1alpha1, kind: Addon, metadata: {name: web}, spec: {namespace: web, createNamespace: true,
  manualSync: true, source: {helm: {repo: %q, chart: crasher, version: 1.2.3}}}}`, url)
	shows(`"Approval needed" was not delivered to json: the receiver answered 503`)
	s.fairlead("addon", "sync", "web", "--wait-for-writes")
	s.kubectl("-n", "web", "delete", "deployment", "web")
	s.kubectl("patch", "radd", "web", "--type=merge", `--patch={"spec":{"manualSync":false}}`)
	shows("Addon web", "--action=heal")
	shows("operator", "--action=approval")

	s.kill()
	s.start()
	setDown(false)
	r.await(t, 1, `"type":"approval-needed","resolved":true`)
	sent := r.await(t, 2, `"type":"approval-needed"`)
	if !strings.Contains(sent[0], `"resolved":false`) || !strings.Contains(sent[0], s.http+"/addons/web#changes") {
		t.Errorf("the first notification is %s", sent[0])
	}
	for n, body := range sent {
		if n > 0 && body == sent[n-1] {
			t.Errorf("sent twice: %s", body)
		}
	}

	s.kubectl("delete", "radd", "web")
	shows("Kubernetes API", "web", "--action=removal")
	s.stop()
	s.start()
	for _, action := range []string{"approval", "sync", "heal", "removal"} {
		shows("Addon web", "--action="+action)
	}
	t.Log(strings.Join(r.await(t, 2, ""), "\n"), "\n", s.fairlead("activity"))
}
