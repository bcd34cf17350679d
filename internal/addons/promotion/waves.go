package promotion

import (
	"cmp"
	"fmt"
	"time"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/pkg/text"
)

// This file describes an ordinary wait: where the change is soaking, which may be several waves earlier.

// maxClusterName is the limit of a cluster's name in a GitSync and in a hold.
const maxClusterName = 63

// Soak is a soak in progress. The zero value means none.
type Soak struct {
	Cluster string
	// Until is zero if the end is not known.
	Until time.Time
}

// Explain returns the soak that a verdict on the named add-on waits for. It adds to the verdict if an outage of the
// followed cluster's worker has paused its progress.
func (j Judge) Explain(addon string, v Verdict) (Verdict, Soak) {
	if !v.isOrdinaryWait() {
		return v, Soak{}
	}

	var soak Soak

	// A verdict has an end only if the change is soaking there, or will start to soak when that cluster's own wait ends.
	// That wait has no end while an outage pauses the soak in an earlier wave.
	switch theirs := j.Report.Find(addon); {
	case theirs == nil:
	case v.Until.IsZero() && theirs.Until == nil && theirs.Phase == addons.PhasePending:
		soak = theirs.AwaitedSoak()
	case v.Until.IsZero():
	case theirs.Until != nil && theirs.Until.Add(j.Soak).Equal(v.Until):
		soak = theirs.AwaitedSoak()
	default:
		soak = Soak{Cluster: j.Cluster, Until: v.Until}
	}

	// During an outage, neither end is known.
	v = j.noteOutage(v)
	if v.Until.IsZero() {
		soak.Until = time.Time{}
	}

	return v, soak
}

// AwaitedSoak returns the soak for which the add-on's own hold waits.
func (a *Addon) AwaitedSoak() Soak {
	hold := cmp.Or(a.Hold, &addons.Hold{})

	soak := Soak{Cluster: text.Head(text.Line(hold.SoakingIn), maxClusterName, "")}
	if hold.SoakingUntil != nil {
		soak.Until = hold.SoakingUntil.UTC()
	}

	return soak
}

// noteOutage says so if an outage of the followed cluster's worker extends an ordinary wait, and removes the wait's end.
func (j Judge) noteOutage(v Verdict) Verdict {
	if since := DownSince(j.Report.Outages); !since.IsZero() && v.isOrdinaryWait() {
		v.Waits += fmt.Sprintf("; the worker of %s has been down since %s, which extends the wait", j.Cluster, since.UTC().Format(time.RFC3339))
		v.Until = time.Time{}
	}

	return v
}

// isOrdinaryWait reports whether the verdict is a wait that can end without a person.
func (v Verdict) isOrdinaryWait() bool {
	return v.Waits != "" && (v.Cause == "" || v.Cause == addons.HoldBehind)
}

// describePending says why the followed cluster has not finished its pending change.
func (f *facts) describePending() string {
	a := f.theirs
	if a.Hold == nil || a.Hold.Reason != addons.HoldFollow || a.Hold.Cause == addons.HoldRejected || a.RolledBack {
		return fmt.Sprintf("%s has not accepted %s%s", f.Cluster, f.change.describe(), a.describeState())
	}

	message := f.Cluster + " is waiting for an earlier wave"

	soak := a.AwaitedSoak()
	if soak.Cluster != "" {
		message += ": the change is soaking in " + soak.Cluster
	}

	if !soak.Until.IsZero() {
		message += " until " + soak.Until.Format(time.RFC3339)
	}

	return message
}
