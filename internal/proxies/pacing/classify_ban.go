package pacing

import "time"

// BanAfter is how long an address must have been refused to count as banned. Common limiters block for less.
const BanAfter = 90 * time.Second

// banProbes is the number of further refusals after which an address that has never been served is banned.
const banProbes = 2

// ServedLately reports whether the site has served the address too recently to have banned it.
func (a *Address) ServedLately(now time.Time) bool { return now.Sub(a.lastServed) < BanAfter }

// judgeAddress adds what a refusal says about its address.
func (t Ticket) judgeAddress(v *Verdict, o Outcome, now time.Time) {
	s := t.site
	a := t.address
	k := o.kind()

	if a.Known() {
		s.history[k].lastOfServedAddress = now
	}

	// A page that another address gets makes the next refusal look like a limit. But a ban is as likely, until a second
	// address is refused or this one is served again.
	streak := &s.history[k].streak
	streak.add(a, now)

	mayBeBan := k == forbidden || k == banPage
	refusedAlone := !recently(streak.previous, now) && !s.succeeded.Before(streak.first)

	if v.Concern == Limit && mayBeBan && refusedAlone && !o.Explicit() {
		v.Concern = Unknown
	}

	if !a.Paused() || v.Concern == Page {
		return
	}

	v.Elsewhere = !s.all.Paused() && (!a.Known() || a.Probes() > 0 || o.Wait > IdleAfter)

	switch {
	case !mayBeBan:
	case s.hasBanned(a, k, now):
		v.Concern = Ban
	case max(a.PausedFor(now), s.all.PausedFor(now)) >= BanAfter/2: // the probes of a large pool seldom meet an address twice
		v.Concern = Block
	}
}

// hasBanned reports whether only a ban explains the pause of an address, whose latest refusal was of kind k.
func (s *Site) hasBanned(a *Address, k kind, now time.Time) bool {
	pausedFor := a.PausedFor(now)
	since := now.Add(-pausedFor)
	alone := !s.all.Paused() && s.succeeded.After(since)

	// A limiter that refuses in the same way may have met the address several times.
	probes := banProbes
	if h := s.history[k]; recently(h.lastTemporary, now) || h.lastOfServedAddress.After(since) {
		probes *= 3
	}

	// While the crawl was idle, or the whole site was paused, the address may have worked.
	tested := a.Probes() >= probes
	uninterrupted := s.wakeUntil.Before(since.Add(IdleAfter))
	lasting := pausedFor >= BanAfter && (tested || uninterrupted && s.restarted.Before(since.Add(IdleAfter)))

	// A site that has since stopped serving anyone, as after an expired cookie, says nothing about this address.
	stillAlone := alone && now.Sub(s.succeeded) < max(pausedFor, BanAfter)/2

	switch {
	case lasting && k == banPage:
		return true
	case a.Known():
		return lasting && stillAlone
	case now.Sub(s.history[k].lastOfServedAddress) < stormFor: // addresses that work get the same refusal
		return false
	}

	return stillAlone && (lasting || tested && uninterrupted)
}
