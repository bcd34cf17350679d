package promotion

import (
	"context"
	"fmt"
	"slices"
	"time"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

// UninstallApprovedAnnotation on an Addon names a commit whose uninstall a person has requested in this cluster. That
// uninstall neither waits for the followed clusters nor is limited to the objects of its proposal.
const UninstallApprovedAnnotation = "fairlead.rendimiento.ai/uninstall-approved"

// Uninstall judges the uninstall of c.Addon. Of c, it needs only the commits, the branch and the time of arrival.
// successors names the add-ons that were added with it, and that this cluster has not installed yet.
func (j Judge) Uninstall(ctx context.Context, c Change, successors []string) (Verdict, error) {
	v := j.decideUninstall(c.Addon, successors)
	if v.Note == "" && v.Cause == "" {
		return j.noteOutage(v), nil
	}

	// The followed cluster may be about to read the same removal.
	theirs := j.Report.Find(c.Addon)
	for _, g := range j.Report.GitSyncs {
		if theirs != nil && theirs.GitSync != g.Name {
			continue
		}

		synced, err := j.hasSynced(ctx, c, g)
		if !synced || g.Failing || err != nil {
			return j.noteOutage(Verdict{Waits: fmt.Sprintf("%s may not have read %s yet", j.Cluster, c.describe())}), err
		}
	}

	if j.ApproveUntested && v.Waits == "" {
		return Verdict{Waits: askPrefix + v.Note, Cause: addons.HoldUntested}, nil
	}

	return v, nil
}

// decideUninstall judges an uninstall by the report alone. It is a pure function.
func (j Judge) decideUninstall(name string, successors []string) Verdict {
	for _, successor := range successors {
		if v := j.decideSuccessor(successor); v.Waits != "" {
			return v
		}
	}

	theirs := j.Report.Find(name)
	record := j.Report.uninstallOf(name)
	leaving := theirs != nil && (theirs.Leaving || theirs.Phase == addons.PhaseUninstalling)

	switch {
	case leaving, record != nil && record.InProgress():
		return Verdict{Waits: fmt.Sprintf("%s has not uninstalled %s yet", j.Cluster, name)}
	case record != nil && (record.Reverted || theirs != nil):
		return Verdict{Waits: askPrefix + fmt.Sprintf("%s has restored %s after its uninstall", j.Cluster, name), Cause: addons.HoldStalled}
	case theirs != nil:
		return Verdict{Note: fmt.Sprintf("not tested in %s, which retains %s", j.Cluster, name)}
	case record == nil:
		return Verdict{Note: fmt.Sprintf("not tested in %s, which has recorded no uninstall of %s", j.Cluster, name)}
	}

	if until := record.FinishedAt.Add(j.Soak).UTC(); until.After(j.Report.Time) {
		return Verdict{Waits: fmt.Sprintf("it is soaking in %s until %s", j.Cluster, until.Format(time.RFC3339)), Until: until}
	}

	return Verdict{}
}

// decideSuccessor waits for the soak of an add-on that was added with an uninstall.
func (j Judge) decideSuccessor(name string) (v Verdict) {
	theirs := j.Report.Find(name)
	if theirs == nil {
		return v
	}

	soaked := slices.DeleteFunc(theirs.runs(), func(run Run) bool { return !j.Report.soaked(run, j.Soak) })
	if slices.ContainsFunc(soaked, func(run Run) bool { return !run.failed }) {
		return v
	}

	// As for any change, a release that has failed once needs an approval.
	if len(soaked) > 0 {
		return Verdict{Waits: askPrefix + fmt.Sprintf("%s, which was added with it, failed in %s before it became healthy", name, j.Cluster), Cause: addons.HoldStalled}
	}

	v.Waits = fmt.Sprintf("%s, which was added with it, has not soaked in %s", name, j.Cluster)

	// The add-on may be unrelated, so a person must learn that it holds up the uninstall.
	if theirs.hasFailed() || theirs.Phase == addons.PhaseOutOfSync || theirs.Phase == addons.PhaseSuspended {
		v.Cause = addons.HoldStalled
	}

	return v
}

// AwaitsUninstall reports whether a held uninstall probably explains why an add-on of g cannot sync: the commit has deleted
// its source too, or it is a successor whose objects still belong to the old add-on. g may be nil.
func AwaitsUninstall(a *addons.Addon, g *addons.GitSync) bool {
	if g == nil || len(g.Spec.Follow) == 0 {
		return false
	}

	if a.Status.Phase != addons.PhaseBlocked {
		return a.Status.Phase == addons.PhaseError && g.Status.HeldUninstall(a.Name) != nil
	}

	arrivedWith := func(h addons.HeldUninstall) bool { return slices.Contains(h.With, a.Name) }
	takingOver := !a.Status.Adopted && slices.ContainsFunc(g.Status.Uninstalled, addons.UninstallRecord.InProgress)

	return takingOver || slices.ContainsFunc(g.Status.HeldUninstalls, arrivedWith)
}

// uninstallOf returns the record of an add-on's uninstall, or nil.
func (r *Report) uninstallOf(name string) *addons.UninstallRecord {
	for _, g := range r.GitSyncs {
		for _, record := range g.Uninstalled {
			if record.Addon == name {
				return &record
			}
		}
	}

	return nil
}
