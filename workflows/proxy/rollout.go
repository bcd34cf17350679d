package proxy

import (
	"time"

	"go.temporal.io/sdk/temporal"
	"go.temporal.io/sdk/workflow"

	"example.com/fairlead/temporal/wire"
	"example.com/fairlead/workflows/internal/loop"
)

// turn is the result of the last AwaitTurn step: whether the provider's maxUnavailable allows this Proxy to
// replace its instance. Sequence is the sequence number of the Proxy's status at the time of the request. The
// result expires when a newer status is written.
type turn struct {
	Sequence int64
	Granted  bool
}

// needsTurn reports whether replacing the instance r must wait until the provider's maxUnavailable allows it.
//
// A healthy instance waits. An instance that cannot be leased is replaced at once, so that the limit never blocks
// the fix for a failed rollout. The exception is an instance whose only reason for replacement is that it is
// unresponsive. It waits too, because a network fault can make the whole fleet unresponsive at once.
func (s *State) needsTurn(want wire.Claim, r *Record, why cause) bool {
	started := s.Stored.Phase == wire.PhaseDraining || s.Stored.Phase == wire.PhaseReplacing || s.Turn == turn{s.Stored.Sequence, true}
	if !want.Rolling || started || !s.serving(r) {
		return false
	}
	h := s.healthOf(r.Incarnation)
	return why.unresponsive || h != nil && h.Healthy
}

// decideTurn returns a decision that requests a turn: permission, under the provider's maxUnavailable, to replace
// the instance r. The instance stays in service meanwhile. The first request is granted or denied at once. After a
// denial, the request is repeated with Step.Quiet set, which makes the activity retry until the turn is granted.
func decideTurn(s State, r *Record, why cause) decision {
	c := condition(s.Stored.Conditions, wire.ConditionProvisioned)
	denied := s.Turn == turn{s.Stored.Sequence, false} || c != nil && c.Reason == wire.ReasonReplacementPending
	return decision{
		healthPhase(s.healthOf(r.Incarnation)), wire.ReasonReplacementPending,
		why.msg.join("; ", newMessage(msgAwaitingTurn, r.Provider)),
		Step{Kind: AwaitTurn, Entry: r.Entry, Quiet: denied},
	}
}

func (r *run) awaitTurn(ctx workflow.Context, s Step) error {
	in := wire.TurnInput{Proxy: r.proxy, Provider: s.Entry.Provider, Sequence: r.state.Stored.Sequence, Wait: s.Quiet}
	if in.Wait {
		in.WaitingSince = workflow.Now(ctx)
	}

	wait, cancel := workflow.WithCancel(ctx)
	future := loop.Poll[bool](withObjectOptions(wait, "wait for maxUnavailable of provider "+in.Provider), wire.ActivityTurn, in, in.WaitingSince)
	r.awaitOrCancel(wait, future, cancel)
	var granted bool
	err := future.Get(wait, &granted)
	if temporal.IsCanceledError(err) {
		return ctx.Err()
	}
	r.state.Turn = turn{in.Sequence, granted}
	return r.reclaim(ctx, err)
}

// trackDead updates DeadSince, the time at which the instance stopped responding to probes. Other probe failures,
// such as rejected credentials, do not count, because they would recur on a new instance.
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

// unresponsive reports whether replacement.unhealthyAfter has expired for cur.
//
// Before a replacement starts, it also requires an up-to-date instance state from the provider (s.Recheck means that
// the state is stale). The probes may be failing only because the instance's host is down. Such an instance needs
// a restart, not a replacement that would count against maxUnavailable.
func (s *State) unresponsive(want wire.Claim, cur *Record, now time.Time) bool {
	deadline := s.unhealthyDeadline(want)
	verified := !s.Recheck && cur.Seen.State != "" || s.Stored.Phase == wire.PhaseReplacing
	return verified && s.serving(cur) && !deadline.IsZero() && !deadline.After(now)
}

// unhealthyDeadline returns when replacement.unhealthyAfter expires, or zero.
func (s *State) unhealthyDeadline(want wire.Claim) time.Time {
	if want.UnhealthyAfter <= 0 || s.DeadSince.IsZero() {
		return time.Time{}
	}
	return s.DeadSince.Add(want.UnhealthyAfter)
}
