package commitstatus

import (
	"slices"
	"strings"
	"time"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/pkg/credit"
)

// The states of a commit. They quote no message from the cluster, because the repository may be public.
const (
	waiting    = "Waiting"
	applied    = "Applied"
	failed     = "Sync failed"
	rolledBack = "Rolled back"
	invalid    = "Not applied: the definition is invalid"
	superseded = "Not applied: replaced by a later commit"
)

// maxBacklog limits the statuses of earlier commits that wait for the end of an outage.
const maxBacklog = 200

// update records in l what has become of the commits that changed g's add-ons.
func update(l *credit.Ledger, g *addons.GitSync, managed []*addons.Addon, now time.Time) {
	since := l.Changed
	set := func(addon, commit, state string) {
		if record(l, addon, commit, state) {
			l.Changed = now
		}
	}
	current := map[[2]string]bool{}
	for _, a := range managed {
		commit := credit.Of(a).ID
		current[[2]string{a.Name, commit}] = true
		set(a.Name, commit, stateOf(a, commit))
		// A commit may have come and gone between two checks, or while the API was down.
		for i, e := range a.Status.History {
			unseen := !since.IsZero() && e.At.After(since) && credit.InGitSync(a, i)
			if s := l.Find(a.Name, e.Commit); e.Commit != commit && (unseen || s != nil) {
				set(a.Name, e.Commit, outcomeOf(a.Status.History, e.Commit))
			}
		}
	}
	for _, f := range g.Status.Invalid {
		// Blame only the push that broke the file, and not each later one.
		i := slices.IndexFunc(l.Statuses, func(s credit.Status) bool { return s.Addon == f.Addon && s.State == invalid })
		commit := g.Status.Commit
		if i >= 0 {
			commit = l.Statuses[i].Commit
		}
		current[[2]string{f.Addon, commit}] = true
		set(f.Addon, commit, invalid)
	}
	retire(l, current)
}

// retire concludes the statuses that are not current, and forgets them once they are posted.
func retire(l *credit.Ledger, current map[[2]string]bool) {
	backlog := 0
	for i, s := range slices.Backward(l.Statuses) {
		if current[[2]string{s.Addon, s.Commit}] {
			continue
		}
		if strings.HasPrefix(s.State, waiting) {
			record(l, s.Addon, s.Commit, superseded)
		}
		if l.Statuses[i].Posted || l.Statuses[i].Refused || backlog == maxBacklog {
			l.Statuses = slices.Delete(l.Statuses, i, i+1)
			continue
		}
		backlog++
	}
}

// record sets the state of a commit if that is news for its author, and reports whether it did. Retries, drift and later
// outages therefore post nothing.
func record(l *credit.Ledger, addon, commit, state string) bool {
	s := l.Find(addon, commit)
	switch {
	case state == "", commit == "", addon == "":
		return false
	case s == nil:
		l.Statuses = append(l.Statuses, credit.Status{Addon: addon, Commit: commit, State: state})
	case s.State != state && (strings.HasPrefix(s.State, waiting) || state == applied || state == rolledBack):
		*s = credit.Status{Addon: addon, Commit: commit, State: state}
	default:
		return false
	}
	return true
}

// stateOf returns the state of the commit that last changed a, or "" if there is nothing to report.
func stateOf(a *addons.Addon, commit string) string {
	s := &a.Status
	switch outcome := outcomeOf(s.History, commit); {
	case a.Suspended(), !a.DeletionTimestamp.IsZero():
		return ""
	case s.ObservedGeneration != a.Generation:
		return waiting
	case s.Phase == addons.PhaseSynced && s.Tests != nil && s.Tests.Result == addons.TestsPending:
		return waiting + " for the tests"
	case s.Phase == addons.PhaseSynced:
		return applied
	case s.Phase == addons.PhaseSyncing:
		return waiting
	case outcome != "":
		return outcome
	case s.Phase == addons.PhaseError, s.Phase == addons.PhaseBlocked:
		return failed
	}
	return waiting + waitsFor[s.Summarize().WaitingFor]
}

var waitsFor = map[string]string{
	addons.WaitingForApproval: " for approval", addons.WaitingForDependencies: " for other add-ons",
	string(addons.HoldFollow): " for another cluster", string(addons.HoldWindow): " for a window", string(addons.HoldFreeze): " for the end of a freeze",
}

// outcomeOf returns the result of a commit's last sync, or "" if it has had none.
func outcomeOf(history []addons.HistoryEntry, commit string) (state string) {
	latest := false
	for _, e := range history {
		switch {
		case e.Purpose == addons.PurposeRollback && e.Outcome == addons.OutcomeSucceeded && latest:
			state = rolledBack
		case e.Purpose != "":
		case e.Commit != commit:
			latest = false
		default:
			latest, state = true, map[addons.Outcome]string{addons.OutcomeSucceeded: applied, addons.OutcomeFailed: failed}[e.Outcome]
		}
	}
	return state
}
