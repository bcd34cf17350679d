package simulation_test

import (
	"fmt"
	"io"
	"math"
	"net/http"
	"sync"
	"time"
)

const (
	host      = "shop.example"
	banText   = "unusual traffic"
	pageText  = "welcome"
	setCookie = "Set-Cookie: id=next\r\n"
	// dropped is the share of its requests that a flaky proxy drops.
	dropped = 0.3
)

// site answers the requests of a scenario, and records what it has seen.
type site struct {
	*scenario

	started time.Time
	// trace, if set, gets a line for each request.
	trace io.Writer

	mu       sync.Mutex
	limiters limiters
	attempts map[int]int
	// refusals counts the limiter's refusals by proxy, and requests all requests.
	refusals []int
	requests int

	// accounts holds the state of each credential, and served the IDs of the requests that were served.
	accounts            map[string]*account
	served              map[int]bool
	repeated, falseBans int
	// usedLinks holds the pages of oneTimeLinks that have been served.
	usedLinks map[int]bool
	// loginAddresses holds the proxy that signed in, for each cookie that a password has earned.
	loginAddresses map[string]int
	// waiting is the period of quirks.wait.
	waiting period
	// answered holds the responses to each request's ID.
	answered map[int][]sentAnswer
}

// sentAnswer is a status, with the time at which it reaches the gateway.
type sentAnswer struct {
	status int
	at     time.Time
}

type account struct {
	limiter

	pages int
}

// request has an ID that differs each time that the client sends it.
type request struct {
	page, id   int
	credential string
}

type answer struct {
	status  int
	headers string
	body    string
	took    time.Duration
}

func newSite(s *scenario) *site {
	return &site{
		scenario: s, started: time.Now(), limiters: newLimiters(s.limit, len(s.exits)),
		attempts: map[int]int{}, refusals: make([]int, len(s.exits)), accounts: map[string]*account{}, served: map[int]bool{},
		usedLinks: map[int]bool{}, loginAddresses: map[string]int{}, answered: map[int][]sentAnswer{},
	}
}

// fetch carries a request through a proxy. It returns "" if the proxy drops it.
func (s *site) fetch(proxy int, q request) string {
	page := q.page

	s.mu.Lock()
	s.attempts[page]++
	attempt := s.attempts[page]
	s.mu.Unlock()

	e := s.exits[proxy]
	time.Sleep(time.Duration((0.8 + 0.4*s.chance(forJitter, page, attempt)) * float64(e.delay)))

	if e.flaky && s.chance(forDrop, page, attempt) < dropped {
		return ""
	}

	a := s.answer(proxy, q, attempt, time.Since(s.started))
	time.Sleep(a.took + e.delay)

	return fmt.Sprintf("HTTP/1.1 %d %s\r\nDate: %s\r\n%sContent-Length: %d\r\n\r\n%s",
		a.status, http.StatusText(a.status), time.Now().UTC().Format(http.TimeFormat), a.headers, len(a.body), a.body)
}

func (s *site) answer(proxy int, q request, attempt int, now time.Duration) (a answer) {
	s.mu.Lock()
	defer s.mu.Unlock()

	if s.accounts[q.credential] == nil {
		s.accounts[q.credential] = &account{limiter: limiter{limit: s.limit}}
	}

	page := q.page
	l := s.limiterOf(proxy, q)
	s.requests++

	cause := "served"
	quirky, isQuirky := s.quirkAnswer(proxy, page)

	switch {
	case s.outage.contains(now):
		cause = "outage"
		a = refusal(http.StatusServiceUnavailable)
	case s.exits[proxy].banned || s.hasBanned(proxy):
		cause = "banned"
		a = refusal(http.StatusForbidden)
	case isQuirky:
		cause = string(s.quirk)
		a = quirky
	case l.earliest(now) > now:
		cause = "limit"
		s.refusals[proxy]++
		l.refuse(now, s.onRefusal)
		a = refusal(s.status)
		a.headers = s.announce(l, now, true)
	case s.chance(forNoise, page, attempt) < s.noise:
		cause = "noise"
		a = refusal(s.status)
	case s.isSignedOut(proxy, q):
		cause = "signed out"
		a = answer{status: http.StatusFound, headers: "Location: /login\r\n"}
	case s.state == expiring && page != loginPage && s.accounts[q.credential].pages >= s.lifetime:
		cause = "expired"
		a = s.expired()
	default:
		a = answer{status: http.StatusOK, body: pageText}
		if s.forbidden[page] {
			cause = "forbidden"
			a = refusal(s.forbiddenStatus)
		}

		a.took = s.latencyOf(page)
		l.serve(now, now+a.took)
		a.headers = s.announce(l, now, false)
	}

	if a.body == pageText {
		s.carryOut(proxy, q, &a)
	}

	s.answered[q.id] = append(s.answered[q.id], sentAnswer{a.status, time.Now().Add(a.took + s.exits[proxy].delay)})
	s.tracef("proxy %d page %d %s %s", proxy, page, cause, q.credential)

	return a
}

func (s *site) limiterOf(proxy int, q request) *limiter {
	switch {
	case s.counts == byPath && !s.isSearch(q.page):
		return &limiter{limit: limit{perSecond: 1, factor: 1}}
	case s.counts == byCredential && q.credential != "":
		return &s.accounts[q.credential].limiter
	}

	return s.limiters[proxy]
}

func (s *site) expired() answer {
	a := refusal(http.StatusForbidden)

	switch s.credential {
	case apiKey:
		a.status = http.StatusTooManyRequests
	case "":
		a.headers = setCookie
	}

	return a
}

// carryOut applies the effects of a request that is served.
func (s *site) carryOut(proxy int, q request, a *answer) {
	hasEffect := q.credential != "" || q.page == loginPage || s.isCursor(q.page) || s.bodyOf(q.page) != ""
	s.repeated += count(hasEffect && s.served[q.id])
	s.served[q.id] = true
	s.usedLinks[q.page] = s.isExport(q.page)
	s.accounts[q.credential].pages++

	switch {
	case q.page != loginPage:
	case s.postsPassword():
		s.acceptLogin(proxy, a)
	default:
		a.headers += setCookie
	}
}

// judgeBan counts a ban by the gateway, if the site would serve that address now.
func (s *site) judgeBan(proxy int) {
	s.mu.Lock()
	defer s.mu.Unlock()

	now := time.Since(s.started)
	limited := s.limit.perAddress && s.limiters[proxy].earliest(now) > now
	s.falseBans += count(!s.exits[proxy].banned && !s.hasBanned(proxy) && !s.isUnserved(proxy) && !limited)
	s.tracef("the gateway bans proxy %d", proxy)
}

func (s *site) tracef(format string, args ...any) {
	if s.trace != nil {
		_, _ = fmt.Fprintf(s.trace, "%9.3f %s\n", time.Since(s.started).Seconds(), fmt.Sprintf(format, args...))
	}
}

func (s *site) hasBanned(proxy int) bool { return s.strict && s.refusals[proxy] >= refusalsUntilBan }

func refusal(status int) answer {
	if status == banPage {
		return answer{status: status, body: banText}
	}

	return answer{status: status, body: "refused"}
}

// announce returns the headers that describe a limiter. A limit on concurrency has no time to announce but a second.
func (s *site) announce(l *limiter, now time.Duration, refused bool) (headers string) {
	if s.retryAfter && refused {
		headers = fmt.Sprintf("Retry-After: %.0f\r\n", math.Ceil((l.earliest(now) - now).Seconds()))
	}

	if !s.rateHeaders || l.kind == none || l.kind == concurrency {
		return headers
	}

	remaining, reset := l.remaining(now)

	// Some sites give the reset as a time, as GitHub does, and others as a delay.
	if s.seed%2 == 0 {
		return headers + fmt.Sprintf("X-RateLimit-Remaining: %d\r\nX-RateLimit-Reset: %d\r\n", remaining, s.started.Add(reset+time.Second-1).Unix())
	}

	return headers + fmt.Sprintf("RateLimit-Remaining: %d\r\nRateLimit-Reset: %.0f\r\n", remaining, math.Ceil((reset-now).Seconds()))
}
