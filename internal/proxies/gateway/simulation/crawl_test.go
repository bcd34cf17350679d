package simulation_test

import (
	"bufio"
	"encoding/base64"
	"flag"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"os"
	"slices"
	"sync"
	"sync/atomic"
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
	lost int
	// ratio is the crawl's time over the best, both without the client's pauses.
	ratio float64
	// refused is the share of the requests that the limiter refused. banned counts the addresses that it banned.
	refused float64
	banned  int
}

func (r result) String() string {
	return fmt.Sprintf("lost %d, ratio %.2f, refused %.1f%%, banned %d | %s", r.lost, r.ratio, 100*r.refused, r.banned, r.scenario)
}

// run crawls a scenario in virtual time.
func run(t *testing.T, s *scenario) result {
	r := result{scenario: s}
	best := s.best().duration

	synctest.Test(t, func(t *testing.T) {
		site := newSite(s)
		if *traced {
			site.trace = os.Stdout
		}

		st, stop := startStack(t, site)
		c := crawler{stack: st, limit: abandonAt*best + clientTimeout}
		took := c.crawl()

		stop()

		r.lost = int(c.lost.Load())
		r.ratio = took.Seconds() / best.Seconds()

		for proxy, n := range site.refusals {
			r.refused += float64(n) / float64(site.requests)
			r.banned += count(site.hasBanned(proxy))
		}
	})

	return r
}

// crawler requests each page once, and never retries.
type crawler struct {
	*stack

	limit, paused time.Duration
	next, lost    atomic.Int64
}

func (c *crawler) crawl() time.Duration {
	for _, end := range append(slices.Sorted(maps.Keys(c.site.pauses)), c.site.pages) {
		var clients sync.WaitGroup

		for client := range c.site.clients {
			clients.Go(func() { c.fetchUpTo(client, end) })
		}

		clients.Wait()
		c.next.Store(int64(end))

		time.Sleep(c.site.pauses[end])
		c.paused += c.site.pauses[end]
	}

	return c.elapsed()
}

func (c *crawler) elapsed() time.Duration { return time.Since(c.site.started) - c.paused }

// fetchUpTo fetches pages on one connection, as long as that works.
func (c *crawler) fetchUpTo(client, end int) {
	// Clients that start at the same instant would run in a random order.
	time.Sleep(time.Duration(client) * time.Microsecond)

	var conn net.Conn

	for page := int(c.next.Add(1)) - 1; page < end; page = int(c.next.Add(1)) - 1 {
		if conn == nil {
			conn = c.gateways[client%len(c.gateways)].dial()
		}

		body := ""
		if c.elapsed() < c.limit {
			body = get(conn, tokenOf(client%c.site.tokens), page)
		}

		if body != pageText && !c.site.forbidden[page] {
			c.lost.Add(1)

			if *traced {
				_, _ = fmt.Fprintf(c.site.trace, "%9.3f page %d is lost: %q\n", time.Since(c.site.started).Seconds(), page, body)
			}
		}

		if body == "" {
			check(conn.Close())
			conn = nil
		}
	}

	if conn != nil {
		check(conn.Close())
	}
}

// get returns the body of the response, or "" if there is none in time.
func get(conn net.Conn, token string, page int) string {
	_ = conn.SetDeadline(time.Now().Add(clientTimeout)) // if the gateway has closed the connection, the read fails
	login := base64.StdEncoding.EncodeToString([]byte("any:" + token))
	_, _ = fmt.Fprintf(conn, "GET http://%s/%d HTTP/1.1\r\nHost: %[1]s\r\nProxy-Authorization: Basic %[3]s\r\n\r\n", host, page, login)

	response, err := http.ReadResponse(bufio.NewReaderSize(conn, 512), nil)
	if err != nil {
		return ""
	}

	body, _ := io.ReadAll(response.Body) // a truncated body is not the page

	return string(body)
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
func runSeeds(t *testing.T, seeds []uint64) []result {
	var (
		mu      sync.Mutex
		results []result
	)

	t.Run("seed", func(t *testing.T) {
		for _, seed := range seeds {
			t.Run(fmt.Sprint(seed), func(t *testing.T) {
				t.Parallel()

				r := run(t, generate(seed))
				t.Log(r)

				mu.Lock()
				defer mu.Unlock()

				results = append(results, r)
			})
		}
	})

	return results
}
