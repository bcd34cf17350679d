//go:build soak

package crawl

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"text/tabwriter"
	"time"

	"example.com/fairlead/internal/pkg/testutil"
)

const (
	// goalOverBest bounds the time of a crawl, unless its case has a bound of its own.
	goalOverBest = 1.5
	// neighbourPages is more than a neighbour can fetch during a crawl.
	neighbourPages = 1_000_000
)

var caseTimeout = flag.Duration("crawl.timeout", 3*time.Minute, "time after which a soak test stops a client, whose remaining pages are lost")

// defaultTrials are the crawls that run unless the run is long.
var defaultTrials = []string{"members/curl", "post/curl", "residential/curl", "vendorcap/scrapy"}

// TestSoakCasesTimed runs CASE/CLIENT under `fairlead connect`, and prints a table of the results. It fails if a page is
// lost, except by curl in an outage, or if a crawl exceeds its bound on time. The crawls mostly wait,
// so -parallel may exceed the number of cores. $FAIRLEAD_BINARY selects the binary, and -v adds `fairlead sites HOST`.
func TestSoakCasesTimed(t *testing.T) {
	in := startServer(t)

	var (
		trials []*trial
		setups sync.WaitGroup
	)

	t.Cleanup(func() { printResults(trials) })

	for _, c := range cases {
		for _, cl := range clients {
			if cl.name != "curl" && cl.name != "scrapy" {
				continue
			}

			if !testutil.IsLongRun() && !slices.Contains(defaultTrials, c.name+"/"+cl.name) {
				continue
			}

			t.Run(c.name+"/"+cl.name, func(t *testing.T) {
				tr := &trial{crawlCase: c.withDefaults(), client: cl, in: in, rig: &rig{dir: t.TempDir()}, number: byte(len(trials))}
				trials = append(trials, tr)
				t.Cleanup(tr.rig.close)

				// All imports finish before any crawl starts, because they would take CPU time from it.
				var err error

				setups.Go(func() { err = tr.setUp(t.Context()) })
				t.Parallel()
				setups.Wait()

				if err != nil {
					t.Fatal(err)
				}

				tr.run(t.Context())
				t.Log(tr.describeSite(t.Context()))
				tr.judge(t)
			})
		}
	}
}

func (c crawlCase) withDefaults() crawlCase {
	c.overBest = cmp.Or(c.overBest, goalOverBest)
	c.latency = cmp.Or(c.latency, 400*time.Millisecond)
	c.pageSize = cmp.Or(c.pageSize, pageSize)
	c.proxies = cmp.Or(c.proxies, 10)
	c.crawlers = cmp.Or(c.crawlers, 1)
	c.pages = cmp.Or(c.pages, 400)
	c.concurrency = cmp.Or(c.concurrency, 8)

	if c.limiter == nil {
		c.limiter = servesAll
	}

	if c.shared == nil {
		c.shared = servesAll
	}

	return c
}

// trial is one client's crawl of a case.
type trial struct {
	crawlCase

	client client
	in     *installation
	rig    *rig
	// number gives the trial's exits addresses of their own.
	number byte
	// peer is nil unless the site has no limit.
	fairlead, peer *route
}

// route is a site and its exits, with Fairlead or HAProxy in front.
type route struct {
	shop  *shop
	exits []*exit
	// crawler and neighbour say how each reaches its site.
	crawler, neighbour job
	outcome
}

// outcome is what the clients saw of a case.
type outcome struct {
	// elapsed is that of the slower crawl, if there are two.
	elapsed time.Duration
	// wanted is how many pages the site has for the clients.
	wanted, lost int
	neighbourGot int
	errors       map[string]int
	err          error
}

func (tr *trial) pool() string { return tr.name + "-" + tr.client.name }
func (tr *trial) host() string { return tr.pool() + ".test" }

// setUp starts the sites and the exits, and configures Fairlead as a user would.
func (tr *trial) setUp(ctx context.Context) error {
	if tr.unlimited {
		tr.peer = tr.startRoute(2*tr.number + 1)
		proxy := &url.URL{Scheme: "http", Host: tr.rig.startHAProxy(haproxyRotation, addressesOf(tr.peer.exits))}

		for _, j := range []*job{&tr.peer.crawler, &tr.peer.neighbour} {
			j.proxy = proxy
			j.caFile = tr.in.siteCAFile
		}
	}

	tr.fairlead = tr.startRoute(2 * tr.number)
	list := tr.rig.writeFile("proxies.txt", strings.Join(addressesOf(tr.fairlead.exits), "\n"))

	commands := [][]string{append([]string{"pool", "import", tr.pool(), list, "--timeout", serverTimeout.String()}, tr.importFlags...)}
	if tr.siteFlags != nil {
		commands = append(commands, append([]string{"sites", "set", tr.host()}, tr.siteFlags...))
	}

	for _, command := range commands {
		if _, err := tr.in.run(ctx, command...); err != nil {
			return err
		}
	}

	for role, j := range map[string]*job{"crawler": &tr.fairlead.crawler, "neighbour": &tr.fairlead.neighbour} {
		secret, err := tr.in.run(ctx, "token", "create", tr.pool()+"-"+role)
		if err != nil {
			return err
		}

		j.env = tr.in.env
		j.wrapper = []string{tr.in.binary, "connect", "--pool", tr.pool(), "--token-file", tr.rig.writeFile(role+".token", secret), "--"}
	}

	return nil
}

// startRoute starts the case's site, the neighbour's site, and exits in a network of their own.
func (tr *trial) startRoute(network byte) *route {
	other := crawlCase{latency: 2 * time.Second, pageSize: 1000}.withDefaults()
	otherHost := "other-" + tr.host()

	r := &route{
		shop:      newShop(tr.crawlCase),
		crawler:   job{dir: tr.rig.dir, host: tr.host(), method: tr.method, pageSize: tr.pageSize, pages: tr.pages, concurrency: tr.concurrency},
		neighbour: job{dir: tr.rig.dir, host: otherHost, pageSize: other.pageSize, pages: neighbourPages, concurrency: tr.neighbour},
	}

	sites := http.NewServeMux()
	sites.Handle(tr.host()+"/", r.shop)
	sites.Handle(otherHost+"/", newShop(other))
	address := tr.rig.serveTLS(tr.in.siteCA, sites)

	for n := range tr.proxies {
		e := newExit(address)
		if tr.equip != nil {
			tr.equip(n, e)
		}

		tr.rig.startExit(e, net.IPv4(127, 1+network, 0, byte(n+1)), 0)
		r.exits = append(r.exits, e)
	}

	return r
}

// run crawls both routes at the same time, so that the machine's load affects them alike.
func (tr *trial) run(ctx context.Context) {
	var routes sync.WaitGroup

	for _, r := range []*route{tr.fairlead, tr.peer} {
		if r != nil {
			routes.Go(func() { tr.crawlThrough(ctx, r) })
		}
	}

	routes.Wait()
}

func (tr *trial) crawlThrough(ctx context.Context, r *route) {
	var neighbour sync.WaitGroup
	defer neighbour.Wait()

	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	var other tally

	if tr.neighbour > 0 {
		curl := client{name: "the neighbour's curl", command: []string{"sh", "testdata/curl.sh", "--http1.1", "--parallel-immediate"}}
		neighbour.Go(func() { other = curl.crawl(ctx, r.neighbour) })
		time.Sleep(3 * time.Second) // the neighbour takes its places first
	}

	r.errors = map[string]int{}
	tr.crawlOnce(ctx, r)

	if tr.pause > 0 {
		time.Sleep(tr.pause)
		tr.crawlOnce(ctx, r)
	}

	cancel()
	neighbour.Wait()

	r.neighbourGot = neighbourPages - other.lost
	r.err = cmp.Or(r.err, other.err)
}

// crawlOnce runs the case's crawlers, and adds what they saw to the route's outcome.
func (tr *trial) crawlOnce(ctx context.Context, r *route) {
	ctx, cancel := context.WithTimeout(ctx, *caseTimeout)
	defer cancel()

	var crawlers sync.WaitGroup

	tallies := make([]tally, tr.crawlers)
	for n := range tallies {
		crawlers.Go(func() { tallies[n] = tr.client.crawl(ctx, r.crawler) })
	}

	crawlers.Wait()

	first := slices.MinFunc(tallies, func(a, b tally) int { return a.started.Compare(b.started) })

	for _, t := range tallies {
		r.elapsed = max(r.elapsed, t.started.Add(t.elapsed).Sub(first.started))
		r.wanted += tr.pages - tr.forbidden
		r.lost += t.lost - min(tr.forbidden, t.errors["status 403"])
		r.err = cmp.Or(r.err, t.err)

		for cause, n := range t.errors {
			r.errors[cause] += n
		}
	}
}

// describeSite returns Fairlead's own account of the crawl.
func (tr *trial) describeSite(ctx context.Context) string {
	out, err := tr.in.run(ctx, "sites", tr.host())
	if err != nil {
		return err.Error()
	}

	summary, _, _ := strings.Cut(out, "\n\n")

	return summary
}

func (tr *trial) judge(t *testing.T) {
	got := tr.fairlead
	if got.err != nil {
		t.Fatal(got.err)
	}

	if tr.neighbour > 0 {
		t.Logf("the neighbour got %d pages", got.neighbourGot)
	}

	if tr.neighbour > 0 && got.neighbourGot == 0 {
		t.Error("the neighbour was not served")
	}

	mayLose := tr.needsRetries && tr.client.name == "curl"
	if got.lost > 0 && !mayLose {
		t.Errorf("%d pages lost, want none; errors: %v", got.lost, got.errors)
	}

	if served := got.shop.received().served; tr.method == http.MethodPost && served > got.wanted {
		t.Errorf("the site carried out %d POSTs, want at most %d", served, got.wanted)
	}

	if ratio := got.elapsed.Seconds() / tr.best.Seconds(); ratio > tr.overBest {
		t.Errorf("the crawl took %.2f times its best time of %s, want at most %v", ratio, tr.best, tr.overBest)
	}

	if tr.peer != nil && tr.peer.err != nil {
		t.Fatal("through HAProxy: ", tr.peer.err)
	}
}

// printResults prints a row for each crawl that has run. REFUSED counts the refusals of the site and of the proxies.
func printResults(trials []*trial) {
	table := tabwriter.NewWriter(os.Stdout, 0, 0, 2, ' ', 0)
	_, _ = fmt.Fprintln(table, "CASE\tCLIENT\tLOST\tTIME\tBEST\tX-BEST\tREFUSED\tHAPROXY-LOST\tHAPROXY-TIME\tX-HAPROXY")

	for _, tr := range trials {
		got := tr.fairlead
		if got == nil || got.wanted == 0 {
			continue
		}

		counts := got.shop.received()
		for _, e := range got.exits {
			counts.refused += int(e.refused.Load())
		}

		peer := "-\t-\t-"
		if p := tr.peer; p != nil {
			peer = fmt.Sprintf("%d\t%.1f s\t%.2f", p.lost, p.elapsed.Seconds(), got.elapsed.Seconds()/p.elapsed.Seconds())
		}

		_, _ = fmt.Fprintf(table, "%s\t%s\t%d\t%.1f s\t%v s\t%.2f\t%d of %d\t%s\n",
			tr.name, tr.client.name, got.lost, got.elapsed.Seconds(), tr.best.Seconds(), got.elapsed.Seconds()/tr.best.Seconds(),
			counts.refused, counts.served+counts.refused, peer)
	}

	_ = table.Flush()
}
