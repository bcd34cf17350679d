package simulation_test

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"
)

// postKind is the way in which a crawl without a session uses POST.
type postKind string

const (
	// unboundLogin posts a password, and then sends the cookie that the site has set.
	unboundLogin postKind = "unbound-login"
	// boundLogin is unboundLogin at a site that accepts the cookie only from the address that signed in. The site redirects
	// any other address to /login.
	boundLogin postKind = "bound-login"
	// anonymousPosts requests its pages with POSTs that have no password, under a limit per address.
	anonymousPosts postKind = "anonymous-posts"
)

// posts holds a scenario's POSTs, if any.
type posts struct {
	post postKind
	// postsJSON is false for a form.
	postsJSON bool
}

// drawPosts lets a sixth of the crawls sign in, and a tenth post anonymously. It has its own dice, so the other seeds
// retain their scenarios.
func (s *scenario) drawPosts() {
	d := dice{rand.New(rand.NewPCG(s.seed, 3))}
	s.postsJSON = d.oneIn(2)
	limitsAddresses := s.limit.kind != none && s.limit.perAddress

	switch {
	case d.oneIn(6):
		s.post = oneOf(d, unboundLogin, boundLogin)
		s.credential = cookie
	case limitsAddresses && d.oneIn(3):
		s.post = anonymousPosts
		s.credential = ""
		s.counts = ""
	}
}

func (p posts) postsPassword() bool { return p.post == unboundLogin || p.post == boundLogin }

// bodyOf returns the body of a page's request, or "" if it has none.
func (s *scenario) bodyOf(page int) string {
	signsIn := s.postsPassword() && page == loginPage
	isLink := s.isImage(page) || s.isCursor(page) || s.isExport(page)
	queries := s.post == anonymousPosts && !isLink

	switch {
	case signsIn && s.postsJSON:
		return `{"username":"ada","password":"opensesame"}`
	case signsIn:
		return "username=ada&password=opensesame"
	case queries && s.postsJSON:
		return fmt.Sprintf(`{"query":"lamps","page":%d}`, page)
	case queries:
		return fmt.Sprint("query=lamps&page=", page)
	}

	return ""
}

// contentOf returns the end of a page's request: the headers of its body, the empty line and the body.
func (s *scenario) contentOf(page int) string {
	body := s.bodyOf(page)
	if body == "" {
		return "\r\n"
	}

	mediaType := "application/x-www-form-urlencoded"
	if s.postsJSON {
		mediaType = "application/json"
	}

	return fmt.Sprintf("Content-Type: %s\r\nContent-Length: %d\r\n\r\n%s", mediaType, len(body), body)
}

// acceptLogin adds a new cookie to the answer to a password. A form is answered with a redirect.
func (s *site) acceptLogin(proxy int, a *answer) {
	issued := fmt.Sprint("login=", len(s.loginAddresses))
	s.loginAddresses[issued] = proxy
	a.headers += "Set-Cookie: " + issued + "; Path=/\r\n"

	if !s.postsJSON {
		a.status = http.StatusFound
		a.headers += "Location: /\r\n"
	}
}

// isSignedOut reports whether the site redirects a request to /login.
func (s *site) isSignedOut(proxy int, q request) bool {
	if !s.postsPassword() || q.page == loginPage {
		return false
	}

	address, known := s.loginAddresses[q.credential]

	return !known || s.post == boundLogin && address != proxy
}

// signInAll signs in each token's crawler. A crawl is pointless without that, so every kind of client persists.
func (c *crawler) signInAll() {
	var clients sync.WaitGroup

	for token := range c.site.tokensInUse() {
		one := client{crawler: c, number: token, token: token}

		clients.Go(func() {
			defer one.hangUp()

			// Clients that start at the same instant would run in a random order.
			time.Sleep(time.Duration(token) * time.Microsecond)

			for attempt := 0; !one.signIn() && attempt < maxSleeps; attempt++ {
				time.Sleep(time.Second << attempt)
			}
		})
	}

	clients.Wait()
}

// signIn requests the login page, and reports whether it is served. As in a cookie jar, the latest cookie replaces any other.
func (c *client) signIn() bool {
	r := c.get(loginPage, "")
	if r.body != pageText {
		return false
	}

	issued, _, _ := strings.Cut(r.header.Get("Set-Cookie"), ";")
	c.cookies[c.token].Store(&issued)

	return true
}

// loginCookie returns the header line with the cookie of the latest sign-in, or "".
func (c *client) loginCookie() string {
	issued := c.cookies[c.token].Load()
	if issued == nil {
		return ""
	}

	return cookie + ": " + *issued + "\r\n"
}

// Through five proxies in turn, a bound login is served at every fifth request. One proxy serves any crawl.
func TestPostsAreServedAndBoundLoginsNeedTheirAddress(t *testing.T) {
	for kind, lostInTurn := range map[postKind]int{unboundLogin: 0, boundLogin: 40, anonymousPosts: 0} {
		for _, postsJSON := range []bool{false, true} {
			s := waitScenario(quirks{}, behavior{timeout: clientTimeout}, 1)
			s.posts = posts{post: kind, postsJSON: postsJSON}
			s.pages = 50

			if r := runPlain(t, s, time.Hour); r.lost != lostInTurn {
				t.Errorf("%+v: five proxies in turn lost %d pages, want %d", s.posts, r.lost, lostInTurn)
			}

			s.exits = s.exits[:1]

			if r := runFor(t, s, time.Hour); r.lost > 0 || r.repeated > 0 {
				t.Errorf("%+v: a gateway with one proxy lost %d pages and repeated %d, want none", s.posts, r.lost, r.repeated)
			}
		}
	}
}
