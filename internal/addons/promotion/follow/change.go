package follow

import (
	"cmp"
	"context"
	"io/fs"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/account"
	"example.com/fairlead/internal/addons/attribution"
	"example.com/fairlead/internal/addons/checkout"
	"example.com/fairlead/internal/addons/promotion"
	"example.com/fairlead/internal/addons/source"
	"example.com/fairlead/internal/addons/storage"
)

// Read returns the source of an add-on at a commit of its source.git. An empty commit means the one
// that the source's revision names now. resolved is as for ChartOf; without it, the registry resolves source.oci.
func Read(ctx context.Context, s *source.Sources, a *addons.Addon, resolved, commit string) (Source, error) {
	if a.Spec.Source.OCI != nil {
		files, revision, err := s.Artifact(ctx, a, resolved)
		if err != nil {
			return Source{}, err
		}

		return Inputs(ctx, &a.Spec, revision, files)
	}

	var files fs.FS
	if from := a.Spec.Source.Git; from != nil {
		repo, err := s.Repository(account.With(ctx, a), a)
		if err != nil {
			return Source{}, err
		}
		commit, err = repo.Resolve(ctx, cmp.Or(commit, from.Revision))
		if err != nil {
			return Source{}, err
		}
		files, err = repo.Files(ctx, commit)
		if err != nil {
			return Source{}, err
		}
	}
	out, err := Inputs(ctx, &a.Spec, resolved, files)
	out.Commit = commit
	return out, err
}

// Plan identifies the content that an add-on is about to apply.
type Plan struct {
	// Commit is that of source.git, and Render is the digest of the stored render. All are empty if the content is not new.
	Revision, Commit, Render string
	// StartsPruning is true if the plan deletes objects, and the running release has not pruned.
	StartsPruning bool
}

// Pending describes the plan of an add-on. a must have been read after sync.
func (r Reader) Pending(ctx context.Context, a *addons.Addon, sync *addons.GitSync, plan Plan, now time.Time) (promotion.Change, error) {
	c := Change(a, sync, now)
	_, c.FirstCommit = a.DefinedIn()
	c.ChangedBy = attribution.Of(a).ID
	c.LastCommit = promotion.LastCommit(sync, a)
	c.Pinned = a.SourcePinned()

	c.Earlier = a.Annotations[addons.AnnotationNewerWaits] != ""
	if _, ok := a.Spec.Source.Registry(); ok {
		c.Chart = plan.Revision
	}
	from, err := Read(ctx, r.Sources, a, plan.Revision, plan.Commit)
	if err != nil {
		return c, err
	}
	c.Inputs = from.Inputs
	c.SourceCommit = from.Commit

	// A later commit may have changed only settings. The digests of the inputs are too short to show that.
	running := a.Status.RunningSoak()
	sameChart := c.Chart == "" || c.Chart == running.Chart
	c.SameSource = running.LastCommit == c.FirstCommit && sameChart && (c.Pinned || running.SourceCommit == c.SourceCommit)

	if !c.SameSource {
		c.SameSource, err = Git(r.Sources, a, sync, c).Gives(ctx, &promotion.Addon{Files: &a.Spec}, c.RunningAt, c.Span().To)
	}

	if err != nil {
		return c, err
	}

	// An add-on with too many inputs has no history of them.
	if len(c.Seen) == 0 {
		c.Seen = []promotion.Version{{ContentRecord: addons.ContentRecord{At: metav1.NewTime(now.Add(-c.HeldFor))}, Content: sets.KeySet(c.Inputs)}}
	}

	proposed, err := r.Store.Render(ctx, a.Name, storage.Digest(plan.Render))
	if err != nil {
		return c, err
	}

	applied, err := r.applied(ctx, a)
	if err != nil {
		return c, err
	}

	c.Rendered = r.rendering(applied, proposed, from)
	err = r.AddConfigMaps(ctx, &c, a)

	return c, err
}

// Change describes the state of an add-on. The caller adds what is proposed for it.
func Change(a *addons.Addon, sync *addons.GitSync, now time.Time) promotion.Change {
	c := identify(a)
	c.Branch = sync.Status.Branch
	c.Tip = sync.Status.Commit
	c.Seen = promotion.Versions(a.Status.Content)
	c.Now = now
	c.Installs = !a.Status.Adopted
	c.Rejections = promotion.RejectionsOf(a)
	c.ArtifactRepo = cmp.Or(a.Spec.Source.OCI, &addons.OCISource{}).Repo

	if hold := a.Status.Hold; hold != nil && hold.Since != nil && hold.Reason.Overridable() {
		c.HeldFor = now.Sub(hold.Since.Time)
	}

	if c.Installs {
		return c
	}

	running := a.Status.RunningSoak()
	c.RunningKeys = running.Keys
	c.RunningAt = promotion.Point{Commit: running.LastCommit, SourceCommit: running.SourceCommit, Chart: running.Chart}

	// The status gets the last commit only after the first plan of the change.
	if first, last, _ := strings.Cut(a.Annotations[addons.AnnotationPrevious], ".."); first == running.LastCommit {
		c.RunningAt.Commit = last
	}

	for _, v := range slices.Backward(c.Seen) {
		if v.Hash != "" && v.Hash == a.Status.AppliedHash {
			c.Running = v.Content
			break
		}
	}

	return c
}

// identify returns a change that only says where an add-on is defined.
func identify(a *addons.Addon) promotion.Change {
	file, _ := a.DefinedIn()
	return promotion.Change{Addon: a.Name, File: file, RenamedFrom: a.Annotations[AnnotationRenamedFrom]}
}

// Definition returns the spec in an add-on's definition file, and whether that file validly defines it for the
// cluster of a scope.
func Definition(files fs.FS, a *addons.Addon, scope checkout.Scope) (addons.AddonSpec, bool) {
	file, _ := a.DefinedIn()

	f := scope.Read(files, file)
	if f.Err != nil || f.Name != a.Name {
		return addons.AddonSpec{}, false
	}

	return f.Definition.Spec, true
}
