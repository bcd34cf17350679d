package proxy

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"go.temporal.io/sdk/workflow"

	"example.com/fairlead/temporal/wire"
	"example.com/fairlead/workflows/internal/operation"
)

// These constants define the creation budget. If more than maxRecreations instances are lost unexpectedly within
// recreationWindow, the creation of the next instance is delayed. Frequent losses point to a persistent cause,
// which recreating the instance does not fix.
const (
	maxRecreations   = 5
	recreationWindow = time.Hour
)

// ReplaceProxy is the workflow that replaces an instance. It starts when the instance is lost, or when replacementCause
// finds a cause and Workflow has got a turn (rollout.go). It removes the old instance as DeleteProxy does, and then
// creates the new one as CreateProxy does.
func ReplaceProxy(ctx workflow.Context, in operation.Handover[handover]) (operation.Handover[handover], error) {
	return operate(ctx, in, outcomeOfReplacement, func(ctx workflow.Context, r *run, step Step) error {
		switch step.Kind {
		case Drain:
			return r.drain(ctx, step)
		case Delete:
			return r.deleteInstance(ctx, step)
		case AwaitDeletion:
			return r.waitUntilGone(ctx, step)

		case AddEntry:
			return r.record(step)
		case Prepare:
			return r.prepare(ctx, step)
		case Create:
			return r.create(ctx, step)
		case AwaitInstance:
			return r.waitUntilRunning(ctx, step)
		case Publish:
			return r.publish(ctx, step)

		// A replacement that resumes first checks what the earlier attempt has left.
		case Get:
			return r.get(ctx, step)
		}

		return r.runStep(ctx, step)
	})
}

// startsReplacement reports whether a step works on an instance that has already been created and started.
func startsReplacement(instance *Record, first Step) bool {
	return !instance.Fresh && first.Kind != AwaitInstance
}

func describeReplacement(old *Record, v decision) (op operation.Record, reason string) {
	return operation.Record{Type: wire.WorkflowProxyReplace, Summary: "Replace", Subject: fmt.Sprint(old.Incarnation)}, v.msg.text
}

// outcomeOfReplacement ends a replacement like a creation, once the old instance is gone.
func outcomeOfReplacement(op *operation.Record, s *State, want wire.Claim, next Step) operation.Outcome {
	if len(s.Ledger) > 0 && fmt.Sprint(s.Ledger[0].Incarnation) == op.Subject {
		return outcomeOf(op, s, want, next, "")
	}

	return outcomeOfCreation(op, s, want, next)
}

// cause is why an instance is replaced.
type cause struct {
	msg                  message
	banned, unresponsive bool
}

// replacementCause reports whether the current instance, `cur`, must be replaced, and why. It returns a cause even
// if no replacement is due, because the caller uses the cause to explain a deletion that is already in progress.
func (s *State) replacementCause(want wire.Claim, cur *Record, now time.Time) (why cause, due bool) {
	switch {
	case cur.Hash != want.Hash && want.Changed != "":
		return cause{msg: newMessage(msgInputsChanged, want.Changed)}, true
	case cur.Hash != want.Hash:
		return cause{msg: newMessage(msgSpecChanged)}, true
	case want.Replace != "" && want.Replace != s.ReplaceSeen:
		return s.requestedCause(want), true
	case cur.Seen.State == wire.StateStopped && cur.Waits == 0:
		return cause{msg: newMessage(msgStopped, cur.Seen.Message)}, false
	case s.addressOverdue(want, cur, now) && (cur.Unresponsive || want.UnhealthyAfter > 0 && !s.replacementFutile(want)):
		return cause{msg: newMessage(msgNoAddress, addressTimeout(want).String()), unresponsive: true}, true
	case cur.Unresponsive, s.unresponsive(want, cur, now) && !s.replacementFutile(want):
		return cause{msg: newMessage(msgUnresponsive, want.UnhealthyAfter.String()), unresponsive: true}, true
	}

	return cause{msg: newMessage(msgDeletingOld)}, false
}

// requestedCause returns the cause of a replacement that the replace annotation requested. Any text after the
// first space in the annotation's value is the requester's reason.
func (s *State) requestedCause(want wire.Claim) cause {
	b, banned := s.parseBan(want.Replace)

	msg := newMessage(msgRequested)
	switch {
	case banned && b.tries > 1:
		return cause{msg: newMessage(msgBannedAgain, b.address, b.summary), banned: true}
	case banned:
		return cause{msg: newMessage(msgBanned, b.address, b.summary), banned: true}
	case strings.HasPrefix(want.Replace, wire.MaxAgePrefix):
		return cause{msg: newMessage(msgMaxAge)}
	case want.ReplaceBy != "":
		msg = newMessage(msgRequestedBy, want.ReplaceBy)
	}
	if _, reason, found := strings.Cut(want.Replace, " "); found {
		msg = msg.join(": ", verbatim(reason))
	}
	return cause{msg: msg}
}

// retire decides the next step in taking the instance r out of service. In order, the steps are: wait until the
// provider's maxUnavailable allows the replacement (called a turn), drain the leases, and delete the instance.
func retire(s State, want wire.Claim, r *Record, now time.Time, why cause) decision {
	if s.needsTurn(want, r, why) {
		return decideTurn(s, r, why)
	}
	v := decision{wire.PhaseReplacing, wire.ReasonReplacing, s.withDeletionWait(r, why.msg, now), removalStep(s, r)}
	v.step.Unresponsive = why.unresponsive
	if until := s.drainUntil(r, want, now); until.After(now) {
		v = decision{wire.PhaseDraining, wire.ReasonDraining, why.msg, Step{Kind: Drain, Entry: r.Entry, Until: until}}
	}
	if why.banned {
		v.reason = wire.ReasonBanned
	}
	return v
}

// drainUntil returns the deadline for draining r, or zero if r needs no drain. Only a healthy, serving instance
// is drained.
func (s *State) drainUntil(r *Record, want wire.Claim, now time.Time) time.Time {
	if h := s.healthOf(r.Incarnation); !s.serving(r) || h == nil || !h.Healthy {
		return time.Time{}
	}
	d := s.Drain
	if d == nil || d.Incarnation != r.Incarnation {
		return now.Add(want.DrainTimeout)
	}
	switch {
	case d.Done:
		return time.Time{}
	case !d.Since.IsZero():
		return d.Since.Add(want.DrainTimeout) // recomputed, because the timeout may have been edited mid-drain
	}
	return d.Until
}

// resumeDrain restores s.Drain if the Proxy's status shows a drain in progress that the workflow has no record of.
// That happens, for example, when the workflow was terminated and started again.
func (s *State) resumeDrain(c wire.Claim) {
	ready, n := condition(c.Stored.Conditions, wire.ConditionReady), newest(c.Stored.Ledger)
	if s.Drain == nil && c.Stored.Phase == wire.PhaseDraining && ready != nil && n != nil {
		s.Drain = &DrainWait{Incarnation: n.Incarnation, Since: ready.Since, Until: ready.Since.Add(c.DrainTimeout)}
	}
}

// recordLoss counts an unexpectedly lost instance against the creation budget.
func (s *State) recordLoss(now time.Time) {
	s.Recreations = append(s.Recreations, now.Truncate(time.Second))
	if more := len(s.Recreations) - maxRecreations - 1; more > 0 {
		s.Recreations = slices.Delete(s.Recreations, 0, more)
	}
}

// budgetUntil returns the earliest time at which the creation budget allows a new instance.
func (s *State) budgetUntil(now time.Time) time.Time {
	if len(s.Recreations) <= maxRecreations {
		return now
	}
	return s.Recreations[len(s.Recreations)-1-maxRecreations].Add(recreationWindow)
}

func decideBudget(until time.Time) decision {
	msg := newMessage(msgCreationBudget, strconv.Itoa(maxRecreations+1), timeOfDay(until))
	return decision{wire.PhaseWaiting, wire.ReasonBudget, msg, Step{Kind: AwaitTime, Until: until}}
}
