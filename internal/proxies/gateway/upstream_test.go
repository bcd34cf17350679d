package gateway

import (
	"io"
	"net/http"
	"net/http/httputil"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"example.com/fairlead/internal/pkg/testutil"
	"example.com/fairlead/internal/proxies/gateway/http1"
)

const (
	withBody    = "Content-Length: 4\r\n\r\nbody"
	chunkedBody = "Transfer-Encoding: chunked\r\n\r\n4\r\nbody\r\n0\r\n\r\n"
)

func echo(w http.ResponseWriter, r *http.Request) { _, _ = w.Write(must(io.ReadAll(r.Body))) }

func TestDeadProxyIsReportedAndNeverBypassed(t *testing.T) {
	w := newTestEnv(t)
	w.add("a", "http://"+testutil.ReserveAddress(t), 10)
	target := serve(t, func(http.ResponseWriter, *http.Request) { t.Error("the target was contacted directly") })
	w.expect(anyProxy, target.URL, "502 upstream_failed")
	w.expectAfterWait(anyProxy, target.URL, "503 no_match")
}

func TestUpstreamSeesNeitherTokenNorClientAddress(t *testing.T) {
	w := newTestEnv(t)
	upstream := serve(t, func(rw http.ResponseWriter, r *http.Request) {
		rw.Header().Set(headerProxy, "forged")
		_, _ = rw.Write(must(httputil.DumpRequest(r, true)))
	})
	w.add("a", strings.Replace(upstream.URL, "//", "//u:p@", 1), 10)
	got, header := w.do(anyProxy, "POST", shop+"a|b/%2f?q=1;x=%zz", "X-Forwarded-For: 192.0.2.1\r\nConnection: x-hop\r\nX-Hop: 1\r\nCookie: a=b\r\n"+withBody)
	want := "POST http://shop.example/a|b/%2f?q=1;x=%zz HTTP/1.1\r\nContent-Length: 4\r\nCookie: a=b\r\nProxy-Authorization: Basic dTpw\r\n\r\nbody"
	if got != want || header.Get(headerProxy) != "ns/a" {
		t.Errorf("proxy %q saw\n%s\nwant\n%s", header.Get(headerProxy), got, want)
	}
	w.awaitLeases(0)
	counted := map[string]int{}
	for _, family := range must(w.metrics.Gather()) {
		for _, m := range family.GetMetric() {
			name := family.GetName()
			for _, label := range m.GetLabel() {
				name += " " + label.GetValue()
			}
			if n := int(m.GetCounter().GetValue()); n > 0 {
				counted[name] = n
			}
		}
	}
	if diff := cmp.Diff(map[string]int{
		"fairlead_gateway_responses_total ok *":              1,
		"fairlead_gateway_requests_total crawler test":       1,
		"fairlead_gateway_bytes_total crawler sent test":     4,
		"fairlead_gateway_bytes_total crawler received test": len(want),
	}, counted); diff != "" {
		t.Errorf("counters (-want +got):\n%s", diff)
	}
}

func TestBodiesStreamAndStallsTimeOut(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		w := newVirtualEnv(t, "", func(o *Options) { o.IdleTimeout = 10 * time.Second })
		w.add("a", w.serve(func(rw http.ResponseWriter, r *http.Request) {
			if r.URL.Path != "/silent" {
				_, _ = io.WriteString(rw, "start")
				check(http.NewResponseController(rw).Flush())
			}
			<-r.Context().Done()
		}), 10)
		stream, _ := w.send(anyProxy, http.MethodGet, shop, "\r\n")
		tunnel, _ := w.send(anyProxy, http.MethodConnect, "shop.example:443", "\r\n")

		// A pipe has no buffer. Without readers, the clients would stall instead of the site.
		var reading sync.WaitGroup

		reading.Go(func() { _, _ = io.Copy(io.Discard, tunnel.Body) })
		reading.Go(func() {
			if got, err := io.ReadAll(stream.Body); string(got) != "start" || err == nil || os.IsTimeout(err) {
				t.Errorf("a stalled stream returned %q, %v; want its start and an error", got, err)
			}
		})
		w.expect(anyProxy, shop+"silent", "504 timeout")
		reading.Wait()
		w.awaitLeases(0)
	})
}

func TestHeadersAreBounded(t *testing.T) {
	w := newTestEnv(t, func(o *Options) { o.MaxConnections = 1 })
	w.stub("a", 10)
	if got, _ := w.do(anyProxy, http.MethodGet, shop, "Cookie: "+strings.Repeat("x", http1.MaxHead)+"\r\n\r\n"); got != "431 invalid_request" {
		t.Errorf("oversized headers got %q", got)
	}

	// The refused connection does not retain the only place.
	w.expect(anyProxy, shop, "a")
}

func TestConnectionsAreBounded(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		w := newVirtualEnv(t, "", func(o *Options) {
			o.MaxConnections = 1
			o.IdleTimeout = 10 * time.Second
		})
		w.stub("a", 10)
		_, first := w.send(anyProxy, http.MethodGet, shop, "\r\n")
		w.expect(anyProxy, shop, "a")

		_, _ = io.WriteString(first, "GET / HTTP/1.0\r\n\r\n")
		if got, _ := io.ReadAll(first); len(got) > 0 {
			t.Errorf("a second connection was served while the first was open: %s", got)
		}
	})
}
