package gateway

import (
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"example.com/fairlead/internal/pkg/testutil/eventually"
)

func TestBadTargetAffectsNoProxyOrSession(t *testing.T) {
	for name, refusal := range map[string]string{"close": "", "407": page(407, ""), "502": page(502, "")} {
		t.Run(name, func(t *testing.T) {
			w := newTestEnv(t)
			for _, name := range []string{"a", "b"} {
				w.add(name, serveRaw(t, func(r rawRequest) string {
					if !strings.HasPrefix(r.head, "CONNECT bad.test") {
						return page(200, name)
					}
					_, _ = io.WriteString(r.conn, refusal)
					_ = r.conn.Close()
					return ""
				}), 10)
			}
			const cart = "session=cart:crawler-token"
			w.expect(cart, shop, "a")
			for _, login := range []string{anyProxy, cart, anyProxy} {
				got, _ := w.do(login, http.MethodConnect, "bad.test:443", "\r\n")
				equal(t, "bad tunnel", got, "502 upstream_failed")
			}
			w.expect("name=a:crawler-token", shop, "a")
			w.expect("name=b:crawler-token", shop, "b")
			w.expect(cart, "http://bad.test/", "a")
		})
	}
}

func TestUnresolvableProxyIsNotBlamed(t *testing.T) {
	w := newTestEnv(t)
	w.add("a", "http://bad..name:1", 10) // the resolver rejects it without a query
	w.expect(anyProxy, shop, "502 upstream_failed", "502 upstream_failed")
}

func TestHungProxyIsSkipped(t *testing.T) {
	for _, method := range []string{http.MethodGet, http.MethodConnect} {
		t.Run(method, func(t *testing.T) {
			inBubble(t, func(t *testing.T) {
				w := newVirtualEnv(t, "", func(o *Options) { o.IdleTimeout = 12 * time.Second })
				w.add("a", w.serveRaw(always("")), 10)
				w.stub("b", 10)

				target := map[string]string{http.MethodGet: shop, http.MethodConnect: "shop.example:443"}[method]
				for _, moved := range []string{"unhealthy", ""} {
					_, header := w.do("session=cart:crawler-token", method, target, "\r\n")
					equal(t, "proxy and move", []string{header.Get(headerProxy), header.Get(headerMoved), header.Get(headerError)}, []string{"ns/b", moved, ""})
				}
				w.awaitLeases(0)
			})
		})
	}
}

func TestSlowResponseSurvivesItsHedge(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		w := newVirtualEnv(t, "", func(o *Options) { o.IdleTimeout = 15 * time.Second })
		hedged := make(chan struct{})
		w.add("a", w.serveRaw(func(rawRequest) string { <-hedged; return page(200, "a") }), 10)
		w.add("b", w.serveRaw(func(rawRequest) string { close(hedged); return "" }), 10)
		equal(t, "moved", w.expect("session=cart:crawler-token", shop, "a").Get(headerMoved), "")
	})
}

func TestVendorHeadersAndReasonsPass(t *testing.T) {
	w := newTestEnv(t)
	w.add("a", serveRaw(t, func(r rawRequest) string {
		if !strings.Contains(r.head, "\r\nX-Vendor-Country: de\r\n") {
			return "HTTP/1.1 402 Traffic limit reached\r\nX-Vendor-Error: plan used up\r\n\r\ntop up your account"
		}
		return "HTTP/1.1 200 OK\r\nX-Vendor-Exit: 192.0.2.1\r\n\r\n"
	}), 10)
	_, header := w.do(anyProxy, http.MethodConnect, "shop.example:443", "X-Vendor-Country: de\r\n\r\n")
	equal(t, "exit", header.Get("X-Vendor-Exit"), "192.0.2.1")
	resp, _ := w.send(anyProxy, http.MethodConnect, "shop.example:443", "\r\n")
	equal(t, "refusal", []string{resp.Status, resp.Header.Get("X-Vendor-Error"), string(must(io.ReadAll(resp.Body)))}, []string{
		"502 Bad Gateway (proxy: 402 Traffic limit reached)", "plan used up",
		"fairlead gateway: proxy ns/a: CONNECT returned HTTP 402 Traffic limit reached (the vendor's plan may be used up, or may not include this site): top up your account\n",
	})
}

func TestPlain403IsRetriedAndBansItsProxy(t *testing.T) {
	w := newTestEnv(t)
	w.add("a", serve(t, func(rw http.ResponseWriter, _ *http.Request) { rw.WriteHeader(http.StatusForbidden) }).URL, 10)
	w.stub("b", 10)
	w.expectUntilCooldown(shop, "b", "a")
	equal(t, "cooldowns", w.cooldowns("a", "b"), []string{"a shop.example banned"})
}

func TestBrokenResponseCountsAgainstItsProxyButAHangUpDoesNot(t *testing.T) {
	w := newTestEnv(t, func(o *Options) { o.Statistics = true })
	w.add("a", serveRaw(t, always("HTTP/1.1 200 OK\r\nConnection: close\r\nTransfer-Encoding: chunked\r\n\r\n1\r\na\r\nbroken\r\n")), 10)
	w.add("b", serve(t, func(rw http.ResponseWriter, r *http.Request) {
		for _, err := io.WriteString(rw, "b"); err == nil && r.URL.Path == "/endless"; {
			_, err = rw.Write(make([]byte, 1<<16))
		}
	}).URL, 10)
	w.stub("c", 10)
	for range 2 {
		resp, conn := w.send(anyProxy, http.MethodGet, shop+"endless", "\r\n")
		_, _ = io.CopyN(io.Discard, resp.Body, 1<<16)
		check(conn.Close())
		eventually.Until(t, "the request has ended", func() bool { return w.gauge("fairlead_gateway_connections") == 0 })
	}
	w.expect(anyProxy, shop, "c", "b", "c", "b")
	eventually.Until(t, "the statistics have every request", func() bool { return w.site("shop.example").Requests == 6 })
	equal(t, "failed requests", w.site("shop.example").Failed, 1)
}

func TestRequestThatWasTooFastIsRepeatedWithoutACooldown(t *testing.T) {
	var requests atomic.Int32
	s := newSite(t, "", func(w http.ResponseWriter, _ *http.Request, _ string) {
		if requests.Add(1) == 2 {
			w.WriteHeader(http.StatusTooManyRequests)
		}
	})
	c := s.client("http", "intercept,session=s")
	first := fetch(c, http.MethodGet, secureShop, 1)
	equal(t, "the second page", fetch(c, http.MethodGet, secureShop, 1), first)
	equal(t, "cooldowns", s.cooldowns("a", "b", "c"), nil)
}

func TestProxyThatKeepsReturningServerErrorsIsAvoided(t *testing.T) {
	w := newTestEnv(t)
	w.add("a", serve(t, func(rw http.ResponseWriter, _ *http.Request) { rw.WriteHeader(http.StatusBadGateway) }).URL, 10)
	w.stub("b", 10)
	for _, want := range []string{"502", "b", "502", "b", "502", "b", "b", "b"} {
		w.expect(anyProxy, shop, want)
		w.clock.Step(time.Millisecond)
	}
}
