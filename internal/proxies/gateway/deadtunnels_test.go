package gateway

import (
	"bufio"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/internal/pkg/testutil/eventually"
	"example.com/fairlead/internal/proxies/traffic"
)

// brokenProxies lists the ways in which a proxy fails to carry a tunnel.
var brokenProxies = map[string]func(rawRequest){
	"closes after CONNECT": func(r rawRequest) { _, _ = io.WriteString(r.conn, "HTTP/1.1 200 OK\r\n\r\n") },
	"hangs after CONNECT": func(r rawRequest) {
		_, _ = io.WriteString(r.conn, "HTTP/1.1 200 OK\r\n\r\n")
		_, _ = io.Copy(io.Discard, r.conn)
	},
	"hangs at CONNECT": func(r rawRequest) { _, _ = io.Copy(io.Discard, r.conn) },
}

// addBroken registers a broken proxy in the pool "first", and returns the count of its connections.
func (w *testEnv) addBroken(name string, fail func(rawRequest)) *atomic.Int32 {
	var tried atomic.Int32
	w.add(name, serveRaw(w.t, func(r rawRequest) string {
		tried.Add(1)
		fail(r)
		_ = r.conn.Close()
		return ""
	}), 10, func(p *crawl.Proxy) { p.Spec.Attributes["pool"] = "first" })
	return &tried
}

// impatient returns a client of a second gateway that hedges quickly. Each request opens a new tunnel.
func (s *site) impatient(scheme, user string) *http.Client {
	second := &site{testEnv: s.replica(func(o *Options) { o.HedgeAfter = 500 * time.Millisecond }), trust: s.trust.Clone()}
	second.trust.RootCAs.AddCert(s.server.Certificate())
	c := second.client(scheme, user)
	c.Transport.(*http.Transport).DisableKeepAlives = true
	return c
}

func TestBrokenProxyFailsNoHTTPSRequest(t *testing.T) {
	for name, fail := range brokenProxies {
		for _, mode := range [][2]string{{"http", ""}, {"socks5", ""}, {"http", ",intercept"}, {"http", ",session=s"}} {
			t.Run(fmt.Sprint(name, mode), func(t *testing.T) {
				var requests atomic.Int32
				s := newSite(t, "", func(http.ResponseWriter, *http.Request, string) { requests.Add(1) })
				tried := s.addBroken("broken", fail)
				c := s.impatient(mode[0], "pool=first>test"+mode[1])
				for range 3 {
					equal(t, "status", fetch(c, http.MethodPost, secureShop, 1)[0][:3], "200")
				}
				equal(t, "requests at the site, and tunnels through the broken proxy", []int32{requests.Load(), tried.Load()}, []int32{3, 1})
				equal(t, "cooldowns", s.cooldowns("broken"), nil)
				s.awaitLeases(0)
			})
		}
	}
}

func TestDeadProxyIsNamedBeforeInterceptionIsBlamed(t *testing.T) {
	s := newSite(t, "", func(http.ResponseWriter, *http.Request, string) {})
	s.addBroken("broken", brokenProxies["closes after CONNECT"])
	resp := must(s.client("http", "pool=first,intercept").Get(secureShop))
	if body := string(must(io.ReadAll(resp.Body))); !strings.Contains(body, "the proxy may be dead") {
		t.Errorf("body = %q, want the advice to check the proxy", body)
	}
}

func TestSessionLearnsOfAMoveBehindItsReply(t *testing.T) {
	s := newSite(t, "", func(http.ResponseWriter, *http.Request, string) {})
	s.addBroken("0", brokenProxies["closes after CONNECT"])
	for _, want := range [][]string{{"ns/0", ""}, {"ns/a", "unhealthy"}, {"ns/a", ""}} {
		resp, conn := s.send("pool=first>test,session=s:crawler-token", http.MethodConnect, "example.com:443", "\r\n")
		check(tls.Client(conn, &tls.Config{InsecureSkipVerify: true}).Handshake())
		equal(t, "proxy and move", []string{resp.Header.Get(headerProxy), resp.Header.Get(headerMoved)}, want)
	}
}

func TestMovedTunnelIsLoggedAndCountedForTheProxyThatCarriedIt(t *testing.T) {
	s := newSite(t, "", func(http.ResponseWriter, *http.Request, string) {})
	s.addBroken("broken", brokenProxies["closes after CONNECT"])
	path, registry := filepath.Join(t.TempDir(), "access.log"), prometheus.NewRegistry()
	log := must(traffic.OpenAccessLog(path, slog.New(slog.DiscardHandler)))
	g := s.replica(func(o *Options) { o.AccessLog, o.Metrics, o.ShutdownGrace = log, registry, time.Minute })
	_, conn := g.send("pool=first>test:crawler-token", http.MethodConnect, "example.com:443", "\r\n")
	check(tls.Client(conn, &tls.Config{InsecureSkipVerify: true}).Handshake())
	check(conn.Close())
	g.stop()
	log.Close()

	var logged []string
	for line := range strings.Lines(string(must(os.ReadFile(path)))) {
		var entry struct{ Event, Proxy, Result string }
		check(json.Unmarshal([]byte(line), &entry))
		logged = append(logged, fmt.Sprint(entry))
	}
	equal(t, "access log", logged, []string{fmt.Sprintf("{tunnel ns/broken %s}", traffic.TunnelFailed), fmt.Sprintf("{tunnel ns/a %s}", traffic.Tunnel)})
	served := map[string]float64{}
	for _, family := range must(registry.Gather()) {
		for _, m := range family.GetMetric() {
			if family.GetName() == "fairlead_gateway_requests_total" {
				served[m.GetLabel()[1].GetValue()] = m.GetCounter().GetValue()
			}
		}
	}
	equal(t, "served tunnels by pool", served, map[string]float64{"first": 0, "test": 1})
}

func TestDeadTunnelThatCannotBeRepeatedSteersLaterOnes(t *testing.T) {
	w := newTestEnv(t)
	tried := w.addBroken("broken", brokenProxies["closes after CONNECT"])
	w.add("b", serveRaw(t, always("HTTP/1.1 200 OK\r\n\r\n")), 10)
	var answered []bool
	for range 3 {
		_, conn := w.send("pool=first>test:crawler-token", http.MethodConnect, "shop.example:80", "\r\n")
		_, _ = io.WriteString(conn, "GET / HTTP/1.1\r\nHost: shop.example\r\n\r\n")
		_, err := http.ReadResponse(bufio.NewReader(conn), nil)
		answered = append(answered, err == nil)
		check(conn.Close())
		eventually.Until(t, "the tunnel ends", func() bool { return w.gauge("fairlead_gateway_connections") == 0 })
	}
	equal(t, "answered", answered, []bool{false, true, true})
	equal(t, "tunnels through the broken proxy", tried.Load(), 1)
}

func TestDeadSiteBehindAcceptedTunnelsBlamesNoProxy(t *testing.T) {
	w := newTestEnv(t)
	for _, name := range []string{"a", "b"} {
		w.add(name, serveRaw(t, func(r rawRequest) string {
			if r.head[:3] == http.MethodGet {
				return page(200, name)
			}
			brokenProxies["closes after CONNECT"](r)
			_ = r.conn.Close()
			return ""
		}), 10)
	}
	for i := range 8 {
		_, conn := w.send(anyProxy, http.MethodConnect, fmt.Sprintf("dead%d.test:443", i), "\r\n")
		if tls.Client(conn, &tls.Config{InsecureSkipVerify: true}).Handshake() == nil {
			t.Fatal("the handshake with a dead site succeeded")
		}
	}
	served := map[string]int{}
	for range 4 {
		name, _ := w.do(anyProxy, http.MethodGet, shop, "\r\n")
		served[name]++
	}
	equal(t, "requests by proxy", served, map[string]int{"a": 2, "b": 2})
}

func TestTargetMaySpeakFirstInATunnel(t *testing.T) {
	w := newTestEnv(t)
	w.add("a", serveRaw(t, always("HTTP/1.1 200 OK\r\n\r\nSSH-2.0-test\r\n")), 10)
	resp, _ := w.send(anyProxy, http.MethodConnect, "shop.example:22", "\r\n")
	equal(t, "greeting", must(bufio.NewReader(resp.Body).ReadString('\n')), "SSH-2.0-test\r\n")
}

func TestOnlyAWholeClientHelloWithoutEarlyDataIsRepeated(t *testing.T) {
	t.Parallel()
	near, far := net.Pipe()
	go func() { _ = tls.Client(near, &tls.Config{ServerName: "shop.example"}).Handshake() }()
	hello := make([]byte, 4096)
	hello = hello[:must(far.Read(hello))]
	check(far.Close())
	// A minimal ClientHello of RFC 8446, with one extension that has no content.
	withExtension := func(extension byte) []byte {
		b := append([]byte{22, 3, 1, 0, 51, 1, 0, 0, 47, 3, 3}, make([]byte, 32)...)
		return append(b, 0, 0, 2, 0x13, 1, 1, 0, 0, 4, 0, extension, 0, 0)
	}
	got := map[string]bool{}
	for name, data := range map[string][]byte{
		"Go's": hello, "truncated": hello[:len(hello)-1], "followed by data": append(hello[:len(hello):len(hello)], applicationData),
		"extended master secret": withExtension(23), "early data": withExtension(42),
	} {
		got[name] = isRepeatableHello(data)
	}
	equal(t, "repeatable", got, map[string]bool{"Go's": true, "truncated": false, "followed by data": false, "extended master secret": true, "early data": false})
}
