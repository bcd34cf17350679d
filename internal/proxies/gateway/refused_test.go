package gateway

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"k8s.io/utils/clock"

	"example.com/fairlead/api/client"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

func summarize(refusals []client.Refusal) (rows []string) {
	for _, r := range refusals {
		rows = append(rows, fmt.Sprintf("%d %d %s/%s by %q in %v to %q, remedy %t", r.Count, r.Status, r.Reason, r.Cause, r.Client, r.Pools, r.Site, r.Remedy != ""))
	}
	slices.Sort(rows)
	return rows
}

func TestRefusalsAreCountedBySitePoolAndClient(t *testing.T) {
	w := newTestEnv(t, func(o *Options) { o.Statistics = true })
	w.stub("a", 1)
	closed := must(net.Listen("tcp", "127.0.0.1:0"))
	w.add("dead", "http://"+closed.Addr().String(), 1, func(p *crawl.Proxy) { p.Spec.Attributes["pool"] = "broken" })
	check(closed.Close())

	w.expect("pool=broken:limited-token", "http://other.example/", "502 upstream_failed")
	w.expect("region=mars:crawler-token", shop, "503 no_match", "503 no_match")
	w.expect("any:wrong-token", "http://chosen-by-a-stranger.example/", "407 unauthorized")
	must(w.api.Acquire(t.Context(), client.Request{Selector: map[string]string{"name": "a"}}))
	impatient := w.write("pool=test:crawler-token", http.MethodConnect, "shop.example:443", "\r\n")
	eventually.Until(t, "the request waits", func() bool { return w.queued() == 1 })
	check(impatient.Close())
	eventually.Until(t, "the request has left", func() bool { return w.gauge("fairlead_gateway_connections") == 0 })
	w.stop() // sends the last batch

	const (
		noOption = `2 503 no_match/ by "crawler" in [] to "shop.example", remedy true`
		gone     = `1 499 client_gone/ by "crawler" in [ns/test] to "shop.example", remedy true`
		failed   = `1 502 upstream_failed/ by "limited" in [ns/broken] to "other.example", remedy true`
		stranger = `1 407 unauthorized/ by "" in [] to "", remedy true`
	)
	operator := must(client.New(client.Options{URL: w.gateway.options.APIURL, Token: "operator-token"}))
	for _, test := range []struct {
		query client.TrafficQuery
		total int64
		want  []string
	}{
		{client.TrafficQuery{}, 5, []string{stranger, gone, failed, noOption}},
		{client.TrafficQuery{Site: "shop.example"}, 3, []string{gone, noOption}},
		{client.TrafficQuery{Pool: "ns/test"}, 1, []string{gone}},
		{client.TrafficQuery{Client: "limited"}, 1, []string{failed}},
		{client.TrafficQuery{Proxy: "ns/dead"}, 0, nil},
	} {
		got := must(operator.Traffic(t.Context(), test.query))
		equal(t, fmt.Sprintf("refusals of %+v", test.query), summarize(got.Refusals), test.want)
		equal(t, fmt.Sprintf("total of %+v", test.query), got.Total.Refused, test.total)
		equal(t, fmt.Sprintf("%+v has a wait", test.query), got.Total.WaitMillis > 0, test.total > 0)
	}

	second := w.replica(func(o *Options) { o.Wait = time.Second })
	eventually.Until(t, "a full pool is the cause", func() bool {
		got, _ := second.do("pool=test:limited-token", http.MethodGet, shop, "\r\n")
		return got == "503 no_match"
	})
	second.stop()
	rows := summarize(must(operator.Site(t.Context(), "shop.example", client.SiteQuery{})).Refusals)
	if want := `1 503 no_match/at_capacity by "limited" in [ns/test] to "shop.example", remedy true`; !slices.Contains(rows, want) {
		t.Errorf("refusals of the site = %q, want %q among them", rows, want)
	}
}

func TestRevokingATokenStopsItsDownloadsAndParkedTunnels(t *testing.T) {
	w := newTeamEnv(t)
	endless := serve(t, func(rw http.ResponseWriter, _ *http.Request) {
		for err := error(nil); err == nil; {
			_, err = rw.Write(make([]byte, 4096))
		}
	})
	w.backend.add("endless", endless.URL, 1)
	site := serve(t, func(http.ResponseWriter, *http.Request) {})
	w.backend.add("managed", tunnelTo(t, site.Listener.Addr().String(), "127.0.0.1", new(atomic.Int32)), 1, func(p *crawl.Proxy) { p.Spec.Mode = crawl.ModeManaged })
	gateway := w.replica(func(o *Options) { o.Clock, o.Wait = clock.RealClock{}, 2*time.Second })

	// The proxy has one lease, so the second tunnel opens only after the first was parked.
	_, parked := gateway.send("name=managed:all", http.MethodConnect, "shop.example:80", "\r\n")
	var active net.Conn
	eventually.Until(t, "the second tunnel opens", func() bool {
		var resp *http.Response
		resp, active = gateway.send("name=managed:all", http.MethodConnect, "shop.example:80", "\r\n")
		return resp.StatusCode == http.StatusOK
	})
	download, _ := gateway.send("name=endless:all", http.MethodGet, shop, "\r\n")
	w.revokeAll()
	for name, open := range map[string]io.Reader{"parked tunnel": parked, "tunnel": active} {
		if _, err := io.Copy(io.Discard, open); !isReset(err) {
			t.Errorf("the %s ended with %v, want a reset", name, err)
		}
	}
	if _, err := io.Copy(io.Discard, download.Body); err == nil || os.IsTimeout(err) {
		t.Errorf("the download ended with %v, want it truncated", err)
	}
}
