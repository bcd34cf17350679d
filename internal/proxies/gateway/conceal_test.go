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
	server := serve(w.t, func(rw http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(rw, name) })
	reveals := func(p *crawl.Proxy) { p.Status.Condition(crawl.ConditionHealthy).Reason = wire.ReasonLeaksClient }

	w.add(name, server.URL, 10, append(edits, reveals)...)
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

func TestRevealingProxyServesIfNoOtherCan(t *testing.T) {
	w := newTestEnv(t)
	w.addRevealing("a")
	w.stub("b", 10)

	w.expect("name=a:crawler-token", "http://other.example/", "a")

	header := w.expect(anyProxy, shop, "b")
	check(w.api.Report(t.Context(), header.Get(headerLease), client.Report{Result: client.Banned}))
	w.expect(anyProxy, shop, "a", "a")
	equal(t, "cooldowns", w.cooldowns("b"), []string{"b shop.example banned"})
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
