package gateway

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"k8s.io/utils/clock"

	"example.com/fairlead/api/client"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/internal/pkg/testutil"
	"example.com/fairlead/internal/pkg/testutil/eventually"
	engine "example.com/fairlead/internal/proxies/lease"
	"example.com/fairlead/internal/proxies/reservation"
)

func ignoreNotice(context.Context, engine.Notice) error { return nil }

func TestLoginSelectsProxies(t *testing.T) {
	w := newTestEnv(t)
	for _, name := range []string{"a", "b", "c"} {
		w.stub(name, 10)
	}
	w.expect(anyProxy, shop, "a", "b", "c", "a")
	w.expect("name=b|c,session=cart-1:crawler-token", shop, "b", "b", "b")
	w.expect("name=c:crawler-token", shop, "c", "c")
	w.expect("name=none:crawler-token", shop, "503 no_match")
	w.expect("eu:crawler-token", shop, "400 invalid_options")
	w.expect("session=1,session=2:crawler-token", shop, "400 invalid_options")
	w.expect(anyProxy, "/", "400 invalid_request")
	w.expect(anyProxy, "ftp://shop.example/", "400 invalid_request")
	w.expect("name=A|C:crawler-token", shop, "a", "c", "a")

	// A proxy whose earlier requests have not ended yet would lose its turn to an idle one.
	eventually.Until(t, "the requests have ended", func() bool { return w.gauge("fairlead_gateway_connections") == 0 })

	w.expect("name=a,name=c:crawler-token", shop, "a", "c", "a")
	w.expect("name!=a|b:crawler-token", shop, "c", "c")
	w.expect("pool%3Dtest%2Cname%3Db:crawler-token", shop, "b", "b")
	for _, login := range []string{"", "any:", "any:wrong", "any:a\nb"} {
		if w.expect(login, shop, "407 unauthorized").Get("Proxy-Authenticate") == "" {
			t.Errorf("login %q got no challenge", login)
		}
	}
	w.awaitLeases(0)
}

func TestUnreachableAPIIsReported(t *testing.T) {
	w := newTestEnv(t, func(o *Options) { o.APIURL, o.Wait = "http://"+testutil.ReserveAddress(t), 3*time.Second })
	w.expect(anyProxy, shop, "503 api_unavailable")
}

func TestBanCanBeReportedAfterTheResponse(t *testing.T) {
	w := newTestEnv(t)
	w.stub("a", 10)
	w.stub("b", 10)
	header := w.expect(anyProxy, shop, "a")
	w.awaitLeases(0)
	check(w.api.Report(t.Context(), header.Get(headerLease), client.Report{Result: client.Banned}))
	w.expect(anyProxy, shop, "b", "b", "b")
	w.expect("name=a:crawler-token", "http://other.example/", "a")
}

func TestRateLimitStartsCooldown(t *testing.T) {
	w := newTestEnv(t)
	w.add("a", serve(t, func(rw http.ResponseWriter, _ *http.Request) {
		rw.Header().Set("Retry-After", "7200")
		rw.WriteHeader(http.StatusTooManyRequests)
	}).URL, 10)
	w.stub("b", 10)
	w.expect(anyProxy, shop, "b", "b", "b")
	cooldowns := must(w.api.ProxyDetails(t.Context(), "ns", "a")).Cooldowns
	if len(cooldowns) != 1 || cooldowns[0].Target != "shop.example" || time.Until(cooldowns[0].Until).Round(time.Hour) != 2*time.Hour {
		t.Errorf("cooldowns = %+v, want two hours for shop.example", cooldowns)
	}
	// This would time out if it waited for the proxy.
	w.replica(func(o *Options) { o.Wait = time.Hour }).expect("name=a:crawler-token", shop, "503 no_match")
}

func TestTunnelsHoldCapacityAndQuota(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		w := newVirtualEnv(t, "")
		w.stub("a", 2)
		_, first := w.send(oneLease, http.MethodConnect, "shop.example:443", "\r\n")
		w.expectAfterWait(oneLease, shop, "503 quota_exceeded")
		w.send(anyProxy, http.MethodConnect, "shop.example:443", "\r\n")
		w.expectAfterWait(anyProxy, shop, "503 no_match")
		check(first.Close())
		w.expect(anyProxy, shop, "a")
		w.stop()

		if left := must(w.api.List(t.Context())); len(left) > 0 {
			t.Errorf("leases after shutdown: %v", left)
		}
	})
}

func TestAbandonedRequestLeavesTheQueue(t *testing.T) {
	w := newTestEnv(t, func(o *Options) { o.Wait = time.Hour })
	w.stub("a", 1)
	must(w.api.Acquire(t.Context(), client.Request{})).Detach()
	conn := w.write(anyProxy, http.MethodGet, shop, "\r\n")
	eventually.Until(t, "the request waits at the API", func() bool { return w.queued() == 1 })
	check(conn.Close())
	eventually.Until(t, "nothing waits", func() bool { return w.gauge("fairlead_gateway_waiting_requests") == 0 && w.queued() == 0 })
}

func TestTunnelEndsWithItsLease(t *testing.T) {
	w := newTestEnv(t, func(o *Options) { o.IdleTimeout = time.Hour })
	p := w.stub("a", 1)
	resp, _ := w.send(anyProxy, http.MethodConnect, "shop.example:443", "\r\n")
	w.proxies.handler.OnDelete(p)
	if _, err := io.ReadAll(resp.Body); !errors.Is(err, syscall.ECONNRESET) {
		t.Errorf("the tunnel ended with %v, want a reset", err)
	}
}

func TestBudgetCountsEveryRequestAcrossReplicas(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		w := newVirtualEnv(t, "targets: [{target: shop.example, perProxyPerMinute: 0.1}]")
		w.stub("a", 100)
		w.stub("b", 100)
		w.expect("name=a:crawler-token", "http://other.example/", "a") // leaves an idle lease
		w.expect("name=a:crawler-token", shop, "a")
		w.replica(func(*Options) {}).expect(anyProxy, shop, "b")
		w.expectAfterWait(anyProxy, shop, "503 budget_exceeded")
	})
}

func TestEachHostRotatesWithoutCallingTheAPI(t *testing.T) {
	w := newTestEnv(t)
	names := []string{"a", "b", "c", "d"}
	for _, name := range names {
		w.stub(name, 10)
	}
	got, want := map[string]int{}, map[string]int{}
	for round := range 24 {
		for host := range 4 {
			name, _ := w.do(anyProxy, http.MethodGet, fmt.Sprintf("http://host%d.test/", host), "\r\n")
			got[fmt.Sprint(host, name)]++
			want[fmt.Sprint(host, names[round%4])]++
		}
	}
	equal(t, "requests by host and proxy", got, want)
	if n := w.calls.Load(); n > 24 {
		t.Errorf("96 requests caused %d orders", n)
	}
}

func TestDrainingProxyLosesItsIdleLeases(t *testing.T) {
	w := newTestEnv(t)
	a := w.stub("a", 100).DeepCopy()
	w.stub("b", 100)
	w.expect(anyProxy, shop, "a", "b")
	a.Annotations = map[string]string{crawl.AnnotationRetiredAt: "2026-01-01T00:00:00Z"}
	w.proxies.handler.OnUpdate(nil, a)
	eventually.Until(t, "only b is leased", func() bool {
		return !slices.ContainsFunc(must(w.api.List(t.Context())), func(l client.Listed) bool { return l.Proxy.Name == "a" })
	})
	w.expect(anyProxy, shop, "b", "b", "b")
}

func TestReplicasAndDirectClientsShareCapacity(t *testing.T) {
	w := newTestEnv(t, func(o *Options) { o.Clock = clock.RealClock{} })
	var inFlight atomic.Int32
	use := func() {
		defer inFlight.Add(-1)
		if n := inFlight.Add(1); n > 2 {
			t.Errorf("%d concurrent uses of a proxy with maxLeases 2", n)
		}
		must(w.api.List(t.Context())) // takes long enough for uses to overlap
	}
	w.add("a", serve(t, func(http.ResponseWriter, *http.Request) { use() }).URL, 2)
	var clients sync.WaitGroup
	var served atomic.Bool
	for _, gateway := range []*testEnv{w, w.replica(func(*Options) {})} {
		for _, login := range []string{anyProxy, anyProxy, anyProxy, oneLease, "session=s:crawler-token"} {
			clients.Go(func() {
				for i := 0; i < 10 || !served.Load(); i++ {
					gateway.expect(login, shop, "")
				}
			})
		}
	}
	for range 3 {
		lease := must(w.api.Acquire(t.Context(), client.Request{Wait: time.Minute}))
		use()
		check(lease.Close(t.Context()))
	}
	served.Store(true)
	clients.Wait()
}

func TestIdleLeaseIsFreedForADirectClient(t *testing.T) {
	w := newTestEnv(t)
	w.stub("a", 1)
	w.expect(anyProxy, shop, "a")
	check(must(w.api.Acquire(t.Context(), client.Request{Exclusive: true, Wait: time.Minute})).Close(t.Context()))
}

func TestTokenAtItsQuotaStillRotates(t *testing.T) {
	w := newTestEnv(t)
	w.stub("a", 10)
	w.stub("b", 10)
	served := map[string]int{}
	for range 20 {
		name, _ := w.do(oneLease, http.MethodGet, shop, "\r\n")
		served[name]++
	}
	if min(served["a"], served["b"]) < 4 {
		t.Errorf("requests by proxy: %v", served)
	}
}

func TestUnmatchedSelectorNamesTheValuesThatExist(t *testing.T) {
	w := newTestEnv(t, func(o *Options) { o.Wait = time.Hour })
	w.stub("a", 10)
	w.stub("b", 10)
	for options, want := range map[string]string{"name=c": "values of name: a, b", "country=de": "attributes: name, pool"} {
		resp, _ := w.send(options+":crawler-token", http.MethodGet, shop, "\r\n")
		if body := string(must(io.ReadAll(resp.Body))); resp.Header.Get(headerError) != "no_match" || !strings.Contains(body, want) {
			t.Errorf("%s: %s %s", options, resp.Status, body)
		}
	}
}

func TestReportAppliesToTheHostOfItsResponse(t *testing.T) {
	w := newTestEnv(t)
	w.stub("a", 1)
	first := w.expect(anyProxy, shop, "a").Get(headerLease)
	second := w.expect(anyProxy, "http://Other.example:8080/", "a").Get(headerLease)
	if id, _ := reservation.SplitHandle(first); !strings.HasPrefix(second, id) {
		t.Fatalf("the lease was not reused: %s, %s", first, second)
	}
	check(w.api.Report(t.Context(), second, client.Report{Result: client.Banned}))
	equal(t, "cooldowns", w.cooldowns("a"), []string{"a other.example banned"})
}

func TestSessionMovesOnlyForTheHostThatBannedIt(t *testing.T) {
	w := newTestEnv(t)
	w.stub("a", 10)
	w.stub("b", 10)
	const cart, other = "session=cart:crawler-token", "http://other.example/"
	w.expect(cart, other, "a")
	w.expect(cart, shop, "a")
	check(w.api.ReportSession(t.Context(), "cart", client.Report{Result: client.Banned}))
	equal(t, "cooldowns", w.cooldowns("a", "b"), []string{"a shop.example banned"})
	equal(t, "moved", w.expect(cart, shop, "b").Get(headerMoved), "cooldown")
	w.awaitLeases(0)
	equal(t, "moved again", w.expect(cart, shop, "b").Get(headerMoved), "")
	equal(t, "moved for the other host", w.expect(cart, other, "a").Get(headerMoved), "")
	if err := w.api.ReportSession(t.Context(), "none", client.Report{Result: client.Banned}); err == nil || !strings.Contains(err.Error(), "unknown_session") {
		t.Errorf("a report on an unknown session returned %v", err)
	}
}
