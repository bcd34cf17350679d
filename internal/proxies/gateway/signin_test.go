package gateway

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

const (
	cartSession = "session=cart:crawler-token"
	inRun       = HeaderRun + ": 1 scrapy\r\n"
	loginForm   = "user=ann&password=secret"
)

// post sends a form, and returns the result as get does. headers is empty or ends with a line break.
func (w *testEnv) post(login, path, headers, body string) string {
	got, _ := w.do(login, http.MethodPost, shop+path, fmt.Sprintf("%sContent-Length: %d\r\n\r\n%s", headers, len(body), body))

	return got
}

// getAll returns the results of several requests for one page.
func (w *testEnv) getAll(n int, login, url, headers string) string {
	results := make([]string, n)
	for i := range results {
		results[i], _ = w.do(login, http.MethodGet, url, headers+"\r\n")
	}

	return strings.Join(results, " ")
}

func servePage(http.ResponseWriter, *http.Request, string) {}

func TestPasswordFields(t *testing.T) {
	t.Parallel()

	const multipartType = "multipart/form-data; boundary=x"

	part := func(name, value string) string {
		return "--x\r\nContent-Disposition: form-data; name=\"" + name + "\"\r\n\r\n" + value + "\r\n"
	}

	for _, c := range []struct {
		contentType, body string
		want              bool
	}{
		{"", loginForm, true},
		{"", "log=ann&pwd=a", true},
		{"", "name=ann&pass=a", true},
		{"", "user%5Bpassword%5D=a", true},
		{"", "ctl00%24txtPass=a", true},
		{"", "bad=%zz&j_password=a", true},
		{"", "q=password", false},
		{"", "q=shoes&password=", false},
		{"", "passenger=ann&compass=n&pass_type=day", false},
		{"application/json", `{"query": "mutation", "variables": {"user": "ann", "Password": "a"}}`, true},
		{"application/x-www-form-urlencoded", ` {"password": "a"}`, true},
		{"application/json", `{"q": "password", "sort": "new", "fields": ["password", "name"], "hasPassword": true, "password": ""}`, false},
		{multipartType, part("user", "ann") + part("password", "a") + "--x--\r\n", true},
		{multipartType, part("password", "") + part("text", "password=a") + "--x--\r\n", false},
	} {
		if got := hasPassword(c.contentType, []byte(c.body)); got != c.want {
			t.Errorf("hasPassword(%q) = %v, want %v", c.body, got, c.want)
		}
	}
}

func TestOnlyTheClientThatSignedInKeepsItsAddress(t *testing.T) {
	inVirtualTime(t, "", func(t *testing.T, s *virtualSite) {
		s.addProxies(10, func(w http.ResponseWriter, r *http.Request, _ string) {
			if r.URL.Path == "/wrong" {
				w.WriteHeader(http.StatusUnauthorized)
			}
		}, "a", "b", "c")

		equal(t, "a search", s.post(anyProxy, "search", "", "q=password"), "a")
		equal(t, "a failed sign-in", s.post(anyProxy, "wrong", "", loginForm), "401")
		equal(t, "pages before the sign-in", s.getAll(2, anyProxy, shop, ""), "c a")

		equal(t, "the sign-in", s.post(anyProxy, "login", "", loginForm), "b")
		equal(t, "pages", s.getAll(3, anyProxy, shop, ""), "b b b")

		for name, got := range map[string]string{
			"another program": s.getAll(2, anyProxy, shop, "User-Agent: other\r\n"),
			"another run":     s.getAll(2, anyProxy, shop, inRun),
			"another host":    s.getAll(2, anyProxy, "http://news.example/", ""),
		} {
			if got[0] == got[2] {
				t.Errorf("%s got %s, want two proxies", name, got)
			}
		}

		equal(t, "other options", s.get("name=c:crawler-token", ""), "c")

		time.Sleep(signInIdle + time.Second)

		if got := s.getAll(2, anyProxy, shop, ""); got[0] == got[2] {
			t.Errorf("a later crawl got %s, want two proxies", got)
		}
	})
}

func TestChunkedSignInKeepsItsAddress(t *testing.T) {
	inVirtualTime(t, "", func(t *testing.T, s *virtualSite) {
		s.addProxies(10, servePage, "a", "b")

		s.do(anyProxy, http.MethodPost, shop+"login", "Transfer-Encoding: chunked\r\n\r\n5\r\npwd=a\r\n0\r\n\r\n")

		equal(t, "pages", s.getAll(2, anyProxy, shop, ""), "a a")
	})
}

func TestSignInKeepsTheExitOfARotatingProxy(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		w := newVirtualEnv(t, "")
		w.addRotating("bob-{session}", func(r rawRequest) string {
			_, login, _ := strings.Cut(r.head, "Proxy-Authorization: Basic ")
			login, _, _ = strings.Cut(login, "\r\n")

			return page(200, login)
		})

		before := w.getAll(1, anyProxy, shop, "")
		signedIn := w.post(anyProxy, "login", "", loginForm)

		equal(t, "the exit changed for the sign-in", signedIn != before, true)
		equal(t, "exits of the pages", w.getAll(2, anyProxy, shop, ""), signedIn+" "+signedIn)
	})
}

func TestSignedInCrawlRotatesOnceItsAddressCosts(t *testing.T) {
	for name, c := range map[string]struct {
		targets string
		// onA answers the pages on the address of the sign-in.
		onA     func(http.ResponseWriter)
		rotates bool
	}{
		"a rate limit":               {onA: func(w http.ResponseWriter) { w.WriteHeader(http.StatusTooManyRequests) }, rotates: true},
		"a dropped connection":       {onA: func(http.ResponseWriter) { panic(http.ErrAbortHandler) }, rotates: true},
		"a limit per proxy":          {targets: "targets: [{target: shop.example, perProxyPerMinute: 75}]", rotates: true},
		"a low limit per proxy":      {targets: "targets: [{target: shop.example, perProxyPerMinute: 6}]", rotates: true},
		"a limit for the whole site": {targets: "targets: [{target: shop.example, perMinute: 120}]"},
		"a low limit for the site":   {targets: "targets: [{target: shop.example, perMinute: 20}]"},
	} {
		t.Run(name, func(t *testing.T) {
			inVirtualTime(t, c.targets, func(t *testing.T, s *virtualSite) {
				var first atomic.Value

				s.addProxies(10, func(w http.ResponseWriter, r *http.Request, proxy string) {
					if !first.CompareAndSwap(nil, proxy) && first.Load() == proxy && c.onA != nil {
						c.onA(w)
					}
				}, "a", "b", "c", "d")

				signedIn := s.post(anyProxy, "login", inRun, loginForm)
				started := time.Now()

				// The API may have granted the sign-in, so that the gateway's own share still has a turn on that proxy.
				s.getAll(1, anyProxy, shop, inRun)

				pages := s.getAll(2, anyProxy, shop, inRun)

				var summary RunSummary

				body, _ := s.do(anyProxy, http.MethodGet, PathRun, inRun+"\r\n")
				check(json.Unmarshal([]byte(body), &summary))
				advice := summary.Hosts["shop.example"].Advice

				if !c.rotates {
					equal(t, "pages", pages, signedIn+" "+signedIn)
					equal(t, "advice", advice, nil)

					return
				}

				if len(pages) != 3 || strings.Contains(pages, signedIn) || pages[0] == pages[2] || time.Since(started) > time.Second {
					t.Errorf("after a sign-in through %s, the pages got %q in %s; want two others at once", signedIn, pages, time.Since(started))
				}

				if advice == nil || !strings.Contains(advice.Command, "--session") {
					t.Errorf("advice = %v, want one that names --session", advice)
				}
			})
		})
	}
}

func TestSignedInSessionWaitsOutAShortLimitOnAPicture(t *testing.T) {
	signIn := func(s *virtualSite) { s.post(cartSession, "login", "", loginForm) }
	sendCookie := func(s *virtualSite) { s.getAll(1, cartSession, shop, "Cookie: login=1\r\n") }
	browse := func(s *virtualSite) { s.get(cartSession, "") }

	for name, c := range map[string]struct {
		before     func(*virtualSite)
		limit      time.Duration
		retryAfter string
		stays      bool
	}{
		"after a password":        {before: signIn, limit: 4 * time.Second, stays: true},
		"after a cookie":          {before: sendCookie, limit: 20 * time.Second, retryAfter: "20", stays: true},
		"without credentials":     {before: browse, limit: 20 * time.Second, retryAfter: "20"},
		"a long wait":             {before: sendCookie, limit: time.Hour, retryAfter: "3600"},
		"a limit that never ends": {before: sendCookie, limit: time.Hour},
	} {
		t.Run(name, func(t *testing.T) {
			inVirtualTime(t, "", func(t *testing.T, s *virtualSite) {
				var own atomic.Value

				until := time.Now().Add(c.limit)

				s.addProxies(10, func(w http.ResponseWriter, _ *http.Request, proxy string) {
					if !own.CompareAndSwap(nil, proxy) && own.Load() == proxy && time.Now().Before(until) {
						w.Header().Set("Retry-After", c.retryAfter)
						w.WriteHeader(http.StatusTooManyRequests)
					}
				}, "a", "b", "c")

				c.before(s)

				picture := s.get(cartSession, "picture.png")
				orders := s.getAll(1, cartSession, shop+"orders", "Cookie: login=1\r\n")

				equal(t, "the proxy of the orders", orders, picture)
				equal(t, "the session stayed", orders == own.Load(), c.stays)
			})
		})
	}
}
