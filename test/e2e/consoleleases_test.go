//go:build verify

package e2e

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
)

// TestConsoleLeases ends the leases that hold up a proxy's replacement.
func TestConsoleLeases(t *testing.T) {
	t.Parallel()

	s := newStackOnSharedTemporal(t)
	s.start()
	s.createObject(`{apiVersion: crawl.example.com/v1alpha1, kind: Proxy, metadata: {name: demo, namespace: default},
  spec: {mode: Managed, provider: process, attributes: {pool: eu}, replacement: {drainTimeout: 1h}}}`)

	b := newBrowser(t)
	b.open(s.loginLink(), "Overview")
	s.kubectl("wait", "--for=condition=Ready", "proxy/demo", "--timeout=60s")

	stuck, _ := s.acquire(`{"target": "shop.example", "session": "cart-17", "ttlSeconds": 3600}`)
	if code, body := s.request(http.MethodPost, "/v1/gateway/reserve", `{"target": "news.example", "ttlSeconds": 3600}`); code != http.StatusCreated {
		t.Fatalf("reserve the proxy as a gateway: %d %s", code, body)
	}

	b.open(s.http, "2 active")
	b.click(".figure a", "1–2 of 2", "Session cart-17", "Gateway reservation")

	if page := browse(b, chromedp.Evaluate[string](`document.documentElement.outerHTML`)); strings.Contains(page, stuck) {
		t.Errorf("the page has the lease's ID:\n%s", page)
	}

	b.fill("target", "shop.example")
	b.click(".lease-search button", "1–1 of 1", "cart-17")

	b.open(s.http+"/proxies/default/demo", "2 of 10")
	b.click("#replace", "The drain waits for 2 active leases")
	b.checkLayout("proxy-draining")
	b.click("#draining", "1–2 of 2")

	// The reservation is the newer lease, and so the second row.
	b.expand("tbody tr:last-child summary", "may cut a tunnel")
	b.checkLayout("leases")
	b.click("details[open] button", "The lease has ended", "1–1 of 1", "cart-17")

	b.expand("summary", "Its holder must acquire another")
	b.click("details[open] button", "The lease has ended", "No active lease matches")

	if code, body := s.request(http.MethodPost, "/v1/leases/"+stuck+"/renew", ""); code != http.StatusGone {
		t.Errorf("the holder's renewal = %d %s, want 410", code, body)
	}

	s.kubectl("wait", "--for=condition=Ready", "proxy/demo", "--timeout=60s")
	b.open(s.http+"/activity", "ended a lease of operator for shop.example", "ended a gateway's reservation of operator")
}

// expand opens a <details> element of the live block by its summary, and awaits the words in it.
func (b *browser) expand(summary string, words ...string) {
	b.t.Helper()
	browse(b, chromedp.Evaluate[chromedp.Void](fmt.Sprintf(`document.querySelector(%q).click()`, "#live "+summary)))
	b.await(words...)
}
