package retry

import (
	"time"

	"example.com/fairlead/api/client"
	"example.com/fairlead/internal/proxies/pacing"
)

const (
	// lastMargin is the time that a request's last attempt needs to get its turn.
	lastMargin = 20 * time.Millisecond
	// LongWait is the shortest wait for a rate limit that is worth leaving an address for, even if that ends a login.
	LongWait = time.Minute
)

// Next returns the step that follows the latest change to a request's attempts.
func Next(r *Request, attempts Attempts, now time.Time) Step {
	if len(attempts) == 0 {
		return Step{Action: Send, Reason: ReasonFirst, Where: attempts.anyOther(r)}
	}

	latest := &attempts[len(attempts)-1]
	if latest.Result == Served {
		return Step{Action: Deliver, Reason: ReasonAnswered}
	}

	step := attempts.after(latest, r, now)

	// A control has a single attempt.
	exhausted := r.Control || attempts.Counted() >= MaxAttempts && !step.isRepeat()
	if step.Action == Send && exhausted {
		step = Step{Action: Fail, Reason: ReasonTooMany}
	}

	// An attempt that is still running may get a better response.
	ends := step.Action == Deliver || step.Action == Fail
	if ends && attempts.has(func(a *Attempt) bool { return a.Result == Running }) {
		step.Action = Await
	}

	return step
}

// after returns the step that the attempt a calls for by itself.
func (all Attempts) after(a *Attempt, r *Request, now time.Time) Step {
	switch a.Result {
	case Running:
		if a.Overdue {
			return Step{Action: Send, Reason: ReasonOverdue, Where: all.anyOther(r)}
		}

		return Step{Action: Await, Reason: ReasonRunning}
	case Abandoned:
		return Step{Action: Await, Reason: ReasonRunning}
	case KnownBanPage, KeptBack:
		return Step{Action: Deliver, Reason: ReasonAnswered}
	case NoProxy:
		return Step{Action: Fail, Reason: ReasonNoProxy}
	case BadBody:
		return Step{Action: Fail, Reason: ReasonBadBody}
	case Refused:
		return all.afterRefusal(a, r, now)
	default:
		return all.afterFailure(a, r, now)
	}
}

// afterFailure decides after an attempt that got no response from the site.
func (all Attempts) afterFailure(a *Attempt, r *Request, now time.Time) Step {
	badCertificates := all.count(func(a *Attempt) bool { return a.Result == BadCertificate })

	switch {
	case a.Progress == Sent && r.WouldDuplicate(a.Ran):
		return Step{Action: Fail, Reason: ReasonMayBeRunning}
	case a.Progress == Sent && !r.Movable(), a.Progress == NotForwarded && r.Streamed:
		return Step{Action: Fail, Reason: ReasonNotRepeatable}

	// One invalid certificate may come from a proxy that intercepts TLS. A second is the site's.
	case a.Result == BadCertificate && badCertificates > 1:
		return Step{Action: Fail, Reason: ReasonCertificate}

	// The vendor may limit the rate of new connections instead of their number.
	case a.Result == VendorFull:
		return Step{Action: Send, Reason: ReasonVendorFull, Where: all.anyOther(r), After: pacing.Backoff(now.Sub(r.Arrived)) / 4}
	case a.Result == OutdatedLogin:
		return Step{Action: Send, Reason: ReasonOutdatedLogin, Where: all.anyOther(r)}
	}

	return Step{Action: Send, Reason: ReasonProxyFailed, Where: all.placeAfterFailure(a, r)}
}

// placeAfterFailure gives a proxy that has failed before the request was sent another attempt, if another proxy would be
// a loss.
func (all Attempts) placeAfterFailure(a *Attempt, r *Request) Where {
	other := all.anyOther(r)
	uid := a.Slot.Proxy.UID

	unsent := a.Progress == NotSent || r.Opaque
	mayPass := a.Result == Dropped || a.Result == Failed

	switch {
	case !unsent || !mayPass:

	// A session would move, which signs the crawler out.
	case r.Session && r.TiedToAddress() && all.Counted() == 1 && r.Avoid == "":
		return Where{}
	case r.Session || a.Result != Dropped:

	// On another proxy, the tunnel would probably share a limit per proxy with another tunnel for as long as it lasts.
	case r.Opaque && a.PerProxy && all.repeats() < maxRepeats/2:
		return Where{Prefer: uid, Dropped: uid}
	case all.repeats() < maxRepeats:
		other.Dropped = uid
	}

	return other
}

// afterRefusal carries out the pacer's verdict, as far as the client can wait.
func (all Attempts) afterRefusal(a *Attempt, r *Request, now time.Time) Step {
	refusal := &a.Refusal
	verdict := refusal.Verdict

	switch {
	case verdict.Action == pacing.Control:
		return Step{Action: Control, Reason: ReasonRefused}
	case a.leavesPool(r):
		return Step{Action: Send, Reason: ReasonNextPool, Where: all.anyOther(r)}
	}

	place := a.placeAfterRefusal(r)
	timeLeft := refusal.MaxWait - now.Sub(r.Arrived)

	// The pacer's turn would not cover the wait of an account. A back-off that the site has not asked for ends in time
	// for a last attempt.
	after := verdict.After
	if place == ownProxy {
		after = max(after, refusal.Wait)
	}

	if refusal.Wait == 0 {
		after = max(min(after, refusal.HoldLeft, timeLeft-lastMargin), 0)
	}

	step := Step{Action: Deliver, Reason: ReasonRefusalStands}

	switch {
	case verdict.Action == pacing.Deliver:
	case after < timeLeft:
		return Step{Action: Send, Reason: ReasonRefused, Where: all.where(place, a, r), After: after}
	default:
		step.Reason = ReasonOutOfTime
		step.RetryAfter = max(after, time.Second)
	}

	// The site has closed the connection, or its response was too large to set aside.
	if !refusal.HasResponse {
		step.Action = Send
		step.Where = all.anyOther(r)
		step.Last = true
	}

	return step
}

// place is where a request goes after a refusal.
type place int

const (
	// firstTurn is the session's proxy, or else the proxy with the first turn.
	firstTurn place = iota
	ownProxy
	otherProxy
	// nextExit tries a rotating proxy's next exit address, and reportedExit moves there.
	nextExit
	reportedExit
)

// placeAfterRefusal returns firstTurn unless the attempt was refused, and the pacer says to repeat it.
func (a *Attempt) placeAfterRefusal(r *Request) place {
	refusal := &a.Refusal

	switch {
	case a.Result != Refused || refusal.Verdict.Action == pacing.Deliver:

	// A picture without a cookie must not sign its session out either.
	case r.TiedToAddress(), refusal.SignedIn && refusal.isShortLimit() && !a.Detour:
		return ownProxy
	case !r.Session:
	case !a.Slot.Proxy.Rotating:
		// A detour that only avoids timeouts is left too, because the site may still serve the session's own proxy.
		if refusal.Verdict.Elsewhere && (!a.Detour || r.Avoid != "") {
			return otherProxy
		}
	case refusal.Rule || refusal.Explicit():
		return reportedExit
	case !a.Detour:
		return nextExit
	}

	return firstTurn
}

// leavesPool reports whether a page that the attempt's pool is refused is tried through the next pool.
func (a *Attempt) leavesPool(r *Request) bool {
	return a.Result == Refused && a.Refusal.Verdict.Concern == pacing.Page && a.Refusal.HasNextPool && r.Movable()
}

func (all Attempts) where(p place, refused *Attempt, r *Request) Where {
	switch {
	case p == ownProxy && !r.Session:
		return Where{Prefer: refused.Slot.Proxy.UID}
	case p == ownProxy:
		return Where{}
	case p == nextExit:
		return Where{NextExit: true, Cause: client.MovedCooldown}
	case p == reportedExit:
		return Where{ReportExit: true}
	default:
		return all.anyOther(r)
	}
}

// anyOther selects any proxy that is not excluded.
func (all Attempts) anyOther(r *Request) (w Where) {
	w.Exclude, w.Cause = all.Excluded(r)

	noneFailed := all.repeats() == len(all)
	refused := all.RefusedBy() != ""

	if noneFailed && (r.Pinned || !refused) {
		w.Prefer = r.Prefer
	}

	w.Brief = all.OnlyAvoided(r)

	// A refusal may pass, and a new connection to a rotating proxy can get a new exit address.
	w.OrExcluded = w.Brief || noneFailed || refused || all[len(all)-1].Slot.Proxy.Rotating

	return w
}

// isRepeat reports whether the step's attempt will not count against MaxAttempts.
func (s *Step) isRepeat() bool { return s.Where.Dropped != "" && s.Where.Dropped == s.Where.Prefer }
