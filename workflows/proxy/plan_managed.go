package proxy

import (
	"time"

	"example.com/fairlead/temporal/wire"
)

func decideManaged(s State, want wire.Claim, now time.Time) decision {
	cur := s.current(want)
	switch {
	case want.Problem != nil:
		return decideProblem(s, s.statusRecord(want), want.Problem)
	case s.LastFailure != nil && s.LastFailure.Type == wire.FailurePermanent:
		return decision{wire.PhaseFailed, wire.ReasonPermanent, s.LastFailure.message(), Step{Kind: AwaitSignal}}
	}
	if r := s.otherRecord(cur); r != nil {
		return withProviderError(s, retire(s, want, r, now, cause{msg: newMessage(msgPlacementChanged, r.Name, location(r.Entry))}))
	}
	if cur == nil || cur.Vacant {
		return decideNew(s, want, cur, now)
	}
	if v, ok := decideRejected(s, want, cur, now); ok {
		return withProviderError(s, v)
	}
	v := decideCurrent(s, want, cur, now)
	// The replacement must not inherit a banned IP address.
	inheritsBan := v.reason == wire.ReasonBanned && !want.HoldsAddress
	v.step.Retain = v.step.Kind == Delete && !inheritsBan
	return withProviderError(s, v)
}

// decideProblem handles a problem that prevents acting on the Proxy's spec, such as a missing Secret. It creates
// and deletes nothing, so a running instance stays in service.
func decideProblem(s State, cur *Record, p *wire.Problem) decision {
	v := decision{wire.PhaseFailed, p.Reason, verbatim(p.Message), Step{Kind: AwaitSignal}}
	switch {
	case p.Reason == wire.ReasonUnavailable:
		v.phase = wire.PhaseWaiting
	case cur != nil && cur.Seen.State == "" && !cur.Fresh:
		v.step = step(s, Get, cur)
	case cur != nil && s.Recheck:
		v.step = step(s, Get, cur)
		if s.serving(cur) {
			v.phase = healthPhase(s.healthOf(cur.Incarnation))
		}
	case s.serving(cur):
		v.phase = healthPhase(s.healthOf(cur.Incarnation))
	}
	return v
}

// decideCurrent manages the instance that is in the desired place (zone or host).
func decideCurrent(s State, want wire.Claim, cur *Record, now time.Time) decision {
	why, due := s.replacementCause(want, cur, now)
	switch {
	case cur.Deleting:
		return retire(s, want, cur, now, why)
	case hashVersion(cur.Hash) != hashVersion(want.Hash):
		// The two spec hashes were computed with different versions of the hash formula, so a mismatch does not
		// mean that the spec changed. Keep the instance: the AddEntry step writes the new hash to the instance's
		// record, and schedules a Create. That Create finds the existing instance and adopts it.
		adopted := withAttemptDeadline(cur.Entry, s.LastFailure != nil, now)
		adopted.Hash = want.Hash
		return decision{step: Step{Kind: AddEntry, Entry: adopted}}
	case due:
		return retire(s, want, cur, now, why)
	case cur.Fresh:
		return decideCreate(s, want, cur, now)
	case cur.Seen.State == "":
		return decideRefresh(s, cur)
	}
	return s.withDeadline(decideSeen(s, want, cur, now), want, cur, now)
}

func decideSeen(s State, want wire.Claim, cur *Record, now time.Time) decision {
	switch cur.Seen.State {
	case wire.StateRunning:
		if s.Recheck {
			return decideRefresh(s, cur)
		}
		return decideRunning(s, want, cur)
	case wire.StateStopped:
		return decision{wire.PhaseReplacing, wire.ReasonReplacing, newMessage(msgStopped, cur.Seen.Message), removalStep(s, cur)}
	case wire.StateHalted:
		return decision{step: Step{Kind: AddEntry, Entry: withAttemptDeadline(cur.Entry, false, now)}}
	case wire.StateGone:
		if cur.AttemptUntil.After(now) {
			// The instance was not found, but an earlier Create whose result never arrived may still succeed.
			// Schedule another Create with an AddEntry step. Both calls use the same name, so they yield the same
			// instance.
			return decision{step: Step{Kind: AddEntry, Entry: withAttemptDeadline(cur.Entry, false, now)}}
		}

		return decision{wire.PhaseReplacing, wire.ReasonReplacing, newMessage(msgVanished), step(s, AwaitDeletion, cur)}
	default:
		v := decision{wire.PhaseProvisioning, wire.ReasonProvisioning, verbatim(cur.Seen.Message), step(s, AwaitInstance, cur)}
		if s.serving(cur) { // the instance may still be serving, so rely on its probes
			v.phase = healthPhase(s.healthOf(cur.Incarnation))
		}
		return v
	}
}

// decideRefresh returns a Get step, which reads the instance's state from the provider. An instance that is
// serving stays in service meanwhile.
func decideRefresh(s State, cur *Record) decision {
	v := decision{wire.PhaseProvisioning, wire.ReasonProvisioning, newMessage(msgChecking, cur.Name), step(s, Get, cur)}
	if s.serving(cur) {
		v.phase, v.reason = healthPhase(s.healthOf(cur.Incarnation)), wire.ReasonCreated
	}
	return v
}

func step(s State, k StepKind, r *Record) Step {
	return Step{Kind: k, Entry: r.Entry, Quiet: s.LastFailure != nil}
}

// withProviderError adds the last failed provider call (s.LastFailure) to the decision, so that the status shows the
// failure while the call is retried.
func withProviderError(s State, v decision) decision {
	switch v.step.Kind {
	case AddEntry, AwaitSignal, Drain, AwaitTime, Count, RequestReplacement, AwaitTurn: // These do not call the provider.
		return v
	}

	if s.LastFailure == nil {
		return v
	}

	return s.LastFailure.explain(v)
}
