package hold

import (
	"math"
	"net/http"
	"time"

	"example.com/fairlead/internal/proxies/pacing/classify"
)

const (
	// Prompt bounds the attempts of a request that has no reason to wait.
	Prompt = 2500 * time.Millisecond
	// Unbounded leaves the decision to the pacer and to the client's timeout.
	Unbounded time.Duration = math.MaxInt64
	// reactWithin is how long other requests wait to see what the client does about the first refusal that it gets.
	reactWithin = time.Second
	// longestBlock is a little more than the window of common limiters.
	longestBlock = 70 * time.Second
	// longestOutage replaces it if there is reason to expect an end. Each refusal that is delivered sooner costs a page.
	longestOutage = 10 * time.Minute
	// Refusals of blockFrom pages in a row suggest a block. In doubt, each further page doubles the hold.
	blockFrom = 3
	// A closed directory's pages are tried on a second address until closedFrom of them were forbidden.
	closedFrom = 5
	// leastAttempts applies to a request that has spent its time in a queue.
	leastAttempts = 4
	// A page seems forbidden once like requests have overtaken it forbiddenFrom times.
	forbiddenFrom = 2
)

// Reason explains a Decision.
type Reason string

// The reasons to deliver a refusal.
const (
	// Closed means that the site serves nothing in the page's directory, and ProbablyClosed that few pages have shown
	// that. Such refusals say nothing about an address or a limit.
	Closed         Reason = "the directory is closed"
	ProbablyClosed Reason = "the directory seems closed"
	Renews         Reason = "the client cures such refusals"
	Lasting        Reason = "waiting has not helped"
	Unpaid         Reason = "the key may have no credit"
	Unseen         Reason = "the client may be able to cure it"
	Unexplained    Reason = "nothing suggests that it passes"
)

// The reasons to hold a request.
const (
	Announced Reason = "the site has asked for a wait"
	Temporary Reason = "the status says that it passes"
	Testable  Reason = "the pacer tells a limit from a forbidden page"
	Address   Reason = "the address is refused anyway"
	Reacting  Reason = "the client has just got such a refusal"
	Passed    Reason = "a like refusal has passed"
	Block     Reason = "several pages in a row are refused"
)

// Decision says for how long after its first attempt a request may be held. If that is 0, a second address is
// still tried, except for Closed and Unpaid.
type Decision struct {
	For    time.Duration
	Reason Reason
}

// Decide returns the current decision for a request that has been refused.
func (s *Memory) Decide(r *ClientRequest, now time.Time) Decision {
	o := r.Refusal
	forbidden := s.forbidden.Peek(closure{r.Directory, o.Status})
	closed := s.isClosed(r, o.Outcome)
	personal := s.isPersonal(r)

	switch {
	case closed && forbidden >= closedFrom:
		return Decision{0, Closed}
	case closed:
		return Decision{0, ProbablyClosed}
	case o.Banned:
		return Decision{Unbounded, Address}
	case personal && s.renews == o.Status:
		return Decision{0, Renews}
	case o.Wait > 0:
		return Decision{Unbounded, Announced}
	case personal:
		return s.decidePersonal(r, now)
	case r.Comparable, !s.Works(): // only the pacer knows whether other tokens and gateways are served
		return Decision{Unbounded, Testable}
	case r.Redirected: // every visitor gets such a page
		return Decision{Prompt, Unexplained}
	}

	return s.decideByStatus(r, now)
}

// isClosed reports whether the refusal o seems due to r's directory.
func (s *Memory) isClosed(r *ClientRequest, o classify.Outcome) bool {
	if !s.Works() || s.ServesDirectory(r) || o.Explicit() {
		return false
	}

	// With many clients, this shows long before any one page has proved forbidden.
	alternates := o.Status == http.StatusForbidden && s.passedStatus != o.Status && s.streaksOf(r)[1].bypasses >= closedFrom

	return alternates || s.forbidden.Peek(closure{r.Directory, o.Status}) > 0
}

// isPersonal reports whether the client may be able to cure r's refusal with another key, login or cookie.
func (s *Memory) isPersonal(r *ClientRequest) bool {
	switch o := r.Refusal; {
	case o.Rule: // the user has said that this concerns the address
		return false
	case o.SetsCookie && !s.setsCookies:
		return true
	case o.Status == http.StatusForbidden:
		return r.Key != 0 || r.Cookie != 0
	default:
		return r.Key != 0 && o.Status == http.StatusTooManyRequests
	}
}

// decidePersonal lets the client see one refusal before any request is held for it.
func (s *Memory) decidePersonal(r *ClientRequest, now time.Time) Decision {
	k := s.longestStreak(r)
	unpaid := !r.Reads && !s.ServesDirectory(r)

	switch {
	case s.passedStatus == r.Refusal.Status:
	case k.outlasts(s.longestWait(r, r.Key != 0), now): // most cookies are not a login
		return Decision{0, Lasting}
	case k.delivered.IsZero() && unpaid:
		return Decision{0, Unseen}
	case k.delivered.IsZero():
		return Decision{Prompt, Unseen}
	case !k.ignored:
		return Decision{max(k.delivered.Add(reactWithin).Sub(r.FirstSent), Prompt), Reacting}
	case unpaid:
		return Decision{0, Unpaid}
	}

	return s.decideByStatus(r, now)
}

// decideByStatus decides for a refusal that no control can explain.
func (s *Memory) decideByStatus(r *ClientRequest, now time.Time) Decision {
	o := r.Refusal
	k := s.longestStreak(r)
	block := s.isBlocked(r)
	forbids := s.forbids == o.Status || r.overtaken >= forbiddenFrom && s.passedStatus != o.Status
	temporary := (o.Rule || o.Status != http.StatusForbidden) && !forbids
	// A row of forbidden pages is likely in a new directory, and at a site that has others.
	mayBeForbidden := !temporary && (forbids || !s.ServesDirectory(r))

	least := Decision{Prompt, Unexplained}
	if s.passedStatus == o.Status {
		least = Decision{max(2*s.passed, Prompt), Passed}
	}

	switch {
	case o.Rule && temporary && block:
		return Decision{Unbounded, Block}
	case o.Explicit(), o.Rule && temporary:
		return Decision{Unbounded, Temporary}
	case k.outlasts(s.longestWait(r, mayBeForbidden), now):
		return Decision{Prompt, Lasting}
	case block && mayBeForbidden:
		return Decision{max(least.For, Prompt<<min(k.pages-blockFrom, 6)), Block}
	case block:
		return Decision{Unbounded, Block}
	case temporary:
		return Decision{Unbounded, Temporary}
	}

	return least
}

// isBlocked reports whether several pages in a row are refused, in a directory or at a site that has been served.
func (s *Memory) isBlocked(r *ClientRequest) bool {
	directory := s.longestStreak(r).pages >= blockFrom && s.ServesDirectory(r)
	site := s.streaksOf(r)[0].pages >= blockFrom && s.Works() && !s.isBypassed(r)

	return directory || site
}

// isBypassed reports whether the site has refused several pages in r's directory and served none, while it served others.
func (s *Memory) isBypassed(r *ClientRequest) bool {
	streaks := s.streaksOf(r)

	return !s.ServesDirectory(r) && streaks[1].pages > 1 && streaks[0].served.After(streaks[1].first)
}

func (s *Memory) longestStreak(r *ClientRequest) *streak {
	streaks := s.streaksOf(r)
	if streaks[1].pages > streaks[0].pages {
		return streaks[1]
	}

	return streaks[0]
}

// longestWait returns for how long refusals like r's may go on until waiting counts as futile.
func (s *Memory) longestWait(r *ClientRequest, mayBePermanent bool) time.Duration {
	if mayBePermanent && s.passedStatus != r.Refusal.Status {
		return longestBlock
	}

	return longestOutage
}

func (k *streak) outlasts(d time.Duration, now time.Time) bool {
	return k.pages > 0 && now.Sub(k.first) > d
}

// AwaitsRenewal reports whether the client changes its key at a refusal, and r has a key that is being refused.
func (s *Memory) AwaitsRenewal(r *ClientRequest) bool {
	return s.renews != 0 && r.Key != 0 && !s.streaksOf(r)[0].delivered.IsZero()
}

// IsUntested reports whether the site has not recently refused a request with r's credentials in r's directory.
func (s *Memory) IsUntested(r *ClientRequest, now time.Time) bool {
	k := s.streaks.Peek(streakKey{r.Key, r.Directory})

	return k == nil || now.Sub(k.latest) > forgetAfter || k.cookie != r.Cookie
}

// FirstAttemptBy returns the age at which a request is sent despite a pause, if it may wait for maxWait. A pause that may be
// due to forbidden pages must not cost the client another page.
func (s *Memory) FirstAttemptBy(maxWait time.Duration) time.Duration {
	if s.unexplained {
		return maxWait * 3 / 4
	}

	return Unbounded
}

// IsOver reports whether r has had all the attempts and the time that d allows.
func (d Decision) IsOver(r *ClientRequest, now time.Time) bool {
	attempts := leastAttempts

	switch {
	case d.Reason == Unpaid:
		return true
	case d.For == 0:
		attempts = 2
	}

	if r.exitsDiffer {
		attempts *= 2
	}

	return now.Sub(r.FirstSent) >= d.For && r.Refusals >= attempts
}

// RefusedFor returns for how long the site has refused every request with r's key.
func (s *Memory) RefusedFor(r *ClientRequest, now time.Time) time.Duration {
	if k := s.streaks.Peek(streakKey{key: r.Key}); k != nil && k.pages > 0 {
		return now.Sub(k.first)
	}

	return 0
}
