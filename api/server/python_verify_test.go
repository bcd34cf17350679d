//go:build verify

package server_test

import (
	"encoding/base64"
	"io"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/deploy/local/localtest"
)

func TestPythonCrawlerOfTheManualSurvivesABan(t *testing.T) {
	const password = "p@ss/word:%" // #nosec G101 -- test data

	var requests atomic.Int32

	// The site bans the proxy that sends the second request.
	upstream := func(p *crawl.Proxy) {
		var banned atomic.Bool

		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			switch {
			case r.Header.Get("Proxy-Authorization") != "Basic "+base64.StdEncoding.EncodeToString([]byte("robot:"+password)):
				w.WriteHeader(http.StatusProxyAuthRequired)
			case requests.Add(1) == 2 || banned.Load():
				banned.Store(true)
				w.WriteHeader(http.StatusForbidden)
			default:
				_, _ = io.WriteString(w, "page")
			}
		}))
		t.Cleanup(s.Close)

		address := netip.MustParseAddrPort(s.Listener.Addr().String())
		p.Status.IP = address.Addr().String()
		p.Status.Port = int32(address.Port())
	}

	secret := authSecret()
	secret.Data["password"] = []byte(password)
	w := newWorld(t, secret, proxy("a", withCredentials, upstream), proxy("b", withCredentials, upstream))

	calls := make(chan string, 100)
	api := httptest.NewServer(http.HandlerFunc(func(out http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodDelete {
			calls <- "release"
		} else {
			calls <- path.Base(r.URL.Path)
		}

		w.handler.ServeHTTP(out, r)
	}))
	t.Cleanup(api.Close)

	printed, err := runPythonCrawler(t, api.URL, "http://shop.test/1", "http://shop.test/2")
	if want := "http://shop.test/1 200 page\nhttp://shop.test/2 200 page\n"; printed != want || err != nil {
		t.Errorf("the crawler printed %q (%v), want %q", printed, err, want)
	}

	close(calls)

	var got []string
	for call := range calls {
		got = append(got, call)
	}

	if diff := cmp.Diff(strings.Fields("leases report renew expire leases report report renew release"), got); diff != "" {
		t.Errorf("API calls (-want +got):\n%s", diff)
	}

	if banned := w.cooling(t); banned != 1 || w.active() != 0 {
		t.Errorf("%d proxies cool down and %d leases remain, want 1 and 0", banned, w.active())
	}
}

func TestPythonCrawlerOfTheManualBansNoProxyForAForbiddenPage(t *testing.T) {
	site := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusForbidden) }))
	t.Cleanup(site.Close)

	upstream := func(p *crawl.Proxy) {
		address := netip.MustParseAddrPort(site.Listener.Addr().String())
		p.Status.IP = address.Addr().String()
		p.Status.Port = int32(address.Port())
	}

	w := newWorld(t, proxy("a", upstream), proxy("b", upstream), proxy("c", upstream))
	api := httptest.NewServer(w.handler)
	t.Cleanup(api.Close)

	for range 2 {
		if printed, err := runPythonCrawler(t, api.URL, "http://shop.test/admin"); printed != "http://shop.test/admin: forbidden\n" || err == nil {
			t.Errorf("the crawler printed %q (%v), want it to fail with the forbidden page", printed, err)
		}

		if banned := w.cooling(t); banned != 0 || w.active() != 0 {
			t.Errorf("%d proxies cool down and %d leases remain, want none", banned, w.active())
		}
	}
}

func TestPythonCrawlerOfTheManualAsksTwiceForABrokenPage(t *testing.T) {
	var requests atomic.Int32

	site := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		requests.Add(1)
		w.WriteHeader(http.StatusBadGateway)
	}))
	t.Cleanup(site.Close)

	upstream := func(p *crawl.Proxy) {
		address := netip.MustParseAddrPort(site.Listener.Addr().String())
		p.Status.IP = address.Addr().String()
		p.Status.Port = int32(address.Port())
	}

	w := newWorld(t, proxy("a", upstream), proxy("b", upstream), proxy("c", upstream))
	api := httptest.NewServer(w.handler)
	t.Cleanup(api.Close)

	printed, _ := runPythonCrawler(t, api.URL, "http://shop.test/1")
	if printed != "http://shop.test/1: unreachable\n" || requests.Load() != 2 {
		t.Errorf("the crawler printed %q after %d requests, want it to give up after 2", printed, requests.Load())
	}
}

func TestPythonCrawlerOfTheManualSurvivesLostResponses(t *testing.T) {
	t.Parallel()

	site := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "page") }))
	t.Cleanup(site.Close)

	w := newWorld(t, proxy("a", withOneLease, func(p *crawl.Proxy) {
		address := netip.MustParseAddrPort(site.Listener.Addr().String())
		p.Status.IP = address.Addr().String()
		p.Status.Port = int32(address.Port())
	}))

	var grants, releases atomic.Int32

	// The first grant is lost, and has ended before the crawler asks again. The first release gets a 503.
	api := httptest.NewServer(http.HandlerFunc(func(out http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/v1/leases" && grants.Add(1) == 1 {
			lost := httptest.NewRecorder()
			w.handler.ServeHTTP(lost, r)
			w.do(http.MethodDelete, "/v1/leases/"+reply{text: lost.Body.String()}.field(t, "leaseID").(string), "")

			panic(http.ErrAbortHandler)
		}

		if r.Method == http.MethodDelete && releases.Add(1) == 1 {
			out.WriteHeader(http.StatusServiceUnavailable)
		} else {
			w.handler.ServeHTTP(out, r)
		}
	}))
	t.Cleanup(api.Close)

	if printed, err := runPythonCrawler(t, api.URL, "http://shop.test/1"); printed != "http://shop.test/1 200 page\n" || err != nil {
		t.Errorf("the crawler printed %q (%v), want the page", printed, err)
	}

	if grants.Load() != 3 || w.active() != 0 {
		t.Errorf("%d lease requests, and %d leases remain; want 3 and 0", grants.Load(), w.active())
	}
}

func TestPythonCrawlerOfTheManualSurvivesRepeated429s(t *testing.T) {
	t.Parallel()

	var requests, grants atomic.Int32

	site := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if requests.Add(1) <= 2 {
			w.Header().Set("Retry-After", "90")
			w.WriteHeader(http.StatusTooManyRequests)
		}

		_, _ = io.WriteString(w, "page")
	}))
	t.Cleanup(site.Close)

	upstream := func(p *crawl.Proxy) {
		address := netip.MustParseAddrPort(site.Listener.Addr().String())
		p.Status.IP = address.Addr().String()
		p.Status.Port = int32(address.Port())
	}

	w := newWorld(t, proxy("a", upstream), proxy("b", upstream), proxy("c", upstream))

	// The API responds with 429 too, while the site is at a configured limit.
	api := httptest.NewServer(http.HandlerFunc(func(out http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/v1/leases" && grants.Add(1) == 3 {
			out.WriteHeader(http.StatusTooManyRequests)
		} else {
			w.handler.ServeHTTP(out, r)
		}
	}))
	t.Cleanup(api.Close)

	if printed, err := runPythonCrawler(t, api.URL, "http://shop.test/1"); printed != "http://shop.test/1 200 page\n" || err != nil {
		t.Errorf("the crawler printed %q (%v), want the page", printed, err)
	}

	w.advance(time.Minute)

	if cooling := w.cooling(t); cooling != 2 {
		t.Errorf("%d proxies cool down after a minute, want 2, for the site's Retry-After", cooling)
	}
}

// cooling counts the proxies that cool down.
func (w *world) cooling(t *testing.T) int {
	t.Helper()

	var cooling struct{ Proxies []struct{ Name string } }

	w.do(http.MethodGet, "/v1/proxies?cooldown=true", "").into(t, &cooling)

	return len(cooling.Proxies)
}

// runPythonCrawler runs the Python block of leases.md, and returns its output.
func runPythonCrawler(t *testing.T, apiURL string, pages ...string) (string, error) {
	t.Helper()

	manual, err := os.ReadFile("../../docs/proxies/leases.md")
	if err != nil {
		t.Fatal(err)
	}

	_, code, _ := strings.Cut(string(manual), "```python\n")
	code, _, _ = strings.Cut(code, "```")

	// Scrapy's environment has Requests.
	scrapy, err := filepath.EvalSymlinks(localtest.Program(t, "scrapy"))
	if err != nil {
		t.Fatal(err)
	}

	tokenFile := filepath.Join(t.TempDir(), "token")
	if err := os.WriteFile(tokenFile, []byte("unused\n"), 0o600); err != nil {
		t.Fatal(err)
	}

	python := filepath.Join(filepath.Dir(scrapy), "python")
	cmd := exec.CommandContext(t.Context(), python, append([]string{"-c", code}, pages...)...) // #nosec G204 G702 -- the manual's example
	cmd.Env = []string{"FAIRLEAD_API_URL=" + apiURL, "FAIRLEAD_TOKEN_FILE=" + tokenFile}

	out, err := cmd.CombinedOutput()

	return string(out), err
}
