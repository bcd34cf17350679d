// Package crawl benchmarks whole crawls: real clients fetch a site through unequal proxies, with HAProxy or the
// gateway in front. docs/benchmarks.md describes the workload.
//
// The sub-benchmarks are named Crawl/SCENARIO/CLIENT/FRONT:
//
//   - The scenario is open or limited. With the prefix two-, it has two gateways or HAProxies behind a TCP balancer.
//     wide- fetches 100 pages at a time, and many- has 100 exits, 33 of them faulty. rotated is open with
//     requestsPerTunnel: 10.
//   - The client is curl, scrapy, aiohttp, httpx, or node for its fetch. chromium and multiplex, which is curl without
//     --http1.1, use HTTP/2 in tunnels.
//   - The front is haproxy, tunnel or intercept.
//
// The metric repeated counts the pages that needed Scrapy's own retries.
package crawl

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"example.com/fairlead/internal/proxies/pools"
)

var (
	pagesFlag = flag.Int("crawl.pages", 0, "pages of each crawl (default 2000, or 300 over HTTP/2)")
	runs      = flag.Int("crawl.runs", 1, "crawls of each sub-benchmark, of which it reports the medians")
	maxLeases = flag.Int("crawl.max-leases", pools.DefaultMaxLeases, "maxLeases of each exit")
	together  = flag.Int("crawl.together", 1, "how many crawls of one scenario run at the same time")
)

type scenario struct {
	name    string
	limited bool
	// replicas is the number of gateways, or of HAProxy processes.
	replicas    int
	concurrency int
	exits       int
	// rotated ends each tunnel after 10 requests.
	rotated bool
}

var scenarios = []scenario{
	{name: "open", replicas: 1, concurrency: 10, exits: 10},
	{name: "limited", replicas: 1, concurrency: 10, exits: 10, limited: true},
	{name: "two-open", replicas: 2, concurrency: 10, exits: 10},
	{name: "two-limited", replicas: 2, concurrency: 10, exits: 10, limited: true},
	{name: "wide-open", replicas: 1, concurrency: 100, exits: 10},
	{name: "wide-limited", replicas: 1, concurrency: 100, exits: 10, limited: true},
	{name: "rotated", replicas: 1, concurrency: 10, exits: 10, rotated: true},
	{name: "many-open", replicas: 1, concurrency: 10, exits: 100},
	{name: "many-limited", replicas: 1, concurrency: 10, exits: 100, limited: true},
}

// BenchmarkCrawl runs Crawl/SCENARIO/CLIENT/FRONT. It fails if Fairlead loses a page or gets an address banned.
//
// The clients use their defaults, except that Scrapy's cookies are off and curl has --http1.1.
func BenchmarkCrawl(b *testing.B) {
	if *pagesFlag < 0 || *runs < 1 || *together < 1 {
		b.Fatal("-crawl.pages, -crawl.runs and -crawl.together must be at least 1")
	}
	for _, s := range scenarios {
		b.Run(s.name, func(b *testing.B) {
			crawls := schedule(b, s)
			for _, c := range clients {
				b.Run(c.name, func(b *testing.B) {
					var haproxySeconds float64
					for _, f := range fronts {
						b.Run(string(f), func(b *testing.B) {
							seconds := report(b, f, crawls[b.Name()], haproxySeconds)
							if f == haproxy {
								haproxySeconds = seconds
							}
						})
					}
				})
			}
		})
	}
}

// pending runs a crawl unless it has already started, and waits for its result.
type pending func() result

// schedule returns the crawls of a scenario by the name of their sub-benchmark. Sub-benchmarks cannot run in
// parallel, so with -crawl.together it starts the selected crawls in the background.
func schedule(b *testing.B, s scenario) map[string][]pending {
	crawls := map[string][]pending{}
	queue := make(chan pending, len(clients)*len(fronts)**runs)
	for _, c := range clients {
		for _, f := range fronts {
			name := path.Join(b.Name(), c.name, string(f))
			for seed := range uint64(*runs) {
				crawl := sync.OnceValue(func() result { return runCrawl(b.Context(), s, c, f, seed) })
				crawls[name] = append(crawls[name], crawl)
				if *together > 1 && selected(name) {
					queue <- crawl
				}
			}
		}
	}
	close(queue)
	var workers sync.WaitGroup
	b.Cleanup(workers.Wait)
	for range *together {
		workers.Go(func() {
			for crawl := range queue {
				crawl()
			}
		})
	}
	return crawls
}

// selected reports whether each level of -bench matches that level of name.
func selected(name string) bool {
	patterns := strings.Split(flag.Lookup("test.bench").Value.String(), "/")
	for i, level := range strings.Split(name, "/") {
		if i < len(patterns) {
			if matches, _ := regexp.MatchString(patterns[i], level); !matches {
				return false
			}
		}
	}
	return true
}

// result is the outcome of one crawl.
type result struct {
	tally
	visits
}

func runCrawl(ctx context.Context, s scenario, c client, f front, seed uint64) result {
	r := &rig{dir: must(os.MkdirTemp("", "crawl"))}
	defer r.close()
	site := r.startSite(s.limited, seed)
	exits := r.startExits(s.exits, site.address, seed)
	proxy, caFile := r.startFront(f, s, exits, site.caFile)
	fetched := c.crawl(ctx, job{
		proxy: proxy, caFile: caFile, dir: r.dir, host: siteHost, pages: cmp.Or(*pagesFlag, c.pages), pageSize: pageSize, concurrency: s.concurrency,
	})
	return result{fetched, site.visitsFrom(exits)}
}

// report waits for the crawls, reports their medians and returns that of the seconds. haproxySeconds is 0 if
// HAProxy has not run.
func report(b *testing.B, f front, crawls []pending, haproxySeconds float64) float64 {
	results := make([]result, len(crawls))
	for b.Loop() {
		for i, crawl := range crawls {
			results[i] = crawl()
		}
	}
	for _, r := range results {
		if r.err != nil {
			b.Fatal(r.err)
		}
		b.Logf("pages per exit: %s", r.perExit)
		if r.lost > 0 || r.banned > 0 {
			b.Logf("%d pages lost, %d addresses banned; errors: %v", r.lost, r.banned, r.errors)
			if f != haproxy {
				b.Fail()
			}
		}
	}
	var figures []string
	add := func(unit string, value float64) {
		b.ReportMetric(value, unit)
		figures = append(figures, fmt.Sprintf("%.5g %s", value, unit))
	}
	seconds := median(results, func(r result) float64 { return r.elapsed.Seconds() })
	add("lost", median(results, func(r result) int { return r.lost }))
	add("s", seconds)
	if haproxySeconds > 0 {
		add("x-haproxy", seconds/haproxySeconds)
	}
	add("refusals", median(results, func(r result) int { return r.refusals }))
	add("banned", median(results, func(r result) int { return r.banned }))
	add("repeated", median(results, func(r result) int { return r.repeated }))
	add("site-requests", median(results, func(r result) int { return r.requests }))
	add("http2-requests", median(results, func(r result) int { return r.http2 }))
	b.ReportMetric(0, "ns/op")
	if b.Failed() {
		// A failed benchmark prints no metrics.
		b.Log(strings.Join(figures, ", "))
	}
	return seconds
}

func median[T int | float64](results []result, value func(result) T) float64 {
	var values []T
	for _, r := range results {
		values = append(values, value(r))
	}
	slices.Sort(values)
	return float64(values[(len(values)-1)/2]+values[len(values)/2]) / 2
}
