package gateway

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/andybalholm/brotli"
	"github.com/klauspost/compress/zstd"
	"golang.org/x/net/websocket"
)

// site is an HTTPS site that is reached through the proxies a, b and c. It identifies the proxy by its source
// address.
type site struct {
	*testEnv
	server  *httptest.Server
	trust   *tls.Config
	tunnels atomic.Int32
}

// secureShop uses a host name that httptest's certificate is valid for.
const secureShop = "https://example.com/"

func newSite(t *testing.T, targetsFile string, h func(w http.ResponseWriter, r *http.Request, proxy string)) *site {
	names := map[string]string{"127.0.0.2": "a", "127.0.0.3": "b", "127.0.0.4": "c"}
	s := &site{trust: &tls.Config{RootCAs: x509.NewCertPool()}}
	s.server = httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		host, _, _ := net.SplitHostPort(r.RemoteAddr)
		h(w, r, names[host])
	}))
	t.Cleanup(s.server.Close)
	cert, key := filepath.Join(t.TempDir(), "ca.crt"), filepath.Join(t.TempDir(), "ca.key")
	check(EnsureAuthority(cert, key))
	s.trust.RootCAs.AppendCertsFromPEM(must(os.ReadFile(cert)))
	s.testEnv = newTestEnvWith(t, targetsFile, func(o *Options) {
		o.Authority = must(LoadAuthority(cert, key))
		o.TargetRoots = x509.NewCertPool()
		o.TargetRoots.AddCert(s.server.Certificate())
	})
	for source, name := range names {
		s.add(name, tunnelTo(t, s.server.Listener.Addr().String(), source, &s.tunnels), 10)
	}
	return s
}

// client returns an HTTP client that uses the gateway and trusts only the gateway's CA.
func (s *site) client(scheme, user string) *http.Client {
	proxy := &url.URL{Scheme: scheme, Host: s.address, User: url.UserPassword(user, "crawler-token")}
	transport := &http.Transport{Proxy: http.ProxyURL(proxy), TLSClientConfig: s.trust, DisableCompression: true}
	s.t.Cleanup(transport.CloseIdleConnections)
	return &http.Client{Transport: transport}
}

// fetch returns the status and the proxy of each of n requests.
func fetch(c *http.Client, method, address string, n int) (got []string) {
	for range n {
		resp := must(c.Do(must(http.NewRequest(method, address, nil))))
		must(io.Copy(io.Discard, resp.Body))
		check(resp.Body.Close())
		got = append(got, strings.TrimSpace(fmt.Sprint(resp.StatusCode, " ", resp.Header.Get(headerProxy), " ", resp.Header.Get(headerError))))
	}
	return got
}

func TestInterceptedRequestsRotateOverReusedConnections(t *testing.T) {
	for _, scheme := range []string{"http", "socks5"} {
		t.Run(scheme, func(t *testing.T) {
			s := newSite(t, "", func(http.ResponseWriter, *http.Request, string) {})
			c := s.client(scheme, "any,intercept")
			equal(t, "responses", fetch(c, "GET", secureShop, 3), []string{"200 ns/a", "200 ns/b", "200 ns/c"})
			s.awaitLeases(0)
			equal(t, "responses", fetch(c, "GET", secureShop, 3), []string{"200 ns/a", "200 ns/b", "200 ns/c"})
			equal(t, "upstream connections", s.tunnels.Load(), 3)
			if _, err := s.client(scheme, "any").Get(secureShop); err == nil || !strings.Contains(err.Error(), "unknown authority") {
				t.Errorf("a tunnel without the option was intercepted: %v", err)
			}
		})
	}
}

func TestInterceptionRequiresACA(t *testing.T) {
	w := newTestEnv(t)
	for login, want := range map[string]string{"intercept:crawler-token": "400 invalid_options", "intercept:wrong": "407 unauthorized"} {
		got, _ := w.do(login, http.MethodConnect, "shop.example:443", "\r\n")
		equal(t, login, got, want)
	}
}

func TestBadCertificateBlamesNoProxy(t *testing.T) {
	s := newSite(t, "", func(http.ResponseWriter, *http.Request, string) {})
	c := s.client("http", "name=a,intercept")
	equal(t, "wrong name", fetch(c, "GET", "https://shop.example/", 1), []string{"502 ns/a bad_certificate"})
	equal(t, "right name", fetch(c, "GET", secureShop, 1), []string{"200 ns/a"})
	s.expect("name=a:crawler-token", secureShop, "") // absolute form
	s.expect("name=a:crawler-token", "https://shop.example/", "502 bad_certificate")
}

func TestBanRulesAndRateLimitsAreRetried(t *testing.T) {
	const rules = `targets: [{target: example.com, bans: [{status: [418]}, {header: "cf-mitigated: challenge"}, {status: 200, body: Access denied}]}]`
	encoded := func(encoding string, open func(io.Writer) io.WriteCloser) func(http.ResponseWriter) {
		return func(w http.ResponseWriter) {
			w.Header().Set("Content-Encoding", encoding)
			encoder := open(w)
			must(io.WriteString(encoder, strings.Repeat("padding ", 7000)+"Access denied"))
			check(encoder.Close())
		}
	}
	for name, tt := range map[string]struct {
		block  func(http.ResponseWriter)
		result string
	}{
		"status": {func(w http.ResponseWriter) { w.WriteHeader(http.StatusTeapot) }, "banned"},
		"header": {func(w http.ResponseWriter) { w.Header().Set("CF-Mitigated", "Challenge") }, "banned"},
		"body":   {func(w http.ResponseWriter) { must(io.WriteString(w, "<h1>Access denied</h1>")) }, "banned"},
		"gzip":   {encoded("gzip", func(w io.Writer) io.WriteCloser { return gzip.NewWriter(w) }), "banned"},
		"brotli": {encoded("br", func(w io.Writer) io.WriteCloser { return brotli.NewWriter(w) }), "banned"},
		"zstd":   {encoded("zstd", func(w io.Writer) io.WriteCloser { return must(zstd.NewWriter(w)) }), "banned"},
		"429": {func(w http.ResponseWriter) {
			w.Header().Set("Retry-After", "600")
			w.WriteHeader(http.StatusTooManyRequests)
		}, "rate_limited"},
	} {
		t.Run(name, func(t *testing.T) {
			content := append(bytes.Repeat([]byte("0123456789"), 20_000), "Access denied"...)
			s := newSite(t, rules, func(w http.ResponseWriter, _ *http.Request, proxy string) {
				if proxy == "a" {
					tt.block(w)
				} else {
					_, _ = w.Write(content)
				}
			})
			s.expectUntilCooldown(secureShop, string(content), "a")
			equal(t, "cooldowns", s.cooldowns("a", "b", "c"), []string{"a example.com " + tt.result})
		})
	}
}

func TestOverbroadRuleIsNamedAndBansNoProxy(t *testing.T) {
	s := newSite(t, "targets: [{target: example.com, bans: [{status: 418}, {body: html}]}]", func(w http.ResponseWriter, r *http.Request, _ string) {
		_, _ = io.WriteString(w, r.URL.Path)
	})
	c := s.client("http", "intercept")
	resp := must(c.Get(secureShop + "html"))
	equal(t, "warning", resp.Header.Get(headerWarning), "this response matches ban rule 2 of example.com")
	equal(t, "cooldowns", s.cooldowns("a", "b", "c"), nil)
	equal(t, "statuses of other pages", fetchPages(c, "other", 3), []string{"200", "200", "200"})
}

func TestLastRateLimitedProxyReturnsWithinTheWait(t *testing.T) {
	inVirtualTime(t, "", func(t *testing.T, s *virtualSite) {
		var requests atomic.Int32

		s.addProxies(10, func(w http.ResponseWriter, _ *http.Request, _ string) {
			if requests.Add(1) <= 3 {
				w.WriteHeader(http.StatusTooManyRequests)
			}
		}, "a", "b", "c")

		for _, path := range []string{"first", "second"} {
			resp, _ := s.send(anyProxy, http.MethodGet, shop+path, "\r\n")
			equal(t, "status of the "+path+" page", resp.StatusCode, http.StatusOK)
		}

		equal(t, "requests", requests.Load(), 5)
	})
}

func TestInterceptedStreamsFlowInBothDirections(t *testing.T) {
	s := newSite(t, "targets: [{target: example.com, bans: [{body: denied}]}]", func(w http.ResponseWriter, r *http.Request, _ string) {
		if r.URL.Path == "/socket" {
			websocket.Handler(func(c *websocket.Conn) { _, _ = io.Copy(c, c) }).ServeHTTP(w, r)
			return
		}
		control := http.NewResponseController(w)
		check(control.EnableFullDuplex())
		for lines := bufio.NewScanner(r.Body); lines.Scan(); _ = control.Flush() {
			_, _ = fmt.Fprintln(w, lines.Text())
		}
	})
	converse := func(w io.Writer, r io.Reader) {
		for lines, i := bufio.NewReader(r), 0; i < 3; i++ {
			must(fmt.Fprintln(w, i))
			equal(t, "echo", must(lines.ReadString('\n')), fmt.Sprintln(i))
		}
	}
	body, send := io.Pipe()
	resp := must(s.client("http", "intercept").Post(secureShop, "text/plain", io.MultiReader(strings.NewReader("\n"), body)))
	must(resp.Body.Read(make([]byte, 1)))
	converse(send, resp.Body)
	check(send.Close())
	equal(t, "the rest", string(must(io.ReadAll(resp.Body))), "")

	_, conn := s.send("intercept:crawler-token", http.MethodConnect, "example.com:443", "\r\n")
	secure := tls.Client(conn, &tls.Config{RootCAs: s.trust.RootCAs, ServerName: "example.com"})
	socket := must(websocket.NewClient(must(websocket.NewConfig("wss://example.com/socket", secureShop)), secure))
	converse(socket, socket)
	check(socket.Close())
	s.awaitLeases(0)
}
