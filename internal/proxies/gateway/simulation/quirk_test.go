package simulation_test

import (
	"fmt"
	"math"
	"math/rand/v2"
	"net/http"
	"time"
)

// quirk is a way in which a site defeats a proxy that waits or sends a request twice. A plain proxy does neither.
type quirk string

const (
	// stubbornPages answers 429 for one page in a hundred, whenever it is requested.
	stubbornPages quirk = "stubborn pages"
	// spentAccount asks for a long wait for all pages of one account, once a number of pages has been served. Only the URL
	// tells the two accounts apart.
	spentAccount quirk = "spent account"
	// deadAPI takes POSTs, and answers 429 to all of them once it has served half.
	deadAPI quirk = "dead API"
	// oneTimeLinks takes exportTakes for one page in fifty, and answers 410 to a second request for it.
	oneTimeLinks quirk = "one-time links"
	// unservedExits answers every request through some proxies with an error status that is not a refusal.
	unservedExits quirk = "unserved exits"
	// restartedWait asks every request to wait, from a fifth of the pages on. An early request restarts the wait.
	restartedWait quirk = "restarted wait"
	// bareBlock sends no Retry-After, and does not restart. No seed draws it.
	bareBlock quirk = "bare block"
)

const (
	exportTakes = 4 * time.Second
	accountWait = 10 * time.Minute
	// waitGrace is the time at each end of a wait in which a request does not restart it.
	waitGrace = 2 * time.Second
)

// quirks holds a scenario's quirk, if any, and the dimensions of each.
type quirks struct {
	quirk quirk
	// accountInQuery is false if the path names the account. interleaved is false if the first account's pages come first.
	accountInQuery, interleaved bool
	unservedStatus              int
	// spentPages, if set, is the length of the row of pages that spentAccount refuses.
	spentPages int
	// wait is the length of restartedWait and bareBlock.
	wait time.Duration
}

// drawQuirk gives half of the scenarios a quirk. It has its own dice, so the other dimensions of a seed do not depend on it.
func (s *scenario) drawQuirk() {
	d := dice{rand.New(rand.NewPCG(s.seed, 2))}
	if d.oneIn(2) {
		return
	}

	q := quirks{
		quirk:          oneOf(d, stubbornPages, spentAccount, deadAPI, oneTimeLinks, unservedExits),
		accountInQuery: d.oneIn(2),
		interleaved:    d.oneIn(2),
		unservedStatus: oneOf(d, http.StatusUnauthorized, http.StatusNotFound, http.StatusUnavailableForLegalReasons, http.StatusInternalServerError),
	}

	// This is drawn last, so that the other seeds retain their quirks.
	if d.oneIn(6) {
		q = quirks{quirk: restartedWait, wait: time.Minute}
		s.reaction = oneOf(d, s.reaction, obeys)
	}

	s.setQuirk(q)
}

// setQuirk marks the pages that the site refuses to everyone, which no crawl can lose.
func (s *scenario) setQuirk(q quirks) {
	s.quirks = q

	for page := range s.pages {
		if s.isStubborn(page) || s.isSpent(page) {
			s.forbidden[page] = true
		}
	}
}

func (s *scenario) isStubborn(page int) bool {
	return s.quirk == stubbornPages && page%100 == 37 || s.quirk == deadAPI && page >= s.pages/2
}

func (s *scenario) isSpent(page int) bool {
	return s.quirk == spentAccount && page >= s.pages*3/8 && s.accountOf(page) == "first"
}

func (s *scenario) isExport(page int) bool { return s.quirk == oneTimeLinks && page%50 == 29 }

// isUnserved spares the first proxy that the site has not banned.
func (s *scenario) isUnserved(proxy int) bool {
	working := 0
	for _, e := range s.exits[:proxy] {
		working += count(!e.banned)
	}

	return s.quirk == unservedExits && !s.exits[proxy].banned && working%5 == 1
}

func (s *scenario) accountOf(page int) string {
	end := s.pages * 5 / 12
	if s.spentPages > 0 {
		end = s.pages*3/8 + s.spentPages
	}

	if s.interleaved && page%2 == 0 || !s.interleaved && page < end {
		return "first"
	}

	return "second"
}

// requestLine returns the method and the URL of a page.
func (s *scenario) requestLine(page int) string {
	method := http.MethodGet
	path := s.pathOf(page)

	switch {
	case page == loginPage, s.isImage(page), s.isSearch(page), s.isCursor(page):
	case s.isExport(page):
		path = fmt.Sprint("/export?token=", page)
	case s.quirk == spentAccount && s.accountInQuery:
		path += "?account=" + s.accountOf(page)
	case s.quirk == spentAccount:
		path = "/accounts/" + s.accountOf(page) + path
	case s.quirk == deadAPI:
		method = http.MethodPost
		path = "/api/call"
	}

	if s.bodyOf(page) != "" {
		method = http.MethodPost
	}

	return method + " http://" + host + path
}

// quirkAnswer returns the answer that a quirk gives before any limiter, if there is one.
func (s *site) quirkAnswer(proxy, page int) (_ answer, ok bool) {
	switch {
	case s.wait > 0:
		return s.waitAnswer(page, time.Since(s.started))
	case s.isUnserved(proxy):
		return refusal(s.unservedStatus), true
	case s.isStubborn(page):
		return refusal(http.StatusTooManyRequests), true
	case s.isSpent(page):
		return answer{status: http.StatusTooManyRequests, headers: fmt.Sprintf("Retry-After: %.0f\r\n", accountWait.Seconds())}, true
	case s.usedLinks[page]:
		return refusal(http.StatusGone), true
	}

	return answer{}, false
}

// waitAnswer is quirkAnswer for a site that refuses every request for a time.
func (s *site) waitAnswer(page int, now time.Duration) (_ answer, ok bool) {
	if s.waiting.until == 0 && page >= s.pages/5 {
		s.waiting = period{now, now + s.wait}
	}

	if early := (period{s.waiting.from + waitGrace, s.waiting.until - waitGrace}); s.quirk == restartedWait && early.contains(now) {
		s.waiting.until = now + s.wait
	}

	a := refusal(http.StatusTooManyRequests)
	if s.quirk != bareBlock {
		a.headers = fmt.Sprintf("Retry-After: %.0f\r\n", math.Ceil((s.waiting.until - now).Seconds()))
	}

	return a, s.waiting.contains(now)
}
