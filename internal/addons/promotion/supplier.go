package promotion

import (
	"context"
	"fmt"
	"slices"
	"time"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

// SettleTime is how long a cluster may take to render an add-on again after its ConfigMap has changed. No report shows
// that such a render is due.
const SettleTime = 30 * time.Second

// Supplier is an add-on from git that deploys a ConfigMap which the change reads.
type Supplier struct {
	// Change has the supplier's name, commits and content, and Git its repositories.
	Change Change
	Git    Git
	// Unchanged is true if it has written nothing since the reader's running release.
	Unchanged bool
	// Applied is what this cluster has applied of the supplier since the reader's running render.
	Applied Change
	// Unused names the inputs of Applied whose edits have not changed the reader's render.
	Unused Names
}

// awaitSuppliers waits until the followed cluster would show the change, if the suppliers' commits bring it there too.
// Its report must have all add-ons.
func (j Judge) awaitSuppliers(ctx context.Context, c Change) (Verdict, error) {
	for _, s := range c.Suppliers {
		if s.Unchanged {
			continue
		}

		j.Git = s.Git
		name := s.Change.Addon

		if theirs := j.Report.Find(name); theirs != nil && needsPerson(theirs) {
			waits := fmt.Sprintf("waiting for approval: %s does not apply the change of the add-on %s, whose phase is %s", j.Cluster, name, theirs.Phase)
			return Verdict{Waits: waits, Cause: addons.HoldStalled}, nil
		}

		if applied, err := j.hasApplied(ctx, s.Change); !applied || err != nil {
			return Verdict{Waits: fmt.Sprintf("%s may not have applied %s, which changes the add-on %s, yet", j.Cluster, s.Change.describe(edit{}), name)}, err
		}
	}

	return Verdict{}, nil
}

// needsPerson reports whether an add-on has content that it will not apply by itself.
func needsPerson(a *Addon) bool {
	stopped := slices.Contains([]addons.Phase{addons.PhaseSuspended, addons.PhaseOutOfSync, addons.PhaseError, addons.PhaseBlocked}, a.Phase)
	return stopped && a.HasContent() && (!a.Content.Current || !a.newest().Attempted)
}

func (a *Addon) newest() addons.ContentRecord { return a.Content.Records[len(a.Content.Records)-1] }

func (j Judge) hasApplied(ctx context.Context, supplier Change) (bool, error) {
	if theirs := j.Report.Find(supplier.Addon); theirs != nil && theirs.HasContent() {
		if !theirs.newest().Attempted || j.isSettling(theirs) {
			return false, nil
		}

		return j.hasRead(ctx, supplier, theirs)
	}

	// Any of its add-ons may deploy the ConfigMap there.
	for i := range j.Report.Addons {
		if j.isSettling(&j.Report.Addons[i]) {
			return false, nil
		}
	}

	v, err := j.undefined(ctx, supplier)

	return v.Waits == "", err
}

// isSettling reports whether an add-on is about to write its objects, or has just done so.
func (j Judge) isSettling(a *Addon) bool {
	if !a.HasContent() {
		return a.Phase == addons.PhasePending || a.Phase == addons.PhaseSyncing
	}

	recent := func(t time.Time) bool { return j.Report.Time.Sub(t) < SettleTime }
	unread := !a.Content.Current && !needsPerson(a)

	return unread || a.Phase == addons.PhaseSyncing || recent(a.newest().At.Time) || recent(a.Content.HealthySince)
}
