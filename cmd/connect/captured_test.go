package connect

import (
	"bufio"
	"crypto/tls"
	"encoding/base64"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"net/url"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"example.com/fairlead/internal/proxies/gateway/http1"
)

func newTestRelay(t *testing.T, gateway http.HandlerFunc) *relay {
	server := httptest.NewServer(withCA(gateway))
	t.Cleanup(server.Close)

	log := &notices{warn: func(string) {}}
	g := &remote{url: &url.URL{Scheme: "http", Host: server.Listener.Addr().String()}, user: "any", asked: true}
	r := newRelay(g, netip.AddrPort{}, newTrust(&options{}, nil, log), log)
	r.routes.exempt([]string{".corp.example"})

	return r
}

func listen(t *testing.T) net.Listener {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}

	t.Cleanup(func() { _ = l.Close() })

	return l
}

// dialCaptured returns a connection that r serves as if it had been captured. wait returns once r has closed it.
func dialCaptured(t *testing.T, r *relay, to netip.AddrPort) (conn net.Conn, wait func()) {
	l := listen(t)

	conn, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}

	var serving sync.WaitGroup

	serving.Go(func() {
		accepted, _ := l.Accept()
		tcp, _ := accepted.(*net.TCPConn)
		r.serveCaptured(t.Context(), &crawler{Conn: http1.NewConn(tcp, noTimeout), program: program{captured: true}, tcp: tcp, to: to})
		_ = tcp.Close()
	})

	return conn, func() {
		_ = conn.Close()

		serving.Wait()
	}
}

// describeRequest returns a request as the gateway sees it: its method, its target and the login's options.
func describeRequest(r *http.Request) string {
	login, _ := base64.StdEncoding.DecodeString(strings.TrimPrefix(r.Header.Get("Proxy-Authorization"), "Basic "))

	return r.Method + " " + r.RequestURI + " " + strings.Trim(strings.TrimPrefix(string(login), "any"), ",:")
}

func TestFirstBytesChooseTheRoute(t *testing.T) {
	hello := func(name string, protocols ...string) func(net.Conn) {
		return func(conn net.Conn) {
			_ = tls.Client(conn, &tls.Config{ServerName: name, NextProtos: protocols, InsecureSkipVerify: true}).Handshake()
		}
	}
	send := func(text string) func(net.Conn) {
		return func(conn net.Conn) { _, _ = io.WriteString(conn, text) }
	}

	for name, tt := range map[string]struct {
		client func(net.Conn)
		want   string
	}{
		"HTTPS":                 {hello("shop.example", "h2", "http/1.1"), "CONNECT shop.example:PORT intercept"},
		"HTTPS without a name":  {hello("", "http/1.1"), "CONNECT 127.0.0.1:PORT intercept"},
		"gRPC":                  {hello("shop.example", "h2"), "CONNECT shop.example:PORT "},
		"HTTP":                  {send("GET /a?b HTTP/1.1\r\nHost: Shop.example\r\n\r\n"), "GET http://shop.example:PORT/a?b intercept"},
		"HTTPS in NO_PROXY":     {hello("corp.example", "http/1.1"), "direct"},
		"HTTP in NO_PROXY":      {send("GET / HTTP/1.1\r\nHost: db.corp.example\r\n\r\n"), "direct"},
		"TLS of a database":     {hello("db.example", "postgresql"), "direct"},
		"Redis":                 {send("*1\r\n$4\r\nPING\r\n"), "direct"},
		"another proxy":         {send("CONNECT shop.example:443 HTTP/1.1\r\n\r\n"), "direct"},
		"a server speaks first": {func(net.Conn) {}, "direct"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			routed := make(chan string, 2)
			r := newTestRelay(t, func(w http.ResponseWriter, r *http.Request) {
				routed <- describeRequest(r)

				w.WriteHeader(http.StatusBadGateway)
			})

			// On a busy machine, a client can be so late that its server is dialed, but it is never sent the client's data.
			server := listen(t)

			go func() {
				for conn, err := server.Accept(); err == nil; conn, err = server.Accept() {
					if strings.Contains(name, "speaks first") {
						_, _ = io.WriteString(conn, "hello")
						routed <- "direct"
					} else if n, _ := conn.Read(make([]byte, 1)); n > 0 {
						routed <- "direct"
					}

					_ = conn.Close()
				}
			}()

			to := addressOf(server.Addr())
			conn, wait := dialCaptured(t, r, to)

			defer wait()

			tt.client(conn)

			if got, want := <-routed, strings.ReplaceAll(tt.want, "PORT", fmt.Sprint(to.Port())); got != want {
				t.Errorf("route = %q, want %q", got, want)
			}

			if strings.Contains(name, "speaks first") {
				if greeting, _ := io.ReadAll(conn); string(greeting) != "hello" {
					t.Errorf("greeting = %q, want hello", greeting)
				}
			}
		})
	}
}

func TestAClientThatRejectsTheCertificateGetsOpaqueTunnels(t *testing.T) {
	site := httptest.NewTLSServer(nil)
	defer site.Close()

	logins := make(chan string, 1)
	r := newTestRelay(t, func(w http.ResponseWriter, r *http.Request) {
		logins <- describeRequest(r)

		conn, _, _ := http.NewResponseController(w).Hijack()
		_, _ = io.WriteString(conn, "HTTP/1.1 200 OK\r\n\r\n")
		_ = tls.Server(conn, site.TLS).Handshake()
		_, _ = io.Copy(io.Discard, conn)
		_ = conn.Close()
	})

	// The first client only probes the site, and the second rejects its certificate.
	for i, want := range []string{"intercept", "intercept", ""} {
		conn, wait := dialCaptured(t, r, netip.MustParseAddrPort("127.0.0.1:443"))
		_ = tls.Client(conn, &tls.Config{ServerName: "shop.example", InsecureSkipVerify: i == 0}).Handshake()

		wait()

		if got := <-logins; got != "CONNECT shop.example:443 "+want {
			t.Errorf("tunnel %d: %q, want the option %q", i+1, got, want)
		}
	}
}

func TestARejectionWithoutAnAlertConcernsOnlyItsHost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		trust := newTrust(&options{}, nil, &notices{warn: func(string) {}})
		tunnel := func(authority string, afterHello int) {
			h := &handshake{Writer: io.Discard, trust: trust, key: program{}.key(), authority: authority}
			_, _ = h.Write(append([]byte{tlsHandshake, 3, 1, 0, 0}, make([]byte, afterHello)...))
			h.clientClosed()
		}

		tunnel("shop.example:443", 0)
		tunnel("shop.example:443", 500)

		for _, want := range []string{optionIntercept, ""} {
			time.Sleep(doubtFor)
			tunnel("shop.example:443", 0)
			tunnel("own.example:443", 0)

			got := append(trust.unusedHosts(), trust.optionFor(program{}, "shop.example:443"), trust.optionFor(program{}, "own.example:443"))
			if want := []string{"own.example:443", optionIntercept, want}; !slices.Equal(got, want) {
				t.Errorf("unused hosts and options = %q, want %q", got, want)
			}
		}
	})
}

func TestOneConnectionReachesASiteAndThenTheOwnNetwork(t *testing.T) {
	own := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		_, _ = fmt.Fprint(w, r.RequestURI, " ", string(body), r.Header.Get("Proxy-Authorization"))
	}))
	defer own.Close()

	r := newTestRelay(t, func(w http.ResponseWriter, r *http.Request) { _, _ = io.WriteString(w, describeRequest(r)) })
	l := listen(t)
	r.routes.listener = addressOf(l.Addr())
	r.password = "secret"

	var serving sync.WaitGroup

	serving.Go(func() { r.serve(t.Context(), l) })
	t.Cleanup(serving.Wait)

	conn, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}

	defer func() { _ = conn.Close() }()

	// On Linux, the same user needs no password.
	login := "Proxy-Authorization: Basic " + base64.StdEncoding.EncodeToString([]byte("any:secret")) + "\r\n"
	first := map[bool]string{false: login}[runtime.GOOS == "linux"]

	for _, step := range [][2]string{
		{"GET http://shop.com/ HTTP/1.1\r\nHost: shop.com\r\n" + first + "\r\n", "GET http://shop.com/ intercept"},
		{"PUT " + own.URL + "/doc?1 HTTP/1.1\r\nHost: own\r\nContent-Length: 2\r\n" + login + "\r\n{}", "/doc?1 {}"},
	} {
		_, _ = io.WriteString(conn, step[0])

		response, err := http.ReadResponse(bufio.NewReader(conn), nil)
		if err != nil {
			t.Fatal(err)
		}

		if body, _ := io.ReadAll(response.Body); string(body) != step[1] {
			t.Errorf("got %q, want %q", body, step[1])
		}

		_ = response.Body.Close()
	}
}
