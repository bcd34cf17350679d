package gateway

import (
	"context"
	"errors"
	"net/http"
	"time"

	"example.com/fairlead/internal/proxies/gateway/slots"
	"example.com/fairlead/internal/proxies/pacing"
)

// An attempt needs a turn at its site (see pacing.Pacer), and a slot on a proxy. Usually it gets the slot first, and the
// turn is there for the taking. At a host that has refused or limited requests, the turn comes first and names the proxy.

const roundPause = 20 * time.Millisecond

// errOutOfTurn means that the request is sent once without a turn, because its client needs the site's own answer.
var errOutOfTurn = errors.New("the request does not wait for its turn")

// acquire gets a turn and a slot for r. The caller must end both.
func (f *failover) acquire(ctx context.Context, r slots.Request) (attempt, error) {
	if f.inPlainMode() {
		use, err := f.slotFor(ctx, r, grantedTurn{})

		return attempt{Use: use}, err
	}

	started := time.Now()
	waitedBefore := r.Waited
	mustQueue := f.pacing.isLimiting(r.Host, f.facts.Opaque) || f.facts.Control || f.attempts.RefusedBy() != ""

	// last is a proxy on which the request has had a slot, but no turn.
	var last *slots.Slot

	for round := 0; ; round++ {
		var (
			t         grantedTurn
			outOfTurn bool
		)

		if err := f.pauseRound(ctx, round, waitedBefore+time.Since(started)); err != nil {
			return attempt{}, err
		}

		if mustQueue {
			var err error

			t, err = f.awaitTurn(ctx, r, last)
			outOfTurn = errors.Is(err, errOutOfTurn)

			if err != nil && !outOfTurn {
				return attempt{}, err
			}
		}

		r.Waited = waitedBefore + time.Since(started)

		use, err := f.slotFor(ctx, r, t)
		if err != nil || use.Proxy.UID != t.proxy {
			f.pacing.cancel(ctx, t)
		}

		switch {
		case err != nil && !f.mayTryAnotherTurn(r, t, err):
			return attempt{}, err
		case err != nil: // the turn's proxy is full, or has just become unusable
			r.Saturated = time.Since(started)
			last = nil
		case use.Proxy.UID == t.proxy:
			return attempt{Use: use, turn: t}, nil
		case outOfTurn, f.facts.Opaque && !mustQueue: // a tunnel shows nothing about the site
			return attempt{Use: use}, nil
		default:
			if t, ok := f.pacing.tryTake(f.turnRequest(r), use); ok {
				return attempt{Use: use, turn: t}, nil
			}

			f.slots.Put(use.Slot, slots.Result{})
			last = use.Slot
		}

		mustQueue = true
	}
}

// mayTryAnotherTurn reports whether the broker's error may concern only the proxy of the turn t, and the request can wait for
// another.
func (f *failover) mayTryAnotherTurn(r slots.Request, t grantedTurn, err error) bool {
	canWait := !r.Hurry && !r.Impatient && !f.facts.Control

	return canWait && t.proxy != "" && (t.banned || errors.Is(err, slots.ErrNoOther))
}

// pauseRound spaces and bounds the rounds of acquire, because the pacer and the broker can keep disagreeing about a proxy.
func (f *failover) pauseRound(ctx context.Context, round int, waited time.Duration) error {
	switch {
	case round < 2:
	case waited > f.maxWait():
		return limitedBySite(f.target.host, 0)
	case !f.sleep(ctx, roundPause):
		return context.Canceled
	}

	return nil
}

// slotFor gets a slot on the proxy of t, or else on any. A session always gets its own.
func (f *failover) slotFor(ctx context.Context, r slots.Request, t grantedTurn) (slots.Use, error) {
	r.MaxWait = f.maxWait()

	if t.proxy != "" && r.Session == "" {
		r = r.On(t.proxy)
		r.Dropped = ""
		r.EarlyTrial = t.banned
		r.Brief = r.Waited < f.options.TurnWait-f.options.Wait
		r.Hurry = r.Hurry || t.banned
	}

	if f.crawl != nil {
		defer func(started time.Time) { f.countWait(WaitProxy, time.Since(started)) }(time.Now())
	}

	return f.slots.Get(ctx, r)
}

func (f *failover) turnRequest(r slots.Request) *pacing.TurnRequest {
	return &pacing.TurnRequest{
		Host: r.Host, NoSlowDown: f.rules.NoSlowDown, PauseSite: f.rules.PauseSite, Control: f.facts.Control, RefusedBy: f.attempts.RefusedBy(),
		Waited: r.Waited, Refusals: f.held.Refusals, Sections: f.sections, Run: r.Run,
	}
}

// awaitTurn waits for a turn. It returns none if the request has no candidate, so that the broker must find one.
func (f *failover) awaitTurn(ctx context.Context, r slots.Request, last *slots.Slot) (grantedTurn, error) {
	f.metrics.waiting.Add(1)
	defer f.metrics.waiting.Add(-1)

	// The pacer's limits apply to each address.
	r.Hurry = r.Hurry || r.Impatient

	started := time.Now()
	defer func() { f.countWait(WaitSite, time.Since(started)) }()

	for {
		request := f.turnRequest(r)
		request.Waited += time.Since(started)
		request.Overflow = r.Saturated+time.Since(started) > f.options.Wait/2
		holdLeft := f.holdLeft()
		request.Timeout = f.maxWait() - request.Waited

		f.slots.AddCandidates(request, r)

		switch {
		case r.Hurry:
			request.Timeout = 0
		case holdLeft > 0:
			request.Timeout = min(request.Timeout, holdLeft)
		default: // the last attempt skips the back-off
			request.Control = true
			request.Group = ""
		}

		if len(request.Candidates) == 0 && last != nil {
			request.Candidates = append(request.Candidates, slots.CandidateOf(&last.Proxy))
		}

		t, due := f.pacing.await(ctx, r.Token, request)

		switch {
		case t.proxy != "" || due == 0:
			return t, nil
		case ctx.Err() != nil || r.Client != nil && r.Client.Gone():
			return t, context.Canceled
		case r.Hurry:
			return t, slots.ErrNoOther
		case holdLeft <= 0 && f.held.Refusals > 0 && f.decide().For == 0:
			return t, limitedBySite(r.Host, due)
		}

		if err := f.giveUp(due, r.Waited+time.Since(started)); err != nil {
			return t, err
		}
	}
}

// giveUp returns an error if a request that has waited so long should not wait for a turn that is `due` away.
func (f *failover) giveUp(due, waited time.Duration) error {
	maxWait := f.maxWait()
	untried := f.attempts.RefusedBy() == "" && !f.facts.Control

	// A request without a response is not refused at once, because a crawler would use up its retries within seconds. For
	// the same reason, a client with a short timeout gets its answer only just in time.
	hopeless := waited+due > f.options.TurnWait && (!untried || waited >= f.options.Wait) || due > slots.FutileWait
	tooLate := hopeless || waited >= maxWait || f.held.Refusal.Wait > 0 && waited+due > maxWait

	switch {
	case untried && !f.facts.Opaque && !f.rules.PauseSite && f.needsOwnAnswer(due, maxWait, tooLate):
		return errOutOfTurn
	case tooLate:
		f.retryAfter = due

		return limitedBySite(f.target.host, due)
	}

	return nil
}

func limitedBySite(host string, due time.Duration) *slots.Refusal {
	return &slots.Refusal{
		Status: http.StatusServiceUnavailable, Code: "budget_exceeded", RetryAfter: due, BySite: true,
		Message: "target " + host + " refuses more requests for now; `fairlead sites " + host + "` says why",
	}
}

// sleep waits for the given time, and reports whether the client is still there.
func (f *failover) sleep(ctx context.Context, d time.Duration) bool {
	for until := time.Now().Add(d); time.Now().Before(until) && !f.Gone(); {
		select {
		case <-ctx.Done():
			return false
		case <-time.After(min(time.Until(until), pollSingle)):
		}
	}

	return !f.Gone()
}

// endTurn ends the turn of an attempt that was not refused.
func (x *exchange) endTurn(ctx context.Context, r *response) {
	t := r.turn
	r.turn = grantedTurn{}

	x.pacing.end(ctx, t, pacing.Attempt{Outcome: r.served, Inquiry: x.inquiry})
}
