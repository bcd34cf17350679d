//go:build soak && node

package install

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"testing"
	"time"
)

// crawlPause is the time between two requests of a crawler.
const crawlPause = 50 * time.Millisecond

// crawler is a client without retries.
type crawler struct {
	name    string
	request func() error
}

// startCrawl runs the crawlers until stop is called, which fails the test if one has lost a request.
func startCrawl(t *testing.T, crawlers []crawler) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())

	var running sync.WaitGroup
	for _, c := range crawlers {
		running.Go(func() { c.run(ctx, t) })
	}

	return func() {
		cancel()
		running.Wait()
	}
}

func (c crawler) run(ctx context.Context, t *testing.T) {
	var (
		sent    int
		lost    []string
		slowest time.Duration
	)

	for ; ctx.Err() == nil; time.Sleep(crawlPause) {
		started := time.Now()
		if err := c.request(); err != nil {
			lost = append(lost, fmt.Sprintf("%s, after %s: %.260s", started.Format(time.StampMilli), time.Since(started).Round(time.Millisecond), err))
		}

		sent++
		slowest = max(slowest, time.Since(started))
	}

	t.Logf("%s: lost %d of %d requests; the slowest took %s", c.name, len(lost), sent, slowest.Round(time.Millisecond))

	if len(lost) > 0 {
		t.Errorf("%s: first losses:\n%s", c.name, strings.Join(lost[:min(len(lost), 5)], "\n"))
	}
}

// fetchers returns crawlers that fetch target through proxy.
func fetchers(name string, proxy *url.URL, target string, roots *x509.CertPool) []crawler {
	transport := &http.Transport{Proxy: http.ProxyURL(proxy), TLSClientConfig: &tls.Config{RootCAs: roots}}

	return withAndWithoutKeepAlive(name, transport, func(c *http.Client) error {
		_, err := sendOnce(c, http.MethodGet, target, "", "")

		return err
	})
}

func withAndWithoutKeepAlive(name string, transport *http.Transport, request func(*http.Client) error) []crawler {
	closing := transport.Clone()
	closing.DisableKeepAlives = true

	return []crawler{
		{name + " with keep-alive", func() error { return request(&http.Client{Transport: transport, Timeout: promptly}) }},
		{name + " on new connections", func() error { return request(&http.Client{Transport: closing, Timeout: promptly}) }},
	}
}

// leaseOnce acquires and releases a lease in a pool, and returns the proxy's address.
func leaseOnce(c *http.Client, api, token, pool string) (ip string, err error) {
	body, err := sendOnce(c, http.MethodPost, api+"/v1/leases", token, `{"ttlSeconds":30,"selector":{"pool":"`+pool+`"}}`)
	if err != nil {
		return "", err
	}

	var granted struct {
		LeaseID string
		Proxy   struct{ Host string }
	}
	if err := json.Unmarshal(body, &granted); err != nil {
		return "", err
	}

	_, err = sendOnce(c, http.MethodDelete, api+"/v1/leases/"+granted.LeaseID, token, "")

	return granted.Proxy.Host, err
}

// sendOnce returns the body of a successful response.
func sendOnce(c *http.Client, method, address, token, body string) ([]byte, error) {
	// net/http repeats a request on a closed connection, unless it cannot rewind the body.
	request, err := http.NewRequest(method, address, io.NopCloser(strings.NewReader(body)))
	if err != nil {
		return nil, err
	}

	request.ContentLength = int64(len(body))
	if token != "" {
		request.Header.Set("Authorization", "Bearer "+token)
		request.Header.Set("Content-Type", "application/json")
	}

	response, err := c.Do(request)
	if err != nil {
		return nil, err
	}

	defer func() { _ = response.Body.Close() }()

	page, err := io.ReadAll(response.Body)
	if response.StatusCode >= http.StatusMultipleChoices {
		return nil, fmt.Errorf("%s: %s: %s", method, response.Status, strings.TrimSpace(string(page)))
	}

	return page, err
}

func (r *release) gatewayURL(options string) *url.URL {
	return &url.URL{Scheme: "http", User: url.UserPassword(options, r.token("crawler")), Host: r.vars["GATEWAY"] + ":8091"}
}
