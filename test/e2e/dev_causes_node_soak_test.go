//go:build soak && node

package e2e

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"example.com/fairlead/internal/pkg/testutil/eventually"
)

// podFaults are the values of the chart faults, each with the words that name it. An add-on has the name of its fault.
var podFaults = []struct{ name, cause string }{
	{"image", "ErrImageNeverPull"},
	{"crash", "exited with code 3"},
	{"memory", "OOMKilled"},
	{"probe", "fails its readiness probe"},
	{"node", "Insufficient cpu"},
}

// TestSoakNodeACauseOutlivesItsRollback breaks five add-ons at once, and reads each view after their pods are gone.
func TestSoakNodeACauseOutlivesItsRollback(t *testing.T) {
	s := newNodeStack(t, 78)
	s.flags = append(s.flags, "--notify=ops")
	s.start()

	slack, batch := receiveBatch(t)
	s.kubectl("-n", "fairlead-system", "create", "secret", "generic", "ops", "--from-literal=url="+slack, "--from-literal=format=slack", "--from-literal=types=rolled-back")

	url, _ := chartRepository(t, "test/e2e/testdata/faults")
	for _, f := range podFaults {
		s.createObject(`{apiVersion: rendimiento.ai/v1alpha1, kind: Addon, metadata: {name: %s}, spec: {namespace: fault-%[1]s, createNamespace: true,
  remediation: {rollback: true, timeout: 50s}, source: {helm: {repo: %q, chart: faults, version: 1.2.3}}}}`, f.name, url)
	}

	for _, f := range podFaults {
		s.kubectl("wait", "--for=condition=Ready", "radd/"+f.name, "--timeout=180s")
	}

	for _, f := range podFaults {
		s.kubectl("patch", "radd", f.name, "--type=merge", fmt.Sprintf(`--patch={"spec":{"values":"fault: %s"}}`, f.name))
	}

	// These two are only Progressing during the wait.
	eventually.Sees(t, "the rows say why they wait", time.Minute, func() (bool, string) {
		list := s.fairlead("addon", "list")

		return hasLine(list, "node ", "to become healthy", "Insufficient cpu") && hasLine(list, "probe ", "to become healthy", "readiness probe"), list
	})

	for _, f := range podFaults {
		s.kubectl("wait", "--for=jsonpath={.status.releases[?(@.number==3)].healthy}=true", "radd/"+f.name, "--timeout=180s")
	}

	eventually.Within(t, "the rollbacks are reported in one message", 3*time.Minute, func() bool { return batch() != "" })

	b := newBrowser(t)
	b.open(s.loginLink(), "Rolled back")

	list := s.fairlead("addon", "list")
	status := s.fairlead("status")
	t.Logf("%s\n%s\n%s", list, status, batch())

	for _, f := range podFaults {
		if !hasLine(list, f.name+" ", "rolled back", f.cause) || !hasLine(status, "  What:", "rolled back", "fault-"+f.name, f.cause) {
			t.Errorf("addon list or status does not say %q", f.cause)
		}

		b.open(s.http+"/addons/"+f.name, "Rolled back to revision 1", f.cause)

		if !hasLine(batch(), "rolled back", f.cause) {
			t.Errorf("the notification does not say %q", f.cause)
		}
	}

	if all := list + status + batch() + s.kubectl("get", "radd", "-o=yaml"); strings.Contains(all, "last-words") {
		t.Errorf("a view quotes the container's log or termination message:\n%s", all)
	}
}

// hasLine reports whether text has a line with the prefix and all of the words.
func hasLine(text, prefix string, words ...string) bool {
	return slices.ContainsFunc(strings.Split(text, "\n"), func(line string) bool {
		return strings.HasPrefix(line, prefix) && !slices.ContainsFunc(words, func(w string) bool { return !strings.Contains(line, w) })
	})
}

// receiveBatch starts a Slack receiver that accepts only a message with one notification for each fault. It answers any
// other with Retry-After, so that the waiting deliveries resume together. batch returns the accepted text, or "".
func receiveBatch(t *testing.T) (url string, batch func() string) {
	var accepted atomic.Value

	accepted.Store("")

	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var message struct{ Text string }
		if json.NewDecoder(r.Body).Decode(&message) == nil && strings.HasPrefix(message.Text, fmt.Sprint(len(podFaults), " notifications")) {
			accepted.Store(message.Text)

			return
		}

		w.Header().Set("Retry-After", "5")
		w.WriteHeader(http.StatusTooManyRequests)
	}))
	t.Cleanup(server.Close)

	return server.URL, func() string { return fmt.Sprint(accepted.Load()) }
}
