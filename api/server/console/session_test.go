package console_test

import (
	"crypto/sha256"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/cookiejar"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	clocktesting "k8s.io/utils/clock/testing"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	"example.com/fairlead/api/server"
	"example.com/fairlead/api/server/console"
	"example.com/fairlead/api/server/tokenstore"
	"example.com/fairlead/internal/pkg/access"
	"example.com/fairlead/internal/proxies/lease/leader"
	"example.com/fairlead/internal/proxies/lease/leasetest"
)

func TestConsolesOnOneHostHaveTheirOwnSessions(t *testing.T) {
	s := newSite(t)
	first := httptest.NewServer(s)
	t.Cleanup(first.Close)
	second := httptest.NewServer(s)
	t.Cleanup(second.Close)

	// Like a browser, the jar ignores ports.
	jar, _ := cookiejar.New(nil)
	browser := &http.Client{Jar: jar, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	status := func(response *http.Response, err error) int {
		t.Helper()

		if err != nil {
			t.Fatal(err)
		}
		_ = response.Body.Close()

		return response.StatusCode
	}
	want := func(after string, firstStatus, secondStatus int) {
		t.Helper()

		got := [2]int{status(browser.Get(first.URL + "/addons")), status(browser.Get(second.URL + "/addons"))}
		if got != [2]int{firstStatus, secondStatus} {
			t.Errorf("after %s, statuses = %v, want %d and %d", after, got, firstStatus, secondStatus)
		}
	}

	status(browser.PostForm(first.URL+"/login", url.Values{"token": {"read"}}))
	status(browser.PostForm(second.URL+"/login", url.Values{"token": {"crawler"}}))
	want("signing in to both", http.StatusOK, http.StatusForbidden)

	status(browser.PostForm(second.URL+"/logout", nil))
	want("signing out of one", http.StatusOK, http.StatusSeeOther)
}

// signIn returns the session cookie that a request sets, as a Cookie header.
func (s site) signIn(t *testing.T, request string) string {
	t.Helper()

	cookie, err := http.ParseSetCookie(s.do("", request).Header().Get("Set-Cookie"))
	check(t, err)

	return cookie.Name + "=" + cookie.Value
}

func TestASessionCookieIsNotAToken(t *testing.T) {
	// An unknown page needs nothing but a session.
	const page, signedIn, signedOut = "/git/unknown", http.StatusNotFound, http.StatusSeeOther

	file := filepath.Join(t.TempDir(), "tokens.yaml")
	now := clocktesting.NewFakePassiveClock(time.Now())
	log := slog.New(slog.DiscardHandler)

	// Each call starts another replica, which shares only the tokens file with the others.
	replica := func(token string) site {
		check(t, os.WriteFile(file, fmt.Appendf(nil, "tokens: [{name: a.b, sha256: '%x', scopes: [read]}]", sha256.Sum256([]byte(token))), 0o600))
		tokens, err := tokenstore.Open(file, "c4nary-shared", log, now)
		check(t, err)

		cluster := fake.NewFakeClient()
		api, err := server.New(server.Options{
			Elector: leader.New(leader.Options{Place: leasetest.NewPlace(), Log: log}), Secrets: cluster, Objects: cluster, Workflows: site{}, Log: log, Tokens: tokens,
		})
		check(t, err)

		handler, err := console.New(console.Options{API: api, Tokens: tokens, Cluster: cluster, Log: log, LoginCode: "once", LoginToken: token})
		check(t, err)

		return site{handler}
	}

	for _, request := range []string{"POST /login token=c4nary", "GET /login?code=once", "POST /login token=c4nary-shared"} {
		cookie := replica("c4nary").signIn(t, request)
		_, value, _ := strings.Cut(cookie, "=")

		if strings.Contains(cookie, "c4nary") {
			t.Errorf("%s: the cookie %s contains the token", request, cookie)
		}

		want := func(what string, status int, s site, path string, headers ...string) {
			t.Helper()

			if got := s.do("", "GET "+path, headers...).Code; got != status {
				t.Errorf("%s: %s: status = %d, want %d", request, what, got, status)
			}
		}

		other := replica("c4nary")
		want("another replica", signedIn, other, page, "Cookie", cookie)
		want("an altered cookie", signedOut, other, page, "Cookie", strings.Replace(cookie, "token.", "token.AAAA", 1))
		want("the cookie at the API", 401, other, "/v1/whoami", "Cookie", cookie)
		want("the cookie as a bearer token", 401, other, "/v1/whoami", "Authorization", "Bearer "+value)
		want("the cookie in the token's header", signedOut, other, page, access.TokenHeader, value)

		if !strings.HasSuffix(request, "shared") {
			want("a rotated token", signedOut, replica("next"), page, "Cookie", cookie)
		}

		other = replica("c4nary")
		now.SetTime(now.Now().Add(12*time.Hour - time.Second))
		want("the last second", signedIn, other, page, "Cookie", cookie)
		now.SetTime(now.Now().Add(time.Second))
		want("after 12 hours", signedOut, other, page, "Cookie", cookie)
	}
}

func TestATokenInACookieIsNotASession(t *testing.T) {
	got := newSite(t).do("", "GET http://127.0.0.1:8090/addons", "Cookie", "fairlead_session_8090=read", access.KubeUserHeader, "ann")

	if got.Code != http.StatusSeeOther {
		t.Errorf("status = %d, want 303", got.Code)
	}
}

func TestTheBrowsersHostCanComeInAHeader(t *testing.T) {
	got := newSite(t).do("", "POST /login token=read", access.HostHeader, "127.0.0.1:8090", "Origin", "http://127.0.0.1:8090")

	if cookie := got.Header().Get("Set-Cookie"); !strings.HasPrefix(cookie, "fairlead_session_8090=") {
		t.Errorf("status = %d and cookie = %q, want the cookie of port 8090", got.Code, cookie)
	}
}
