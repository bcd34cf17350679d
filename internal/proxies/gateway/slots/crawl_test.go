package slots_test

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/time/rate"

	"example.com/fairlead/internal/proxies/gateway/slots"
)

const (
	shop    = "shop.example"
	latency = 75 * time.Millisecond
)

// crawlRun is a crawl of one site in virtual time. It plays the gateway's part: it observes each response, and
// repeats a request that was too fast.
type crawlRun struct {
	*cluster
	gateways []*gateway
	// delay returns what a proxy adds to a request, and serves whether the site accepts one from it now.
	delay  func(proxy string) time.Duration
	serves func(proxy string) bool

	counts         sync.Mutex
	pages, refused map[string]int
	lost           int
}

func inCrawl(t *testing.T, proxies, gateways int, test func(*testing.T, *crawlRun)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := &crawlRun{cluster: newCluster(t, 1, proxies, "targets: []")}
		c.delay = func(string) time.Duration { return 0 }
		c.serves = func(string) bool { return true }
		for port := range gateways {
			g := c.startGateway(port)
			defer g.stop()
			c.gateways = append(c.gateways, g)
		}
		test(t, c)
	})
}

// limitAddresses makes the site limit each address with a token bucket.
func (c *crawlRun) limitAddresses(perSecond float64, burst int) {
	var buckets sync.Map
	c.serves = func(proxy string) bool {
		bucket, _ := buckets.LoadOrStore(proxy, rate.NewLimiter(rate.Limit(perSecond), burst))
		return bucket.(*rate.Limiter).Allow()
	}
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
	c.pages, c.refused = map[string]int{}, map[string]int{}
	started := time.Now()
	var fetched atomic.Int64
	var running sync.WaitGroup
	for i := range clients {
		running.Go(func() {
			for page := fetched.Add(1); page <= pages; page = fetched.Add(1) {
				c.fetch(c.gateways[i%len(c.gateways)], fmt.Sprint("/", page))
			}
		})
	}
	running.Wait()
	if c.lost > 0 {
		c.t.Errorf("%d pages were lost", c.lost)
	}
	return time.Since(started)
}

func (c *crawlRun) fetch(g *gateway, path string) {
	r := slots.Request{Token: token, Selection: anyProxy, Host: shop}
	for again := true; again; {
		use := must(g.Get(c.t.Context(), r))
		o := slots.Outcome{Path: path, Status: http.StatusOK, Took: latency + c.delay(use.Proxy.UID)}
		served := c.serves(use.Proxy.UID)
		if !served {
			o.Status = http.StatusTooManyRequests
		}
		time.Sleep(o.Took)
		again = g.Observe(c.t.Context(), r, use.Slot, o).TooFast
		g.Put(use.Slot, slots.Result{Host: shop, Answered: served, Took: o.Took})
		c.counts.Lock()
		if served {
			c.pages[use.Proxy.UID]++
		} else {
			c.refused[use.Proxy.UID]++
		}
		if !served && !again {
			c.lost++
		}
		c.counts.Unlock()
	}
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
			inCrawl(t, 10, 1, func(_ *testing.T, c *crawlRun) {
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
	inCrawl(t, 10, 1, func(t *testing.T, c *crawlRun) {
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
	inCrawl(t, 2, 1, func(t *testing.T, c *crawlRun) {
		c.delay = func(proxy string) time.Duration { return map[string]time.Duration{"p001": 4 * latency}[proxy] }
		c.run(500, 2)
		// The fast proxy alone needs 15 s.
		if took := c.run(1800, 9); took > 17*time.Second {
			t.Errorf("the crawl took %s, want at most 17 s", took)
		}
	})
}

func TestOneClientAvoidsTheSlowerOfTwoProxies(t *testing.T) {
	inCrawl(t, 2, 1, func(t *testing.T, c *crawlRun) {
		c.delay = func(proxy string) time.Duration { return map[string]time.Duration{"p001": 4 * latency}[proxy] }
		c.run(1000, 1)
		if slow := c.pages["p001"]; slow > 150 {
			t.Errorf("the slow proxy got %d of 1000 pages, want at most 150", slow)
		}
	})
}

func TestSlowProxiesAreUsedWhenTheFastOnesAreFull(t *testing.T) {
	inCrawl(t, 10, 1, func(t *testing.T, c *crawlRun) {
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

func TestRateOfAnAddressIsLearned(t *testing.T) {
	for name, tt := range map[string]struct {
		perSecond                float64
		burst, clients, gateways int
		pages                    int64
	}{
		"the usual crawl":   {4, 20, 10, 1, 2000},
		"two gateways":      {4, 20, 10, 2, 2000},
		"many at a time":    {4, 20, 100, 1, 2000},
		"a small burst":     {2, 3, 40, 1, 1000},
		"a high rate":       {20, 50, 50, 1, 6000},
		"a low rate":        {0.5, 2, 5, 1, 300},
		"ten minutes of it": {1, 20, 10, 1, 6000},
	} {
		t.Run(name, func(t *testing.T) {
			inCrawl(t, 10, tt.gateways, func(t *testing.T, c *crawlRun) {
				c.limitAddresses(tt.perSecond, tt.burst)
				took := c.run(tt.pages, tt.clients).Seconds()
				share, refusals := float64(tt.pages)/took/10/tt.perSecond, slices.Max(slices.Collect(maps.Values(c.refused)))
				t.Logf("%s: %.0f %% of the site's rate, and up to %d refusals of one address", name, 100*share, refusals)
				if share < 0.7 || refusals > 20 {
					t.Error("want at least 70 % of the rate, and at most 20 refusals")
				}
			})
		})
	}
}

func TestRandomRefusalsDoNotStallACrawl(t *testing.T) {
	inCrawl(t, 10, 1, func(t *testing.T, c *crawlRun) {
		c.run(100, 10)
		roll := dice()
		c.serves = func(proxy string) bool { return roll(proxy, 100) > 0 }
		// Without refusals, these take 120 s and 30 s. The first includes finding out that there is no limit.
		first := c.run(16000, 10)
		second := c.run(4000, 10)
		if first > 180*time.Second || second > 35*time.Second {
			t.Errorf("the crawls took %s and %s, want at most 180 s and 35 s", first, second)
		}
	})
}
