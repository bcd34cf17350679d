package proxy

import (
	"time"

	"go.temporal.io/sdk/temporal"
	"go.temporal.io/sdk/workflow"

	"example.com/fairlead/temporal/wire"
)

// turn is the result of the last AwaitTurn. It is valid until the next status.
type turn struct {
	Sequence int64
	Granted  bool
}

// needsTurn reports whether replacing r must wait for the provider's
// maxUnavailable. An instance that cannot be leased does not wait, so that fixing a
// failed rollout is never blocked by it. One that is replaced only for being
// unresponsive does wait, because a network fault can affect the whole fleet.
func (s *State) needsTurn(want wire.Claim, r *Record, why cause) bool {
	started := s.Stored.Phase == wire.PhaseDraining || s.Stored.Phase == wire.PhaseReplacing || s.Turn == turn{s.Stored.Sequence, true}
	if s.v4() || !want.Rolling || started || !s.serving(r) {
		return false
	}
	h := s.healthOf(r.Incarnation)
	return why.unresponsive || h != nil && h.Healthy
}

// decideTurn requests a turn, and after a denial leaves r in service and waits.
func decideTurn(s State, r *Record, why cause) view {
	c := condition(s.Stored.Conditions, wire.ConditionProvisioned)
	denied := s.Turn == turn{s.Stored.Sequence, false} || c != nil && c.Reason == wire.ReasonReplacementPending
	return view{
		healthPhase(s.healthOf(r.Incarnation)), wire.ReasonReplacementPending,
		why.msg.join("; ", s.message(msgAwaitingTurn, r.Provider)),
		Step{Kind: AwaitTurn, Entry: r.Entry, Quiet: denied},
	}
}

func (r *run) awaitTurn(ctx workflow.Context, s Step) error {
	in := wire.TurnInput{Proxy: r.proxy, Provider: s.Entry.Provider, Sequence: r.state.Stored.Sequence, Wait: s.Quiet}
	wait, cancel := workflow.WithCancel(ctx)
	future := workflow.ExecuteActivity(withObjectOptions(wait, "wait for maxUnavailable of provider "+in.Provider), wire.ActivityTurn, in)
	r.awaitOrCancel(wait, future, cancel)
	var granted bool
	err := future.Get(wait, &granted)
	if temporal.IsCanceledError(err) {
		return ctx.Err()
	}
	r.state.Turn = turn{in.Sequence, granted}
	return r.reclaim(ctx, err)
}

// trackDead records since when the instance has not responded to probes. Other
// failures, such as a rejected login, would recur on a new instance.
func (s *State) trackDead(now time.Time) {
	switch h := s.Health; {
	case h == nil || h.Healthy || h.Inconclusive || h.Reason() != wire.ReasonDead:
		s.DeadSince = time.Time{}
	case s.DeadSince.IsZero():
		s.DeadSince = now
		if c := condition(s.Stored.Conditions, wire.ConditionHealthy); c != nil && c.Status == wire.False && c.Reason == wire.ReasonDead {
			s.DeadSince = c.Since
		}
	}
}

// unresponsive reports whether replacement.unhealthyAfter has expired for cur. A
// pending Get comes first: if the host is down, the instance must be restarted when
// the host returns, and must not hold a turn until then.
func (s *State) unresponsive(want wire.Claim, cur *Record, now time.Time) bool {
	deadline := s.unhealthyDeadline(want)
	verified := !s.Look && cur.Seen.State != "" || s.Stored.Phase == wire.PhaseReplacing
	return verified && s.serving(cur) && !deadline.IsZero() && !deadline.After(now)
}

// unhealthyDeadline returns when replacement.unhealthyAfter expires, or zero.
func (s *State) unhealthyDeadline(want wire.Claim) time.Time {
	if s.v4() || want.UnhealthyAfter <= 0 || s.DeadSince.IsZero() {
		return time.Time{}
	}
	return s.DeadSince.Add(want.UnhealthyAfter)
}
