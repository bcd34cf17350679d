package probe_test

import (
	"context"
	"crypto/x509"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"example.com/fairlead/internal/pkg/testutil/eventually"
	"example.com/fairlead/internal/proxies/probe"
)

const (
	day        = 24 * time.Hour
	httpsProbe = 5560
	// dailyBudget is 25 MB a month.
	dailyBudget = 25_000_000 / 30
)

// meteredProxy fakes one proxy. Its fields are guarded by the fleet's lock.
type meteredProxy struct {
	fleet

	// cost is the size of a probe. The port is closed if it is 0.
	cost, billed int64
	stop         func()
}

func withMeteredProxy(t *testing.T, plan probe.Plan, test func(*testing.T, *meteredProxy)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		v := &meteredProxy{cost: httpsProbe}
		v.targets = []probe.Target{target("a", published(true), func(t *probe.Target) { t.Plan = plan })}
		v.results, v.probes = map[string]probe.Result{"a": good}, map[string]int{}
		v.start(t)
		test(t, v)
		v.stop()
	})
}

func (v *meteredProxy) start(t *testing.T) {
	engine := probe.New(probe.Options{
		Targets: v.Targets, Jitter: func() float64 { return 0.5 },
		Report: func(ctx context.Context, change probe.Transition) error {
			v.mu.Lock()
			published(change.Healthy)(&v.targets[0])
			v.mu.Unlock()
			return v.Report(ctx, change)
		},
		Probe: func(ctx context.Context, t probe.Target) probe.Result {
			v.mu.Lock()
			probe.FakeBytes(ctx, v.cost)
			v.billed += v.cost
			v.mu.Unlock()
			return v.Probe(ctx, t)
		},
	})
	probe.FakeTCPCheck(engine, func(context.Context, probe.Target) probe.Result {
		v.mu.Lock()
		defer v.mu.Unlock()
		if v.cost == 0 {
			return dead
		}
		return good
	})
	ctx, cancel := context.WithCancel(t.Context())
	go engine.Run(ctx)
	v.stop = func() {
		cancel()
		synctest.Wait()
	}
	synctest.Wait()
}

func (v *meteredProxy) answer(r probe.Result, cost int64) {
	v.set(func() { v.results["a"], v.cost = r, cost })
}

func TestIdleMeteredProxyIsProbedAtTheSameRateAcrossRestarts(t *testing.T) {
	for _, uptime := range []time.Duration{4 * time.Hour, 10 * time.Minute} {
		withMeteredProxy(t, probe.Sparing, func(t *testing.T, v *meteredProxy) {
			for range 4 * time.Hour / uptime {
				after(uptime)
				v.stop()
				v.start(t)
			}
			if n := v.probed("a"); n != 12 {
				t.Errorf("%d probes in 4 hours with a restart every %s, want 12", n, uptime)
			}
		})
	}
}

func TestMeteredProxyWithAClosedPortLeavesAndReturnsAsFastAsAnother(t *testing.T) {
	for _, plan := range []probe.Plan{probe.Sparing, probe.LimitReached} {
		withMeteredProxy(t, plan, func(t *testing.T, v *meteredProxy) {
			v.answer(dead, 0)
			after(92 * time.Second)
			want(t, &v.fleet, "the port is closed", probe.Dead)
			after(time.Hour)
			v.answer(good, httpsProbe)
			after(31 * time.Second)
			want(t, &v.fleet, "the port is open again", probe.Healthy)
		})
	}
}

func TestReportedFailureOfAMeteredProxyIsConfirmedAtOnce(t *testing.T) {
	for _, plan := range []probe.Plan{probe.Sparing, probe.LimitReached} {
		withMeteredProxy(t, plan, func(t *testing.T, v *meteredProxy) {
			v.answer(probe.Result{Verdict: probe.Auth}, 200)
			v.set(func() { v.targets[0].Requested = "now" })
			after(3 * time.Second)
			want(t, &v.fleet, "after the report", probe.Auth)
			after(time.Hour)
			want(t, &v.fleet, "an open port does not restore it", probe.Auth)
			v.answer(good, httpsProbe)
			after(130 * time.Second)
			want(t, &v.fleet, "the login works again", probe.Healthy)
		})
	}
}

func TestFailingMeteredProxyStaysWithinTheBudgetAndRecovers(t *testing.T) {
	for _, failure := range []probe.Verdict{probe.Dead, probe.Blocked} {
		withMeteredProxy(t, probe.Sparing, func(t *testing.T, v *meteredProxy) {
			v.answer(probe.Result{Verdict: failure}, httpsProbe)
			after(probe.SparingInterval + 92*time.Second)
			want(t, &v.fleet, "without a report", failure)
			after(day / 4)
			v.set(func() {
				if v.billed > dailyBudget/4 {
					t.Errorf("%s: %d bytes in 6 hours, want at most %d", failure, v.billed, dailyBudget/4)
				}
			})
			v.answer(good, httpsProbe)
			after(probe.SparingInterval + time.Minute)
			want(t, &v.fleet, "after the failure", probe.Healthy)
		})
	}
}

func TestPortThatRefusesEveryOtherCheckCostsNothing(t *testing.T) {
	withMeteredProxy(t, probe.LimitReached, func(t *testing.T, v *meteredProxy) {
		for range 10 {
			for _, cost := range []int64{0, httpsProbe} {
				v.mu.Lock()
				v.cost = cost
				v.mu.Unlock()
				after(30 * time.Second)
			}
		}
		want(t, &v.fleet, "the failures are not consecutive")
		if n := v.probed("a"); n != 0 {
			t.Errorf("%d probes, want 0", n)
		}
	})
}

func TestPoolAtItsLimitIsProbedOnlyAfterAChange(t *testing.T) {
	withMeteredProxy(t, probe.LimitReached, func(t *testing.T, v *meteredProxy) {
		for probes, step := range []struct {
			name   string
			change func(*probe.Target)
		}{
			{"no change", func(*probe.Target) {}},
			{"a new login", func(t *probe.Target) { t.Credentials = url.UserPassword("bob", "new") }},
			{"a new URL", func(t *probe.Target) { t.Check.URLs = []string{"https://probe.test"} }},
			{"the limit resets", func(t *probe.Target) { t.Plan = probe.Sparing }},
		} {
			after(time.Hour)
			v.set(func() { step.change(&v.targets[0]) })
			after(31 * time.Second)
			if n := v.probed("a"); n != probes {
				t.Errorf("%s: %d probes in all, want %d", step.name, n, probes)
			}
		}
	})
}

// billing counts the bytes on the sockets of a server.
type billing struct {
	net.Listener

	bytes atomic.Int64
}

type billedConn struct {
	net.Conn

	bytes *atomic.Int64
}

func (l *billing) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	return billedConn{conn, &l.bytes}, err
}

func (c billedConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	c.bytes.Add(int64(n))
	return n, err
}

func (c billedConn) Write(b []byte) (int, error) {
	n, err := c.Conn.Write(b)
	c.bytes.Add(int64(n))
	return n, err
}

func TestBytesOfAProbeMatchTheVendorsCount(t *testing.T) {
	site := httptest.NewTLSServer(http.HandlerFunc(echo))
	t.Cleanup(site.Close)
	roots := x509.NewCertPool()
	roots.AddCert(site.Certificate())
	for _, start := range []func(*httptest.Server){(*httptest.Server).Start, (*httptest.Server).StartTLS} {
		proxy := httptest.NewUnstartedServer(newForward())
		bill := &billing{Listener: proxy.Listener}
		proxy.Listener = bill
		start(proxy)
		t.Cleanup(proxy.Close)
		a := targetFor(t, endpoint(t, proxy.URL), site.URL)
		a.Check.Roots = roots
		a.Check.ProxyRoots = roots
		a.Check.Exit.EchoURL = site.URL
		a.Plan = probe.LimitReached
		var counted atomic.Int64
		go probe.New(probe.Options{
			Targets: func(context.Context) ([]probe.Target, error) { return []probe.Target{a}, nil },
			Report:  func(context.Context, probe.Transition) error { return nil },
			OnBytes: func(_ probe.Target, sent, received int64) { counted.Add(sent + received) },
		}).Run(t.Context())
		eventually.Until(t, "the count is within 5 % of that of "+proxy.URL, func() bool {
			n, billed := counted.Load(), bill.bytes.Load()
			return n > 0 && max(n-billed, billed-n) < billed/20
		})
	}
}
