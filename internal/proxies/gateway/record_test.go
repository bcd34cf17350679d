package gateway

import (
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"example.com/fairlead/api/client"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/internal/pkg/testutil"
	"example.com/fairlead/internal/proxies/traffic"
)

func TestStatisticsAndAccessLogOfTwoGateways(t *testing.T) {
	path := filepath.Join(t.TempDir(), "access.log")
	log := must(traffic.OpenAccessLog(path, slog.New(slog.DiscardHandler)))
	w := newTestEnv(t, func(o *Options) { o.Statistics, o.AccessLog = true, log })
	const tunnelBytes = 2*tunnelUnit + 7
	w.add("a", "http://user:c4nary@"+serve(t, func(rw http.ResponseWriter, r *http.Request) {
		switch {
		case r.Method == http.MethodConnect:
			conn, _, err := http.NewResponseController(rw).Hijack()
			check(err)
			_, _ = io.WriteString(conn, "HTTP/1.1 200 OK\r\n\r\n"+strings.Repeat("x", tunnelBytes))
			_ = conn.Close()
		case r.URL.Path == "/missing":
			rw.WriteHeader(http.StatusNotFound)
		case r.URL.Path == "/limited":
			rw.Header().Set("Retry-After", "3600") // too long to repeat the request
			rw.WriteHeader(http.StatusTooManyRequests)
		default:
			_, _ = io.WriteString(rw, "page")
		}
	}).Listener.Addr().String(), 5, func(p *crawl.Proxy) { p.Status.ExitIP = "192.0.2.1" })
	w.add("dead", "http://"+testutil.ReserveAddress(t), 5)

	const throughA = "name=a:crawler-token"
	second := w.replica(func(*Options) {})
	w.expect(throughA, shop+"?key=c4nary", "page", "page")
	second.expect(throughA, shop+"missing", "404")
	second.do(throughA, http.MethodPost, shop, "Content-Length: 3\r\n\r\nabc")
	tunnel := w.write(throughA, http.MethodConnect, "shop.example:443", "\r\n")
	must(io.Copy(io.Discard, tunnel))
	check(tunnel.Close())
	w.expect("name=dead:crawler-token", shop, "502 upstream_failed")
	second.do(throughA, http.MethodPost, shop+"limited", "\r\n")
	w.stop() // sends the last batch
	second.stop()
	log.Close()

	operator := must(client.New(client.Options{URL: w.gateway.options.APIURL, Token: "operator-token"}))
	got := map[string]client.TrafficCounts{}
	for _, p := range must(operator.Site(t.Context(), "shop.example", client.SiteQuery{})).Proxies {
		equal(t, p.Proxy+" has a latency", p.LatencyMillis > 0, p.Proxy == "ns/a")
		p.LatencyMillis = 0
		got[p.Proxy+" "+p.Failure] = p.TrafficCounts
	}
	equal(t, "counts, without the gateways' own reports", got, map[string]client.TrafficCounts{
		"ns/a rate_limited": {Requests: 5, Succeeded: 3, HTTPErrors: 1, RateLimited: 1, Tunnels: 1, BytesSent: 3, BytesReceived: 12 + tunnelBytes},
		"ns/dead failed":    {Requests: 1, Failed: 1},
	})

	text := string(must(os.ReadFile(path)))
	var lines []string
	for line := range strings.Lines(text) {
		var e struct {
			Event, Client, Proxy, ExitIP, Host, Result string
			Status                                     int
		}
		check(json.Unmarshal([]byte(line), &e))
		lines = append(lines, fmt.Sprint(e))
	}
	slices.Sort(lines)
	const a = "{request crawler ns/a 192.0.2.1 shop.example "
	equal(t, "access log", lines, []string{
		a + "http_error 404}", a + "ok 200}", a + "ok 200}", a + "ok 200}", a + "rate_limited 429}",
		"{request crawler ns/dead  shop.example failed 0}", "{tunnel crawler ns/a 192.0.2.1 shop.example tunnel 0}",
	})
	for _, secret := range []string{"c4nary", "crawler-token", "missing"} {
		equal(t, "the log contains "+secret, strings.Contains(text, secret), false)
	}
}
