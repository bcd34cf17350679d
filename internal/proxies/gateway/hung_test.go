package gateway

import (
	"bufio"
	"io"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.com/fairlead/api/client"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

const (
	clientTimeout = 10 * time.Second
	timedOut      = "timeout"
)

// getWithin returns the body of a response, or timedOut if its client has given up.
func (s *virtualSite) getWithin(login, path, headers string) string {
	conn := s.write(login, http.MethodGet, shop+path, headers+"\r\n")
	check(conn.SetDeadline(time.Now().Add(clientTimeout)))

	// The client's next request follows almost at once.
	defer time.Sleep(10 * time.Millisecond)
	defer func() { _ = conn.Close() }()

	response, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil {
		return timedOut
	}

	body, err := io.ReadAll(response.Body)
	if err != nil {
		return timedOut
	}

	return string(body)
}

func hang(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }

func stallAfterHeaders(w http.ResponseWriter, r *http.Request) {
	check(http.NewResponseController(w).Flush())
	hang(w, r)
}

func hangOnSlowPage(w http.ResponseWriter, r *http.Request, _ string) {
	if r.URL.Path == "/slow" {
		hang(w, r)
	}
}

func TestSessionLeavesAProxyAfterTwoTimeouts(t *testing.T) {
	for name, c := range map[string]struct {
		path, headers string
		fail          http.HandlerFunc
	}{
		"a query":                   {path: "list?page=1", fail: hang},
		"a cookie":                  {headers: "Cookie: login=1\r\n", fail: hang},
		"a stall after the headers": {fail: stallAfterHeaders},
	} {
		t.Run(name, func(t *testing.T) {
			inVirtualTime(t, "", func(t *testing.T, s *virtualSite) {
				var hung atomic.Value

				s.addProxies(10, func(w http.ResponseWriter, r *http.Request, proxy string) {
					if hung.Load() == proxy && r.URL.Path != "/fast" {
						c.fail(w, r)
					}
				}, "a", "b", "c")

				own := s.get(cartSession, "")
				hung.Store(own)

				get := func() string { return s.getWithin(cartSession, c.path, c.headers) }

				// A complete response ends the row.
				equal(t, "results", []string{get(), s.get(cartSession, "fast"), get(), get()}, []string{timedOut, own, timedOut, timedOut})

				other, header := s.do(cartSession, http.MethodGet, shop+c.path, c.headers+"\r\n")
				equal(t, "the reason for the move", header.Get(headerMoved), client.MovedUnhealthy)
				equal(t, "later results", []string{get(), s.get(cartSession, "fast")}, []string{other, other})
			})
		})
	}
}

func TestSessionStaysWhileTheSiteFailsEverywhere(t *testing.T) {
	for name, fail := range map[string]http.HandlerFunc{
		"no response":               hang,
		"a stall after the headers": stallAfterHeaders,
		"dropped connections":       func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) },
	} {
		t.Run(name, func(t *testing.T) {
			inVirtualTime(t, "", func(t *testing.T, s *virtualSite) {
				s.addProxies(10, func(w http.ResponseWriter, r *http.Request, _ string) {
					if r.URL.Path == "/broken" {
						fail(w, r)
					}
				}, "a", "b", "c")

				own := s.get(cartSession, "")

				for range 3 {
					s.getWithin(cartSession, "broken", "Cookie: login=1\r\n")
				}

				equal(t, "proxies", s.getAll(2, cartSession, shop, "Cookie: login=1\r\n"), own+" "+own)
			})
		})
	}
}

func TestSessionReturnsToItsProxyIfNoOtherServesIt(t *testing.T) {
	const cookie = "Cookie: login=1\r\n"

	status := func(code int) siteHandler {
		return func(w http.ResponseWriter, _ *http.Request, _ string) { w.WriteHeader(code) }
	}
	drop := func(http.ResponseWriter, *http.Request, string) { panic(http.ErrAbortHandler) }

	for name, c := range map[string]struct {
		options, headers string
		other            siteHandler
		full             bool
		// first is the result of the request that tries the other proxy.
		first string
	}{
		"the login is unknown there": {headers: cookie, other: status(http.StatusUnauthorized), first: "401"},
		"the login is refused there": {headers: cookie, other: status(http.StatusForbidden), first: "403"},
		"the page is hidden there":   {headers: cookie, other: status(http.StatusNotFound), first: "404"},
		"a redirect to the login":    {headers: cookie, other: status(http.StatusFound), first: "302"},
		"a refusal in plain mode":    {options: "plain,", other: status(http.StatusForbidden), first: "403"},
		"a rate limit in plain mode": {options: "plain,", other: status(http.StatusTooManyRequests), first: "429"},
		"a server error":             {headers: cookie, other: status(http.StatusInternalServerError), first: "500"},
		"a rate limit":               {other: status(http.StatusTooManyRequests), first: "a"},
		"a dropped connection":       {other: drop, first: "a"},
		"a full proxy":               {other: servePage, full: true, first: "a"},
	} {
		t.Run(name, func(t *testing.T) {
			inVirtualTime(t, "", func(t *testing.T, s *virtualSite) {
				login := c.options + cartSession

				s.addProxies(10, hangOnSlowPage, "a")
				s.get(login, "")
				s.addProxies(1, c.other, "b")

				if c.full {
					must(s.api.Acquire(t.Context(), client.Request{Selector: map[string]string{"name": "b"}})).Detach()
				}

				for range 2 {
					s.getWithin(login, "slow?page=1", c.headers)
				}

				equal(t, "results", s.getAll(3, login, shop+"list?page=1", c.headers), c.first+" a a")
			})
		})
	}
}

func TestSessionMovesWithASignInThatAvoidsItsProxy(t *testing.T) {
	inVirtualTime(t, "", func(t *testing.T, s *virtualSite) {
		s.addProxies(10, func(w http.ResponseWriter, r *http.Request, proxy string) {
			hangOnSlowPage(w, r, proxy)

			if r.Method == http.MethodPost {
				http.Redirect(w, r, "/account", http.StatusFound)
			}
		}, "a", "b")

		for range 2 {
			s.getWithin(cartSession, "slow?page=1", "")
		}

		s.takeVisits()
		s.do(cartSession, http.MethodPost, shop+"login", "Content-Length: 10\r\n\r\npassword=x")

		signedInAt := s.takeVisits()[0].proxy
		equal(t, "the session's proxy", s.getWithin(cartSession, "account", "Cookie: login=1\r\n"), signedInAt)
	})
}

func TestUnusedTunnelDoesNotReturnASession(t *testing.T) {
	s := newSite(t, "", func(w http.ResponseWriter, r *http.Request, proxy string) {
		if proxy == "a" {
			panic(http.ErrAbortHandler)
		}

		nameProxy(w, r, proxy)
	})

	const login = "name=a|b," + cartSession

	closeTunnel := func(tunnel *opaqueTunnel) {
		_ = tunnel.Close()
		eventually.Until(t, "the tunnel is judged", func() bool { return s.gauge("fairlead_gateway_connections") == 0 })
	}

	var pages []string

	for range 3 {
		tunnel := s.openOpaque(login)
		pages = append(pages, tunnel.get())
		closeTunnel(tunnel)

		// Browsers open tunnels in advance.
		unused := s.openOpaque(login)
		check(unused.Handshake())
		closeTunnel(unused)
	}

	equal(t, "pages", pages, []string{"closed", "closed", "b"})
}

func TestSessionInTunnelsReturnsToItsProxyIfNoOtherServesIt(t *testing.T) {
	for name, c := range map[string]struct {
		others    string
		slowPages int
		want      []string
	}{
		"the other proxy is broken":  {others: "v", slowPages: 2, want: []string{"a", "a"}},
		"many others are broken":     {others: "v|w|x|y|z", slowPages: 2, want: []string{"closed", "a"}},
		"the page is slow there too": {others: "b", slowPages: 3, want: []string{"a", "a"}},
	} {
		t.Run(name, func(t *testing.T) {
			var slow atomic.Bool

			arrived := make(chan struct{})

			s := newSite(t, "", func(w http.ResponseWriter, r *http.Request, proxy string) {
				if slow.Load() {
					arrived <- struct{}{}
					hang(w, r)
				}

				nameProxy(w, r, proxy)
			})

			login := "name=a|" + c.others + "," + cartSession

			closeTunnel := func(tunnel *opaqueTunnel) {
				_ = tunnel.NetConn().Close()
				eventually.Until(t, "the tunnel is judged", func() bool { return s.gauge("fairlead_gateway_connections") == 0 })
			}
			get := func() string {
				tunnel := s.openOpaque(login)
				defer closeTunnel(tunnel)

				return tunnel.get()
			}

			equal(t, "the session's proxy", get(), "a")

			for _, broken := range []string{"v", "w", "x", "y", "z"} {
				s.addBroken(broken, brokenProxies["closes after CONNECT"])
			}

			slow.Store(true)

			for range c.slowPages {
				tunnel := s.openOpaque(login)
				must(io.WriteString(tunnel, "GET /slow HTTP/1.1\r\nHost: example.com\r\n\r\n"))
				<-arrived
				s.clock.Step(s.gateway.options.HedgeAfter + time.Second)
				closeTunnel(tunnel)
			}

			slow.Store(false)
			equal(t, "pages", []string{get(), get()}, c.want)
		})
	}
}

func TestLateResponseDoesNotMoveASessionAgain(t *testing.T) {
	for name, headersFirst := range map[string]bool{"a long download": true, "a slow page": false} {
		t.Run(name, func(t *testing.T) {
			inVirtualTime(t, "", func(t *testing.T, s *virtualSite) {
				s.addProxies(10, func(w http.ResponseWriter, r *http.Request, proxy string) {
					hangOnSlowPage(w, r, proxy)

					if r.URL.Path != "/file" {
						return
					}

					if headersFirst {
						check(http.NewResponseController(w).Flush())
					}

					time.Sleep(clientTimeout)
				}, "a", "b", "c")

				for range 2 {
					s.getWithin(cartSession, "slow?page=1", "")
				}

				late := make(chan string)
				go func() { late <- s.get(cartSession, "file?id=1") }()

				time.Sleep(2 * time.Second)

				moved := s.get(cartSession, "")
				equal(t, "the late response used another proxy", <-late != moved, true)

				time.Sleep(time.Second)
				equal(t, "the session's proxy", s.get(cartSession, ""), moved)
			})
		})
	}
}

func TestClosingAQuietFeedIsNotATimeout(t *testing.T) {
	inVirtualTime(t, "", func(t *testing.T, s *virtualSite) {
		s.addProxies(10, func(w http.ResponseWriter, r *http.Request, _ string) {
			if r.URL.Path == "/feed" {
				stallAfterHeaders(w, r)
			}
		}, "a", "b")

		own := s.get(cartSession, "")

		for range 2 {
			_, conn := s.send(cartSession, http.MethodGet, shop+"feed", "\r\n")
			check(conn.Close())
		}

		time.Sleep(s.gateway.options.IdleTimeout + clientTimeout)
		equal(t, "the session's proxy", s.get(cartSession, ""), own)
	})
}

func TestPauseOfAHungProxyDoublesUntilItServes(t *testing.T) {
	inVirtualTime(t, "", func(t *testing.T, s *virtualSite) {
		var recovered atomic.Bool

		s.addProxies(10, func(w http.ResponseWriter, r *http.Request, proxy string) {
			if proxy == "a" && !recovered.Load() {
				hang(w, r)
			}
		}, "a", "b", "c")

		// crawlUntil returns the time until a request has the given result, in whole multiples of 30 s.
		crawlUntil := func(want string) time.Duration {
			for started := time.Now(); ; {
				if sent := time.Now(); s.getWithin(anyProxy, "list?page=1", "") == want {
					return sent.Sub(started).Truncate(30 * time.Second)
				}
			}
		}

		crawlUntil(timedOut)

		for _, want := range []time.Duration{30 * time.Second, time.Minute, 2 * time.Minute, 4 * time.Minute, 4 * time.Minute} {
			equal(t, "the pause", crawlUntil(timedOut), want)
		}

		recovered.Store(true)
		crawlUntil("a")
		recovered.Store(false)
		crawlUntil(timedOut)

		equal(t, "the pause after a success", crawlUntil(timedOut), 30*time.Second)
	})
}

func TestRequestEndsOnceItsSilentProxyIsUnhealthy(t *testing.T) {
	const slowPage = 40 * time.Second

	unhealthy := func(p *crawl.Proxy) {
		for i := range p.Status.Conditions {
			p.Status.Conditions[i].Status = metav1.ConditionFalse
		}
	}
	draining := func(p *crawl.Proxy) {
		p.Annotations = map[string]string{crawl.AnnotationRetiredAt: "2026-01-01T00:00:00Z"}
	}

	for name, c := range map[string]struct {
		method      string
		change      func(*crawl.Proxy)
		downloading bool
		want        int
	}{
		"a query":                      {method: http.MethodGet, change: unhealthy, want: http.StatusGatewayTimeout},
		"a POST":                       {method: http.MethodPost, change: unhealthy, want: http.StatusOK},
		"a draining proxy":             {method: http.MethodGet, change: draining, want: http.StatusOK},
		"a proxy that delivers a file": {method: http.MethodGet, change: unhealthy, downloading: true, want: http.StatusOK},
	} {
		t.Run(name, func(t *testing.T) {
			inVirtualTime(t, "", func(t *testing.T, s *virtualSite) {
				p := s.add("a", s.serve(func(w http.ResponseWriter, r *http.Request) {
					for until := time.Now().Add(slowPage); time.Now().Before(until); time.Sleep(time.Second) {
						if r.URL.Path == "/file" {
							_, _ = io.WriteString(w, "data")
							_ = http.NewResponseController(w).Flush()
						}
					}
				}), 10).DeepCopy()

				var clients sync.WaitGroup
				defer clients.Wait()

				if c.downloading {
					clients.Go(func() { s.get(anyProxy, "file") })
				}

				clients.Go(func() {
					time.Sleep(time.Second)
					c.change(p)
					s.proxies.handler.OnUpdate(nil, p)
				})

				started := time.Now()
				response, _ := s.send(anyProxy, c.method, shop+"list?page=1", "\r\n")
				equal(t, "status", response.StatusCode, c.want)

				if c.want == http.StatusOK {
					return
				}

				equal(t, "duration", time.Since(started).Truncate(time.Second), deadAfter)

				if page := string(must(io.ReadAll(response.Body))); !strings.Contains(page, "ns/a") || !strings.Contains(page, "sites set shop.example --replay") {
					t.Errorf("the error %q does not name the proxy and --replay", page)
				}
			})
		})
	}
}
