package proxy

import (
	"time"

	"example.com/fairlead/temporal/wire"
)

func decideManaged(s State, want wire.Claim, now time.Time) view {
	cur := s.current(want)
	switch {
	case want.Problem != nil:
		return decideProblem(s, s.shown(want), want.Problem)
	case s.Trouble != nil && s.Trouble.Type == wire.FailurePermanent:
		return view{wire.PhaseFailed, wire.ReasonPermanent, s.Trouble.message(), Step{Kind: Park}}
	}
	if r := s.stray(cur); r != nil {
		return withProviderError(s, retire(s, want, r, now, cause{msg: s.message(msgMoved, r.Name, where(r.Entry))}))
	}
	if cur == nil || cur.Vacant {
		return decideNew(s, want, cur, now)
	}
	if v, ok := decideRejected(s, want, cur, now); ok {
		return withProviderError(s, v)
	}
	v := decideCurrent(s, want, cur, now)
	banned := s.v6() && v.reason == wire.ReasonBanned // A retained address would stay banned.
	v.step.Retain = v.step.Kind == Delete && !s.v4() && !banned
	return withProviderError(s, v)
}

// decideProblem keeps a running instance in service while the desired state
// cannot be acted on.
func decideProblem(s State, cur *Record, p *wire.Problem) view {
	v := view{wire.PhaseFailed, p.Reason, verbatim(p.Message), Step{Kind: Park}}
	switch {
	case p.Reason == wire.ReasonUnavailable:
		v.phase = wire.PhaseWaiting
	case cur != nil && cur.Seen.State == "" && !cur.Fresh:
		v.step = step(s, Get, cur)
	case cur != nil && s.Look:
		v.step = step(s, Get, cur)
		if s.serving(cur) {
			v.phase = healthPhase(s.healthOf(cur.Incarnation))
		}
	case s.serving(cur):
		v.phase = healthPhase(s.healthOf(cur.Incarnation))
	}
	return v
}

// decideCurrent manages the instance that is in the desired place.
func decideCurrent(s State, want wire.Claim, cur *Record, now time.Time) view {
	why, due := s.replacementCause(want, cur, now)
	switch {
	case cur.Deleting && s.v4():
		return retire(s, want, cur, now, s.publishedCauseV4())
	case cur.Deleting:
		return retire(s, want, cur, now, why)
	case hashVersion(cur.Hash) != hashVersion(want.Hash):
		// The hashes are not comparable. Create will find the instance and adopt it.
		adopted := renewed(cur.Entry, s.Trouble != nil, now)
		adopted.Hash = want.Hash
		return view{step: Step{Kind: Enter, Entry: adopted}}
	case due:
		return retire(s, want, cur, now, why)
	case cur.Fresh:
		return decideCreate(s, want, cur, now)
	case cur.Seen.State == "":
		return refresh(s, cur)
	}
	return s.withDeadline(decideSeen(s, want, cur, now), want, cur, now)
}

// withDeletionWait appends to msg what a slow deletion is waiting for.
func (s *State) withDeletionWait(r *Record, msg message, now time.Time) message {
	switch {
	case r.Deleting && s.attemptUntil(r).After(now):
		return msg.join("; ", s.message(msgCreateInFlight, clock(s.attemptUntil(r))))
	case r.Waits > 0 && r.Sent:
		return msg.join("; ", s.message(msgStillExists, r.Seen.Message))
	}
	return msg
}

// attemptUntil returns the time until which a deletion of r must wait for a Create attempt.
func (s *State) attemptUntil(r *Record) time.Time {
	if r.Fresh {
		return r.LostUntil
	}
	return r.AttemptUntil
}

func decideCreate(s State, want wire.Claim, cur *Record, now time.Time) view {
	v := view{wire.PhaseProvisioning, wire.ReasonProvisioning, s.message(msgCreating, cur.Name, where(cur.Entry)), step(s, Create, cur)}
	v.step.Movable = s.movable(want, cur)
	if prepared := cur.Prepared && cur.PreparedWith == want.ProviderConfig; want.Prepare && !prepared && !s.v4() {
		v.step.Kind = Prepare
	}
	if last := s.rejectionAt(cur.Place); !last.RetryAt.IsZero() { // Keep showing the error during a retry.
		v = last.explain(v)
	}
	if s.serving(cur) { // adopted or restarted
		v.phase = healthPhase(s.healthOf(cur.Incarnation))
	}
	if cur.AttemptUntil.Sub(now) < window(v.step.Quiet) {
		return view{step: Step{Kind: Enter, Entry: renewed(cur.Entry, v.step.Quiet, now)}}
	}
	return v
}

func decideSeen(s State, want wire.Claim, cur *Record, now time.Time) view {
	switch cur.Seen.State {
	case wire.StateRunning:
		if s.Look {
			return refresh(s, cur)
		}
		return decideUp(s, want, cur)
	case wire.StateStopped:
		return view{wire.PhaseReplacing, wire.ReasonReplacing, s.message(msgStopped, cur.Seen.Message), removal(s, cur)}
	case wire.StateHalted:
		return view{step: Step{Kind: Enter, Entry: renewed(cur.Entry, false, now)}}
	case wire.StateGone:
		if cur.AttemptUntil.After(now) { // A lost Create may still succeed. Repeating it with the same name yields the same instance.
			return view{step: Step{Kind: Enter, Entry: renewed(cur.Entry, false, now)}}
		}
		return view{wire.PhaseReplacing, wire.ReasonReplacing, s.message(msgVanished), step(s, Vanish, cur)}
	default:
		v := view{wire.PhaseProvisioning, wire.ReasonProvisioning, verbatim(cur.Seen.Message), step(s, Settle, cur)}
		if s.serving(cur) { // the instance may still be serving, so rely on its probes
			v.phase = healthPhase(s.healthOf(cur.Incarnation))
		}
		return v
	}
}

// removal returns the next step to delete an instance and confirm that it is gone. Only one Delete is in flight
// at a time.
func removal(s State, r *Record) Step {
	if r.Unused {
		return step(s, Forget, r)
	}
	if r.Fresh { // No Create is running under the current deadline.
		unsent := *r
		unsent.AttemptUntil = r.LostUntil
		r = &unsent
	}
	if r.Deleting {
		return step(s, Vanish, r)
	}
	return step(s, Delete, r)
}

// refresh gets the instance's state without taking it out of service.
func refresh(s State, cur *Record) view {
	v := view{wire.PhaseProvisioning, wire.ReasonProvisioning, s.message(msgChecking, cur.Name), step(s, Get, cur)}
	if s.serving(cur) {
		v.phase, v.reason = healthPhase(s.healthOf(cur.Incarnation)), wire.ReasonCreated
	}
	return v
}

func step(s State, k StepKind, r *Record) Step {
	return Step{Kind: k, Entry: r.Entry, Quiet: s.Trouble != nil}
}

// withProviderError reports the provider's last failure while the call is retried.
func withProviderError(s State, v view) view {
	switch v.step.Kind {
	case Enter, Park, Drain, Rest, Count, Condemn, AwaitTurn: // These do not call the provider.
		return v
	}
	if s.Trouble == nil {
		return v
	}
	return s.Trouble.explain(v)
}
