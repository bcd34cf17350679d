//go:build verify

package e2e

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"sync/atomic"
	"testing"
	"time"
)

// keepAliveClient is an HTTP client that counts its connections to the gateway.
type keepAliveClient struct {
	t           *testing.T
	client      http.Client
	connections atomic.Int32
}

func newKeepAliveClient(t *testing.T, proxy *url.URL, authorities []string) *keepAliveClient {
	roots := x509.NewCertPool()
	for _, file := range authorities {
		if data, err := os.ReadFile(file); err != nil || !roots.AppendCertsFromPEM(data) {
			t.Fatalf("no certificate in %s: %v", file, err)
		}
	}
	c := &keepAliveClient{t: t}
	c.client = http.Client{Timeout: time.Minute, Transport: &http.Transport{
		Proxy:           http.ProxyURL(proxy),
		TLSClientConfig: &tls.Config{RootCAs: roots, MinVersion: tls.VersionTLS12},
		MaxConnsPerHost: 1,
		DialContext: func(ctx context.Context, network, address string) (net.Conn, error) {
			c.connections.Add(1)
			return new(net.Dialer).DialContext(ctx, network, address)
		},
	}}
	t.Cleanup(c.client.CloseIdleConnections)

	return c
}

// wantPages fetches n pages of a shop, which must all arrive.
func (c *keepAliveClient) wantPages(site string, n int) {
	c.t.Helper()

	for i := range n {
		page := fmt.Sprint("/", i)
		if code, body := c.get(site + page); code != http.StatusOK || body != page {
			c.t.Fatalf("GET %s = %d %q, want 200 and its path", page, code, body)
		}
	}
}

func (c *keepAliveClient) get(page string) (code int, body string) {
	c.t.Helper()

	resp, err := c.client.Get(page)
	if err != nil {
		c.t.Fatal(err)
	}
	defer func() { _ = resp.Body.Close() }()

	data, err := io.ReadAll(resp.Body)
	if err != nil {
		c.t.Fatal(err)
	}

	return resp.StatusCode, string(data)
}
