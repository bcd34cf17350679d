//go:build soak

package e2e

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"sync"
	"testing"
	"time"

	"example.com/fairlead/internal/pkg/testutil"
)

// rateLimitedShop serves 60 requests per address and minute, and refuses the others with status.
type rateLimitedShop struct {
	status int
	// sliding counts the last 60 seconds. Otherwise an address's minute starts with its first request.
	sliding bool

	mu       sync.Mutex
	served   map[string][]time.Time
	refusals int
}

func (s *rateLimitedShop) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	address, _, _ := net.SplitHostPort(r.RemoteAddr)
	s.mu.Lock()
	defer s.mu.Unlock()
	served, old := s.served[address], func(at time.Time) bool { return time.Since(at) >= time.Minute }
	if s.sliding {
		served = slices.DeleteFunc(served, old)
	} else if len(served) > 0 && old(served[0]) {
		served = nil
	}
	w.Header().Set("Content-Type", "text/plain")
	if len(served) < 60 {
		served = append(served, time.Now())
	} else {
		s.refusals++
		w.WriteHeader(s.status)
	}
	s.served[address] = served
	_, _ = io.WriteString(w, r.URL.Path) // #nosec G705 -- plain text
}

func TestSoakCrawlAdaptsToASitesRateLimit(t *testing.T) {
	t.Parallel()

	w := newWeb(t)
	s := startCrawlStack(t, w, 5)
	project := scrapyProject{s.gatewayURL("any,intercept").String(), recipe(t, "RETRY_HTTP_CODES")}
	var crawls sync.WaitGroup
	// The five proxies get 300 pages a minute.
	total := testutil.PickSize(400, 1000)
	sites := []*rateLimitedShop{
		{status: http.StatusTooManyRequests}, {status: http.StatusForbidden, sliding: true},
		{status: http.StatusForbidden}, {status: http.StatusTooManyRequests, sliding: true},
	}

	for _, site := range testutil.PickSize(sites[:2], sites) {
		site.served = map[string][]time.Time{}
		base := w.serve(t, site)
		var urls []string
		for i := range total {
			urls = append(urls, fmt.Sprintf("%s/%04d", base, i))
		}
		crawls.Go(func() {
			t.Run(fmt.Sprint(site.status, ", sliding ", site.sliding), func(t *testing.T) {
				start := time.Now()
				pages := len(slices.Compact(slices.Sorted(slices.Values(project.crawl(t, urls)))))
				t.Logf("%d pages and %d refusals in %.0f s", pages, site.refusals, time.Since(start).Seconds())

				// Without a refusal, the crawl never reached the limit.
				if want := total - total/200; pages < want || site.refusals == 0 || site.refusals > 100 {
					t.Errorf("want at least %d pages, and 1 to 100 refusals", want)
				}
			})
		})
	}
	crawls.Wait()
}
