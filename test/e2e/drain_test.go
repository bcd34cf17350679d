//go:build verify

package e2e

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

// replaceLeasedProxy requests the replacement of a leased proxy. The drain must wait for the
// lease, and finish within drainLimit of its release.
func replaceLeasedProxy(t *testing.T, s *stack, drainLimit time.Duration) {
	s.kubectl("apply", "-f", "deploy/examples/proxy-process.yaml")
	s.kubectl("wait", "--for=condition=Ready", "proxy/demo", "--timeout=60s")
	get := func() *crawl.Proxy { return s.proxy("demo") }
	old := get().Status.Current().Incarnation
	replaced := func(p *crawl.Proxy, by string) (bool, string) {
		now := p.Status.Current()
		ok := p.Status.Phase == crawl.PhaseReady && now.Incarnation != old && p.Status.ObservedReplace == by
		return ok, fmt.Sprintf("%+v", p.Status)
	}
	requestReplacement := func(reason string) (value string) {
		t.Helper()
		var accepted struct{ WorkflowID, Replace string }
		if code := s.call(http.MethodPost, "/v1/proxies/default/demo/replace", `{"reason":"`+reason+`"}`, &accepted); code != http.StatusAccepted {
			t.Fatalf("replace answered %d: %+v", code, accepted)
		}
		if want := "proxy/default/demo/" + string(get().UID); accepted.WorkflowID != want {
			t.Errorf("workflow %s, want %s", accepted.WorkflowID, want)
		}
		return accepted.Replace
	}
	lease, _ := s.acquire(`{"ttlSeconds":300}`)

	value := requestReplacement("banned by shop.example")
	// Poll the API, because it may still grant leases until its cache has the new phase.
	eventually.Sees(t, "Draining", time.Minute, func() (bool, string) {
		var p struct{ Phase crawl.Phase }
		code := s.call(http.MethodGet, "/v1/proxies/default/demo", "", &p)
		return p.Phase == crawl.PhaseDraining, fmt.Sprintf("%d %+v", code, p)
	})
	if code := s.call(http.MethodPost, "/v1/leases", `{}`, nil); code != http.StatusConflict {
		t.Errorf("a lease request during the drain returned %d", code)
	}
	if n := get().Status.Current().Incarnation; n != old {
		t.Error("the instance was replaced while leased")
	}
	s.release(lease)
	eventually.Sees(t, "the drain has finished", drainLimit, func() (bool, string) {
		st := get().Status
		return st.Phase != crawl.PhaseDraining, fmt.Sprintf("%+v", st)
	})
	eventually.Sees(t, "the replacement", 3*time.Minute, func() (bool, string) { return replaced(get(), value) })

	old = get().Status.Current().Incarnation
	value = requestReplacement("")
	eventually.Sees(t, "the replacement of an unleased proxy", 3*time.Minute, func() (bool, string) { return replaced(get(), value) })

	// Events are written asynchronously.
	eventually.Sees(t, "kubectl shows Fairlead's Events", time.Minute, func() (bool, string) {
		described := s.kubectl("describe", "proxy", "demo")
		listed := s.kubectl("get", "events", "-o", "wide", "--field-selector=involvedObject.name=demo")
		missing := slices.ContainsFunc([]string{"Created ", "Healthy ", "Draining ", "Replacing "}, func(reason string) bool {
			return !strings.Contains(described, reason) || !strings.Contains(listed, reason)
		})
		return !missing && strings.Contains(described, " fairlead ") && strings.Contains(listed, "proxy/demo"), described + listed
	})
}
