package gateway

import (
	"crypto/tls"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
)

func TestSessionCredentialsStayOnOneAddress(t *testing.T) {
	for _, field := range []string{"Cookie", "Authorization", "X-Api-Key"} {
		t.Run(field, func(t *testing.T) {
			var forbidden, banned atomic.Int32

			s := newSite(t, "targets: [{target: example.com, bans: [{status: 418}]}]", func(w http.ResponseWriter, r *http.Request, proxy string) {
				switch {
				case proxy != "a":
					t.Errorf("%s was sent through %s", r.URL.Path, proxy)
				case r.URL.Path == "/admin" && forbidden.Add(1) <= 2:
					w.WriteHeader(http.StatusForbidden)
				case r.URL.Path == "/dropped":
					panic(http.ErrAbortHandler)
				case r.URL.Path == "/banned" && banned.Add(1) == 1:
					w.WriteHeader(http.StatusTeapot)
				}
			})
			var got []string
			for _, path := range []string{"", "admin", "dropped", "", "banned"} {
				result, _ := s.do("session=cart,intercept:crawler-token", http.MethodGet, secureShop+path, field+": x\r\n\r\n")
				got = append(got, result)
			}
			equal(t, "responses", got, []string{"", "", "502 upstream_failed", "", ""})
		})
	}
}

func TestSessionCredentialsAreNotHedged(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		w := newVirtualEnv(t, "", func(o *Options) { o.IdleTimeout = 5 * time.Second })
		w.add("a", w.serveRaw(always("")), 10)
		w.stub("b", 10)
		got, _ := w.do("session=cart:crawler-token", http.MethodGet, shop, "Cookie: x\r\n\r\n")
		equal(t, "response", got, "504 timeout")
	})
}

func TestSessionCredentialsSurviveOneRefusedTunnel(t *testing.T) {
	for refusals, want := range map[int][]string{1: {"ns/0", ""}, 2: {"ns/a", "unhealthy"}} {
		t.Run(want[0], func(t *testing.T) {
			s := newSite(t, "", func(http.ResponseWriter, *http.Request, string) {})
			tunnel := tunnelHandler(s.server.Listener.Addr().String(), "127.0.0.5", new(atomic.Int32))
			s.add("0", serveRaw(t, func(r rawRequest) string {
				if r.connection <= refusals {
					return page(503, "")
				}
				return tunnel(r)
			}), 10)
			got, header := s.do("session=cart,name=0|a:crawler-token", http.MethodGet, secureShop, "Cookie: x\r\n\r\n")
			equal(t, "response, proxy and move", []string{got, header.Get(headerProxy), header.Get(headerMoved)}, append([]string{""}, want...))
		})
	}
}

func TestAuthenticatedConnectionServesOneClientConnection(t *testing.T) {
	for _, user := range []string{"intercept", "intercept,session=a", "intercept,name=vendor"} {
		t.Run(user, func(t *testing.T) {
			var messages sync.Map // counts the Authorization headers of each connection
			s := newSite(t, "", func(w http.ResponseWriter, r *http.Request, _ string) {
				stored, _ := messages.LoadOrStore(r.RemoteAddr, new(atomic.Int32))
				count := stored.(*atomic.Int32)
				if r.Header.Get("Authorization") != "" {
					count.Add(1)
				}
				if count.Load() < 2 {
					w.WriteHeader(http.StatusUnauthorized)
				}
			})
			vendor := strings.Replace(tunnelTo(t, s.server.Listener.Addr().String(), "127.0.0.5", new(atomic.Int32)), "//", "//bob-%7Bsession%7D:secret@", 1)
			s.add("vendor", vendor, 10, func(p *crawl.Proxy) { p.Spec.Rotating = true })
			owner, stranger := s.client("http", user), s.client("http", user)
			get := func(c *http.Client, authorization string) int {
				request := must(http.NewRequest(http.MethodGet, secureShop, nil))
				if authorization != "" {
					request.Header.Set("Authorization", authorization)
				}
				resp := must(c.Do(request))
				check(resp.Body.Close())
				return resp.StatusCode
			}
			equal(t, "handshake", []int{get(owner, "NTLM one"), get(owner, "NTLM three")}, []int{401, 200})
			for range 5 {
				equal(t, "stranger and owner", []int{get(stranger, ""), get(owner, "")}, []int{401, 200})
			}
		})
	}
}

func TestProxyThatFailsBeforeTheRequestCostsNoPage(t *testing.T) {
	afterConnect := func(then func(rawRequest)) func(rawRequest) string {
		return func(r rawRequest) string {
			_, _ = io.WriteString(r.conn, statusOK+"\r\n")
			then(r)
			_ = r.conn.Close()
			return ""
		}
	}
	impostor := &tls.Config{Certificates: []tls.Certificate{issue(nil, siteTemplate())}}
	for name, fault := range map[string]func(rawRequest) string{
		"garbage":         always("SSH-2.0-OpenSSH\r\n\r\n"),
		"dropped tunnel":  afterConnect(func(rawRequest) {}),
		"page in tunnel":  afterConnect(func(r rawRequest) { _, _ = io.WriteString(r.conn, page(403, "top up")) }),
		"own certificate": afterConnect(func(r rawRequest) { _ = tls.Server(r.conn, impostor).Handshake() }),
	} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t, "", func(http.ResponseWriter, *http.Request, string) {})
			s.add("0", serveRaw(t, fault), 10)
			equal(t, "responses", fetch(s.client("http", "intercept,name=0|a"), "POST", secureShop, 3), slices.Repeat([]string{"200 ns/a"}, 3))
			equal(t, "cooldowns", s.cooldowns("0", "a"), nil)
		})
	}
}

func TestPlainRequestInATunnelAvoidsAProxyThatRefusesIt(t *testing.T) {
	for refusal, want := range map[int]string{http.StatusForbidden: "plain", http.StatusServiceUnavailable: "tunneled"} {
		t.Run(want, func(t *testing.T) {
			s := newSite(t, "", func(http.ResponseWriter, *http.Request, string) {})
			s.add("0", serveRaw(t, func(r rawRequest) string {
				if strings.HasPrefix(r.head, "CONNECT") {
					return page(refusal, "")
				}
				return page(200, "plain")
			}), 10)
			target := strings.TrimPrefix(serveRaw(t, always(page(200, "tunneled"))), "http://")
			s.add("1", tunnelTo(t, target, "127.0.0.1", new(atomic.Int32)), 10)
			resp := must(s.client("socks5", "intercept,name=0|1").Post(shop, "", nil))
			equal(t, "body", string(must(io.ReadAll(resp.Body))), want)
		})
	}
}
