//go:build soak

package crawl

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	apiclient "example.com/fairlead/api/client"
)

const (
	comparedProxies = 10
	// startInterval separates the crawls' starts. Clients that all load at once time out on a small machine.
	startInterval = 5 * time.Second
)

// TestSoakNeverWorse crawls two copies of each site at once: under `fairlead connect`, and through a round-robin
// HAProxy. Fairlead must deliver the same pages and refusals, and ban no proxy; comparisons has the one exception.
// The crawls mostly wait, so -parallel may exceed the number of cores. -v prints pages and times.
func TestSoakNeverWorse(t *testing.T) {
	in := startServer(t)

	r := &rig{dir: t.TempDir()}
	t.Cleanup(r.close)

	plainNetwork := r.startNetwork(in, 1)
	ourNetwork := r.startNetwork(in, 2)

	// The crawls share a pool, which has enough leases for all of them.
	list := r.writeFile("proxies.txt", strings.Join(ourNetwork.proxies, "\n"))
	in.output(t, "pool", "import", "vendor", list, "--max-leases", "200", "--timeout", serverTimeout.String())

	starts := time.Tick(startInterval)

	for _, c := range comparisons() {
		t.Run(c.name, func(t *testing.T) {
			plain := c.startSide(t, plainNetwork)
			plain.job.proxy = &url.URL{Scheme: "http", Host: r.startHAProxy(haproxyBalancer, plainNetwork.proxies)}
			plain.job.caFile = in.siteCAFile

			tokenFile := r.writeFile(c.name+".token", in.output(t, "token", "create", c.name))
			ours := c.startSide(t, ourNetwork)
			ours.job.env = in.env
			ours.job.wrapper = slices.Concat([]string{in.binary, "connect", "--token-file", tokenFile}, c.connectFlags, []string{"--"})

			t.Parallel()
			<-starts

			var crawls sync.WaitGroup

			crawls.Go(func() { plain.crawl(t.Context(), c.clients) })
			crawls.Go(func() { ours.crawl(t.Context(), c.clients) })
			crawls.Wait()

			t.Logf("%s through Fairlead: %s", c.name, ours)
			t.Logf("%s through HAProxy:  %s", c.name, plain)
			c.judge(t, ours, plain)
			in.wantNoBan(t, ours.job.host)
			in.wantNoBan(t, imageHost(ours.job.host))

			if t.Failed() {
				t.Log(in.output(t, "sites", ours.job.host))
			}
		})
	}
}

// network is a set of proxies, and the sites that they reach.
type network struct {
	proxies []string
	sites   *http.ServeMux
}

func (r *rig) startNetwork(in *installation, number byte) network {
	nw := network{sites: http.NewServeMux()}
	address := r.serveTLS(in.siteCA, nw.sites)

	for n := range byte(comparedProxies) {
		e := newExit(address)
		r.startExit(e, net.IPv4(127, number, 0, n+1), 0)
		nw.proxies = append(nw.proxies, e.address.String())
	}

	return nw
}

// side is one copy of a comparison's site, and what the clients saw of it.
type side struct {
	outcome

	site *meter
	job  job
}

func (c comparison) startSide(t *testing.T, nw network) *side {
	// The name of t.TempDir can be too long for Chromium's socket.
	r := &rig{dir: must(os.MkdirTemp("", "crawl"))}
	t.Cleanup(r.close)

	s := &side{
		outcome: outcome{errors: map[string]int{}},
		site:    &meter{origin: c.origin(t)},
		job:     job{dir: r.dir, host: c.name + ".test", pageSize: originPageSize, concurrency: c.concurrency},
	}

	nw.sites.Handle(s.job.host+"/", s.site)
	nw.sites.Handle(imageHost(s.job.host)+"/", s.site)

	return s
}

func (s *side) crawl(ctx context.Context, clients []client) {
	ctx, cancel := context.WithTimeout(ctx, *caseTimeout)
	defer cancel()

	for _, c := range clients {
		s.job.pages = c.pages
		got := c.crawl(ctx, s.job)

		s.elapsed += got.elapsed
		s.wanted += c.pages
		s.lost += got.lost
		s.err = cmp.Or(s.err, got.err)

		for cause, n := range got.errors {
			s.errors[cause] += n
		}
	}
}

func (s *side) String() string {
	return fmt.Sprintf("%d of %d pages in %.1f s; the site served %d requests and refused %d",
		s.wanted-s.lost, s.wanted, s.elapsed.Seconds(), s.site.served.Load(), s.site.refused.Load())
}

func (c comparison) judge(t *testing.T, ours, plain *side) {
	if err := cmp.Or(ours.err, plain.err); err != nil {
		t.Fatal(err)
	}

	// A broken site or an idle limiter would make any gateway pass.
	if !maps.Equal(plain.errors, c.refusals) {
		t.Errorf("pages lost through HAProxy = %v, want %v", plain.errors, c.refusals)
	}

	if plain.site.refused.Load() == 0 {
		t.Error("the site refused nothing through HAProxy")
	}

	if c.shortTimeout != "" {
		maps.DeleteFunc(ours.errors, func(cause string, pages int) bool {
			return strings.Contains(cause, "Timeout") && pages <= c.concurrency
		})
	}

	if !maps.Equal(ours.errors, c.refusals) {
		t.Errorf("pages lost through Fairlead = %v, want %v", ours.errors, c.refusals)
	}

	if requests := ours.site.served.Load() + ours.site.refused.Load(); c.maxRequests > 0 && requests > c.maxRequests {
		t.Errorf("the site got %d requests through Fairlead, want at most %d", requests, c.maxRequests)
	}
}

// wantNoBan allows a cooldown for a wait that the site has requested.
func (in *installation) wantNoBan(t *testing.T, host string) {
	var fleet struct {
		Proxies []apiclient.ProxyStatus `json:"proxies"`
	}

	check(json.Unmarshal([]byte(in.output(t, "status", "--cooling-down-for", host, "-o", "json")), &fleet))

	for _, proxy := range fleet.Proxies {
		for _, cooldown := range proxy.ActiveCooldowns {
			if cooldown.Target == host && cooldown.Result != apiclient.RateLimited {
				t.Errorf("proxy %s is %s until %s, want no ban", proxy.Name, cooldown.Result, cooldown.Until)
			}
		}
	}
}
