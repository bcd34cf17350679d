package gateway

import (
	"context"
	"errors"
	"slices"
	"time"

	"example.com/fairlead/internal/proxies/gateway/http1"
	"example.com/fairlead/internal/proxies/gateway/retry"
	"example.com/fairlead/internal/proxies/traffic"
)

// pollSingle and pollHedged limit one wait for an attempt's response. Between waits, the gateway checks
// whether the client has disconnected. pollSingle applies if one attempt is pending. pollHedged applies if
// several are, because the gateway then waits for each in turn.
const (
	pollSingle = time.Second
	pollHedged = 25 * time.Millisecond
)

// await returns the first attempt that has connected, has a response, has failed or is overdue. It returns an error
// if the request is canceled or exceeds the idle timeout.
func (x *exchange) await(ctx context.Context) (*response, error) {
	poll := pollSingle
	if len(x.pending) > 1 {
		poll = pollHedged
	} else if x.mayHedgeEarly() {
		poll = x.options.HedgeAfter / earlyHedge
	}

	for started := time.Now(); ; {
		wait := poll
		if x.facts.Session && x.seemsHung() && x.watchClient() {
			wait = time.Millisecond
		}

		if r := x.poll(ctx, wait); r != nil {
			return r, nil
		}

		if r := x.endIfDead(ctx); r != nil {
			return r, nil
		}

		switch waited := time.Since(started); {
		case ctx.Err() != nil || !x.uploading() && x.Gone():
			x.suspectHung()
			return nil, context.Canceled
		case x.silence() > x.options.IdleTimeout:
			for _, hung := range x.pending {
				hung.result = traffic.Failed
			}
			x.suspectHung()

			return nil, x.timeout(errIdle.Message)
		case x.mustHedge(waited):
			x.hedgedEarly = x.hedgedEarly || x.isEarlyHedge(waited)

			r := x.pending[len(x.pending)-1]
			r.state.Overdue = true
			x.update(r)

			return r, nil
		case x.seemsHung():
			x.slots.SuspectHung(x.pending[0].Slot)
		}
	}
}

// silence returns the time since the request was sent or its upload advanced. It is 0 until then.
func (x *exchange) silence() time.Duration {
	if at := x.lastProgress.Load(); at != 0 {
		return time.Since(time.Unix(0, at))
	}
	return 0
}

// poll waits up to timeout for each pending attempt in turn. It returns the first one that has advanced, or nil.
func (x *exchange) poll(ctx context.Context, timeout time.Duration) *response {
	for _, r := range x.pending {
		advance := x.pollResponse
		if r.dialed != nil {
			advance = x.pollDial
		}

		if advance(ctx, r, timeout) {
			return r
		}
	}

	return nil
}

func (x *exchange) pollResponse(ctx context.Context, r *response, timeout time.Duration) bool {
	arrived, err := x.receive(r, timeout)
	if !arrived && err == nil {
		return false
	}

	x.removePending(r)

	if err != nil {
		x.connectionFailed(ctx, r, err)
		return true
	}

	r.Delivered()

	for _, other := range x.pending {
		x.suspectIfOvertaken(other, r)
	}

	if x.facts.Opaque {
		x.end(r, retry.Served)
		return true
	}

	x.recordLatency(time.Since(r.started))
	x.judge(ctx, r)

	return true
}

func (x *exchange) removePending(r *response) {
	x.pending = slices.DeleteFunc(x.pending, func(other *response) bool { return other == r })
}

func (x *exchange) suspectIfOvertaken(r, winner *response) {
	// After an early hedge, the proxy has only been slow.
	if r.started.Before(winner.started) && (!x.facts.Opaque || time.Since(r.started) > x.options.HedgeAfter) {
		r.result = traffic.Failed
		r.state.Overtaken = true
		x.update(r)
	}
}

// connectionFailed handles a connection that failed after the request may have been sent.
func (x *exchange) connectionFailed(ctx context.Context, r *response, err error) {
	x.closeUpstream(r)

	ran := time.Since(r.written)
	mayStillRun := x.facts.WouldDuplicate(ran)
	unreadable := errors.Is(err, http1.ErrMalformed) || errors.Is(err, http1.ErrTooLarge)

	switch bad := x.badBody.Load(); {
	case bad != nil: // the client's fault, not the proxy's
		x.err = bodyError(*bad)
		x.end(r, retry.BadBody)

	// The other side closed an idle pooled connection, which is no failure of the attempt.
	case r.reused && x.facts.Repeatable() && !mayStillRun:
		x.send(ctx, r, false)

	default:
		r.state.Ran = ran
		r.state.NoAnswer = !unreadable && !mayStillRun
		r.outcome.Failed = mayStillRun || !x.facts.Movable() && !r.reused
		x.fail(ctx, r, responseError{err})
	}
}
