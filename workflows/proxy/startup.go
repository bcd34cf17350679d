package proxy

import (
	"time"

	"example.com/fairlead/temporal/wire"
)

const (
	// minAddressTimeout is the least time that an instance gets to obtain an address.
	minAddressTimeout = 10 * time.Minute
	// maxUnproven is the number of instances in a row that may fail without ever passing a probe. After that, an
	// unresponsive instance is not replaced. One failed boot can be chance, but a second points to the
	// configuration, such as a firewall rule.
	maxUnproven = 2
)

// replacementFutile reports whether a new instance would probably fail like the current one. That is the case if:
//   - maxUnproven instances in a row have never passed a probe, or
//   - one instance has never passed a probe, and no pool member of the same revision is healthy either.
//
// It returns false in the Replacing phase, so that a replacement that has started can finish.
func (s *State) replacementFutile(want wire.Claim) bool {
	return s.Stored.Phase != wire.PhaseReplacing && (s.Unproven >= maxUnproven || s.Unproven > 0 && want.PoolUnproven)
}

// withDeadline adds a deadline to v.step if the instance is unresponsive or has no address. At the deadline, the
// workflow wakes up and decides whether to replace the instance. Only AwaitInstance and AwaitSignal steps get a deadline. An AwaitSignal
// step cannot time out, so withDeadline turns it into an AwaitTime step.
//
// In two cases, withDeadline reports the problem in v's reason and message instead of setting a deadline:
//   - The address is overdue.
//   - The instance has been unresponsive for too long, but replacing it would be futile.
func (s *State) withDeadline(v decision, want wire.Claim, cur *Record, now time.Time) decision {
	deadline := s.unhealthyDeadline(want)
	if !s.serving(cur) {
		deadline = s.addressDeadline(want, cur)
	}
	switch {
	case deadline.IsZero(), v.step.Kind != AwaitSignal && v.step.Kind != AwaitInstance:
	case s.addressOverdue(want, cur, now):
		v.phase, v.reason = wire.PhaseWaiting, wire.ReasonNoAddress
		v.msg = newMessage(msgNoAddress, addressTimeout(want).String()).join(": ", v.msg)
	case s.replacementFutile(want) && !deadline.After(now):
		v.reason = wire.ReasonNeverHealthy
		v.msg = newMessage(msgNeverHealthy)
	case v.step.Kind == AwaitSignal:
		v.step = Step{Kind: AwaitTime, Until: deadline, Deadline: true}
	default:
		v.step.Until = deadline
		v.step.Deadline = true
	}
	return v
}

// recordCreate applies the result of a successful Create.
func (s *State) recordCreate(r *Record, seen wire.Instance, now time.Time) {
	r.Fresh, s.Rejections = false, nil
	if !s.DeadSince.IsZero() { // Reset the unresponsive time, because a restarted instance needs time to boot.
		s.DeadSince = now
	}

	// Count only a new instance, which has never been observed or probed. This excludes an instance that was
	// restarted or adopted.
	if r.Seen.State == "" && s.Health == nil {
		s.Unproven++
	}

	s.HealthPredatesStart = s.Health != nil && s.Stored.Host == ""

	r.observe(seen)
	r.trackBoot(now)
}

// unprovenCount returns the value of status.unprovenInstances.
func (s *State) unprovenCount(want wire.Claim) int32 {
	if want.External {
		return 0
	}
	return s.Unproven
}

func (r *Record) trackBoot(now time.Time) {
	if r.Seen.State != wire.StateProvisioning {
		r.BootingSince = time.Time{}
	} else if r.BootingSince.IsZero() {
		r.BootingSince = now
	}
}

// addressDeadline returns when r must have an address, or zero if it is not waiting for one.
func (s *State) addressDeadline(want wire.Claim, r *Record) time.Time {
	if r.BootingSince.IsZero() || r.Seen.State != wire.StateProvisioning || s.Stored.Host != "" {
		return time.Time{}
	}
	return r.BootingSince.Add(addressTimeout(want))
}

func (s *State) addressOverdue(want wire.Claim, r *Record, now time.Time) bool {
	deadline := s.addressDeadline(want, r)
	return !deadline.IsZero() && !deadline.After(now)
}

func addressTimeout(want wire.Claim) time.Duration {
	return max(want.UnhealthyAfter, minAddressTimeout)
}
