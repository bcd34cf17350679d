package pacing

import (
	"math"
	"net/http"
	"time"
)

const (
	// HoldPrompt bounds the attempts of a request that has no reason to wait.
	HoldPrompt = 2500 * time.Millisecond
	// Unbounded leaves the decision to the pacer, the budget and the client's timeout.
	Unbounded time.Duration = math.MaxInt64
	// reactWithin is how long other requests wait to see what the client does about the first refusal that it gets.
	reactWithin = time.Second
	// recheckAfter is when a page that seems to wait for its own sake is tried again.
	recheckAfter = time.Second
	// The budget is how long a streak of refusals may last. It starts at a little less than the longest wait of a request,
	// and grows by budgetFactor times the longest wait that has cured such a refusal.
	firstBudget  = 115 * time.Second
	budgetFactor = 8
	// fullBudget is the most. Each refusal that is delivered before a block ends costs a page.
	fullBudget = 10 * time.Minute
	// Refusals of blockFrom pages in a row suggest a block. In doubt, each further page doubles the hold.
	blockFrom = 3
	// A closed directory's pages are tried on a second address until closedFrom of them were forbidden.
	closedFrom = 5
	// leastAttempts applies to a request that has spent its time in a queue.
	leastAttempts = 4
	// A page seems forbidden once like requests have overtaken it forbiddenFrom times.
	forbiddenFrom = 2
)

// HoldReason explains a HoldDecision.
type HoldReason string

// The reasons.
const (
	// HoldClosed refusals say nothing about an address or a limit.
	HoldClosed   HoldReason = "the page or its directory is closed"
	HoldPersonal HoldReason = "the client may be able to cure it"
	Spent        HoldReason = "the budget is spent"
	Unexplained  HoldReason = "nothing suggests that it passes"
	HoldBlock    HoldReason = "several pages in a row are refused"
	Funded       HoldReason = "it may pass within the budget"
)

// HoldDecision says how long a request may be held.
type HoldDecision struct {
	// For is the time since the first attempt, and Attempts their number. The refusal is delivered once both are reached.
	For      time.Duration
	Attempts int
	Reason   HoldReason
}

// IsOver reports whether r has had all the attempts and the time that d allows.
func (d HoldDecision) IsOver(r *ClientRequest, now time.Time) bool {
	return now.Sub(r.FirstSent) >= d.For && r.Refusals >= d.Attempts
}

// Decide returns the current decision for a request that has been refused.
func (s *HoldMemory) Decide(r *ClientRequest, now time.Time) HoldDecision {
	d := s.decide(r, now)

	// Each attempt through a rotating proxy has another address, which has helped before.
	if r.Refusal.Rotating && s.curedStatus == r.Refusal.Status && d.Attempts > 1 {
		d.Attempts *= 2
	}

	return d
}

func (s *HoldMemory) decide(r *ClientRequest, now time.Time) HoldDecision {
	o := r.Refusal
	k := s.longestStreak(r)
	personal := s.isPersonal(r)

	// Until waiting has paid, the client sees one personal refusal before any request is held for it. A write to an endpoint
	// that has served nothing is not held at all, because its key may have no credit.
	unproven := personal && s.passedStatus != o.Status
	unpaid := unproven && !r.Reads && !s.ServesDirectory(r)

	switch {
	case s.isClosed(r, o):
		return s.decideClosed(r)
	case o.Banned:
		return HoldDecision{For: Unbounded, Attempts: leastAttempts, Reason: Funded}
	case personal && s.renews == o.Status, unpaid && k.delivered.IsZero() && o.Wait == 0:
		return HoldDecision{Attempts: 2, Reason: HoldPersonal}
	case o.Wait > 0:
		return HoldDecision{For: Unbounded, Attempts: leastAttempts, Reason: Funded}
	case unpaid && k.ignored, s.isSpent(r, now):
		return HoldDecision{Attempts: 1, Reason: Spent}
	case unproven && !k.ignored:
		return HoldDecision{For: max(k.delivered.Add(reactWithin).Sub(r.FirstSent), HoldPrompt), Attempts: leastAttempts, Reason: HoldPersonal}
	case !personal && (r.Comparable || !s.Works()): // the pacer tells a limit from a forbidden page
		return HoldDecision{For: Unbounded, Attempts: leastAttempts, Reason: Funded}
	}

	return s.decideWithoutControl(r)
}

// decideClosed lets further attempts show a mistake: the refusal may concern an address, or its wait may be overstated.
func (s *HoldMemory) decideClosed(r *ClientRequest) HoldDecision {
	confirmed := s.forbidden.Peek(closure{r.Directory, r.Refusal.Status}) >= closedFrom
	waits := r.Refusal.Wait > 0

	switch {
	case waits && !confirmed:
		return HoldDecision{For: recheckAfter, Attempts: 2, Reason: HoldClosed}
	case !waits && confirmed:
		return HoldDecision{Attempts: 1, Reason: HoldClosed}
	}

	return HoldDecision{Attempts: 2, Reason: HoldClosed}
}

// decideWithoutControl compares a refusal with the client's other requests.
func (s *HoldMemory) decideWithoutControl(r *ClientRequest) HoldDecision {
	block := s.isBlocked(r)

	least := HoldPrompt
	if s.passedStatus == r.Refusal.Status {
		least = max(2*s.passed, HoldPrompt)
	}

	switch {
	case r.Redirected: // every visitor gets such a page
		return HoldDecision{For: HoldPrompt, Attempts: leastAttempts, Reason: Unexplained}
	case block && s.mayBeForbidden(r) && !r.Refusal.Explicit():
		return HoldDecision{For: max(least, HoldPrompt<<min(s.longestStreak(r).pages-blockFrom, 6)), Attempts: leastAttempts, Reason: HoldBlock}
	case block:
		return HoldDecision{For: Unbounded, Attempts: leastAttempts, Reason: HoldBlock}
	case s.isTemporary(r):
		return HoldDecision{For: Unbounded, Attempts: leastAttempts, Reason: Funded}
	}

	return HoldDecision{For: least, Attempts: leastAttempts, Reason: Unexplained}
}

// isSpent reports whether refusals like r's have gone on for longer than the site's budget. All requests share that, so a
// site that refuses for ever costs a crawl one wait, and not one for each page.
func (s *HoldMemory) isSpent(r *ClientRequest, now time.Time) bool {
	o := r.Refusal
	budget := fullBudget

	// A spent quota or a row of forbidden pages never passes, so a refusal that may be one must earn its budget.
	mayBePermanent := o.Explicit() || r.Key != 0 && s.isPersonal(r) || !r.Comparable && s.mayBeForbidden(r)

	switch {
	case !mayBePermanent:
	case s.passedStatus == o.Status:
		budget = min(firstBudget+budgetFactor*s.passed, fullBudget)
	default:
		budget = firstBudget
	}

	return s.longestStreak(r).outlasts(budget, now) || s.all.outlasts(budget, now)
}

// isClosed reports whether the refusal o seems due to r's directory, or asks for a wait that concerns only its page.
func (s *HoldMemory) isClosed(r *ClientRequest, o Refusal) bool {
	if !s.Works() || s.ServesDirectory(r) || o.Explicit() {
		return s.asked.concernsPage(o)
	}

	// With many clients, this shows long before any one page has proved forbidden.
	alternates := o.Status == http.StatusForbidden && s.passedStatus != o.Status && s.streaksOf(r)[inDirectory].bypasses >= closedFrom

	return alternates || s.forbidden.Peek(closure{r.Directory, o.Status}) > 0
}

// isPersonal reports whether the client may be able to cure r's refusal with another key, login or cookie. A ban rule
// says that the refusal concerns the address.
func (s *HoldMemory) isPersonal(r *ClientRequest) bool {
	o := r.Refusal
	challenges := o.SetsCookie && !s.setsCookies
	refusesLogin := o.Status == http.StatusForbidden && (r.Key != 0 || r.Cookie != 0)
	refusesKey := o.Status == http.StatusTooManyRequests && r.Key != 0

	return !o.Rule && (challenges || refusesLogin || refusesKey)
}

// isForbidden reports whether r's page is refused again and again while others are served, or another page has been so
// with the same status.
func (s *HoldMemory) isForbidden(r *ClientRequest) bool {
	return s.forbids == r.Refusal.Status || r.overtaken >= forbiddenFrom && s.passedStatus != r.Refusal.Status
}

// isTemporary reports whether the status says that r's refusal passes, and nothing contradicts that.
func (s *HoldMemory) isTemporary(r *ClientRequest) bool {
	return (r.Refusal.Rule || r.Refusal.Status != http.StatusForbidden) && !s.isForbidden(r)
}

// mayBeForbidden reports whether a row of forbidden pages is likely: in a new directory, and at a site that has others.
func (s *HoldMemory) mayBeForbidden(r *ClientRequest) bool {
	return s.isForbidden(r) || !s.isTemporary(r) && !s.ServesDirectory(r)
}

// isBlocked reports whether several pages in a row are refused, in a directory or at a site that has been served.
func (s *HoldMemory) isBlocked(r *ClientRequest) bool {
	directory := s.longestStreak(r).pages >= blockFrom && s.ServesDirectory(r)
	site := s.streaksOf(r)[onSite].pages >= blockFrom && s.Works() && !s.isBypassed(r)

	return directory || site
}

// isBypassed reports whether the site has refused several pages in r's directory and served none, while it served others.
func (s *HoldMemory) isBypassed(r *ClientRequest) bool {
	streaks := s.streaksOf(r)

	return !s.ServesDirectory(r) && streaks[inDirectory].pages > 1 && streaks[onSite].served.After(streaks[inDirectory].first)
}

func (s *HoldMemory) longestStreak(r *ClientRequest) *pageRefusals {
	streaks := s.streaksOf(r)
	if streaks[inDirectory].pages > streaks[onSite].pages {
		return streaks[inDirectory]
	}

	return streaks[onSite]
}

func (k *pageRefusals) outlasts(d time.Duration, now time.Time) bool {
	return k.pages > 0 && now.Sub(k.first) > d
}

// AwaitsRenewal reports whether the client changes its key at a refusal, and r has a key that is being refused.
func (s *HoldMemory) AwaitsRenewal(r *ClientRequest) bool {
	return s.renews != 0 && r.Key != 0 && !s.streaksOf(r)[onSite].delivered.IsZero()
}

// IsUntested reports whether the site has not recently refused a request with r's credentials in r's directory.
func (s *HoldMemory) IsUntested(r *ClientRequest, now time.Time) bool {
	k := s.streaks.Peek(streakKey{r.Key, r.Directory})

	return k == nil || now.Sub(k.latest) > forgetRefusalsAfter || k.cookie != r.Cookie
}

// FirstAttemptBy returns the age at which a request is sent despite a pause, if it may wait for maxWait. A pause that may be
// due to forbidden pages must not cost the client another page.
func (s *HoldMemory) FirstAttemptBy(maxWait time.Duration) time.Duration {
	if s.unexplained {
		return maxWait * 3 / 4
	}

	return Unbounded
}

// RefusedFor returns for how long the site has refused every request with r's key.
func (s *HoldMemory) RefusedFor(r *ClientRequest, now time.Time) time.Duration {
	if k := s.streaks.Peek(streakKey{key: r.Key}); k != nil && k.pages > 0 {
		return now.Sub(k.first)
	}

	return 0
}
