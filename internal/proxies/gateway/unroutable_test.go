package gateway

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/internal/proxies/gateway/retry"
	"example.com/fairlead/internal/proxies/tunnel"
)

func asManaged(p *crawl.Proxy) {
	p.Spec.Mode, p.Spec.Endpoint, p.Status.CredentialsVersion = crawl.ModeManaged, nil, "1"
}

// addIPv6Exits adds n proxies that reach only dual.example, and returns the count of their refusals.
func (w *testEnv) addIPv6Exits(n int, login string, edits ...func(*crawl.Proxy)) *atomic.Int32 {
	refusals := new(atomic.Int32)
	server := serve(w.t, func(rw http.ResponseWriter, r *http.Request) {
		if r.Host != "dual.example" {
			refusals.Add(1)
			rw.Header().Set(tunnel.HeaderUnroutable, "2001:db8::1")
			rw.WriteHeader(http.StatusBadGateway)
		}
		_, _ = io.WriteString(rw, "ipv6")
	})
	for i := range n {
		w.add(fmt.Sprint("a", i), strings.Replace(server.URL, "//", "//"+login, 1), 10, edits...)
	}
	return refusals
}

func TestIPv4OnlySiteIsServedByAnotherProxy(t *testing.T) {
	const exits = 2 * retry.MaxAttempts
	for _, tt := range []struct{ login, method, target, rest, want string }{
		{"", http.MethodGet, "http://%s/", "\r\n", "z"},
		{"", http.MethodPost, "http://%s/", "Content-Length: 2\r\n\r\nhi", "z"},
		{"bob:secret@", http.MethodConnect, "%s:443", "\r\n", "200"},
	} {
		t.Run(tt.method, func(t *testing.T) {
			w := newTestEnv(t)
			refusals := w.addIPv6Exits(exits, tt.login, asManaged)
			w.stub("z", 100)
			const hosts = 2 * exits
			for i := range 2 * hosts {
				got, _ := w.do(":crawler-token", tt.method, fmt.Sprintf(tt.target, fmt.Sprint("shop", i/2, ".example")), tt.rest)
				equal(t, "response", got, tt.want)
			}
			if n := refusals.Load(); n < exits || n > exits+hosts {
				t.Errorf("%d refusals, want one for each proxy, and at most one more for each host", n)
			}
			equal(t, "cooldowns", w.cooldowns("a0", "a1"), nil)
			served := map[string]int{}
			for range exits + 1 {
				got, _ := w.do(":crawler-token", http.MethodGet, "http://dual.example/", "\r\n")
				served[got]++
			}
			equal(t, "proxies that serve a dual-stack site", served, map[string]int{"ipv6": exits, "z": 1})
		})
	}
}

func TestIPv4OnlySiteWithoutAnotherProxyNamesTheCause(t *testing.T) {
	w := newTestEnvWith(t, "targets: [{target: shop.example, bans: [{status: 502}]}]")
	w.addIPv6Exits(2, "", asManaged)
	resp, _ := w.send(":crawler-token", http.MethodGet, "http://shop.example/", "\r\n")
	equal(t, "response", string(must(io.ReadAll(resp.Body))), "fairlead gateway: proxy ns/a0: shop.example has no IPv6 address, and the proxy's exit is IPv6\n")
	equal(t, "cooldowns", w.cooldowns("a0", "a1"), nil)
}

func TestVendorsProxyMayRelayTheUnroutableHeaderOfASite(t *testing.T) {
	w := newTestEnv(t)
	refusals := w.addIPv6Exits(2, "")
	w.expect(":crawler-token", "http://shop.example/", "502")
	equal(t, "requests", refusals.Load(), 1)
}
