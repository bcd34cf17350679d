package simulation_test

import (
	"flag"
	"fmt"
	"os"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

const (
	// clientTimeout is Scrapy's DOWNLOAD_TIMEOUT.
	clientTimeout = 3 * time.Minute
	// A crawl is abandoned once it has taken this many times its best time, and a further clientTimeout.
	abandonAt = 5
	// longCrawl is the number of pages from which the share of refused requests is judged.
	longCrawl = 1000
	// maxMedian bounds the median of the crawls' times over their best.
	maxMedian = 1.25
)

var traced = flag.Bool("trace", false, "print each request as the site sees it")

// result is what the client and the site saw of a crawl.
type result struct {
	*scenario

	// lost counts the pages that the site would have served, and that the client did not get.
	lost, lostEarly int
	took            time.Duration
	// repeated counts the requests with an effect that the site served twice. falseBans counts the addresses that
	// the gateway banned although the site would serve them.
	repeated, falseBans int
	// ratio is the crawl's time over the best, both without the client's pauses.
	ratio float64
	// refused is the share of the requests that the limiter refused. banned counts the addresses that it banned.
	refused float64
	banned  int
	// requests counts those that reached the site.
	requests int
}

// resultOf must be called when no request is in progress any more.
func resultOf(c *crawler, took time.Duration) result {
	site := c.site
	r := result{
		scenario: site.scenario, lost: int(c.lost.Load()), lostEarly: int(c.lostEarly.Load()), took: took,
		repeated: site.repeated, falseBans: site.falseBans, requests: site.requests,
	}

	for proxy, n := range site.refusals {
		r.refused += float64(n) / float64(site.requests)
		r.banned += count(site.hasBanned(proxy))
	}

	return r
}

func (r result) String() string {
	return fmt.Sprintf("lost %d, ratio %.2f, refused %.1f%%, banned %d | %s", r.lost, r.ratio, 100*r.refused, r.banned, r.scenario)
}

// run crawls the scenario of a seed with an anonymous client that waits for 3 minutes, and never retries.
func run(t *testing.T, seed uint64) result {
	s := generateUpTo(seed, maxPages)
	best := s.best().duration

	r := runFor(t, s, abandonAt*best+clientTimeout)
	r.ratio = r.took.Seconds() / best.Seconds()

	return r
}

// runFor crawls through the gateway in virtual time, and abandons the crawl at the limit.
func runFor(t *testing.T, s *scenario, limit time.Duration) (r result) {
	synctest.Test(t, func(t *testing.T) {
		site := newSite(s)
		if *traced {
			site.trace = os.Stdout
		}

		st, stop := startStack(t, site)
		c := crawler{site: site, dial: st.dialGateway, limit: limit}
		took := c.crawl()

		stop()

		r = resultOf(&c, took)
	})

	return r
}

// score summarizes the results of many crawls.
type score struct {
	crawls, lossless int
	median, p95      float64
	// long counts the long crawls, and overRefused those of which the limiter refused 5 % or more.
	long, overRefused int
	// strict counts the crawls of a strict site with a limiter, and banning those in which it banned an address.
	strict, banning int
}

func scoreOf(results []result) score {
	s := score{crawls: len(results)}

	var ratios []float64

	for _, r := range results {
		ratios = append(ratios, r.ratio)
		s.lossless += count(r.lost == 0)
		s.long += count(r.pages >= longCrawl)
		s.overRefused += count(r.pages >= longCrawl && r.refused >= 0.05)
		s.strict += count(r.strict && r.limit.kind != none)
		s.banning += count(r.banned > 0)
	}

	slices.Sort(ratios)
	s.median = ratios[len(ratios)/2]
	s.p95 = ratios[len(ratios)*95/100]

	return s
}

func (s score) String() string {
	return fmt.Sprintf("%d of %d crawls lost no page; time over the best: median %.2f, 95th percentile %.2f; "+
		"5 %% or more refused in %d of %d long crawls; an address banned in %d of %d at a strict site",
		s.lossless, s.crawls, s.median, s.p95, s.overRefused, s.long, s.banning, s.strict)
}

// runSeeds crawls the scenario of each seed, and logs the results.
func runSeeds[R fmt.Stringer](t *testing.T, seeds []uint64, crawl func(*testing.T, uint64) R) []R {
	var (
		mu      sync.Mutex
		results []R
	)

	t.Run("seed", func(t *testing.T) {
		for _, seed := range seeds {
			t.Run(fmt.Sprint(seed), func(t *testing.T) {
				t.Parallel()

				r := crawl(t, seed)
				t.Log(r)

				mu.Lock()
				defer mu.Unlock()

				results = append(results, r)
			})
		}
	})

	return results
}
