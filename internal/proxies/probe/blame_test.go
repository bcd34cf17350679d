package probe_test

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"example.com/fairlead/internal/pkg/testutil"
	"example.com/fairlead/internal/pkg/testutil/eventually"
	"example.com/fairlead/internal/proxies/probe"
)

func serve(t *testing.T, h http.HandlerFunc) string {
	s := httptest.NewServer(h)
	t.Cleanup(s.Close)
	return s.URL
}

// diagnose probes target once, as an Engine does, and checks the verdict.
func diagnose(t *testing.T, target probe.Target, want probe.Verdict) {
	t.Helper()
	r := probe.New(probe.Options{}).Probe(t.Context(), target)
	if r.Verdict != want || r.Message == "" && want != probe.Healthy {
		t.Errorf("%v through %v: got %+v, want %s", target.Check.URLs, target.Proxy, r, want)
	}
}

func TestRedirectOr503ThroughTLSIsTheSitesBlock(t *testing.T) {
	proxy := endpoint(t, startForward(t).URL)

	for _, tt := range []struct {
		start  func(http.Handler) *httptest.Server
		status int
		want   probe.Verdict
	}{
		{httptest.NewTLSServer, http.StatusFound, probe.Blocked},
		{httptest.NewTLSServer, http.StatusServiceUnavailable, probe.Blocked},
		{httptest.NewTLSServer, http.StatusBadGateway, probe.Dead},
		{httptest.NewServer, http.StatusFound, probe.Dead},
	} {
		var refused atomic.Bool

		// The first request comes through the proxy. The site serves the worker's own, which follows.
		site := tt.start(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			if !refused.Swap(true) {
				w.WriteHeader(tt.status)
			}
		}))
		t.Cleanup(site.Close)

		target := targetFor(t, proxy, site.URL)
		if site.TLS != nil {
			target = targetFor(t, proxy, site.URL, trusting(site))
		}

		diagnose(t, target, tt.want)
	}
}

func TestBrokenProxiesAreBlamed(t *testing.T) {
	up := serve(t, echo)

	down := "http://" + testutil.ReserveAddress(t)
	for status, want := range map[int]probe.Verdict{302: probe.Dead, 401: probe.Auth, 402: probe.Forbidden, 403: probe.Forbidden, 502: probe.Dead} {
		proxy := serve(t, func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(status) })
		diagnose(t, targetFor(t, endpoint(t, proxy), up), want)
	}
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = silent.Close() })
	for _, proxy := range []string{down, "http://" + silent.Addr().String(), "socks5://" + silent.Addr().String()} {
		target := targetFor(t, endpoint(t, proxy), down)
		target.Check.Timeout = 100 * time.Millisecond
		diagnose(t, target, probe.Dead)
	}
}

func TestPaymentRequiredNamesThePlan(t *testing.T) {
	vendor := serve(t, func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusPaymentRequired) })

	r := probe.New(probe.Options{}).Probe(t.Context(), targetFor(t, endpoint(t, vendor), serve(t, echo)))
	if !strings.Contains(r.Message, "plan may be used up") {
		t.Errorf("message = %q, want the vendor's plan", r.Message)
	}
}

func TestCachedResponseDoesNotPass(t *testing.T) {
	up := serve(t, echo) + "/"
	proxy := serve(t, func(w http.ResponseWriter, r *http.Request) {
		if !strings.Contains(r.Header.Get("Cache-Control"), "no-cache") {
			t.Errorf("the probe allows caching: %v", r.Header)
		}
		if r.URL.String() != up {
			w.WriteHeader(http.StatusBadGateway)
			return
		}
		w.Header().Set("Age", "60")
	})
	diagnose(t, targetFor(t, endpoint(t, proxy), up), probe.Dead)
}

// runEngine runs an engine that probes u through each proxy in real time. All proxies start out healthy. await
// waits until each proxy has the given health and verdict, such as "true healthy".
func runEngine(t *testing.T, u string, onOutage func(probe.Outage), proxies ...string) (await func(...string)) {
	f := &fleet{}
	for i, proxy := range proxies {
		target := targetFor(t, endpoint(t, proxy), u)
		target.UID, target.Check.Interval = fmt.Sprint(i), 50*time.Millisecond
		published(true)(&target)
		f.targets = append(f.targets, target)
	}
	engine := probe.New(probe.Options{
		Targets: f.Targets, Tick: 10 * time.Millisecond, OnOutage: onOutage,
		Report: func(context.Context, probe.Transition) error { return nil },
	})
	var running sync.WaitGroup
	running.Go(func() { engine.Run(t.Context()) })
	t.Cleanup(running.Wait)
	return func(want ...string) {
		t.Helper()
		eventually.Sees(t, "the verdicts settle", time.Minute, func() (bool, string) {
			var got []string
			for _, target := range f.targets {
				latest, _ := engine.Latest(target)
				got = append(got, fmt.Sprint(latest.Healthy, " ", latest.Verdict))
			}
			return cmp.Equal(want, got), fmt.Sprint(got)
		})
	}
}

func TestTargetOutageFlipsNoProxyAndIsAnnouncedOnce(t *testing.T) {
	var down atomic.Bool
	var failures, outages, recoveries atomic.Int32
	u := serve(t, func(w http.ResponseWriter, _ *http.Request) {
		if down.Load() {
			failures.Add(1)
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	})
	proxy := startForward(t).URL
	await := runEngine(t, u, func(o probe.Outage) {
		if o.Down {
			outages.Add(1)
		} else {
			recoveries.Add(1)
		}
	}, proxy, proxy)
	await("true healthy", "true healthy")
	down.Store(true)
	eventually.Until(t, "the failure threshold is far exceeded", func() bool { return failures.Load() > 20 })
	await("true target-down", "true target-down")
	down.Store(false)
	await("true healthy", "true healthy")
	eventually.Until(t, "the recovery is announced", func() bool { return recoveries.Load() > 0 })
	if n := outages.Load(); n != 1 {
		t.Errorf("%d outages announced, want 1", n)
	}
}

func TestOtherProxiesVouchForATargetThatTheWorkerCannotReach(t *testing.T) {
	broken := serve(t, func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusBadGateway) })
	runEngine(t, "http://"+testutil.ReserveAddress(t), nil, serve(t, echo), broken)("true healthy", "false dead")
}

func TestARejectedLoginNamesTheAccountAndTheVendorsCode(t *testing.T) {
	vendor := serve(t, func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("X-Brd-Err-Code", "client_10020")
		w.WriteHeader(http.StatusProxyAuthRequired)
	})

	r := probe.New(probe.Options{}).Probe(t.Context(), targetFor(t, endpoint(t, vendor), serve(t, echo)))
	if !strings.Contains(r.Message, "407 client_10020") || !strings.Contains(r.Message, "plan may be used up") {
		t.Errorf("message = %q, want the vendor's code and plan", r.Message)
	}
}
