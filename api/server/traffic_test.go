package server_test

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	apiclient "example.com/fairlead/api/client"
	"example.com/fairlead/internal/proxies/traffic"
)

func TestLeaseReportsShowWhichProxyFailsSinceWhen(t *testing.T) {
	w := newWorld(t, proxy("a"), proxy("b", region("us")))
	w.do(http.MethodPost, "/v1/leases/"+w.lease(`{"target":"Shop.Example","selector":{"region":"us"}}`)+"/report", `{"result":"ok"}`)
	w.lease(`{"target":"shop.example","selector":{"region":"eu"},"session":"s"}`)
	w.advance(time.Minute)
	w.do(http.MethodPost, "/v1/sessions/s/report", `{"result":"banned"}`)
	w.advance(time.Minute)

	var site apiclient.SiteDetails
	w.do(http.MethodGet, "/v1/sites/SHOP.example", "").into(t, &site)
	banned := start.Add(time.Minute)
	cooldown := &apiclient.Cooldown{Target: "shop.example", Result: apiclient.Banned, Until: banned.Add(10 * time.Minute), Strikes: 1}
	want := apiclient.SiteDetails{
		TrafficPeriod: apiclient.TrafficPeriod{Window: apiclient.LastHour, From: start.Add(-time.Hour), CountingSince: start},
		Site: apiclient.Site{
			Host: "shop.example", TrafficCounts: apiclient.TrafficCounts{Requests: 2, Succeeded: 1, Banned: 1, Reported: 2},
			FailingProxies: 1, Failing: []string{"crawl/a"}, FailingSince: banned,
		},
		BanMatches: 1, Bans: []apiclient.AddressBan{
			{ExitIP: "127.64.0.1", Target: "shop.example", Proxy: "crawl/a", Endpoint: "http://127.64.0.1:3128", BannedAt: banned, Until: cooldown.Until, Strikes: 1, AllNamespaces: true},
		},
		Matches: 2, Proxies: []apiclient.SiteProxy{
			{Proxy: "crawl/a", ExitIP: "127.64.0.1", TrafficCounts: apiclient.TrafficCounts{Requests: 1, Banned: 1, Reported: 1}, FailingSince: banned, Failure: "banned", Cooldown: cooldown},
			{Proxy: "crawl/b", ExitIP: "127.64.1.98", TrafficCounts: apiclient.TrafficCounts{Requests: 1, Succeeded: 1, Reported: 1}, LastSuccess: start},
		},
	}
	if diff := cmp.Diff(want, site); diff != "" {
		t.Errorf("site (-want +got):\n%s", diff)
	}
	var list apiclient.SiteList
	w.do(http.MethodGet, "/v1/sites?search=shop", "").into(t, &list)
	if diff := cmp.Diff([]apiclient.Site{want.Site}, list.Sites); diff != "" {
		t.Errorf("sites (-want +got):\n%s", diff)
	}
	var series apiclient.Traffic
	w.do(http.MethodGet, "/v1/traffic?proxy=crawl/a&window=day", "").into(t, &series)
	if series.Total != want.Proxies[0].TrafficCounts {
		t.Errorf("traffic of the proxy: %+v", series.Total)
	}

	w.build() // a restart clears the counts, but not the cooldown
	var restarted apiclient.SiteDetails
	w.do(http.MethodGet, "/v1/sites/shop.example", "").into(t, &restarted)
	if diff := cmp.Diff([]apiclient.SiteProxy{{Proxy: "crawl/a", ExitIP: "127.64.0.1", Cooldown: cooldown}}, restarted.Proxies); diff != "" || !restarted.CountingSince.After(banned) {
		t.Errorf("after a restart, counting since %s (-want +got):\n%s", restarted.CountingSince, diff)
	}
}

func TestListsShowAndFilterByCooldowns(t *testing.T) {
	w := newWorld(t, proxy("a"), proxy("b", region("us")), proxy("c", region("us")), proxy("sick", unhealthy))
	w.do(http.MethodPost, "/v1/leases/"+w.lease(`{"target":"shop.test","selector":{"region":"eu"}}`)+"/report", `{"result":"banned"}`)
	w.do(http.MethodPost, "/v1/proxies/crawl/b/cooldowns", `{"target":"*","seconds":3600}`)
	check := func(query, want string) {
		t.Helper()
		var list struct{ Proxies []apiclient.ProxyStatus }
		w.do(http.MethodGet, "/v1/proxies?"+query, "").into(t, &list)
		var got []string
		for _, p := range list.Proxies {
			for _, c := range p.ActiveCooldowns {
				p.Name += ":" + c.Target
			}
			got = append(got, p.Name)
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s: got %q, want %q", query, got, want)
		}
	}
	for query, want := range map[string]string{
		"cooldown=true": "a:shop.test b:*", "cooldown=false": "c sick", "cooldown=Shop.Test": "a:shop.test b:*", "cooldown=news.test": "b:*",
		"search=shop.test+BANNED": "a:shop.test", "attention=true": "a:shop.test b:* sick", "phase=Unhealthy": "sick",
		"limit=2&offset=1": "b:* c", "offset=9": "", "namespace=other": "",
	} {
		check(query, want)
	}
	const summary = `"summary":{"matches":1,"phases":{"Ready":3,"Unhealthy":1},"coolingDown":2,"activeLeases":1,"capacity":6}`
	if r := w.do(http.MethodGet, "/v1/proxies?limit=0&phase=Unhealthy", ""); !strings.Contains(r.text, summary) {
		t.Errorf("got %s, want %s", r.text, summary)
	}
	w.advance(11 * time.Minute) // the ban's cooldown has ended, and only its trial lease is pending
	check("cooldown=true", "b:*")
}

func TestTrafficRoutesRejectBadRequests(t *testing.T) {
	w, _, as := withTokens(t, "crawler", "read")
	for _, test := range []struct {
		who, method, path, body string
		code                    int
		message                 string
	}{
		{"crawler", "GET", "/v1/traffic", "", 403, "read or operator"},
		{"crawler", "GET", "/v1/sites", "", 403, "read or operator"},
		{"crawler", "GET", "/v1/sites/shop.example", "", 403, "read or operator"},
		{"read", "GET", "/v1/traffic?window=week", "", 400, "hour or day"},
		{"read", "GET", "/v1/traffic?pool=demo", "", 400, "namespace/name"},
		{"read", "GET", "/v1/traffic?pool=a/b&site=c", "", 400, "at most one"},
		{"read", "GET", "/v1/sites?limit=-1", "", 400, "limit must be"},
		{"read", "GET", "/v1/sites?host=a", "", 400, "unknown parameter"},
		{"read", "GET", "/v1/sites/a%20b", "", 400, "is not a host"},
		{"read", "GET", "/v1/sites/::1", "", 200, `"proxies":[]`},
		{"read", "PUT", "/v1/gateway/traffic/1", `{}`, 403, ""},
		{"crawler", "PUT", "/v1/gateway/traffic/1", `{"samples":[{"host":"<b>","ok":1}]}`, 400, "batch"},
		{"crawler", "PUT", "/v1/gateway/traffic/1", `{"samples":[{"host":"a.example","sent":-1}]}`, 400, "batch"},
		{"read", "GET", "/v1/sites", "", 200, `"sites":[]`},
	} {
		if r := w.do(test.method, test.path, test.body, as[test.who]); r.code != test.code || !strings.Contains(r.text, test.message) {
			t.Errorf("%+v: got %d %s", test, r.code, r.text)
		}
	}
}

func TestAccessLogRecordsTheLeaseLifecycle(t *testing.T) {
	w, path := newWorld(t, proxy("demo", withCredentials), authSecret()), filepath.Join(t.TempDir(), "access.log")

	log, err := traffic.OpenAccessLog(path, w.options.Log)
	if err != nil {
		t.Fatal(err)
	}
	w.options.AccessLog = log
	w.build()
	id := w.lease(`{"target":"shop.example","ttlSeconds":120}`)
	for _, request := range [][3]string{{"POST", "/renew", ""}, {"POST", "/report", `{"result":"banned"}`}, {"DELETE"}, {"DELETE"}, {"POST", "/renew", ""}} {
		w.advance(time.Minute)
		w.do(request[0], "/v1/leases/"+id+request[1], request[2])
		if strings.HasSuffix(request[1], "report") {
			w.do(http.MethodPost, "/v1/leases/"+id+"/renew", "")
		}
	}
	log.Close()
	text, err := os.ReadFile(path)
	if err != nil || strings.Contains(string(text), "c4nary") {
		t.Fatalf("%v: %s", err, text)
	}
	var got []string
	for line := range strings.Lines(string(text)) {
		var e struct {
			Event, Client, ExitIP, Host, Result string
			Start, End                          time.Time
		}
		if err := json.Unmarshal([]byte(line), &e); err != nil {
			t.Fatal(err)
		}
		got = append(got, fmt.Sprint(e.Event, " ", e.Start.Sub(start), "-", e.End.Sub(start), " ", e.Client, " ", e.ExitIP, " ", e.Host, " ", e.Result))
	}
	const who = " tester 127.64.0.1 shop.example "
	want := []string{"acquire 0s-2m0s" + who, "renew 0s-3m0s" + who, "report 2m0s-2m0s" + who + "banned", "renew 0s-4m0s" + who, "release 0s-3m0s" + who}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestCountingBeginsBeforeTheFirstTraffic(t *testing.T) {
	w := newWorld(t, proxy("a"))
	once, cancel := context.WithCancel(t.Context())
	cancel()
	w.handler.MaintainUsage(once)
	w.advance(time.Minute)
	var got apiclient.Traffic
	w.do(http.MethodGet, "/v1/traffic", "").into(t, &got)
	if !got.CountingSince.Equal(start) {
		t.Errorf("counting since %s, want %s", got.CountingSince, start)
	}
}
