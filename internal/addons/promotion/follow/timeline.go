package follow

import (
	"cmp"
	"context"
	"fmt"
	"io/fs"
	"slices"

	"k8s.io/utils/lru"

	"example.com/fairlead/internal/addons/definition"
	"example.com/fairlead/internal/addons/git"
	"example.com/fairlead/internal/addons/promotion"
)

// maxCommits bounds the commits of one timeline.
const maxCommits = 200

// timelines caches the results of timelineReader.read.
var timelines = lru.New(256)

// point is a commit of the GitSync's branch, and one of a source that follows its own branch or tag.
type point struct{ definition, source string }

// HasClusters implements promotion.Git.
func (r *repositories) HasClusters(ctx context.Context, c promotion.Change) (bool, error) {
	if r.sync.Spec.Cluster == "" {
		return false, nil
	}

	at, err := r.open(ctx, c.FirstCommit)
	f := at.definition(r.placement(c))

	return f.NeedsCluster(), err
}

// Timeline implements promotion.Git.
func (r *repositories) Timeline(ctx context.Context, c promotion.Change, theirs []promotion.Placement, subject int) (*promotion.Timeline, error) {
	head, err := r.open(ctx, c.FirstCommit)
	if err != nil || head.files == nil {
		return nil, err
	}

	tip, err := r.open(ctx, c.LastCommit)
	if err != nil {
		return nil, err
	}

	w := timelineReader{repositories: r, change: c, theirs: theirs, subject: subject, head: head, tip: tip}

	t, err := w.cached(ctx)
	if err != nil {
		return nil, err
	}

	t.Expected, err = w.isExpected(ctx)

	return &t, err
}

func (r *repositories) placement(c promotion.Change) promotion.Placement {
	return promotion.Placement{File: c.File, GitSync: promotion.GitSync{Cluster: r.sync.Spec.Cluster, ClustersFile: r.sync.Spec.ClustersFile}}
}

// timelineReader resolves the commits of one change.
type timelineReader struct {
	*repositories

	change  promotion.Change
	theirs  []promotion.Placement
	subject int
	// base has the running content, head has the change, and tip is the newest commit that still has it.
	base, head, tip commit
}

func (w timelineReader) cached(ctx context.Context) (promotion.Timeline, error) {
	c := w.change
	key := []string{w.sync.Spec.Repo, c.RunningCommit, c.RunningSourceCommit, c.FirstCommit, c.SourceCommit, fmt.Sprint(w.subject)}

	for _, p := range append([]promotion.Placement{w.placement(c)}, w.theirs...) {
		key = append(key, p.File, p.GitSync.Cluster, p.GitSync.ClustersFile)

		if f := w.head.definition(p); f.Invalid() {
			key = append(key, c.LastCommit)
		}
	}

	id := fmt.Sprintf("%q", key)

	stored, _ := timelines.Get(id)
	if t, found := stored.(promotion.Timeline); found {
		return t, nil
	}

	t, err := w.read(ctx)
	if err == nil {
		timelines.Add(id, t)
	}

	return t, err
}

func (w timelineReader) read(ctx context.Context) (t promotion.Timeline, err error) {
	w.base, err = w.open(ctx, w.change.RunningCommit)
	if err != nil {
		return t, err
	}

	points, complete, err := w.points(ctx)
	if err != nil {
		return t, err
	}

	t.Complete = complete

	for i, p := range points {
		isLast := i == len(points)-1

		s, valid, err := w.snapshot(ctx, p, isLast)
		if err == nil && len(points) > 2 {
			err = w.addIngredients(ctx, &s, p)
		}

		if err != nil {
			return t, err
		}

		if i > 0 && p.definition == points[i-1].definition {
			s.SourceCommit = p.source
		}

		// No cluster gets an invalid definition, so its changes belong to the commit that repairs it.
		if valid || i == 0 || isLast {
			t.Snapshots = append(t.Snapshots, sharing(s, t.Snapshots))
		}
	}

	t.Adopted, err = w.adopted(ctx)

	return t, cmp.Or(err, ctx.Err())
}

// points lists the commits of the definition, and then those of a source that follows a branch.
func (w timelineReader) points(ctx context.Context) (all []point, complete bool, err error) {
	c := w.change
	all = []point{{c.RunningCommit, c.RunningSourceCommit}}

	repo, err := w.checkout.OpenRepository(ctx, w.sync)
	if err != nil {
		return nil, false, err
	}

	commits, complete, err := commitsBetween(ctx, repo, c.RunningCommit, c.FirstCommit)
	for _, id := range commits {
		all = append(all, point{id, c.RunningSourceCommit})
	}

	if err == nil && complete && !c.Pinned && c.RunningSourceCommit != c.SourceCommit && w.revisionAt(w.base) == w.revisionAt(w.head) {
		if repo, err = w.sourceRepository(ctx); err != nil {
			return nil, false, err
		}

		commits, _, err = commitsBetween(ctx, repo, c.RunningSourceCommit, c.SourceCommit)
		for _, id := range commits {
			all = append(all, point{c.FirstCommit, id})
		}
	}

	if len(all) == 1 {
		all = append(all, point{definition: c.FirstCommit})
	}

	all[len(all)-1].source = c.SourceCommit

	return all, complete, err
}

// commitsBetween returns the first-parent commits after base up to head, oldest first. If base is not among head's recent
// ancestors, it returns only head, and complete is false.
func commitsBetween(ctx context.Context, repo *git.Repo, base, head string) (commits []string, complete bool, err error) {
	// This also fetches the commits at once.
	related, err := repo.IsAncestor(ctx, base, head)

	for at := head; related && err == nil && at != "" && len(commits) <= maxCommits; at, err = repo.FirstParent(ctx, at) {
		if at == base {
			slices.Reverse(commits)
			return commits, true, nil
		}

		commits = append(commits, at)
	}

	return []string{head}, false, ignoreNotFound(err)
}

// snapshot resolves one point. valid is false if a definition has a mistake there.
func (w timelineReader) snapshot(ctx context.Context, p point, isLast bool) (s promotion.Snapshot, valid bool, err error) {
	at, err := w.open(ctx, p.definition)
	if err != nil {
		return s, false, err
	}

	source, err := w.sourceAt(ctx, at, p)
	if err != nil {
		return s, false, err
	}

	ours := at.definition(w.placement(w.change))
	s = promotion.Snapshot{Commit: p.definition, Ours: at.content(ctx, ours.Definition, source)}
	valid = !ours.Invalid()

	for i, placement := range w.theirs {
		f := at.definition(placement)
		valid = valid && !f.Invalid()

		// A later commit may have repaired the other cluster's definition, without changing this cluster's.
		if f.Invalid() && isLast {
			f = w.tip.definition(placement)
		}

		// Another add-on's source counts only if it is in the GitSync's own repository.
		if i == w.subject {
			s.Theirs = append(s.Theirs, at.content(ctx, f.Definition, source))
		} else {
			s.Theirs = append(s.Theirs, at.content(ctx, f.Definition, nil))
		}
	}

	return s, valid, nil
}

// addIngredients sets s.Text and s.Variables. One that cannot be resolved is s.Ours.
func (w timelineReader) addIngredients(ctx context.Context, s *promotion.Snapshot, p point) error {
	ours := w.placement(w.change)

	at, err := w.open(ctx, p.definition)
	if err != nil {
		return err
	}

	source, err := w.sourceAt(ctx, at, p)
	headSource, headErr := w.sourceAt(ctx, w.head, point{w.change.FirstCommit, w.change.SourceCommit})

	// resolve returns the definition of one commit with the variables of another.
	resolve := func(text, variables commit, source fs.FS) promotion.Content {
		f := text.definition(ours)
		if f.Template == nil || variables.files == nil {
			return s.Ours
		}

		if f = f.In(scopeOf(ours).Clusters(variables.files), ours.GitSync.Cluster); f.Err != nil {
			return s.Ours
		}

		return text.content(ctx, f.Definition, source)
	}

	s.Text = resolve(at, w.head, source)
	s.Variables = resolve(w.head, at, headSource)

	return cmp.Or(err, headErr)
}

// sharing returns s with the last snapshot's content in place of an equal one. Most commits change other add-ons.
func sharing(s promotion.Snapshot, earlier []promotion.Snapshot) promotion.Snapshot {
	if len(earlier) == 0 {
		return s
	}

	share := func(content *promotion.Content, last promotion.Content) {
		if content.Equal(last) {
			*content = last
		}
	}

	last := earlier[len(earlier)-1]
	share(&s.Ours, last.Ours)
	share(&s.Text, last.Text)
	share(&s.Variables, last.Variables)

	for i := range last.Theirs {
		share(&s.Theirs[i], last.Theirs[i])
	}

	return s
}

// isExpected reports whether the other cluster must get what the timeline gives it.
func (w timelineReader) isExpected(ctx context.Context) (bool, error) {
	// The timeline has this cluster's revision of the source for both.
	other := w.head.definition(w.theirs[w.subject])
	if other.Definition != nil && revisionOf(other.Definition) != w.revisionAt(w.head) {
		return false, nil
	}

	return w.Shares(ctx, w.theirs[w.subject].GitSync, w.change.FirstCommit)
}

// adopted names the inputs for which this cluster now has the other cluster's text, as when a pin is removed. A change of
// only this cluster's variables does not count.
func (w timelineReader) adopted(ctx context.Context) (promotion.Names, error) {
	ours := w.placement(w.change)
	theirs := w.theirs[w.subject]

	earlier := w.base.definition(ours)
	mine := w.head.definition(ours)
	other := w.head.definition(theirs)

	if mine.Definition == nil || earlier.Template == nil || other.Template == nil {
		return nil, nil
	}

	source, err := w.sourceAt(ctx, w.head, point{w.change.FirstCommit, w.change.SourceCommit})

	// Both get this cluster's present variables, so that only their texts can differ from the proposed one.
	cluster := ours.GitSync.Cluster
	all := scopeOf(ours).Clusters(w.head.files)
	oldText, _ := earlier.Template.Resolve(all, cluster, nil) // without it, every input counts as rewritten

	var variables *definition.Cluster
	if all != nil {
		variables = all.Find(cluster)
	}

	theirText, _ := other.Template.Resolve(scopeOf(theirs).Clusters(w.head.files), theirs.GitSync.Cluster, variables)

	proposed := w.head.content(ctx, mine.Definition, source)
	rewritten := promotion.Differing(proposed, w.head.content(ctx, oldText, source))

	return rewritten.Difference(promotion.Differing(proposed, w.head.content(ctx, theirText, source))), err
}
