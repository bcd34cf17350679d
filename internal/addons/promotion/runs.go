package promotion

import (
	"cmp"
	"slices"
	"time"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

// Run is a release that was healthy until its replacement, or still is. It is derived from the release's soak records.
type Run struct {
	addons.Provenance

	Revision string `json:"revision"`
	// HealthySince is set for the running release. An earlier release has HealthySeconds instead.
	HealthySince time.Time `json:"healthySince,omitzero"`
	// Current is true if the release is running and matches the add-on's definition.
	Current bool `json:"current,omitempty"`

	// hash identifies the release, and failed is true if it has ever failed.
	hash   string
	failed bool
}

// soaked reports whether a run has been healthy for the given time.
func (r *Report) soaked(run Run, soak time.Duration) bool {
	if run.HealthySince.IsZero() {
		return time.Duration(run.HealthySeconds)*time.Second >= soak
	}

	return r.Time.Sub(run.HealthySince) >= soak
}

// runs returns the add-on's runs, oldest first, without those that a rollback has undone.
func (a *Addon) runs() []Run {
	var (
		all []Run
		// since is the start of the healthy period that has lasted until the next record, or zero.
		since time.Time
	)

	for i, r := range a.Soaks {
		// New inputs start a record even if they render the same objects. The run then continues, with the revision
		// that it began with. After a rollback, 0.13.0 could add a record with the chart that had failed.
		// A new artifact starts a run even so, because it may have other files for the following cluster.
		newArtifact := i > 0 && artifactOf(r.Chart) != "" && r.Chart != a.Soaks[i-1].Chart

		if i == 0 || r.Hash != a.Soaks[i-1].Hash || newArtifact {
			all = append(all, Run{hash: r.Hash, Revision: cmp.Or(r.Chart, r.SourceCommit)})
			since = time.Time{}
		}

		if r.Rollback {
			undo(all)
		}

		run := &all[len(all)-1]
		run.Provenance = addons.Provenance{FirstCommit: r.FirstCommit, LastCommit: r.LastCommit, SourceCommit: r.SourceCommit}
		run.failed = r.FailedAt != nil

		from := r.HealthySince
		isNewest := i == len(a.Soaks)-1

		// An earlier period counts only if the next record has ended it, and not a failure or a pause.
		if !isNewest && r.HealthyTo.Equal(&a.Soaks[i+1].StartedAt) && !r.HealthyFrom.Before(r.FailedAt) {
			from = r.HealthyFrom
		}

		if from == nil {
			since = time.Time{}
			continue
		}

		// The API server has rounded the time down, and a soak must never be cut short.
		if since.IsZero() || !from.Equal(&r.StartedAt) {
			since = from.UTC().Add(time.Second)
		}

		if isNewest {
			run.HealthySince = since
			run.Current = a.Phase == addons.PhaseSynced && !a.Outdated
		} else {
			run.HealthySeconds = max(int64(r.HealthyTo.Sub(since)/time.Second), 1)
		}
	}

	// A release that has left status.releases is too old to be selected.
	all = all[max(len(all)-addons.MaxReleases, 0):]

	return slices.DeleteFunc(all, func(run Run) bool { return run.HealthySeconds == 0 && run.HealthySince.IsZero() })
}

// withSources adds the commit of a source in the GitSync's own repository, which a soak record does not repeat.
func withSources(runs []Run, releases []addons.ReleaseRecord) []Run {
	for i, run := range runs {
		for _, r := range releases {
			if r.Hash == run.hash && run.Revision == "" {
				runs[i].Revision = r.Revision
				runs[i].SourceCommit = r.Provenance.SourceCommit
			}
		}
	}

	return runs
}

// undo clears the runs that the last one, a rollback, has gone back past.
func undo(all []Run) {
	for i := len(all) - 2; i >= 0 && all[i].hash != all[len(all)-1].hash; i-- {
		all[i].HealthySeconds = 0
	}
}
