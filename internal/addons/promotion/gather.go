package promotion

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"k8s.io/apimachinery/pkg/util/sets"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

// This file reads the facts that only git has.

// gitFacts relates the followed cluster's commits to the change.
type gitFacts struct {
	// sharesCommits is true if that cluster reads the change's commit, and upToDate if it has read git as far as this one.
	sharesCommits, upToDate bool
	// base is the index of the release that ran as of the newest commit that gives this cluster what it runs, or -1. If
	// several did with the same inputs, as after a change to a ConfigMap, it is the first, and lastBase is the last.
	base, lastBase int

	// If that cluster lacks the add-on, mayDefine says why it may yet get it. wasSelected is true if it had the add-on at
	// the commit that this cluster runs.
	mayDefine   string
	wasSelected bool
	// unreadSupplier names a supplier whose commit that cluster may not have read.
	unreadSupplier string
	// failedBesideSupplier is true if a commit that may have changed one of the ConfigMaps here has failed there.
	failedBesideSupplier bool
}

func (f *facts) gather(ctx context.Context) (err error) {
	if f.theirs == nil {
		return f.gatherAbsence(ctx)
	}

	c := f.change
	g := f.Report.gitSyncOf(f.theirs)

	if g.Name != "" {
		f.sharesCommits, err = f.Git.Shares(ctx, g, c.FirstCommit)
	}

	// The GitSync chooses an earlier commit only after the followed cluster has moved past it.
	f.upToDate = c.Earlier
	if err == nil && !c.Earlier {
		f.upToDate, err = f.hasRead(ctx, c, f.theirs)
	}

	if err == nil {
		err = f.gatherSuppliers(ctx)
	}

	if err != nil || !f.sharesCommits && !f.Git.SharesRepository(g) {
		return err
	}

	if err := errors.Join(f.findBase(ctx), f.findFailureBesideSupplier(ctx)); err != nil {
		return err
	}

	for i := max(f.base, 0); i < len(f.releases) && err == nil; i++ {
		err = f.compareRelease(ctx, i)
	}

	return err
}

// gatherSuppliers is needed because a supplier may have a GitSync of its own, which follows no other cluster.
func (f *facts) gatherSuppliers(ctx context.Context) error {
	for _, s := range f.change.Suppliers {
		j := f.Judge
		j.Git = s.Git
		theirs := f.Report.Find(s.Change.Addon)

		// Under another name, any GitSync may deploy the ConfigMap there.
		for _, g := range f.Report.GitSyncs {
			if theirs != nil && theirs.GitSync != g.Name {
				continue
			}

			if reason, err := j.mayDefineIn(ctx, s.Change, g); reason != "" || err != nil {
				f.unreadSupplier = s.Change.Addon
				return err
			}
		}
	}

	return nil
}

func (r *release) at(commit string) Point {
	return Point{Commit: commit, SourceCommit: r.SourceCommit, Chart: r.Chart}
}

// commitGiving returns a commit that release i ran as of, and that gives this cluster the same inputs as ours, or "".
func (f *facts) commitGiving(ctx context.Context, i int, ours Point) (string, error) {
	r := &f.releases[i]

	for _, commit := range slices.Compact([]string{r.FirstCommit, r.LastCommit}) {
		if gives, err := f.Git.Gives(ctx, f.theirs, r.at(commit), ours); gives || err != nil {
			return commit, err
		}
	}

	return "", nil
}

func (f *facts) findBase(ctx context.Context) error {
	running := f.change.RunningAt

	gives := func(i int) (bool, error) {
		commit, err := f.commitGiving(ctx, i, running)
		return commit != "", err
	}

	// A record has only its first and last commit. This cluster may run an edit of its own that came in between.
	contains := func(i int) (bool, error) {
		return f.overlaps(ctx, Change{FirstCommit: running.Commit, LastCommit: running.Commit}, f.releases[i].FirstCommit, f.releases[i].LastCommit)
	}

	for _, isBase := range []func(int) (bool, error){gives, contains} {
		for i := f.newest(); i >= 0 && f.base < 0 && running.Commit != ""; i-- {
			// A rollback repeats the commits of an earlier release, and would hide the one that it undid.
			if f.releases[i].Rollback {
				continue
			}

			found, err := isBase(i)
			if err != nil {
				return err
			}

			if found {
				f.base = i
				f.lastBase = i
			}
		}
	}

	for f.base > 0 && f.releases[f.base-1].Content == f.releases[f.base].Content {
		f.base--
	}

	return nil
}

// compareRelease finds out whether release i ran as of the change's commit, and which edits it has had since each base.
func (f *facts) compareRelease(ctx context.Context, i int) (err error) {
	c := f.change
	r := &f.releases[i]

	r.asOf, err = f.commitGiving(ctx, i, c.Span().To)

	// A commit of another repository that does not concern the followed cluster is not in its records.
	if r.asOf == "" && f.sharesCommits && f.upToDate && !c.Earlier && f.isCurrent(i) {
		r.asOf = r.LastCommit
	}

	if r.asOf == "" || err != nil || f.base < 0 && !c.Installs {
		return err
	}

	for base := f.base; base == f.base || base <= min(f.lastBase, i) && !c.Installs; base++ {
		edits, err := f.editsSince(ctx, base, i)
		if err != nil || edits == nil {
			return err
		}

		r.since = append(r.since, editsSince{Edits: *edits, base: base})
	}

	if c.Installs && c.Earlier {
		return f.addOverridesOfTip(ctx, r)
	}

	return nil
}

// editsSince compares the change with what the followed cluster got between a base and release i.
func (f *facts) editsSince(ctx context.Context, base, i int) (*Edits, error) {
	r := &f.releases[i]

	var before release
	if base >= 0 {
		before = f.releases[base]
	}

	// The base's last commit is the closest to the change, unless the same release has run as of both.
	from := before.at(before.LastCommit)
	if base == i {
		from = r.at(r.asOf)
	}

	edits, err := f.editsBetween(ctx, from, before.Keys, r)

	k := f.lastWithoutChart(base)
	if err != nil || edits == nil || k < 0 || !edits.onlyChart() {
		return edits, err
	}

	// The chart may need a value that the followed cluster got together with it, or later.
	earlier, err := f.editsBetween(ctx, f.releases[k].at(f.releases[k].LastCommit), f.releases[k].Keys, r)
	if err != nil || earlier == nil {
		return nil, err
	}

	edits.Unshared = slices.Concat(edits.Unshared, earlier.Unshared)

	return edits, nil
}

// editsBetween compares the change with what the followed cluster got between an earlier state and release r. It returns
// nil if git cannot tell.
func (f *facts) editsBetween(ctx context.Context, from Point, keys []addons.SuppliedKeys, r *release) (*Edits, error) {
	edits, err := f.Git.Edits(ctx, f.theirs, f.Report.gitSyncOf(f.theirs), f.change.Span(), Span{From: from, To: r.at(r.asOf)})
	if err != nil || edits == nil {
		return nil, err
	}

	all := *edits

	return &all, f.addConfigMapEdits(ctx, &all, keys, r.Keys)
}

// lastWithoutChart returns the last release before the followed cluster got the change's new chart, if the base had that
// chart already, and otherwise -1.
func (f *facts) lastWithoutChart(base int) int {
	if base < 0 || f.chart == 0 || f.running.Has(f.chart) || !f.values(base).Has(f.chart) {
		return -1
	}

	for base >= 0 && f.values(base).Has(f.chart) {
		base--
	}

	return base
}

// addOverridesOfTip keeps the first install of an earlier commit from going ahead without the overrides of a later one.
func (f *facts) addOverridesOfTip(ctx context.Context, r *release) error {
	tip := f.change.Span()
	tip.To.Commit = f.change.Tip

	edits, err := f.Git.Edits(ctx, f.theirs, f.Report.gitSyncOf(f.theirs), tip, tip)
	r.since[0].Unshared = slices.Concat(r.since[0].Unshared, cmp.Or(edits, &Edits{Unshared: []string{"those of the newest commit"}}).Unshared)

	return err
}

// isCurrent reports whether release i has the newest inputs that the followed cluster has read.
func (f *facts) isCurrent(i int) bool {
	return f.releases[i].Content == newestNumber(&f.theirs.Content.ContentHistory) && f.theirs.NewerWaits == ""
}

// addConfigMapEdits adds the changes of the keys that the clusters read. Keys whose values differ count as shared if
// their supplier has had the same edits in both.
func (f *facts) addConfigMapEdits(ctx context.Context, edits *Edits, before, after []addons.SuppliedKeys) error {
	all := [4][]addons.SuppliedKeys{f.change.RunningKeys, f.change.Keys, before, after}
	suppliers := sets.New[string]()

	for _, keys := range slices.Concat(all[:]...) {
		suppliers.Insert(keys.Supplier)
	}

	for _, name := range sets.List(suppliers) {
		var (
			keys   [4][]addons.SuppliedKeys
			points [4]Point
		)

		for side, list := range all {
			keys[side], points[side] = suppliedBy(name, list)
		}

		changed := changedKeys(keys[0], keys[1]).Union(changedKeys(keys[2], keys[3]))
		if len(changed) == 0 {
			continue
		}

		input := []string{"the ConfigMaps of " + cmp.Or(name, "no add-on")}
		edits.Changed = slices.Concat(edits.Changed, input)

		if len(changed.Intersection(Differing(allKeys(keys[1]), allKeys(keys[3])))) == 0 {
			continue
		}

		same, err := f.supplierHasSameEdits(ctx, name, Span{From: points[0], To: points[1]}, Span{From: points[2], To: points[3]})
		if err != nil {
			return err
		}

		if !same {
			edits.Unshared = slices.Concat(edits.Unshared, input)
		}
	}

	return nil
}

func (f *facts) supplierHasSameEdits(ctx context.Context, name string, ours, theirs Span) (bool, error) {
	i := slices.IndexFunc(f.change.Suppliers, func(s Supplier) bool { return s.Change.Addon == name })

	supplier := f.Report.Find(name)
	if i < 0 || supplier == nil {
		return false, nil
	}

	edits, err := f.change.Suppliers[i].Git.Edits(ctx, supplier, f.Report.gitSyncOf(supplier), ours, theirs)

	return edits != nil && len(edits.Changed) > 0 && len(edits.Unshared) == 0 && edits.SameChart, err
}

// gatherAbsence finds out why the followed cluster lacks the add-on. It may be behind, or unable to read the definition.
func (f *facts) gatherAbsence(ctx context.Context) (err error) {
	if len(f.Report.GitSyncs) == 0 {
		f.mayDefine = "it has no GitSync yet"
	}

	for _, g := range f.Report.GitSyncs {
		f.mayDefine, err = f.mayDefineIn(ctx, f.change, g)
		if f.mayDefine != "" || err != nil {
			return err
		}

		if g.Cluster != "" && !f.wasSelected && slices.Contains(g.Unselected, f.change.Addon) {
			f.wasSelected, err = f.Git.Selects(ctx, g, f.change.RunningAt.Commit)
		}

		if err != nil {
			return err
		}
	}

	return nil
}
