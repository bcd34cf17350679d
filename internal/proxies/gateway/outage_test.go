package gateway

import (
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"example.com/fairlead/api/client"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/internal/pkg/testutil/eventually"
	"example.com/fairlead/internal/proxies/reservation"
)

// linked is a gateway whose calls to the API a test can count and cut off.
type linked struct {
	*testEnv
	cut atomic.Bool
	// beats counts the heartbeats, answered or not. unanswered counts the orders and reports while the link is cut.
	beats, unanswered atomic.Int32
}

// link starts another gateway.
func (w *testEnv) link() *linked {
	l, api := &linked{}, httputil.NewSingleHostReverseProxy(must(url.Parse(w.gateway.options.APIURL)))
	api.ErrorHandler = func(http.ResponseWriter, *http.Request, error) {}
	api.Transport = w.network.transport(w.t)
	front := w.serve(func(rw http.ResponseWriter, r *http.Request) {
		cut := l.cut.Load()
		switch {
		case r.URL.Path == reservation.PathHeartbeat:
			l.beats.Add(1)
		case cut && (r.URL.Path == reservation.PathReserve || strings.HasSuffix(r.URL.Path, "/report")):
			l.unanswered.Add(1)
		}
		if cut {
			panic(http.ErrAbortHandler)
		}
		api.ServeHTTP(rw, r)
	})
	l.testEnv = w.replica(func(o *Options) {
		o.APIURL = front
		o.Wait = 3 * time.Second
	})
	return l
}

// settle waits until the gateway has applied the result of n more heartbeats.
func (l *linked) settle(n int32) {
	n += l.beats.Load() + 1
	eventually.Until(l.t, "heartbeats", func() bool { return l.beats.Load() >= n })
}

func (l *linked) cutOff() {
	l.settle(1)
	l.cut.Store(true)
	l.settle(1)
}

func (l *linked) expectRefusal(login, target, want string) {
	l.t.Helper()
	resp, _ := l.send(login, http.MethodGet, target, "\r\n")
	equal(l.t, "refusal", resp.Header.Get(headerError)+": "+string(must(io.ReadAll(resp.Body))), want+"\n")
}

func TestGatewayServesThroughAnOutage(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		w := newVirtualEnv(t, "")
		for _, name := range []string{"a", "b"} {
			w.add(name, w.serve(func(rw http.ResponseWriter, r *http.Request) {
				if name == "a" && r.Host == "strict.example" {
					rw.Header().Set("Retry-After", "3600")
					rw.WriteHeader(http.StatusTooManyRequests)
				}
				_, _ = io.WriteString(rw, name)
			}), 10)
		}
		g := w.link()
		const cart = "session=cart:crawler-token"
		g.expect(cart, shop, "a")
		g.expect("name=b:crawler-token", shop, "b")
		w.clock.Step(10 * time.Second) // both leases are now idle, and the session's is too old
		g.cutOff()
		w.clock.Step(100 * time.Second)

		g.expect(cart, shop, "a", "a")
		g.expect(cart, "http://new.example/", "a", "a")
		// The order varies, because a lease becomes idle only after its response has been sent.
		served := map[string]bool{}
		eventually.Until(t, "a second proxy serves a new host", func() bool {
			got, _ := g.do(anyProxy, http.MethodGet, "http://newer.example/", "\r\n")
			served[got] = true
			return len(served) > 1
		})
		equal(t, "responses", served, map[string]bool{"a": true, "b": true})
		first, _ := g.do("session=new:crawler-token", http.MethodGet, shop, "\r\n")
		g.expect("session=new:crawler-token", "http://new.example/", first, first)
		g.expect("name=a:crawler-token", "http://strict.example/", "429")
		w.clock.Step(time.Second)
		g.expect(anyProxy, "http://strict.example/", "b", "b")
		g.expectRefusal(oneLease, shop, "api_unavailable: fairlead gateway: the lease API is unavailable, and this gateway does not know the token")
		equal(t, "orders and reports during the outage", g.unanswered.Load(), 0)

		w.clock.Step(time.Hour)
		g.expectRefusal(anyProxy, shop, "api_unavailable: fairlead gateway: the lease API is unavailable, and --gateway-grace has passed")
	})
}

func TestOwnCooldownReachesTheAPIAfterAnOutage(t *testing.T) {
	var banned atomic.Bool

	log := slog.NewTextHandler(io.Discard, &slog.HandlerOptions{ReplaceAttr: func(_ []string, a slog.Attr) slog.Attr {
		banned.CompareAndSwap(false, a.Value.String() == "a target has banned a proxy")

		return a
	}})
	inBubble(t, func(t *testing.T) {
		w := newVirtualEnv(t, "targets: [{target: strict.example, bans: [{body: a}]}]", func(o *Options) { o.Log = slog.New(log) })
		w.stub("a", 10)
		w.stub("b", 10)
		g := w.link()
		g.expect(anyProxy, shop, "a", "b")
		g.cutOff()
		eventually.Until(t, "the gateway finds the ban", func() bool {
			g.expect(anyProxy, "http://strict.example/", "b")

			return banned.Load()
		})
		g.cut.Store(false)
		eventually.Until(t, "the ban is reported", func() bool { return len(w.cooldowns("a", "b")) > 0 })
		equal(t, "cooldowns", w.cooldowns("a", "b"), []string{"a strict.example banned"})
	})
}

func TestCutOffGatewaySpendsOnlyItsShare(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		w := newVirtualEnv(t, `targets: [{target: "*", perProxyPerMinute: 5}, {target: rare.example, maxConcurrent: 1}]`)
		w.stub("a", 10)
		g := w.link()
		g.expect(anyProxy, "http://first.example/", "a")
		g.settle(2)
		g.expect(anyProxy, "http://second.example/", "a")
		g.cutOff()
		w.clock.Step(3 * time.Second)

		for range 3 {
			g.expect(anyProxy, shop, "a")
			w.clock.Step(21 * time.Second)
		}
		g.expect(anyProxy, shop, "a")
		g.expectRefusal(anyProxy, shop,
			"budget_exceeded: fairlead gateway: target shop.example is at this gateway's share of its perProxyPerMinute limit while the lease API is unavailable")
		g.expectRefusal(anyProxy, "http://rare.example/",
			"api_unavailable: fairlead gateway: the lease API is unavailable, and this gateway has no share of the limits of target rare.example")

		for range 2 {
			check(must(w.api.Acquire(t.Context(), client.Request{Target: "shop.example"})).Close(t.Context()))
		}

		if _, err := w.api.Acquire(t.Context(), client.Request{Target: "shop.example"}); err == nil {
			t.Error("the API granted a sixth request within the minute")
		}
	})
}

// The API grants each request to such a site, so the gateway has no reusable lease unless it orders a spare.
func TestSmallRateIsServedDuringAnOutage(t *testing.T) {
	for _, perMinute := range []int{1, 2, 10} {
		t.Run(fmt.Sprint(perMinute), func(t *testing.T) {
			inBubble(t, func(t *testing.T) {
				w := newVirtualEnv(t, fmt.Sprintf(`targets: [{target: "*", perMinute: %d}]`, perMinute))
				w.stub("a", 10)
				g := w.link()
				g.expect(anyProxy, "http://first.example/", "a")
				g.cutOff()
				w.clock.Step(3 * time.Second)
				g.expect(anyProxy, shop, "a")
				g.expectRefusal(anyProxy, shop,
					"budget_exceeded: fairlead gateway: target shop.example is at this gateway's share of its perMinute limit while the lease API is unavailable")
				w.clock.Step(time.Minute)
				g.expect(anyProxy, shop, "a")
				g.expect(anyProxy, "http://first.example/", "a")
			})
		})
	}
}

func TestQuietTokenIsServedDuringAnOutage(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		w := newVirtualEnv(t, "")
		w.stub("a", 10)
		w.stub("b", 10)
		g := w.link()
		g.expect(anyProxy, shop, "a", "b")
		w.clock.Step(9 * time.Minute)
		eventually.Until(t, "one lease is left", func() bool { return len(must(w.api.List(t.Context()))) == 1 })
		left := must(w.api.List(t.Context()))[0].Proxy.Name
		g.cutOff()
		g.expect(anyProxy, shop, left)
	})
}

func TestQuietTokenRetainsALeaseInEachPool(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		w := newVirtualEnv(t, "")
		w.stub("a", 10)
		w.stub("b", 10)
		other := w.serve(func(rw http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(rw, "c") })
		w.add("c", other, 10, func(p *crawl.Proxy) { p.Spec.Attributes["pool"] = "other" })
		g := w.link()
		g.expect("pool=test:crawler-token", shop, "a", "b")
		g.expect("pool=other:crawler-token", shop, "c")
		g.settle(1)
		w.clock.Step(9 * time.Minute)
		eventually.Until(t, "a lease is released", func() bool { return len(must(w.api.List(t.Context()))) < 3 })
		g.cutOff()
		g.expect("pool=other:crawler-token", shop, "c")
		resp, _ := g.send("pool=test:crawler-token", http.MethodGet, shop, "\r\n")
		equal(t, "status in the first pool", resp.StatusCode, http.StatusOK)
	})
}

func TestSparesLeaveHalfOfAProxyFree(t *testing.T) {
	w := newTestEnv(t)
	w.stub("a", 3)
	w.expect(anyProxy, shop, "a")
	w.expect("any:operator-token", shop, "a")
	operator := w.api.WithToken("operator-token")
	w.advanceClockUntil("one lease is left", func() bool { return len(must(operator.List(t.Context()))) == 1 })
}

func TestLimitedHostsNeedNoOrders(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		w := newVirtualEnv(t, `targets: [{target: "*", perMinute: 600, maxConcurrent: 5}, {target: shop.example, slowDown: true}]`)
		w.stub("a", 10)
		g := w.link()
		g.expect(anyProxy, shop, "a")
		g.settle(1)
		before := w.calls.Load()

		for i := range 10 {
			g.expect(anyProxy, fmt.Sprintf("http://host%d.example/", i), "a")
		}
		// A request can arrive just before the previous one has returned its lease.
		if orders := w.calls.Load() - before; orders > 3 {
			t.Errorf("10 requests caused %d orders, want at most 3", orders)
		}
	})
}

func TestByteLimitHoldsDuringAnOutage(t *testing.T) {
	w := newBillingEnv(t, func(o *Options) { o.Grace, o.LeaseTTL = time.Minute, time.Minute })
	w.addEndless("own")
	w.expect("any:capped", shop, "own")
	w.handler.Store(nil)
	_, conn := w.send("any:capped", http.MethodConnect, "shop.example:443", "\r\n")
	if _, err := io.Copy(io.Discard, conn); !isReset(err) {
		t.Errorf("the tunnel ended with %v, want a reset", err)
	}
	w.expect("any:capped", shop, "503 byte_limit")
}

func TestTokenWellBelowItsQuotaKeepsItsSessionsInAnOutage(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		w := newVirtualEnv(t, "")
		for _, name := range []string{"a", "b", "c"} {
			w.stub(name, 10)
		}
		g := w.link()

		sessions := map[string]string{}
		for _, session := range []string{"1", "2", "3"} {
			login := "session=" + session + ":roomy-token"
			sessions[login], _ = g.do(login, http.MethodGet, shop, "\r\n")
		}
		g.settle(1)
		w.clock.Step(10 * time.Second)
		g.cutOff()

		for login, proxy := range sessions {
			g.expect(login, shop, proxy)
		}
	})
}
