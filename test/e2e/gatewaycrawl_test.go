//go:build verify

package e2e

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// crawlSize scales the crawls. One proxy may be banned, so (proxies-1)*pagesPerAddress must be at least pages.
type crawlSize struct {
	proxies, pages, pagesPerAddress int
	// variants repeats the limit and the rotating endpoint in the other mode, and the ban with a block page.
	variants bool
}

// checkRealCrawls runs the recipes of docs/proxies/crawlers.md against a stack from newCrawlStack.
func checkRealCrawls(t *testing.T, s *stack, w *web, size crawlSize) {
	s.createDemoPool(size.proxies)
	banned := s.members("demo", "{.status.ip}")[0]
	opaque := recipe(t, "DEFAULT_REQUEST_HEADERS")
	check := func(name, options, settings string, site *shop) (host string) {
		var url string
		t.Run(name, func(t *testing.T) {
			site.limit = size.pagesPerAddress
			if site.blockPage {
				url = w.serveOn(t, blockPageHost, site)
			} else {
				url = w.serve(t, site)
			}
			scrapyProject{s.gatewayURL(options).String(), settings}.wantPages(t, size.pages, url)
			if site.banned != "" && site.requestsFrom(site.banned) == 0 {
				t.Error("the banned address was never used")
			}

			if site.banned != "" && !t.Failed() {
				s.crawlUntilBanned(t, url, site)
			}
		})
		if host = s.hostOf(url); strings.HasPrefix(options, "any") && !t.Failed() {
			s.checkStatistics(host, site, strings.HasSuffix(options, "intercept"))
		}
		return host
	}
	check("limit per address", "any", opaque, &shop{})
	banning := &shop{banned: banned}
	host := check("banned address, intercepted", "any,intercept", "", banning)
	if size.variants {
		check("limit per address, intercepted", "any,intercept", "", &shop{})
		check("block page, intercepted", "any,intercept", "", &shop{banned: banned, blockPage: true})
	}
	t.Run("browser", func(t *testing.T) {
		if got := s.loadImages(t, w.gallery(t, 30)); got != "30" {
			t.Errorf("%s of 30 images loaded", got)
		}
	})

	dir := t.TempDir()
	write(t, dir, map[string]string{"list.txt": startRotatingVendor(t)})
	s.fairlead("pool", "import", "vendor", filepath.Join(dir, "list.txt"), "--rotating", "--kubeconfig", s.kubeconfig)
	lease, _ := s.acquire(`{"selector": {"pool": "vendor"}}`)
	s.release(lease)
	if size.variants {
		check("rotating endpoint", "pool=vendor", opaque, &shop{})
	}
	check("rotating endpoint, intercepted", "pool=vendor,intercept", "", &shop{})

	b := newBrowser(t)
	s.findBannedProxy(b, host, banning)
	s.managePoolsInConsole(b, size.proxies)
}

// newCrawlStack returns a stack that trusts the certificate of w and has a ban rule for blockPageHost.
func newCrawlStack(t *testing.T, w *web) *stack {
	dir := t.TempDir()
	write(t, dir, map[string]string{"targets.yaml": `targets:
  - target: ` + blockPageHost + `
    bans:
      - body: "Access denied"
`})
	s := newStackOnSharedTemporal(t)
	s.flags = append(s.flags, "--only=proxies", "--access-log", s.accessLogFile(), "--gateway-target-ca", w.caFile, "--targets", filepath.Join(dir, "targets.yaml"))

	return s
}

// createDemoPool creates the pool "demo", whose proxies have the default maxLeases.
func (s *stack) createDemoPool(proxies int) {
	s.apply("deploy/examples/pool.yaml", "replicas: 3", fmt.Sprint("replicas: ", proxies), "maxLeases: 100", "")
	s.awaitPool("demo", fmt.Sprintf("Ready ready=%d updated=%[1]d draining=0", proxies))
}

// wantPages crawls n pages, spread over the shops, and checks that each arrives once.
func (p scrapyProject) wantPages(t *testing.T, n int, shops ...string) {
	t.Helper()
	var urls, want []string
	for i := range n {
		want = append(want, fmt.Sprintf("/%04d", i))
		urls = append(urls, shops[i%len(shops)]+want[i])
	}
	got := p.crawl(t, urls)
	slices.Sort(got)
	if !slices.Equal(got, want) {
		missing := slices.DeleteFunc(want, func(page string) bool { return slices.Contains(got, page) })
		t.Errorf("Scrapy accepted %d responses and lacks %d of %d pages: %.200s", len(got), len(missing), n, fmt.Sprint(missing))
	}
}
