//go:build soak

package install

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/testutil"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

// goCrawlerMain precedes the Go block of leases.md. Its arguments are the site's host and the pages.
const goCrawlerMain = `package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"
	"os"
	"time"

	"example.com/fairlead/api/client"
)

func main() {
	api, _ := client.New(client.Options{URL: os.Getenv("FAIRLEAD_API_URL"), TokenFile: os.Getenv("FAIRLEAD_TOKEN_FILE")})
	if err := fetch(context.Background(), api, os.Args[1], os.Args[2:], func(_ string, body []byte) { fmt.Print(string(body)) }); err != nil {
		log.Fatal(err)
	}
}
`

func TestSoakCrawlersOutlastAnOutage(t *testing.T) {
	temporal, namespace := localtest.Temporal(t)
	in := newInstallation(t, "TEMPORAL_ADDRESS="+temporal, "TEMPORAL_NAMESPACE="+namespace)
	apiAddress := testutil.ReserveAddress(t)
	gatewayAddress := testutil.ReserveAddress(t)
	apiURL := "http://" + apiAddress
	ca := issue(t, t.TempDir(), "gateway.test")

	api := in.launch("api", "--http-address", apiAddress, "--leases", filepath.Join(t.TempDir(), "leases.db"))
	gateway := startDaemon(t, "gateway", nil, localtest.Fairlead(t), "gateway", "--api-url", apiURL, "--gateway-address", gatewayAddress,
		"--gateway-ca-cert", ca.certFile(), "--gateway-ca-key", ca.keyFile())

	in.controller("worker")
	in.controller("starter", "--leader-elect")
	in.awaitReady(in.createProxy("a"))
	in.awaitReady(in.createProxy("b"))
	awaitOK(t, http.DefaultClient, apiURL+"/readyz")

	site, err := net.Listen("tcp", "127.0.0.1:0")
	check(t, err)

	crawlThroughOutage(t, site, apiURL, "http://"+gatewayAddress, apiToken, func() {
		gateway.stop()
		api.stop()
		time.Sleep(time.Duration(testutil.PickSize(10, 70)) * time.Second)

		// Until the API follows, the gateway accepts connections, but cannot serve them.
		gateway.start()
		time.Sleep(time.Duration(testutil.PickSize(2, 15)) * time.Second)
		api.start()
	})
}

// crawlThroughOutage runs Scrapy under `fairlead connect`, and the two crawlers of leases.md, against a site that it
// serves on the listener. It calls outage once all are crawling, and fails the test if one loses a page.
func crawlThroughOutage(t *testing.T, listener net.Listener, apiURL, gatewayURL, token string, outage func()) {
	site := &slowSite{}
	server := &httptest.Server{Listener: listener, Config: &http.Server{Handler: site}}
	server.Start()
	t.Cleanup(server.Close)

	// Scrapy's environment has Requests.
	scrapy, err := filepath.EvalSymlinks(localtest.Program(t, "scrapy"))
	check(t, err)

	host, _, _ := net.SplitHostPort(listener.Addr().String())
	env := []string{"PATH=" + os.Getenv("PATH"), "FAIRLEAD_API_URL=" + apiURL, "FAIRLEAD_TOKEN_FILE=" + tempFile(t, token), "PYTHONDONTWRITEBYTECODE=1"}

	// The site has a private address, which connect would otherwise reach directly. The spider reads its pages from $URLS.
	spider := []string{
		localtest.Fairlead(t), "connect", "--gateway", gatewayURL, "--allow-plaintext", "--proxy-private", "--",
		"env", "no_proxy=", "NO_PROXY=", "sh", "-c", `URLS="$*" exec "$0" runspider -L WARNING -s TELNETCONSOLE_ENABLED=0 -s COOKIES_ENABLED=0 ../e2e/testdata/shop/shop.py`, scrapy,
	}

	crawlers := []pageCrawler{
		{name: "scrapy", pages: 500, command: spider},
		{name: "python", pages: 60, command: []string{filepath.Join(filepath.Dir(scrapy), "python"), "-c", leasesExample(t, "python")}},
		{name: "go", pages: 60, command: []string{buildGoCrawler(t), host}},
	}

	var running sync.WaitGroup
	defer running.Wait()

	ctx, cancel := context.WithTimeout(t.Context(), 4*timeout)
	defer cancel()

	for _, c := range crawlers {
		running.Go(func() { c.run(ctx, t, server.URL, env) })
	}

	eventually.Within(t, "each crawler has requested a page", timeout, func() bool {
		return !slices.ContainsFunc(crawlers, func(c pageCrawler) bool { return !site.hasServed(c.name) })
	})

	outage()
	site.recovered.Store(true)
	running.Wait()

	for _, c := range crawlers {
		if _, resumed := site.resumed.Load(c.name); !resumed {
			t.Errorf("%s requested no page after the outage", c.name)
		}
	}
}

// slowSite serves /CRAWLER/NUMBER, and is slow until the outage is over, so that no crawl finishes before it.
type slowSite struct {
	recovered atomic.Bool
	// started and resumed hold the names of the crawlers that were served before and after the end of the outage.
	started, resumed sync.Map
}

func (s *slowSite) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	name := strings.Split(r.URL.Path, "/")[1]

	if s.recovered.Load() {
		s.resumed.Store(name, true)
	} else {
		time.Sleep(time.Second)
		s.started.Store(name, true)
	}

	_, _ = fmt.Fprintf(w, "<%s>\n", r.URL.Path) // #nosec G705 -- a test's site
}

func (s *slowSite) hasServed(name string) bool {
	_, served := s.started.Load(name)

	return served
}

// pageCrawler is a program that takes URLs as its last arguments, and prints each page.
type pageCrawler struct {
	name    string
	pages   int
	command []string
}

func (c pageCrawler) run(ctx context.Context, t *testing.T, site string, env []string) {
	var stderr strings.Builder

	cmd := exec.CommandContext(ctx, c.command[0], c.command[1:]...) // #nosec G204 -- the manual's crawlers
	cmd.Env = env
	cmd.Stderr = &stderr
	cmd.WaitDelay = time.Second

	for page := range c.pages {
		cmd.Args = append(cmd.Args, fmt.Sprintf("%s/%s/%d", site, c.name, page))
	}

	out, err := cmd.Output()
	lost := 0

	for page := range c.pages {
		if !strings.Contains(string(out), fmt.Sprintf("</%s/%d>", c.name, page)) {
			lost++
		}
	}

	t.Logf("%s lost %d of %d pages\n%.3000s", c.name, lost, c.pages, &stderr)

	if lost > 0 || err != nil {
		t.Errorf("%s lost %d pages with the error %v, want neither", c.name, lost, err)
	}
}

// leasesExample returns the code block of leases.md in a language.
func leasesExample(t *testing.T, language string) string {
	_, code, _ := strings.Cut(readFile(t, "../../docs/proxies/leases.md"), "```"+language+"\n")
	code, _, _ = strings.Cut(code, "```")

	return code
}

// buildGoCrawler compiles the Go block of leases.md, and returns the program's path.
func buildGoCrawler(t *testing.T) string {
	program := filepath.Join(t.TempDir(), "crawler")
	check(t, os.WriteFile(program+".go", []byte(goCrawlerMain+leasesExample(t, "go")), 0o600))

	if out, err := exec.CommandContext(t.Context(), "go", "build", "-o", program, program+".go").CombinedOutput(); err != nil { // #nosec G204 -- the test's own file
		t.Fatalf("go build: %v\n%s", err, out)
	}

	return program
}
