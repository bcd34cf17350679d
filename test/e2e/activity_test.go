//go:build verify

package e2e

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"example.com/fairlead/internal/pkg/testutil/eventually"
)

// receivers records the notifications sent to two test endpoints: a signed JSON webhook and a Slack webhook.
type receivers struct {
	mu sync.Mutex
	// down makes every request fail.
	down   bool
	bodies []string
}

// startWithReceivers starts the stack with notifications enabled, and returns their receivers.
func (s *stack) startWithReceivers() *receivers {
	r := &receivers{}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		body, _ := io.ReadAll(req.Body)
		mac := hmac.New(sha256.New, []byte("c4nary-key"))
		_, _ = fmt.Fprintf(mac, "%s.%s.%s", req.Header.Get("Webhook-Id"), req.Header.Get("Webhook-Timestamp"), body)
		if req.URL.Path == "/c4nary/json" && req.Header.Get("Webhook-Signature") != "v1,"+base64.StdEncoding.EncodeToString(mac.Sum(nil)) {
			s.t.Errorf("wrong signature for %s", body)
		}
		r.mu.Lock()
		defer r.mu.Unlock()
		if r.down {
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		r.bodies = append(r.bodies, string(body))
	}))
	s.t.Cleanup(server.Close)
	s.flags = append(s.flags, "--notify=json,slack")
	s.start()
	for _, format := range []string{"json", "slack"} {
		s.kubectl("-n", "fairlead-system", "create", "secret", "generic", format,
			"--from-literal=url="+server.URL+"/c4nary/"+format, "--from-literal=format="+format, "--from-literal=signingKey=c4nary-key")
	}
	return r
}

// await returns the bodies that contain text, once there are at least count.
func (r *receivers) await(t *testing.T, count int, text string) (found []string) {
	t.Helper()
	eventually.Sees(t, "a notification contains "+text, 2*time.Minute, func() (bool, string) {
		r.mu.Lock()
		defer r.mu.Unlock()
		found = slices.DeleteFunc(slices.Clone(r.bodies), func(body string) bool { return !strings.Contains(body, text) })
		return len(found) >= count, strings.Join(r.bodies, "\n")
	})
	return found
}

// reviewActivityInConsole checks that the timeline shows the earlier steps of TestConsole.
func reviewActivityInConsole(t *testing.T, s *stack, b *browser, r *receivers) {
	r.await(t, 1, `"type":"git-sync-failing","resolved":false`)
	r.await(t, 1, "*Git sync failing*: GitSync `local`")

	b.open(s.http+"/addons/longhorn", "Enable the check")
	if text := b.text(); strings.Contains(text, "garage.yaml") {
		t.Errorf("longhorn's page shows another add-on's git error:\n%s", text)
	}
	b.click(`#inventory [href*="/Secret/backup"]`, "Live YAML", "<secret>")
	if text := b.text(); strings.Contains(text, "c4nary") || strings.Contains(text, "YzRuYXJ5") {
		t.Errorf("the page shows a secret:\n%s", text)
	}
	b.click(`nav [href="/activity"]`, `"Git sync failing" was delivered to slack`)
	b.checkLayout("activity")

	for args, want := range map[string][]string{
		"activity greeter --action removal":            {"Addon greeter", "operator", "uninstall requested"},
		"activity greeter --action approval":           {"operator", "approved plan"},
		"activity greeter --action rollback":           {"Succeeded", "rollback to revision 1"},
		"activity greeter --search install":            {"addons: install greeter"},
		"activity --kind proxy --who operat":           {"replacement", "Proxy default/demo"},
		"addon history longhorn":                       {"Enable the check"},
		"addon objects longhorn":                       {"secret/backup", "Healthy"},
		"addon objects longhorn secret/backup -o yaml": {"kind: Secret", "<secret>"},
	} {
		if got := s.fairlead(strings.Fields(args)...); slices.ContainsFunc(want, func(w string) bool { return !strings.Contains(got, w) }) {
			t.Errorf("fairlead %s: want %q in:\n%s", args, want, got)
		}
	}
}
