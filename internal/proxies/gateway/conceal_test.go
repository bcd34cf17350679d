package gateway

import (
	"fmt"
	"io"
	"net/http"
	"testing"

	"example.com/fairlead/api/client"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/temporal/wire"
)

// addRevealing adds a proxy that the prober has caught forwarding its client's address. It responds with its name.
func (w *testEnv) addRevealing(name string, edits ...func(*crawl.Proxy)) {
	address := w.serve(func(rw http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(rw, name) })
	reveals := func(p *crawl.Proxy) { p.Status.Condition(crawl.ConditionHealthy).Reason = wire.ReasonLeaksClient }

	w.add(name, address, 10, append(edits, reveals)...)
}

func TestRevealingProxyCarriesOnlyTunnels(t *testing.T) {
	w := newTestEnv(t)
	w.addRevealing("a")
	w.stub("b", 10)
	w.stub("c", 10)

	_, header := w.do(anyProxy, http.MethodConnect, "shop.example:443", "\r\n")
	equal(t, "proxy of the tunnel", header.Get(headerProxy), "ns/a")

	w.expect(anyProxy, shop, "b", "c", "b", "c", "b", "c")
}

func TestRevealingProxyIsNotUsedWhileTheOthersAreBusy(t *testing.T) {
	w := newTestEnv(t)
	w.addRevealing("a")
	w.stub("b", 1)

	// Another client holds the only lease on b.
	must(w.api.Acquire(t.Context(), client.Request{Selector: map[string]string{"name": "b"}}))

	w.expectAfterWait(anyProxy, shop, "503 no_match")
}

func TestRevealingProxyGetsNoRetry(t *testing.T) {
	w := newTestEnv(t)
	w.addRevealing("a")
	w.add("b", serve(t, func(rw http.ResponseWriter, _ *http.Request) { rw.WriteHeader(http.StatusForbidden) }).URL, 10)

	w.expect(anyProxy, shop, "403", "403")
}

func TestPlainHTTPIsRefusedIfOnlyARevealingProxyIsLeft(t *testing.T) {
	const cause = "proxy ns/a reveals your address (LeaksClientAddress), so it carries no plain HTTP\n"

	for login, want := range map[string]string{
		anyProxy:                  "no proxy is available: of 1 that match, 1 are unhealthy, 0 draining, 0 at capacity, 0 in cooldown, 0 unusable; retry later; " + cause,
		"session=s:crawler-token": "no proxy is available: of 1 that match, 1 are unhealthy, 0 draining, 0 at capacity, 0 in cooldown, 0 unusable; retry later; " + cause,
		"name=a:crawler-token":    "no proxy is available; " + cause,
	} {
		t.Run(login, func(t *testing.T) {
			inVirtualTime(t, "", func(t *testing.T, s *virtualSite) {
				s.addRevealing("a")
				s.add("b", "http://127.0.0.1:1", 10, func(p *crawl.Proxy) { p.Status.Conditions = nil })

				// The tunnel leaves an idle slot, and binds the session.
				_, header := s.do(login, http.MethodConnect, "shop.example:443", "\r\n")
				equal(t, "proxy of the tunnel", header.Get(headerProxy), "ns/a")

				response, _ := s.send(login, http.MethodGet, shop, "\r\n")
				equal(t, "status", response.StatusCode, http.StatusServiceUnavailable)
				equal(t, "body", string(must(io.ReadAll(response.Body))), "fairlead gateway: "+want)
			})
		})
	}
}

func TestDirectLeaseSaysThatItsProxyLeaks(t *testing.T) {
	w := newTestEnv(t)
	w.addRevealing("a")
	w.stub("b", 10)

	for name, want := range map[string]bool{"a": true, "b": false} {
		lease := must(w.api.Acquire(t.Context(), client.Request{Selector: map[string]string{"name": name}}))
		lease.Detach()

		equal(t, "leaksClientAddress of "+name, lease.Proxy().LeaksClientAddress, want)
	}
}

func TestSessionLeavesARevealingProxyForPlainHTTP(t *testing.T) {
	const login = "session=cart:crawler-token"

	w := newTestEnv(t)
	w.addRevealing("a")
	w.stub("b", 10)

	_, header := w.do(login, http.MethodConnect, "shop.example:443", "\r\n")
	equal(t, "proxy of the tunnel", header.Get(headerProxy), "ns/a")

	header = w.expect(login, shop, "b")
	equal(t, "reason for the move", header.Get(headerMoved), client.MovedUnhealthy)

	for i := range 4 {
		header = w.expect(fmt.Sprintf("session=new-%d:crawler-token", i), shop, "b")
		equal(t, "reason for a new session's move", header.Get(headerMoved), "")
	}
}

func TestPoolOfRevealingProxiesIsSkippedForPlainHTTP(t *testing.T) {
	w := newTestEnv(t)
	w.addRevealing("a", func(p *crawl.Proxy) { p.Spec.Attributes["pool"] = "free" })
	w.stub("b", 10)

	w.expect("pool=free>test:crawler-token", shop, "b", "b")
}
