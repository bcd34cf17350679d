package connect

import (
	"bufio"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync"
	"syscall"
	"testing"
)

// startRelay starts a relay without a password in front of a scripted gateway. dial sends it a request.
func startRelay(t *testing.T, gateway http.HandlerFunc) (dial func(request string) net.Conn, stopGateway func()) {
	server := httptest.NewServer(withCA(gateway))
	t.Cleanup(server.Close)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}

	log := &notices{warn: func(string) {}}
	r := newRelay(&remote{url: &url.URL{Scheme: "http", Host: server.Listener.Addr().String()}}, addressOf(l.Addr()), newTrust(&options{}, nil, log), log)
	r.maxWait = 3 * gatewayBackoff.Duration

	var serving sync.WaitGroup
	serving.Go(func() { r.serve(t.Context(), l) })
	t.Cleanup(serving.Wait)
	return func(request string) net.Conn {
		conn, err := net.Dial("tcp", l.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = conn.Close() })
		_, _ = io.WriteString(conn, request)
		return conn
	}, server.Close
}

func TestATunnelCarriesAnyBytesAndIsTheLastRequest(t *testing.T) {
	dial, _ := startRelay(t, func(w http.ResponseWriter, r *http.Request) {
		if !r.Close {
			t.Errorf("%s: the gateway would keep the connection open after a refusal", r.Method)
		}
		conn, buffered, _ := http.NewResponseController(w).Hijack()
		defer func() { _ = conn.Close() }()
		_, _ = io.Copy(conn, buffered)
	})
	const data = "\x16\x03 not HTTP\r\n\r\n"
	for _, request := range []string{
		"CONNECT shop.example:443 HTTP/1.1\r\n\r\n",
		"GET http://shop.example/ HTTP/1.1\r\nHost: shop.example\r\nConnection: Upgrade\r\nUpgrade: WebSocket\r\n\r\n",
	} {
		conn := dial(request + data)
		_ = conn.(*net.TCPConn).CloseWrite()
		if got, err := io.ReadAll(conn); string(got) != data || err != nil {
			t.Errorf("%s: got %q, %v; want %q", strings.Fields(request)[0], got, err, data)
		}
	}
}

func TestAFailureOfTheGatewayIsVisibleToTheClient(t *testing.T) {
	dial, stopGateway := startRelay(t, func(w http.ResponseWriter, _ *http.Request) {
		conn, _, _ := http.NewResponseController(w).Hijack()
		_, _ = io.WriteString(conn, "HTTP/1.0 200 OK\r\n\r\nhalf a page")
		abort(conn.(*net.TCPConn))
	})
	const request = "GET http://shop.example/ HTTP/1.0\r\n\r\n"
	if _, err := io.ReadAll(dial(request)); !errors.Is(err, syscall.ECONNRESET) {
		t.Errorf("a truncated response ends with %v, want a reset", err)
	}
	stopGateway()
	response, err := http.ReadResponse(bufio.NewReader(dial(request)), nil)
	if err != nil || response.StatusCode != http.StatusBadGateway || response.Header.Get("Fairlead-Error") != "gateway_unreachable" {
		t.Errorf("without a gateway: %v, %v; want a 502 with gateway_unreachable", response, err)
	}
}
