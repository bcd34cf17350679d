package probe_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"example.com/fairlead/internal/proxies/probe"
)

func TestAProxyThatEchoesTheRequestDoesNotPutItInTheResult(t *testing.T) {
	for _, format := range []string{"%s\r\n\r\n", "HTTP/1.1 407 No\r\nX-Squid-Error: %s\r\n\r\n", "HTTP/1.1 200 OK\r\n bad %s\r\n\r\n"} {
		proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if conn, _, err := http.NewResponseController(w).Hijack(); err == nil {
				_, _ = fmt.Fprintf(conn, format, r.URL.RawQuery)
				_ = conn.Close()
			}
		}))
		got := probe.Probe(t.Context(), targetFor(t, endpoint(t, proxy.URL), "http://probe.test/?key=c4nary"))
		if got.Verdict.OK() || got.Message == "" || strings.Contains(got.Message, "c4nary") {
			t.Errorf("%q: verdict %v with the message %q, want a failure without the key", format, got.Verdict, got.Message)
		}
		proxy.Close()
	}
}
