package retry

import (
	"slices"

	"example.com/fairlead/api/client"
	"example.com/fairlead/internal/proxies/gateway/slots"
)

const (
	// MaxAttempts limits the attempts for one request that fail. Each uses a different proxy. The exception is a
	// rotating proxy, which has many exit addresses and may be tried again.
	MaxAttempts = 4
	// maxRepeats limits the further attempts on a proxy that dropped a connection, but is still the best choice.
	maxRepeats = 8
)

// Attempts lists the attempts of a request. The one that has changed last is last.
type Attempts []Attempt

// With returns the list with a as its last element, in place of an earlier state of that attempt.
func (all Attempts) With(a *Attempt) Attempts {
	// An attempt is too large to pass to slices.DeleteFunc for each request.
	for i := range all {
		if all[i].Number == a.Number {
			all = append(all[:i], all[i+1:]...)
			break
		}
	}

	return append(all, *a)
}

// Counted returns the number of attempts that count against MaxAttempts, including those that are running.
func (all Attempts) Counted() int {
	return all.count(func(a *Attempt) bool { return !a.isFree() })
}

// Used returns the number of attempts that had a proxy.
func (all Attempts) Used() int {
	return all.count(func(a *Attempt) bool { return a.Slot != nil })
}

// MayRefetchLogin reports whether the request may get a new lease on the proxy with this UID, which has rejected its login.
func (all Attempts) MayRefetchLogin(uid string) bool {
	refetched := all.has(func(a *Attempt) bool { return a.Result == OutdatedLogin && a.Slot.Proxy.UID == uid })

	return !refetched && all.repeats() < maxRepeats
}

// RefusedBy returns the UID of the latest proxy on which the site has refused the request, or "".
func (all Attempts) RefusedBy() string {
	for i := len(all) - 1; i >= 0; i-- {
		if all[i].Result == Refused {
			return all[i].Slot.Proxy.UID
		}
	}

	return ""
}

// OnlyAvoided reports whether the request avoids its session's proxy for that proxy's timeouts, and has not tried it.
// Slow pages may have caused those, so it remains the last resort.
func (all Attempts) OnlyAvoided(r *Request) bool {
	if r.Avoid == "" {
		return false
	}

	return !all.has(func(a *Attempt) bool { return a.Slot != nil && a.Slot.Proxy.UID == r.Avoid })
}

// IsEnding reports whether the request has had its last attempt after a refusal.
func (all Attempts) IsEnding() bool {
	return all.has(func(a *Attempt) bool { return a.Last })
}

// MayHedge reports whether another attempt may start beside those that are running. After an error other than a refusal,
// a further address would get the same.
func (all Attempts) MayHedge() bool {
	gotError := all.has(func(a *Attempt) bool { return a.Result == KeptBack && !a.Refusal.Refused() })

	return !gotError && all.Counted() < MaxAttempts
}

// PoolsLeft returns the number of pools that were refused the page.
func (all Attempts) PoolsLeft(r *Request) int {
	return all.count(func(a *Attempt) bool { return a.leavesPool(r) })
}

// NoAnswerIsRefusal reports whether one more attempt without an answer should count as a refusal, at a site that has
// worked. One such connection is probably its proxy's fault. Several may be the site's way to shed load.
func (all Attempts) NoAnswerIsRefusal(r *Request) bool {
	if r.Plain || r.Opaque || !r.Movable() || all.IsEnding() {
		return false
	}

	unanswered := 1 + all.count(func(a *Attempt) bool { return a.NoAnswer })

	return unanswered >= MaxAttempts-1 || all.RefusedBy() != ""
}

// Excluded returns the UIDs of the proxies that further attempts avoid, and the reason to give a session that moves
// because of the latest.
func (all Attempts) Excluded(r *Request) (uids []string, cause string) {
	if r.Avoid != "" {
		uids = append(uids, r.Avoid)
		cause = client.MovedUnhealthy
	}

	for i := range all {
		a := &all[i]

		switch {
		case a.clearsEarlier():
			uids = nil
		case a.failed(), a.Overdue:
			uids = append(uids, a.Slot.Proxy.UID)
			cause = client.MovedUnhealthy
		}

		for _, uid := range a.SameVersion {
			if !slices.Contains(uids, uid) {
				uids = append(uids, uid)
			}
		}

		switch {
		case a.leavesPool(r): // the broker leaves a pool after two exclusions
			uids = append(uids, a.Slot.Proxy.UID, a.Slot.Proxy.UID)
			cause = client.MovedCooldown
		case a.placeAfterRefusal(r) == otherProxy:
			uids = append(uids, a.Slot.Proxy.UID)
			cause = client.MovedCooldown
		}
	}

	return uids, cause
}

// Blame is what the attempts show once the latest has reached the site.
type Blame struct {
	// Suspects are the slots whose proxies become a last resort for the host.
	Suspects []*slots.Slot
	// RefusedExit is a session's slot on a rotating proxy whose exit address was refused, or nil.
	RefusedExit *slots.Slot
}

// Blame assumes that the last attempt has reached the site. It omits the suspects that an earlier response has shown.
func (all Attempts) Blame(r *Request) (b Blame) {
	for i := range all {
		a := &all[i]

		switch {
		case a.clearsEarlier(), a.Result == KeptBack && i < len(all)-1:
			b.Suspects = nil
		case a.isSuspect():
			b.Suspects = append(b.Suspects, a.Slot)
		}

		if b.RefusedExit == nil && a.placeAfterRefusal(r) == nextExit {
			b.RefusedExit = a.Slot
		}
	}

	return b
}

func (all Attempts) repeats() int {
	return all.count(func(a *Attempt) bool { return a.isFree() && a.Result != Unroutable && a.Result != NoProxy })
}

func (all Attempts) has(matches func(*Attempt) bool) bool { return all.count(matches) > 0 }

func (all Attempts) count(matches func(*Attempt) bool) (n int) {
	for i := range all {
		if matches(&all[i]) {
			n++
		}
	}

	return n
}
