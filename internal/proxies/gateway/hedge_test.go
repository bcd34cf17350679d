package gateway

import (
	"cmp"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

const (
	replayOn  = "targets: [{target: shop.example, replay: true}]"
	replayOff = "targets: [{target: shop.example, replay: false}]"
)

func TestOnlyAnAnonymousReadIsDuplicatedWhileItRuns(t *testing.T) {
	for name, tt := range map[string]struct {
		targets, method, url, header string
		requests                     int
	}{
		"GET":                  {requests: 2},
		"HEAD":                 {method: http.MethodHead, requests: 2},
		"query":                {url: shop + "export?cursor=a", requests: 1},
		"path parameter":       {url: shop + "export;jsessionid=a", requests: 1},
		"user info":            {url: "http://bob:secret@shop.example/", requests: 1},
		"login":                {header: "Authorization: Bearer key", requests: 1},
		"cookie":               {header: "Cookie: login=1", requests: 1},
		"unknown header":       {header: "X-Customer: 7", requests: 1},
		"DELETE":               {method: http.MethodDelete, requests: 1},
		"another setting":      {targets: "targets: [{target: shop.example, slowDown: true}]", url: shop + "?q=a", requests: 1},
		"replay off":           {targets: replayOff, requests: 1},
		"replay on":            {targets: replayOn, url: shop + "?q=a", header: "Cookie: login=1", requests: 2},
		"replay on for a POST": {targets: replayOn, method: http.MethodPost, requests: 1},
	} {
		t.Run(name, func(t *testing.T) {
			inVirtualTime(t, tt.targets, func(t *testing.T, s *virtualSite) {
				s.addProxies(10, func(http.ResponseWriter, *http.Request, string) { time.Sleep(8 * time.Second) }, "a", "b")

				response, _ := s.send(anyProxy, cmp.Or(tt.method, http.MethodGet), cmp.Or(tt.url, shop), cmp.Or(tt.header, "Accept: */*")+"\r\n\r\n")

				equal(t, "status", response.StatusCode, http.StatusOK)
				equal(t, "requests", len(s.takeVisits()), tt.requests)
			})
		})
	}
}

func TestRequestThatOutlastsItsProxyIsNotSentAgain(t *testing.T) {
	drop := func(http.ResponseWriter) { panic(http.ErrAbortHandler) }
	errorPage := func(status int, code string) func(http.ResponseWriter) {
		return func(w http.ResponseWriter) {
			w.Header().Set("X-Squid-Error", code)
			w.WriteHeader(status)
		}
	}
	timeOut := errorPage(http.StatusGatewayTimeout, "ERR_READ_TIMEOUT 0")
	notConnected := errorPage(http.StatusServiceUnavailable, "ERR_CONNECT_FAIL 110")

	for name, tt := range map[string]struct {
		targets  string
		after    time.Duration
		fail     func(http.ResponseWriter)
		requests int
	}{
		"dropped at once":         {fail: drop, requests: 2},
		"dropped later":           {after: 5 * time.Second, fail: drop, requests: 1},
		"an error page at once":   {fail: timeOut, requests: 2},
		"an error page later":     {after: 5 * time.Second, fail: timeOut, requests: 1},
		"never connected":         {targets: replayOff, after: 3500 * time.Millisecond, fail: notConnected, requests: 2},
		"dropped with replay off": {targets: replayOff, after: time.Second, fail: drop, requests: 1},
		"dropped with replay on":  {targets: replayOn, after: 3500 * time.Millisecond, fail: drop, requests: 2},
	} {
		t.Run(name, func(t *testing.T) {
			inVirtualTime(t, tt.targets, func(t *testing.T, s *virtualSite) {
				var failed atomic.Bool

				s.addProxies(10, func(w http.ResponseWriter, r *http.Request, _ string) {
					if r.URL.Path == "/export" && !failed.Swap(true) {
						time.Sleep(tt.after)
						tt.fail(w)
					}
				}, "a", "b")

				// The request then uses a pooled connection.
				s.expect(anyProxy, shop, "a", "b")
				s.takeVisits()

				s.do(anyProxy, http.MethodGet, shop+"export?cursor=a", "\r\n")

				equal(t, "requests", len(s.takeVisits()), tt.requests)
			})
		})
	}
}

func TestNewRequestsAvoidAProxyThatSeemsHung(t *testing.T) {
	for name, tt := range map[string]struct{ targets, want string }{
		// A proxy that merely seems hung still gets the request for which the other has no capacity.
		"no limit": {"", "a b b b b a"},
		// At such a low rate, the API chooses the proxy.
		"a limit": {"targets: [{target: shop.example, perMinute: 50}]", "a b b"},
	} {
		t.Run(name, func(t *testing.T) {
			inVirtualTime(t, tt.targets, func(t *testing.T, s *virtualSite) {
				slowSite := func(_ http.ResponseWriter, r *http.Request, _ string) {
					select {
					case <-r.Context().Done():
					case <-time.After(30 * time.Second):
					}
				}

				s.addProxies(4, slowSite, "a", "b")
				s.write(anyProxy, http.MethodGet, shop+"?page=0", "\r\n")
				time.Sleep(5 * time.Second)

				for page := range 5 {
					s.write(anyProxy, http.MethodGet, fmt.Sprint(shop, "?page=", page+1), "\r\n")
					time.Sleep(100 * time.Millisecond)
				}

				time.Sleep(1500 * time.Millisecond)

				var proxies []string
				for _, v := range s.takeVisits() {
					proxies = append(proxies, v.proxy)
				}

				equal(t, "proxies", strings.Join(proxies, " "), tt.want)
			})
		})
	}
}
