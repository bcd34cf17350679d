//go:build verify

package e2e

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/chromedp/cdproto/fetch"
	"github.com/chromedp/chromedp"

	"example.com/fairlead/deploy/local"
	"example.com/fairlead/deploy/local/localtest"
)

// checkGatewayClients fetches an HTTP and an HTTPS page with each real client. The pages show
// the caller's address, which must be that of a member of the demo pool.
func (s *stack) checkGatewayClients() {
	exits := s.members("demo", "{.status.ip}")
	sites := s.serveSites(local.EchoHandler())
	scrapy, err := filepath.EvalSymlinks(localtest.Program(s.t, "scrapy"))
	if err != nil {
		s.t.Fatal(err)
	}
	const script = "import requests, sys\nfor url in sys.argv[1:]: print(requests.get(url, verify=False).text)"
	const session = "region=local,session=cart-1"
	sticky := s.crawl(session, "curl", "-fsSk", sites[0])
	for name, got := range map[string][]string{
		"curl":     s.crawl(session, "curl", "-fsSk", sites[0], sites[1]),
		"requests": s.crawl(session, filepath.Join(filepath.Dir(scrapy), "python"), "-c", script, sites[0], sites[1]),
		"Scrapy":   s.runScrapy(session, sites, 1),
		"Chromium": s.browseThrough(s.gatewayURL(session), sites),
	} {
		if !slices.Equal(got, slices.Repeat(sticky, 2)) || !slices.Contains(exits, got[0]) {
			s.t.Errorf("%s came from %v, want the session's proxy %v of %v", name, got, sticky, exits)
		}
	}
	rotated := s.crawl("any", "curl", "-fsS", sites[0], sites[0], sites[0])
	slices.Sort(rotated)
	if slices.Sort(exits); !slices.Equal(rotated, exits) {
		s.t.Errorf("three requests came from %v, want %v", rotated, exits)
	}
}

// serveSites serves h over HTTP and HTTPS.
func (s *stack) serveSites(h http.Handler) (urls []string) {
	for _, site := range []*httptest.Server{httptest.NewServer(h), httptest.NewTLSServer(h)} {
		s.t.Cleanup(site.Close)
		urls = append(urls, site.URL)
	}
	return urls
}

// crawl runs a client through the gateway, with little more than the proxy variables in its environment. It
// returns the client's output, split at white space.
func (s *stack) crawl(user, program string, args ...string) []string {
	proxy := s.gatewayURL(user).String()
	var stderr strings.Builder
	cmd := exec.CommandContext(s.t.Context(), program, args...)
	cmd.Env, cmd.Stderr = []string{"http_proxy=" + proxy, "https_proxy=" + proxy, "PYTHONDONTWRITEBYTECODE=1"}, &stderr
	out, err := cmd.Output()
	if err != nil || strings.Contains(stderr.String(), "ERROR") {
		s.t.Errorf("%s: %v\n%s", program, err, &stderr)
	}
	return strings.Fields(string(out))
}

func (s *stack) runScrapy(user string, sites []string, pagesPerSite int) []string {
	return s.crawl(user, localtest.Program(s.t, "scrapy"), "runspider", "test/e2e/testdata/spider.py",
		"-a", "sites="+strings.Join(sites, ","), "-a", fmt.Sprint("pages=", pagesPerSite))
}

// browseThrough responds to Chromium's login prompt as Playwright and Puppeteer do.
func (s *stack) browseThrough(proxy *url.URL, sites []string) (pages []string) {
	ctx, cancel := context.WithTimeout(s.t.Context(), poolTimeout)
	defer cancel()
	ctx, cancel = chromedp.NewExecAllocator(ctx, append(chromedp.DefaultExecAllocatorOptions[:],
		chromedp.ExecPath(localtest.Program(s.t, "chromium")), chromedp.ProxyServer(proxy.Host), chromedp.IgnoreCertErrors,
		chromedp.WSURLReadTimeout(poolTimeout), chromedp.DisableGPU, chromedp.Flag("disable-component-update", true),
		// Only loopback uses the proxy. Chromium's own requests bypass it and fail to resolve.
		chromedp.Flag("proxy-bypass-list", "*;<-loopback>"), chromedp.Flag("host-resolver-rules", "MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"),
	)...)
	defer cancel()
	ctx, cancel = chromedp.NewContext(ctx)
	defer cancel()
	password, _ := proxy.User.Password()
	login := &fetch.AuthChallengeResponse{Response: fetch.AuthChallengeResponseResponseProvideCredentials, Username: proxy.User.Username(), Password: password}
	err := chromedp.Listen(ctx, func(event any) {
		switch e := event.(type) {
		case *fetch.EventRequestPaused:
			go func() {
				_, _ = chromedp.Call(ctx, fetch.ContinueRequest, fetch.ContinueRequestParams{RequestID: e.RequestID})
			}()
		case *fetch.EventAuthRequired:
			go func() {
				_, _ = chromedp.Call(ctx, fetch.ContinueWithAuth, fetch.ContinueWithAuthParams{RequestID: e.RequestID, AuthChallengeResponse: login})
			}()
		}
	})
	if err == nil {
		_, err = chromedp.Call(ctx, fetch.Enable, fetch.EnableParams{HandleAuthRequests: new(true)})
	}
	if err != nil {
		s.t.Fatalf("start Chromium: %v", err)
	}
	for _, site := range slices.Backward(sites) { // HTTPS first, so that a CONNECT request gets the authentication challenge
		var text string
		if err = chromedp.Do(ctx, chromedp.Navigate(site)); err == nil {
			text, err = chromedp.Run(ctx, chromedp.Text("body"))
		}
		if err != nil {
			s.t.Fatalf("Chromium at %s: %v", site, err)
		}
		pages = append(pages, strings.TrimSpace(text))
	}
	return pages
}
