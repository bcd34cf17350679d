package follow

import (
	"cmp"
	"context"
	"io/fs"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"example.com/fairlead/activities/addon/source"
	"example.com/fairlead/api/addons/definition"
	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/account"
	"example.com/fairlead/internal/addons/rollout"
)

// Record waits longer for git if the add-on is Synced, because that status may be the last one for a long time.
const recordTimeout, recordSyncedTimeout = 2 * time.Second, 20 * time.Second

// Record sets next.Content, where next is the status that replaces a.Status. If git cannot be read, it returns the
// error, and the history shows that it is out of date. Without s it records nothing, so followers compare commits.
func Record(ctx context.Context, s *source.Sources, a *addons.Addon, next *addons.AddonStatus, now time.Time) (err error) {
	if s == nil {
		return nil
	}
	next.Content = cmp.Or(a.Status.Content.DeepCopy(), &addons.ContentHistory{Partial: a.Status.Adopted})
	if next.ObservedGeneration == a.Generation && a.DeletionTimestamp.IsZero() {
		err = appendContent(ctx, s, a, next, now)
	}
	if err != nil && next.Phase == addons.PhaseSynced {
		next.Content.ObservedGeneration = 0 // the release may not have the content of the last record
	}
	rollout.RecordOutcome(a, next)
	return err
}

func appendContent(ctx context.Context, s *source.Sources, a *addons.Addon, next *addons.AddonStatus, now time.Time) error {
	h := next.Content
	chart, commit := sourceOf(a, next)
	known := commit != "" || a.Spec.Source.Git == nil
	if known && h.ObservedGeneration == a.Generation && h.Chart == chart && h.SourceCommit == commit {
		return nil
	}
	timeout := recordTimeout
	if next.Phase == addons.PhaseSynced {
		timeout = recordSyncedTimeout
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	inputs, commit, err := Read(ctx, s, a, chart, commit)
	if err != nil {
		return err
	}
	content := sets.KeySet(inputs)
	if skipped := rollout.Decode(a.Annotations[addons.AnnotationSkipped]); len(skipped) > 0 && h.ObservedGeneration < a.Generation && !isLast(h, content) {
		rollout.Append(h, content.Union(skipped), now)
	}
	rollout.Append(h, content, arrival(a, now))
	h.ObservedGeneration, h.Chart, h.SourceCommit = a.Generation, chart, commit
	return nil
}

// sourceOf returns the chart and the commit of source.git that a status is about. The commit is empty if only git knows it.
func sourceOf(a *addons.Addon, s *addons.AddonStatus) (chart, commit string) {
	chart = ChartOf(&a.Spec, s.Revision)
	if _, requested := a.RollbackRequest(); requested || s.Rollback != nil {
		chart = ChartOf(&a.Spec, s.Content.Chart) // the status has the revision of the rollback
	}
	if s.Phase == addons.PhaseSynced && s.Resolved != nil {
		commit = s.Resolved.Commit
	}
	if from := a.Spec.Source.Git; from != nil && from.Revision == s.Content.SourceCommit {
		commit = cmp.Or(commit, from.Revision)
	}
	return chart, commit
}

func isLast(h *addons.ContentHistory, content rollout.Content) bool {
	return len(h.Records) > 0 && h.Records[len(h.Records)-1].Digests == rollout.Encode(content)
}

// arrival returns when the add-on was given its content. That is now, unless 0.4.0 has already held it.
func arrival(a *addons.Addon, now time.Time) time.Time {
	if s := &a.Status; s.Content == nil && s.ObservedGeneration == a.Generation && s.Hold != nil && s.Hold.Since != nil {
		return s.Hold.Since.Time
	}
	return now
}

// Read returns the inputs of an add-on at a commit of its source.git, and that commit. An empty commit means the one
// that the source's revision names now. resolved is as for ChartOf.
func Read(ctx context.Context, s *source.Sources, a *addons.Addon, resolved, commit string) (rollout.Inputs, string, error) {
	var files fs.FS
	if from := a.Spec.Source.Git; from != nil {
		repo, err := s.Repository(account.With(ctx, a), a)
		if err != nil {
			return nil, "", err
		}
		commit, err = repo.Resolve(ctx, cmp.Or(commit, from.Revision))
		if err != nil {
			return nil, "", err
		}
		files, err = repo.Files(ctx, commit)
		if err != nil {
			return nil, "", err
		}
	}
	inputs, err := Inputs(ctx, &a.Spec, resolved, files)
	return inputs, commit, err
}

// Pending describes the plan of an add-on, which has the given revision and commit of source.git. a must have been
// read after sync.
func Pending(ctx context.Context, s *source.Sources, a *addons.Addon, sync *addons.GitSync, revision, commit string, now time.Time) (rollout.Change, error) {
	c, err := Change(ctx, s, a, sync, now)
	if err != nil {
		return c, err
	}
	_, c.FirstCommit = a.DefinedIn()
	c.LastCommit, c.Pinned, c.Chosen = rollout.LastCommit(sync, a), a.SourcePinned(), a.Annotations[addons.AnnotationNewerWaits] != ""
	if a.Spec.Source.Helm != nil {
		c.Chart = revision
	}
	c.Inputs, c.SourceCommit, err = Read(ctx, s, a, revision, commit)
	if len(c.Seen) == 0 {
		c.Seen = []rollout.Version{{ContentRecord: addons.ContentRecord{At: metav1.NewTime(arrival(a, now))}, Content: sets.KeySet(c.Inputs)}}
	}
	return c, err
}

// Change describes the state of an add-on. The caller adds what is proposed for it.
func Change(ctx context.Context, s *source.Sources, a *addons.Addon, sync *addons.GitSync, now time.Time) (c rollout.Change, err error) {
	c = rollout.Change{Addon: a.Name, Branch: sync.Status.Branch, Seen: rollout.Versions(a.Status.Content), Now: now}
	for _, v := range slices.Backward(c.Seen) {
		if v.Hash != "" && v.Hash == a.Status.AppliedHash {
			c.Running = v.Content
			return c, nil
		}
	}
	c.Running, err = runningInGit(ctx, s, a, sync)
	return c, ignoreNotFound(err)
}

// runningInGit returns the content of a release that has no record, because an earlier version of Fairlead applied it.
// It returns nil if git no longer has that content.
func runningInGit(ctx context.Context, s *source.Sources, a *addons.Addon, sync *addons.GitSync) (rollout.Content, error) {
	release := a.Status.CurrentRelease()
	if release == nil || release.Provenance.FirstCommit == "" {
		return nil, nil
	}
	repo, err := checkoutOf(s).OpenRepository(ctx, sync)
	if err != nil {
		return nil, err
	}
	files, err := repo.Files(ctx, release.Provenance.FirstCommit)
	if err != nil {
		return nil, err
	}
	spec, ok := Definition(files, a)
	if !ok {
		return nil, nil
	}
	then := &addons.Addon{Spec: WithContent(a.Spec, spec)}
	if was, is := spec.Source.Git, a.Spec.Source.Git; was != nil {
		if is == nil {
			return nil, nil
		}
		was.Repo, was.CredentialsSecretRef = is.Repo, is.CredentialsSecretRef
	}
	inputs, _, err := Read(ctx, s, then, release.Revision, release.Provenance.SourceCommit)
	return sets.KeySet(inputs), err
}

// Definition returns the spec in an add-on's definition file, and whether that file validly defines it.
func Definition(files fs.FS, a *addons.Addon) (addons.AddonSpec, bool) {
	file, _ := a.DefinedIn()
	text, _ := fs.ReadFile(files, file) // an empty text is not valid
	d, err := definition.Parse(file, text)
	if err != nil || d.Name != a.Name {
		return addons.AddonSpec{}, false
	}
	return d.Addon().Spec, true
}
