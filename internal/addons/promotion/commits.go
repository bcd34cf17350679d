package promotion

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"
)

// This file judges a followed cluster whose add-on has no digests, for example because it has too many values.

// requirement is one part of a change, such as its chart version. matches reports whether a run had that part.
type requirement struct {
	what    string
	matches func(Run) (bool, error)
}

// byCommits judges a change without digests. Each of its parts must have been healthy for j.Soak,
// though not in the same release: a cluster with its own folder may take a version that the followed cluster has since
// left behind.
func (j Judge) byCommits(ctx context.Context, c Change, theirs *Addon) (Verdict, error) {
	requirements, note, err := j.requirements(ctx, c, theirs)
	if err != nil {
		return Verdict{}, err
	}
	out := Verdict{Note: note}
	for _, r := range requirements {
		run, found, err := j.bestRun(theirs.Runs, r)
		if err != nil {
			return Verdict{}, err
		}
		if !found {
			return j.notRun(r, theirs)
		}
		out.Running = out.Running || !run.HealthySince.IsZero()
		if !j.Report.soaked(run, j.Soak) {
			out.Until = run.HealthySince.Add(j.Soak)
			out.Waits = fmt.Sprintf("%s is soaking in %s until %s", r.what, j.Cluster, out.Until.Format(time.RFC3339))
		}
	}
	return out, nil
}

// requirements returns what the followed cluster must have run:
//   - for a Helm chart, that chart version, now or in one of its stored releases;
//   - if both GitSyncs read the commit, its own definition at that commit, or at a later one that leaves this cluster's
//     definition unchanged;
//   - if both sources follow a branch or tag of one repository, a commit with the same files.
func (j Judge) requirements(ctx context.Context, c Change, theirs *Addon) (all []requirement, note string, err error) {
	shared := false
	if g := j.Report.gitSyncOf(theirs); g.Name != "" {
		shared, err = j.Git.Shares(ctx, g, c.FirstCommit)
	}
	if c.Chart != "" {
		all = append(all, requirement{c.Chart, func(r Run) (bool, error) { return r.Revision == c.Chart, nil }})
	}
	if shared {
		all = append(all, requirement{fmt.Sprintf("commit %.7s", c.FirstCommit), func(r Run) (bool, error) {
			return j.overlaps(ctx, c, r.FirstCommit, cmp.Or(r.LastCommit, r.FirstCommit))
		}})
	}
	coveredByCommit := shared && c.Pinned
	if c.SourceCommit != "" && !coveredByCommit && theirs.Files != nil && j.Git.SharesSource(theirs.Files) {
		return append(all, requirement{fmt.Sprintf("source commit %.7s", c.SourceCommit), func(r Run) (bool, error) {
			return j.Git.CoversSource(ctx, theirs.Files, r.SourceCommit)
		}}), "", err
	}
	switch {
	case len(all) == 0:
		all = []requirement{{"its own definition", func(r Run) (bool, error) { return r.Current, nil }}}
		note = j.Cluster + " does not read this commit, so only its health was checked"
	case !shared:
		note = j.Cluster + " does not read this commit, so only the chart version was compared"
	}
	return all, note, err
}

// bestRun returns a matching run that has soaked, or else the running one if that matches.
func (j Judge) bestRun(runs []Run, r requirement) (best Run, found bool, err error) {
	for _, run := range slices.Backward(runs) {
		soaked := j.Report.soaked(run, j.Soak)
		if !soaked && run.HealthySince.IsZero() {
			continue
		}
		matches, err := r.matches(run)
		if err != nil || matches && soaked {
			return run, matches, err
		}
		if matches {
			best, found = run, true
		}
	}
	return best, found, nil
}

// notRun explains the wait for a requirement that the other cluster has not soaked and is not running.
func (j Judge) notRun(r requirement, theirs *Addon) (Verdict, error) {
	v := Verdict{Waits: fmt.Sprintf("%s has not run %s yet", j.Cluster, r.what)}
	for _, run := range theirs.Runs {
		matches, err := r.matches(run)
		if err != nil {
			return Verdict{}, err
		}
		if matches {
			v.Waits = fmt.Sprintf("%s replaced %s before the end of its soak", j.Cluster, r.what)
		}
	}
	return j.withCause(v, theirs), nil
}

// soaked reports whether a run has been healthy for the given time.
func (r *Report) soaked(run Run, soak time.Duration) bool {
	if run.HealthySince.IsZero() {
		return time.Duration(run.HealthySeconds)*time.Second >= soak
	}
	return r.Time.Sub(run.HealthySince) >= soak
}
