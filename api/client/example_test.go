package client_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"time"

	"example.com/fairlead/api/client"
	"example.com/fairlead/api/client/clienttest"
)

// fetch reads pages of one host, and calls keep for each page that the site serves.
func fetch(ctx context.Context, api *client.Client, host string, pages []string, keep func(page string, body []byte)) (failed error) {
	suspects := map[string]*client.Lease{} // the proxies that got a 403 for the current page
	attempts := 0

	for len(pages) > 0 {
		lease, err := api.Acquire(ctx, client.Request{Target: host, Strategy: client.Rotate, Wait: 3 * time.Minute})
		if err != nil {
			return errors.Join(failed, err)
		}

		proxy := lease.Proxy().String()
		status, body, err := download(ctx, lease, pages[0])
		attempts++

		// The proxy may be banned, or the page forbidden to everyone, so try another proxy.
		if status == http.StatusForbidden && suspects[proxy] == nil && attempts < 10 {
			suspects[proxy] = lease
			lease.Detach()
			_ = api.Expire(ctx, lease.ID()) // unlike a released lease, an expired one accepts a report

			continue
		}

		_ = lease.Close(context.WithoutCancel(ctx))

		if (status == 0 || status == http.StatusBadGateway) && attempts < 10 { // the proxy may be at fault
			continue
		}

		if err == nil {
			keep(pages[0], body)
			delete(suspects, proxy)

			// Another proxy has got the page, so the site has banned the suspects.
			for _, suspect := range suspects {
				_ = suspect.Report(ctx, client.Report{Result: client.Banned})
			}
		}

		failed = errors.Join(failed, err)
		pages = pages[1:]
		attempts = 0

		clear(suspects)
	}

	return failed
}

// download reads one page through the leased proxy. Any status but 200 is an error. The status is 0 without a whole response.
func download(ctx context.Context, lease *client.Lease, page string) (status int, body []byte, err error) {
	ctx, cancel := lease.Context(ctx) // ends with the lease, too
	defer cancel()

	req, err := http.NewRequestWithContext(ctx, http.MethodGet, page, http.NoBody)
	if err != nil {
		return 0, nil, err
	}

	resp, err := (&http.Client{Transport: lease.Transport(nil), Timeout: 30 * time.Second}).Do(req)
	if err != nil {
		return 0, nil, err
	}
	defer func() { _ = resp.Body.Close() }()

	if resp.StatusCode != http.StatusOK {
		return resp.StatusCode, nil, fmt.Errorf("%s: %s", page, resp.Status)
	}

	body, err = io.ReadAll(resp.Body)
	if err != nil {
		return 0, nil, err
	}

	return resp.StatusCode, body, nil
}

// why explains a failed Acquire.
func why(err error) string {
	var none *client.NoMatch
	switch {
	case errors.As(err, &none) && none.Considered == 0:
		return "no proxy has these attributes"
	case errors.As(err, &none):
		return fmt.Sprintf("%d busy, %d cooling down: retry in %s", none.AtCapacity, none.InCooldown, none.RetryAfter)
	case errors.Is(err, client.ErrBudget):
		return "the target's budget is exhausted"
	case errors.Is(err, client.ErrUnauthorized):
		return "unknown token"
	}
	return err.Error()
}

func Example() {
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.WriteString(w, "you asked for "+r.URL.String())
	}))
	defer proxy.Close()
	at := proxy.Listener.Addr().(*net.TCPAddr)
	server := httptest.NewServer(clienttest.New(&clienttest.Proxy{
		Namespace: "crawl", Name: "a", Scheme: "http", Host: at.IP.String(), Port: at.Port, Attributes: map[string]string{"region": "local"},
	}))
	defer server.Close()

	out := log.New(os.Stdout, "", 0)
	api, err := client.New(client.Options{URL: server.URL})
	if err != nil {
		out.Print(err)
		return
	}
	err = fetch(context.Background(), api, "shop.example", []string{"http://shop.example/"}, func(page string, body []byte) {
		out.Printf("%s: %s", page, body)
	})
	if err != nil {
		out.Print(why(err))
	}
	_, err = api.Acquire(context.Background(), client.Request{Selector: map[string]string{"region": "moon"}})
	out.Print(why(err))
	// Output:
	// http://shop.example/: you asked for http://shop.example/
	// no proxy has these attributes
}

func TestDocsMatchTheExample(t *testing.T) {
	document := string(must(os.ReadFile("../../docs/proxies/leases.md"))(t))
	code := string(must(os.ReadFile("example_test.go"))(t))
	blocks := strings.Split(document, "```go\n")[1:]
	if len(blocks) == 0 {
		t.Fatal("the document has no code")
	}
	for _, b := range blocks {
		if b, _, _ = strings.Cut(b, "```"); !strings.Contains(code, b) {
			t.Errorf("not in example_test.go:\n%s", b)
		}
	}
}
