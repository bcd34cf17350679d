package addoncli

import (
	"context"
	"errors"
	"fmt"
	"time"

	"example.com/fairlead/api/client"
)

// Phases in which a sync can end.
const (
	phaseSynced    = "Synced"
	phaseOutOfSync = "OutOfSync"
	phaseBlocked   = "Blocked"
	phaseError     = "Error"
	phaseSuspended = "Suspended"
)

// syncWatcher polls an add-on until the approved sync finishes.
type syncWatcher struct {
	api      *client.Client
	name     string
	approved client.Approval
	poll     time.Duration
	print    func(...any)
	// uid is the Addon's UID, and last is its latest sync. Both were read before the approval.
	uid  string
	last client.AddonSync
	// lastPrinted is the last progress line.
	lastPrinted string
}

func latestSync(history []client.AddonSync) client.AddonSync {
	if len(history) == 0 {
		return client.AddonSync{}
	}
	return history[len(history)-1]
}

func (f *syncWatcher) follow(ctx context.Context, limit time.Duration) error {
	ctx, cancel := context.WithTimeoutCause(ctx, limit, fmt.Errorf("the sync did not finish within %s and is still running; see fairlead addon history %s", limit, f.name))
	defer cancel()
	tick := time.NewTicker(f.poll)
	defer tick.Stop()
	for {
		a, err := f.api.Addon(ctx, f.name)
		if errors.Is(err, client.ErrUnknownAddon) {
			return fmt.Errorf("add-on %s was deleted", f.name)
		}
		if err != nil {
			return err
		}
		if status := describePhase(a.Addon); status != f.lastPrinted && !f.isStale(a) {
			f.lastPrinted = status
			f.print(status)
		}
		if ended, err := f.ended(a); ended {
			return err
		}
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-tick.C:
		}
	}
}

// isStale reports whether the status predates the approval.
func (f *syncWatcher) isStale(a client.AddonDetails) bool {
	return a.ObservedGeneration < f.approved.Generation ||
		a.Phase == phaseOutOfSync && a.Plan.Hash == f.approved.Plan && latestSync(a.History) == f.last
}

// ended reports whether the sync has finished, and returns an error if it did not succeed.
func (f *syncWatcher) ended(a client.AddonDetails) (bool, error) {
	switch {
	case a.UID != f.uid:
		return true, fmt.Errorf("add-on %s was deleted and recreated", f.name)
	case a.Deleting:
		return true, fmt.Errorf("add-on %s is being deleted", f.name)
	case f.isStale(a):
		return false, nil
	}
	switch last := latestSync(a.History); {
	case last == f.last || last.PlanHash != f.approved.Plan:
	case last.Outcome != client.SyncSucceeded:
		return true, fmt.Errorf("the sync of add-on %s %s: %s", f.name, outcome(last.Outcome), sanitize(last.Message))
	case a.Rollback != nil: // a rollback does not end in phase Synced
		return true, nil
	}
	return f.endedInPhase(a)
}

func (f *syncWatcher) endedInPhase(a client.AddonDetails) (bool, error) {
	switch a.Phase {
	case phaseSynced:
		return true, nil
	case phaseError, phaseBlocked, phaseSuspended:
		return true, fmt.Errorf("add-on %s is %s", f.name, describePhase(a.Addon))
	case phaseOutOfSync:
		if a.Plan.Hash != f.approved.Plan {
			return true, fmt.Errorf("add-on %s is %s: a different plan is pending, %s: review it with fairlead addon diff %s", f.name, describePhase(a.Addon), a.Plan.Hash, f.name)
		}
	}
	return false, nil
}

func outcome(o string) string {
	switch o {
	case client.SyncFailed:
		return "failed"
	case client.SyncStopped:
		return "stopped"
	}
	return "ended as " + sanitize(o)
}
