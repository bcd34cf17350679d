package proxy

import (
	"strings"
	"time"

	"example.com/fairlead/temporal/wire"
)

// How long a provider call may take, including its retries.
const (
	// createWindow applies to a first Create, Get or Delete.
	createWindow = 3 * time.Minute
	// quietWindow applies to a call that is repeated after the status has reported its failure (Step.Quiet).
	// It also applies to the slow steps: Prepare, AwaitInstance and AwaitDeletion.
	quietWindow = 24 * time.Hour
)

// Next returns the next step for the Proxy, given the workflow's state and `want`, a snapshot of the Proxy's
// desired state and status. It is a pure function.
func Next(s State, want wire.Claim, now time.Time) Step {
	if want.ClusterID != s.ClusterID {
		return nextInWrongCluster(s, want, now)
	}
	if want.Gone {
		// The Proxy no longer exists, so its finalizer was removed manually. End the workflow. The orphan sweep
		// then finds the remaining instances and deletes them, subject to its limit on deletions.
		return Step{Kind: End}
	}

	v := s.withResumeDelay(decide(s, want, now), now)
	if s.precedesStatus(v.step) {
		return v.step
	}
	status := buildStatus(s, want, v, now)
	if want.Deleting && s.Refused != nil && equal(status, *s.Refused) {
		return v.step
	}
	if !equal(status, s.Stored) {
		status.Sequence = s.Stored.Sequence + 1
		return Step{Kind: Publish, Status: status}
	}
	return v.step
}

// precedesStatus reports whether step must run before the status is published, because the status depends on
// its result.
func (s *State) precedesStatus(step Step) bool {
	switch step.Kind {
	case AddEntry, RemoveEntry, RemoveFinalizer, RequestReplacement:
		return true
	case Get:
		return s.LastFailure == nil
	case AwaitTurn:
		return !step.Quiet
	}
	return false
}

// decision is the next step together with the status to publish before it runs.
type decision struct {
	phase  string
	reason string // the reason of the Provisioned condition
	msg    message
	step   Step
}

func decide(s State, want wire.Claim, now time.Time) decision {
	switch {
	case want.Deleting:
		return decideDeleting(s, want, now)
	case want.Paused:
		return decidePaused(s, want)
	case want.External:
		return decideExternal(s, want, now)
	default:
		return decideManaged(s, want, now)
	}
}

// nextInWrongCluster handles the case that the worker is connected to a different cluster than the one in which
// the Proxy is managed. It changes no instance, because a wrong kubeconfig or a restored backup must not delete a
// fleet.
func nextInWrongCluster(s State, want wire.Claim, now time.Time) Step {
	switch {
	case want.Gone:
		return Step{Kind: AwaitSignal}
	case want.Deleting && want.SkipCleanup: // RemoveFinalizer only removes the finalizer, and deletes no instance
		return Step{Kind: RemoveFinalizer}
	}
	v := decision{wire.PhaseWaiting, wire.ReasonWrongCluster, newMessage(msgWrongCluster, s.ClusterID, want.ClusterID), Step{Kind: AwaitSignal}}
	shown := s
	if want.Origin != "" {
		// The Proxy records that another cluster owns its instances, for example after a restore from a backup.
		// Clear the address, so that the status does not send clients to that cluster's instance.
		shown.Stored.Host = ""
	}
	if status := buildStatus(shown, want, v, now); !equal(status, s.Stored) {
		status.Sequence = s.Stored.Sequence + 1
		return Step{Kind: Publish, Status: status}
	}
	return v.step
}

// decidePaused takes no action, but still reports the proxy's health.
func decidePaused(s State, want wire.Claim) decision {
	v := decision{wire.PhasePending, wire.ReasonPaused, newMessage(msgPaused), Step{Kind: AwaitSignal}}
	cur := s.statusRecord(want)
	switch {
	case s.endpoint(want, v, cur) != nil:
		v.phase = healthPhase(s.healthOf(0))
	case s.serving(cur):
		v.phase = healthPhase(s.healthOf(cur.Incarnation))
	case s.Stored.Phase != "":
		v.phase = s.Stored.Phase
	}
	return v
}

func decideExternal(s State, want wire.Claim, now time.Time) decision {
	if r := s.otherRecord(nil); r != nil {
		return withProviderError(s, retire(s, want, r, now, cause{msg: newMessage(msgExternal, r.Name)}))
	}
	return decideEndpoint(s, want, now)
}

// withAttemptDeadline returns a copy of e with a new AttemptUntil, the time by which every Create call for the
// instance must have ended. The new time is far enough ahead for one more Create and its retries.
func withAttemptDeadline(e wire.Entry, quiet bool, now time.Time) wire.Entry {
	e.AttemptUntil = now.Add(window(quiet) + wire.AttemptSlack).Truncate(time.Second)
	return e
}

func window(quiet bool) time.Duration {
	if quiet {
		return quietWindow
	}
	return createWindow
}

func location(e wire.Entry) string {
	if e.Place == "" {
		return e.Provider
	}
	return e.Provider + "/" + e.Place
}

func timeOfDay(t time.Time) string { return t.UTC().Format(time.TimeOnly) }

// hashVersion returns the version prefix of a spec hash.
func hashVersion(hash string) string {
	version, _, _ := strings.Cut(hash, ":")
	return version
}
