package slots_test

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"example.com/fairlead/internal/proxies/gateway/slots"
)

const (
	shop    = "shop.example"
	latency = 75 * time.Millisecond
)

// crawlRun is a crawl in virtual time of a site that serves every request. It tests the broker's choice of proxies.
// Package simulation crawls sites that refuse requests.
type crawlRun struct {
	*cluster
	gateway *gateway
	// delay returns what a proxy adds to a request.
	delay func(proxy string) time.Duration

	counts sync.Mutex
	pages  map[string]int
}

func inCrawl(t *testing.T, proxies int, test func(*testing.T, *crawlRun)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := &crawlRun{cluster: newCluster(t, 1, proxies, "targets: []")}
		c.delay = func(string) time.Duration { return 0 }
		c.gateway = c.startGateway(0)

		defer c.gateway.stop()

		test(t, c)
	})
}

// dice returns a function that draws a number below n for a proxy. Each proxy has its own sequence, because the order
// in which the clients run differs between runs, and would otherwise decide which proxy draws which number.
func dice() func(proxy string, n int) int {
	var mu sync.Mutex
	sequences := map[string]*rand.Rand{}
	return func(proxy string, n int) int {
		mu.Lock()
		defer mu.Unlock()
		if sequences[proxy] == nil {
			sequences[proxy] = rand.New(rand.NewChaCha8(sha256.Sum256([]byte(proxy))))
		}
		return sequences[proxy].IntN(n)
	}
}

// run fetches pages with some clients at a time, and returns how long that took.
func (c *crawlRun) run(pages int64, clients int) time.Duration {
	c.pages = map[string]int{}
	started := time.Now()
	var fetched atomic.Int64
	var running sync.WaitGroup
	for range clients {
		running.Go(func() {
			for fetched.Add(1) <= pages {
				c.fetch()
			}
		})
	}
	running.Wait()
	return time.Since(started)
}

func (c *crawlRun) fetch() {
	use := must(c.gateway.Get(c.t.Context(), slots.Request{Token: token, Selection: anyProxy, Host: shop}))
	took := latency + c.delay(use.Proxy.UID)
	time.Sleep(took)
	c.gateway.Put(use.Slot, slots.Result{Host: shop, Answered: true, Took: took})

	c.counts.Lock()
	defer c.counts.Unlock()

	c.pages[use.Proxy.UID]++
}

func (c *crawlRun) expectEvenShares() {
	c.t.Helper()
	shares := slices.Collect(maps.Values(c.pages))
	if len(shares) != c.proxies || slices.Min(shares) < slices.Max(shares)*8/10 {
		c.t.Errorf("pages by proxy = %v, want about equal numbers", c.pages)
	}
}

func TestEqualProxiesTakeTurns(t *testing.T) {
	for _, clients := range []int{1, 7, 50} {
		t.Run(fmt.Sprint(clients, " clients"), func(t *testing.T) {
			inCrawl(t, 10, func(_ *testing.T, c *crawlRun) {
				// One page in twenty is slow, through any proxy.
				roll := dice()
				c.delay = func(proxy string) time.Duration {
					if roll(proxy, 20) == 0 {
						return time.Second
					}
					return time.Duration(roll(proxy, int(latency)))
				}
				c.run(int64(500+50*clients), clients)
				c.expectEvenShares()
			})
		})
	}
}

func TestSlowProxiesDoNotSetThePaceAndRecover(t *testing.T) {
	inCrawl(t, 10, func(t *testing.T, c *crawlRun) {
		c.delay = func(proxy string) time.Duration {
			return map[string]time.Duration{"p002": 680 * time.Millisecond, "p003": 470 * time.Millisecond}[proxy]
		}
		// With one connection on each proxy, as least-connection balancing has it, this takes 18.2 s.
		if took := c.run(2000, 10); took > 17*time.Second {
			t.Errorf("the crawl took %s, want at most 17 s", took)
		}
		c.delay = func(string) time.Duration { return 0 }
		c.run(2000, 10)
		c.run(2000, 10)
		c.expectEvenShares()
	})
}

func TestNoRequestWaitsForASlowProxyWhileAFastOneHasCapacity(t *testing.T) {
	inCrawl(t, 2, func(t *testing.T, c *crawlRun) {
		c.delay = func(proxy string) time.Duration { return map[string]time.Duration{"p001": 4 * latency}[proxy] }
		c.run(500, 2)
		// The fast proxy alone needs 15 s.
		if took := c.run(1800, 9); took > 17*time.Second {
			t.Errorf("the crawl took %s, want at most 17 s", took)
		}
	})
}

func TestOneClientAvoidsTheSlowerOfTwoProxies(t *testing.T) {
	inCrawl(t, 2, func(t *testing.T, c *crawlRun) {
		c.delay = func(proxy string) time.Duration { return map[string]time.Duration{"p001": 4 * latency}[proxy] }
		c.run(1000, 1)
		if slow := c.pages["p001"]; slow > 150 {
			t.Errorf("the slow proxy got %d of 1000 pages, want at most 150", slow)
		}
	})
}

func TestSlowProxiesAreUsedWhenTheFastOnesAreFull(t *testing.T) {
	inCrawl(t, 10, func(t *testing.T, c *crawlRun) {
		c.delay = func(proxy string) time.Duration {
			if proxy == "p000" {
				return 0
			}
			return 4 * latency
		}
		// The fast proxy alone needs 22.5 s, and all together at their capacity 8 s.
		if took := c.run(3000, 100); took > 15*time.Second {
			t.Errorf("the crawl took %s, want at most 15 s", took)
		}
	})
}
