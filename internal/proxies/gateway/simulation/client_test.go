package simulation_test

import (
	"bufio"
	"cmp"
	"encoding/base64"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"
)

const (
	loginPage = -1
	// maxRetries is how often a client that does not sleep repeats a page.
	maxRetries = 2
	// maxSleeps lets a client that doubles its sleep outlast a block of two minutes.
	maxSleeps = 7
	// A client skips a page for which it is asked to wait more than longestSleep seconds.
	longestSleep = 300
)

// crawler requests each page, and reacts to failures as its scenario says.
type crawler struct {
	site *site
	dial func(client int) net.Conn
	// observe, if set, gets each reply when it arrives.
	observe func(id int, r reply)

	limit, paused        time.Duration
	next, lost, requests atomic.Int64
	// logins counts how often each token's crawler has renewed its credential.
	logins [3]atomic.Int64
	// cookies holds the cookie of each token's latest sign-in.
	cookies [3]atomic.Pointer[string]
	// firstTimeout is the time of each token's first timeout. lostEarly counts the pages that were lost to the timeout of
	// a request from before then.
	firstTimeout [3]atomic.Int64
	lostEarly    atomic.Int64
}

// client sends one request at a time, on one connection as long as that works.
type client struct {
	*crawler

	number, token int
	conn          net.Conn
}

// reply is a response. Its status is 0 after a timeout.
type reply struct {
	status int
	header http.Header
	body   string
	early  bool
}

func (c *crawler) crawl() time.Duration {
	if c.site.postsPassword() {
		c.signInAll()
	}

	for _, end := range append(slices.Sorted(maps.Keys(c.site.pauses)), c.site.pages) {
		var clients sync.WaitGroup

		for n := range c.site.clients {
			one := client{crawler: c, number: n, token: n % c.site.tokens}
			clients.Go(func() { one.fetchUpTo(end) })
		}

		clients.Wait()
		c.next.Store(int64(end))

		time.Sleep(c.site.pauses[end])
		c.paused += c.site.pauses[end]
	}

	return c.elapsed()
}

func (c *crawler) elapsed() time.Duration { return time.Since(c.site.started) - c.paused }

func (c *client) fetchUpTo(end int) {
	// Clients that start at the same instant would run in a random order.
	time.Sleep(time.Duration(c.number) * time.Microsecond)

	defer c.hangUp()

	for page := int(c.next.Add(1)) - 1; page < end; page = int(c.next.Add(1)) - 1 {
		if r := c.fetch(page); r.body != pageText && !c.site.forbidden[page] {
			c.lost.Add(1)
			c.lostEarly.Add(int64(count(r.early)))
			c.site.tracef("page %d is lost: %d %q", page, r.status, r.body)
		}
	}
}

// fetch returns the last reply for a page.
func (c *client) fetch(page int) (r reply) {
	for attempt := 0; c.elapsed() < c.limit; attempt++ {
		login := c.logins[c.token].Load()

		r = c.get(page, c.credential(login))
		if r.body == pageText || !c.react(r, attempt, login) {
			break
		}
	}

	return r
}

// credential returns a header line, or "".
func (c *client) credential(login int64) string {
	if c.site.postsPassword() {
		return c.loginCookie()
	}

	if c.site.credential == "" && login == 0 {
		return ""
	}

	return fmt.Sprintf("%s: id=%d-%d\r\n", cmp.Or(c.site.credential, cookie), c.token, login)
}

// react reports whether the client repeats a failed request.
func (c *client) react(r reply, attempt int, login int64) bool {
	switch c.site.reaction {
	case retries:
		return attempt < maxRetries
	case sleeps, obeys:
		if r.status == 0 {
			return c.site.reaction == obeys && attempt < maxSleeps
		}

		if attempt == maxSleeps || r.status != http.StatusTooManyRequests && r.status != http.StatusServiceUnavailable {
			return false
		}

		asked, _ := strconv.Atoi(r.header.Get("Retry-After")) // 0 without the header
		if asked > longestSleep {
			return false
		}

		time.Sleep(time.Duration(max(asked, 1<<attempt)) * time.Second)

		return true
	case renews:
		return attempt < maxRetries && (r.status == http.StatusForbidden || r.status == http.StatusTooManyRequests) && c.renew(r, login)
	default:
		return false
	}
}

// renew replaces the credential that was refused, unless another client has, and reports whether there is a new one.
func (c *client) renew(r reply, login int64) bool {
	signsIn := c.site.credential == cookie && r.status == http.StatusForbidden && c.logins[c.token].Load() == login

	if c.site.credential == apiKey || r.header.Get("Set-Cookie") != "" || signsIn && c.signIn() {
		c.logins[c.token].CompareAndSwap(login, login+1)
	}

	return c.logins[c.token].Load() > login
}

func (c *client) get(page int, credential string) reply {
	id := int(c.requests.Add(1))
	r := c.send(id, page, credential)

	if c.observe != nil {
		c.observe(id, r)
	}

	return r
}

func (c *client) send(id, page int, credential string) reply {
	if c.conn == nil {
		c.conn = c.dial(c.number)
	}

	sent := time.Now()
	_ = c.conn.SetDeadline(sent.Add(c.site.timeout)) // if the gateway has closed the connection, the read fails
	login := base64.StdEncoding.EncodeToString([]byte(cmp.Or(c.site.options, "any") + ":" + tokenOf(c.token)))
	_, _ = fmt.Fprintf(c.conn, "%s HTTP/1.1\r\nHost: %s\r\nProxy-Authorization: Basic %s\r\nFrom: %d %d\r\n%s%s",
		c.site.requestLine(page), host, login, page, id, credential, c.site.contentOf(page))

	response, err := http.ReadResponse(bufio.NewReaderSize(c.conn, 512), nil)
	if err != nil {
		c.hangUp()
		c.firstTimeout[c.token].CompareAndSwap(0, time.Now().UnixNano())

		return reply{early: sent.UnixNano() < c.firstTimeout[c.token].Load()}
	}

	body, _ := io.ReadAll(response.Body) // a truncated body is not the page

	// The gateway closes a connection that stays idle while the client sleeps.
	if response.StatusCode != http.StatusOK {
		c.hangUp()
	}

	return reply{status: response.StatusCode, header: response.Header, body: string(body)}
}

func (c *client) hangUp() {
	if c.conn != nil {
		check(c.conn.Close())
		c.conn = nil
	}
}
