//go:build soak

package e2e

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/time/rate"

	"example.com/fairlead/internal/pkg/testutil/eventually"
	"example.com/fairlead/internal/proxies/reservation"
)

// paceCalls relays a gateway's requests to the API. It fails the test if the API refuses a call to its pacer, which a
// crawl would not show, because the gateway then paces by itself.
type paceCalls struct {
	url string
	// accepted has the paths of the calls that succeeded.
	accepted sync.Map
}

// watchPaceCalls starts the relay.
func watchPaceCalls(t *testing.T, apiURL string) *paceCalls {
	api, err := url.Parse(apiURL)
	if err != nil {
		t.Fatal(err)
	}

	calls := &paceCalls{}
	relay := httptest.NewServer(&httputil.ReverseProxy{
		Rewrite:       func(r *httputil.ProxyRequest) { r.SetURL(api) },
		FlushInterval: -1,
		ModifyResponse: func(r *http.Response) error {
			path := r.Request.URL.Path

			switch {
			case r.StatusCode < http.StatusMultipleChoices:
				calls.accepted.Store(path, true)
			case strings.HasPrefix(path, "/v1/gateway/pace/"):
				t.Errorf("POST %s = %s, want success", path, r.Status)
			}

			return nil
		},
	})
	t.Cleanup(relay.Close)
	calls.url = relay.URL

	return calls
}

// checkPacing crawls sites whose limit is not configured. gateway is the address of the gateway behind calls.
func (s *stack) checkPacing(t *testing.T, gateway string, calls *paceCalls) {
	proxy := s.gatewayURL("any")
	proxy.Host = gateway
	separate := newKeepAliveClient(t, proxy, nil)
	builtIn := newKeepAliveClient(t, s.gatewayURL("any"), nil)

	crawlUntil := func(path, site string, clients ...*keepAliveClient) {
		eventually.Within(t, "the API accepts "+path, 2*time.Minute, func() bool {
			for _, c := range clients {
				c.wantPages(site, 10)
			}

			_, ok := calls.accepted.Load(path)

			return ok
		})
	}

	// A gateway that crawls alone publishes its findings. Two gateways take their turns from the API.
	crawlUntil(reservation.PathFindings, serveLimitedSite(t, 0), separate)

	shared := serveLimitedSite(t, 1)
	crawlUntil(reservation.PathPaceWait, shared, builtIn, separate)
	crawlUntil(reservation.PathPaceObserve, shared, builtIn, separate)
}

// serveLimitedSite returns the URL of the nth site that answers 429 above 5 requests a second.
func serveLimitedSite(t *testing.T, n int) string {
	limit := rate.NewLimiter(5, 5)

	return servePlainOn(t, fmt.Sprint("127.0.21.3", n), http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "text/plain")

		if !limit.Allow() {
			w.Header().Set("Retry-After", "1")
			w.WriteHeader(http.StatusTooManyRequests)
		}

		_, _ = io.WriteString(w, r.URL.Path) // #nosec G705 -- plain text
	}))
}
