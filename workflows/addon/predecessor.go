package addon

import (
	"go.temporal.io/sdk/workflow"

	"example.com/fairlead/temporal/wire"
)

// A fix that supersedes an unchecked upgrade inherits its health check. If the fix then has to wait before its first
// write, the cluster still runs that upgrade. So the upgrade resumes, and the fix is a candidate again.

// notePredecessor remembers the unchecked upgrade that a sync of p is about to supersede.
func (s *State) notePredecessor(c wire.AddonClaim, p *wire.AddonPreview) {
	switch {
	case s.syncs(p):
	case !s.owesCheck(c), s.Sync.RollbackTo > 0:
		s.Predecessor = nil
	case s.Sync.Writing, s.Sync.Applied:
		s.Predecessor = cloneSync(s.Sync)
	}
}

// stallsCheck reports whether the wait j would keep the predecessor from its health check. A window, a freeze or a
// working hook would stop the predecessor too.
func (s *State) stallsCheck(c wire.AddonClaim, j job) bool {
	if s.Predecessor == nil || j.stop == nil || j.stop.reason == reasonHold || j.stop.reason == reasonHook {
		return false
	}

	return s.syncs(j.Plan) && s.owesCheck(c) && s.Sync.RollbackTo == 0 && !s.Sync.Writing && !s.Sync.Applied
}

// resumePredecessor makes the predecessor the unfinished sync again. Its error is errOutdated if it succeeds.
func (r *run) resumePredecessor(ctx workflow.Context, reason string) error {
	s := &r.state

	r.recordStop(ctx, reason)

	status := s.Stored
	status.Phase = wire.AddonSyncing
	status.Message = clip("resuming the sync of " + s.Predecessor.Revision)
	status.Sync = cloneSync(s.Predecessor)
	status.Sync.Failure = ""
	status.Sync.Unchecked = true // the check that returns needs no approval, even with manualSync
	clearCandidate(status.Sync)

	if err := r.publish(ctx, status, ""); err != nil {
		return err
	}

	s.Predecessor = nil
	s.Failure = nil

	return errOutdated
}
