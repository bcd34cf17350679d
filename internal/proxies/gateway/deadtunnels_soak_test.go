//go:build soak

package gateway

import (
	"fmt"
	"net/http"
	"os/exec"
	"strings"
	"testing"
	"time"

	"k8s.io/utils/clock"

	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/testutil"
)

const pageSpider = `import scrapy
class Pages(scrapy.Spider):
    name = "pages"
    start_urls = ["https://example.com/%d" % i for i in range(1, PAGES + 1)]
    custom_settings = {"RETRY_ENABLED": False, "DOWNLOAD_TIMEOUT": 15, "TELNETCONSOLE_ENABLED": False}
    def parse(self, response):
        print(response.text, end="")
`

// The site closes every connection, so each page needs a new tunnel.
func TestSoakClientsWithoutRetriesGetEveryPagePastABrokenProxy(t *testing.T) {
	count := testutil.PickSize(100, 1000)
	clients := map[string][]string{
		"curl":   {"curl", "-k", "--no-progress-meter", "--max-time", "15", "--parallel", "--parallel-immediate", "--parallel-max", "8", fmt.Sprintf("https://example.com/[1-%d]", count)},
		"scrapy": {"scrapy", "runspider", "--loglevel=ERROR", writeFile(t, "pages.py", fmt.Sprintln("PAGES =", count)+pageSpider)},
	}
	for _, fault := range []string{"closes after CONNECT", "hangs after CONNECT"} {
		for _, options := range []string{"any", "intercept"} {
			for name, command := range clients {
				t.Run(fmt.Sprint(fault, ", ", options, ", ", name), func(t *testing.T) {
					s := newSite(t, "", func(w http.ResponseWriter, r *http.Request, _ string) {
						w.Header().Set("Connection", "close")
						_, _ = fmt.Fprintln(w, r.URL.Path)
					})
					tried := s.addBroken("broken", brokenProxies[fault])
					gateway := s.replica(func(o *Options) { o.Clock, o.HedgeAfter = clock.RealClock{}, defaultHedgeAfter })
					cmd := exec.CommandContext(t.Context(), localtest.Program(t, command[0]), command[1:]...)
					cmd.Env = []string{"https_proxy=http://name%3Da%7Cb%7Cbroken%2C" + options + ":crawler-token@" + gateway.address}
					cmd.Stderr = t.Output()
					started := time.Now()
					pages := map[string]bool{}
					for page := range strings.Lines(string(must(cmd.Output()))) {
						pages[page] = true
					}
					t.Logf("%d pages in %.1f s; the broken proxy got %d tunnels", len(pages), time.Since(started).Seconds(), tried.Load())

					if len(pages) != count || tried.Load() == 0 {
						t.Errorf("want %d pages, and a tunnel through the broken proxy", count)
					}
				})
			}
		}
	}
}
