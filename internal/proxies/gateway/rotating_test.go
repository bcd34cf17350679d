package gateway

import (
	"io"
	"net/http"
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"example.com/fairlead/api/client"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
)

// addRotating registers a rotating endpoint with a user name.
func (w *testEnv) addRotating(user string, reply func(rawRequest) string) {
	u := must(url.Parse(w.serveRaw(reply)))
	u.User = url.UserPassword(user, "secret")
	w.add("vendor", u.String(), 1, func(p *crawl.Proxy) { p.Spec.Rotating = true })
}

func TestRotatingEndpointGetsAConnectionPerRequestOrSession(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		w := newVirtualEnv(t, "", func(o *Options) { o.Wait = 2 * time.Second })
		w.addRotating("bob", func(r rawRequest) string {
			if strings.Contains(r.head, "/busy") || r.connection == 3 {
				return page(429, "")
			}
			return page(200, strconv.Itoa(r.connection))
		})
		w.expect(anyProxy, shop, "1", "2", "4")
		w.expect("session=a:crawler-token", shop, "5", "5")

		if w.expect("session=b:crawler-token", shop, "6", "6").Get(headerWarning) == "" {
			t.Error("a session without a placeholder got no warning")
		}

		w.expect(anyProxy, shop+"busy", "429")
		equal(t, "cooldowns", w.cooldowns("vendor"), nil)
	})
}

func TestPlaceholdersAcceptUnderscoresUnlessTheySeparate(t *testing.T) {
	for user, wanted := range map[string][]string{
		"bob_1-city-{city}": {"bob_1-city-los_angeles", "bob_1-city-new_york"},
		"bob_city-{city}":   {"503 no_match", "503 no_match"},
	} {
		t.Run(user, func(t *testing.T) {
			w := newTestEnv(t)
			w.addRotating(user, func(r rawRequest) string { return page(200, r.login()) })
			got := "503 no_match"
			if lease, err := w.api.Acquire(t.Context(), client.Request{Selector: map[string]string{"city": "new_york"}}); err == nil {
				got = lease.Proxy().URL().User.Username()
				check(lease.Close(t.Context()))
			}
			equal(t, "the lease's user name", got, wanted[1])
			w.expect("city=los_angeles:crawler-token", shop, wanted[0])
		})
	}
}

func TestPlaceholdersAreFilledFromOptions(t *testing.T) {
	w := newTestEnv(t)
	w.addRotating("bob-country-{country}-session-{session}", func(r rawRequest) string { return page(200, r.login()) })
	login := func(options, token string) string {
		got, _ := w.do(options+":"+token, http.MethodGet, shop, "\r\n")
		return got
	}
	cart := login("country=de,session=cart-zone-premium", "crawler-token")
	if !regexp.MustCompile(`^bob-country-de-session-[0-9a-f]{8}$`).MatchString(cart) {
		t.Fatalf("the vendor saw %q", cart)
	}
	equal(t, "the same session", login("country=de,session=cart-zone-premium", "crawler-token"), cart)
	seen := map[string]bool{cart: true, login("country=de,session=cart-zone-premium", "limited-token"): true}
	for range 3 {
		got := login("any", "crawler-token")
		if seen[got] = true; !strings.HasPrefix(got, "bob-session-") {
			t.Errorf("without options, the vendor saw %q", got)
		}
	}
	equal(t, "distinct logins", len(seen), 5)
	equal(t, "a value with parameters", login("country=de-zone-premium", "crawler-token"), "503 no_match")
	equal(t, "an option without a placeholder", login("city=berlin", "crawler-token"), "503 no_match")

	w.awaitLeases(0)
	lease := must(w.api.Acquire(t.Context(), client.Request{Selector: map[string]string{"country": "de"}, Session: "cart-zone-premium"}))
	equal(t, "the login of a lease", lease.Proxy().Username, cart)
	check(lease.Close(t.Context()))
}

func TestReportOnARotatingProxyAppliesAtOnce(t *testing.T) {
	w := newTestEnv(t)
	w.addRotating("bob-session-{session}", func(r rawRequest) string {
		return "HTTP/1.1 200 OK\r\nX-Login: " + r.login() + "\r\nContent-Length: 0\r\n\r\n"
	})
	const cart = "session=cart:crawler-token"
	first := w.expect(cart, shop, "").Get("X-Login")
	check(w.api.ReportSession(t.Context(), "cart", client.Report{Result: client.Banned}))
	resp, conn := w.send(cart, http.MethodConnect, "shop.example:443", "\r\n")
	if resp.Header.Get("X-Login") == first || resp.Header.Get(headerMoved) != "cooldown" {
		t.Errorf("after the ban of %s: %v", first, resp.Header)
	}
	check(w.api.Report(t.Context(), resp.Header.Get(headerLease), client.Report{Result: client.Banned}))
	if _, err := io.ReadAll(conn); !isReset(err) {
		t.Errorf("the banned exit's tunnel ended with %v", err)
	}
}

func TestBannedSessionGetsAnotherExitForThatHost(t *testing.T) {
	for _, status := range []int{403, 429} {
		t.Run(strconv.Itoa(status), func(t *testing.T) {
			inBubble(t, func(t *testing.T) {
				w := newVirtualEnv(t, "")
				var banned atomic.Value
				w.addRotating("bob-session-{session}", func(r rawRequest) string {
					if strings.Contains(r.head, "GET "+shop) && banned.Load() == r.login() {
						return page(status, "")
					}
					return page(200, r.login())
				})
				const cart = "session=cart,intercept:crawler-token"
				first, _ := w.do(cart, http.MethodGet, shop, "\r\n")
				banned.Store(first)

				second, header := w.do(cart, http.MethodGet, shop, "\r\n")
				if !strings.HasPrefix(second, "bob-") || second == first || header.Get(headerMoved) != "cooldown" {
					t.Fatalf("after the ban of %s: %s, %v", first, second, header)
				}
				w.awaitLeases(0)
				w.expect(cart, shop, second)
				w.expect(cart, "http://other.example/", first)
			})
		})
	}
}
