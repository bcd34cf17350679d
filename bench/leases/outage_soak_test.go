//go:build soak

package main

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/testutil"
)

// Two gateways carry 20 requests a second while the API is suspended, and later killed and started again. Even the
// default suspension outlasts a gateway's timeout for the API.
func TestSoakCrawlOutlivesTheAPITimed(t *testing.T) {
	ctx, stop := context.WithCancelCause(t.Context())
	r := &run{options: options{dir: t.TempDir(), binDir: localtest.Dir(t), out: t.Output()}, start: time.Now(), stop: stop}
	var err error
	r.stack, err = startStack(ctx, r.options)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = r.stack.stop() }()
	api := r.newReplica("api", "127.0.0.1", r.stack.ports.Ports[2], "--leases", filepath.Join(r.dir, "leases.db"))
	p := r.newPhase("outage", []*replica{api})
	if err := api.Start(); err != nil {
		t.Fatal(err)
	}
	defer api.Kill()
	if _, err := p.waitServing(ctx, api.url); err != nil {
		t.Fatal(err)
	}

	err = p.withGateways(ctx, func(all []*gateway) error {
		// recovered waits until both gateways admit a token that they have not seen.
		recovered := func(client string) error {
			started := time.Now()
			for _, g := range all {
				for _, err := g.get(ctx, client, "", "free.example"); err != nil; _, err = g.get(ctx, client, "", "free.example") {
					if time.Since(started) > time.Minute || sleep(ctx, 50*time.Millisecond) != nil {
						return err
					}
				}
			}
			if took := time.Since(started); client != nameVisitor {
				t.Logf("both gateways recovered after %.2f s", took.Seconds())
				if took > 3*time.Second {
					t.Error("want at most 3 s")
				}
			}
			return nil
		}
		if err := recovered(nameVisitor); err != nil {
			return err
		}
		crawling, endCrawl := context.WithCancel(ctx)
		var crawl sync.WaitGroup
		defer crawl.Wait()
		defer endCrawl()
		crawl.Go(func() { crawlSteadily(crawling, t, all) })
		pause := func(seconds time.Duration) error { return sleep(ctx, seconds*time.Second) }
		serving := func() error { _, err := p.waitServing(ctx, api.url); return err }
		kill := func() error { api.Kill(); return nil }
		suspended := testutil.PickSize[time.Duration](15, 90)
		brief := testutil.PickSize[time.Duration](3, 10)

		return errors.Join(
			pause(10), api.Pause(ctx), pause(suspended), api.Resume(), recovered(crawlerName(0)),
			pause(10), kill(), pause(brief), api.Start(), serving(), recovered(crawlerName(1)), pause(brief),
		)
	})
	summary, v := r.stack.web.check()
	t.Log(summary)
	if err != nil || v != nil {
		t.Fatal(err, v)
	}
}

// crawlSteadily alternates between the gateways, and between sessions, limited sites and new hosts.
func crawlSteadily(ctx context.Context, t *testing.T, all []*gateway) {
	var requests sync.WaitGroup
	var mu sync.Mutex
	proxies, slowest, n := map[string]string{}, time.Duration(0), 0
	for tick := time.Tick(time.Second / 20); ctx.Err() == nil; n++ {
		<-tick
		g, session, host := all[n%2], "", pacedSite
		switch n % 5 {
		case 0:
			session, host = fmt.Sprint(",session=s", n/10%4), "shop.example"
		case 1:
			session, host = fmt.Sprint(",session=s", n/10%4), fmt.Sprintf("new-%d.test", n)
		case 2:
			host = fmt.Sprintf("new-%d.test", n)
		case 3:
			host = []string{pacedSite, narrowSite}[n/10%2]
		}
		requests.Go(func() {
			started := time.Now()
			proxy, err := g.get(context.WithoutCancel(ctx), nameVisitor, session, host)
			mu.Lock()
			defer mu.Unlock()
			slowest = max(slowest, time.Since(started))
			if before := proxies[session]; err != nil || session != "" && before != "" && before != proxy {
				t.Errorf("%s%s through %s: proxy %q after %q, error %v", host, session, g.Name, proxy, before, err)
				return
			}
			proxies[session] = proxy
		})
	}
	requests.Wait()
	t.Logf("%d requests, the slowest took %.1f s", n, slowest.Seconds())
}
