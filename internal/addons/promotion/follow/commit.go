package follow

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"

	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/utils/lru"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/account"
	"example.com/fairlead/internal/addons/checkout"
	"example.com/fairlead/internal/addons/promotion"
	"example.com/fairlead/internal/pkg/fetch"
)

// This file reads what a commit gives this cluster and a followed one.

// AnnotationRenamedFrom on an Addon is the path that its definition had before the last rename.
const AnnotationRenamedFrom = "fairlead.rendimiento.ai/renamed-from"

// answers caches the results of Gives and Edits, because a hold is judged at every poll.
var answers = lru.New(4096)

// placement says which definition a cluster reads, and how it resolves it.
type placement struct {
	file  string
	scope checkout.Scope
}

func placementOf(file string, g promotion.GitSync) placement {
	return placement{file: file, scope: checkout.ScopeOf(&addons.GitSync{Spec: addons.GitSyncSpec{Cluster: g.Cluster, ClustersFile: g.ClustersFile}})}
}

func (r *repositories) ours() placement {
	return placement{file: r.change.File, scope: checkout.ScopeOf(r.sync)}
}

// cached returns the answer to a question about commits. compute returns nil if git lacks one, which may not last.
func cached[T any](ctx context.Context, question string, compute func() (*T, error)) (*T, error) {
	key := sha256.Sum256([]byte(question))

	stored, _ := answers.Get(key)
	if answer, found := stored.(*T); found {
		return answer, nil
	}

	answer, err := compute()
	if err := cmp.Or(err, ctx.Err()); err != nil || answer == nil {
		return nil, err
	}

	answers.Add(key, answer)

	return answer, nil
}

// Gives implements promotion.Git.
func (r *repositories) Gives(ctx context.Context, theirs *promotion.Addon, at, ours promotion.Point) (bool, error) {
	var theirRevision string
	if r.SharesSource(theirs.Files) {
		theirRevision = theirs.Files.Source.Git.Revision
	}

	gives, err := cached(ctx, fmt.Sprint("gives", r.change.Addon, r.ours(), theirRevision, at, ours), func() (*bool, error) {
		here, spec, err := r.version(ctx, r.ours(), ours)
		if spec == nil {
			return nil, err
		}

		// The other cluster's commit of the source counts only if both follow the same branch.
		revision := revisionOf(spec)
		if revision != theirRevision {
			at.SourceCommit = ours.SourceCommit
		}

		there, specThere, err := r.version(ctx, r.ours(), at)
		if specThere == nil {
			return nil, err
		}

		sameInputs := sets.KeySet(here.inputs(ctx, nil)).Equal(sets.KeySet(there.inputs(ctx, nil)))

		return new(sameInputs && revisionOf(specThere) == revision), nil
	})

	return gives != nil && *gives, err
}

// Edits implements promotion.Git.
func (r *repositories) Edits(ctx context.Context, theirs *promotion.Addon, g promotion.GitSync, ourSpan, theirSpan promotion.Span) (*promotion.Edits, error) {
	theirPlace := placementOf(theirs.File, g)

	return cached(ctx, fmt.Sprint("edits", r.change.Addon, r.ours(), theirPlace, ourSpan, theirSpan), func() (*promotion.Edits, error) {
		ourEdit, err := r.edited(ctx, r.ours(), ourSpan)
		if ourEdit == nil {
			return nil, err
		}

		theirEdit, err := r.edited(ctx, theirPlace, theirSpan)
		if theirEdit == nil {
			return nil, err
		}

		return new(CompareEdits(ctx, *ourEdit, *theirEdit)), nil
	})
}

// Selects implements promotion.Git.
func (r *repositories) Selects(ctx context.Context, theirs promotion.GitSync, commit string) (bool, error) {
	files, err := r.open(ctx, commit)

	// After a force push, it may have.
	if files == nil {
		return commit != "", err
	}

	return r.definition(files, placementOf(r.change.File, theirs)).Err == nil, nil
}

// edited reads both ends of a span. It returns nil if git cannot show one.
func (r *repositories) edited(ctx context.Context, p placement, span promotion.Span) (*Edited, error) {
	after, spec, err := r.version(ctx, p, span.To)

	var before Version
	if spec != nil && span.From.Commit != "" {
		before, spec, err = r.version(ctx, p, span.From)
	}

	if spec == nil {
		return nil, err
	}

	return &Edited{Before: before, After: after}, nil
}

// version reads the add-on at a point. The spec is nil if git lacks a commit, if that gives the cluster no such add-on,
// or if the artifact is gone.
func (r *repositories) version(ctx context.Context, p placement, at promotion.Point) (Version, *addons.AddonSpec, error) {
	files, err := r.open(ctx, at.Commit)
	if files == nil {
		return Version{}, nil, err
	}

	// A new cluster may install a commit from before its own entry in the clusters file.
	if all := p.scope.Clusters(files); all != nil && all.Find(p.scope.Cluster) == nil {
		tip, err := r.open(ctx, r.change.Tip)
		if tip == nil {
			return Version{}, nil, err
		}

		p.scope.Later = p.scope.Clusters(tip)
	}

	f := r.definition(files, p)
	if f.Err != nil {
		return Version{}, nil, nil
	}

	spec := &f.Definition.Spec
	v := Version{Template: f.Template, Clusters: p.scope.Clusters(files), Cluster: p.scope.Cluster, Chart: at.Chart}
	v.Source = r.checkout.OwnFiles(r.sync, spec, files)

	if spec.Source.OCI != nil {
		v.Source, err = r.artifact(ctx, spec.Source.OCI, at.Chart)
		if v.Source == nil {
			return Version{}, nil, err
		}
	}

	if spec.Source.Git == nil || v.Source != nil {
		return v, spec, nil
	}

	// Only this cluster's own source has credentials here.
	own := r.addon.Spec.Source.Git
	if own == nil || at.SourceCommit == "" || !r.sameRepository(cmp.Or(spec.Source.Git.Repo, r.sync.Spec.Repo), own.Repo) {
		return Version{}, nil, nil
	}

	repo, err := r.sources.Repository(account.With(ctx, r.addon), r.addon)
	if err == nil {
		v.Source, err = repo.Files(ctx, at.SourceCommit)
	}

	if err != nil {
		return Version{}, nil, ignoreNotFound(err)
	}

	return v, spec, nil
}

// artifact returns the files of an artifact's revision, or nil if this cluster's repository cannot supply them. Only that
// repository has credentials here, and a digest names the same files in every repository.
func (r *repositories) artifact(ctx context.Context, from *addons.OCISource, revision string) (fs.FS, error) {
	if _, digest := addons.SplitArtifact(revision); digest == "" || r.addon.Spec.Source.OCI == nil {
		return nil, nil
	}

	own := &addons.Addon{ObjectMeta: r.addon.ObjectMeta, Spec: *r.addon.Spec.DeepCopy()}
	own.Spec.Source.OCI.MediaType = from.MediaType

	files, _, err := r.sources.Artifact(ctx, own, revision)
	if errors.Is(err, fetch.ErrPermanent) {
		return nil, nil
	}

	return files, err
}

// definition returns the add-on's definition in a commit. It also looks for it under the name before the last rename.
func (r *repositories) definition(files fs.FS, p placement) checkout.File {
	f := p.scope.Read(files, p.file)
	if f.Text == nil && p.file == r.change.File && r.change.RenamedFrom != "" {
		f = p.scope.Read(files, r.change.RenamedFrom)
	}

	if f.Err == nil && f.Name != r.change.Addon {
		f.Err = fs.ErrNotExist
	}

	return f
}

// open returns the files of a commit of the GitSync's repository. They are nil if a force push has removed it.
func (r *repositories) open(ctx context.Context, commit string) (fs.FS, error) {
	if files, known := r.opened[commit]; known || commit == "" {
		return files, nil
	}

	repo, err := r.checkout.OpenRepository(ctx, r.sync)
	if err != nil {
		return nil, err
	}

	files, err := repo.Files(ctx, commit)
	if err := ignoreNotFound(err); err != nil {
		return nil, err
	}

	r.opened[commit] = files

	return files, nil
}

func revisionOf(spec *addons.AddonSpec) string {
	return cmp.Or(spec.Source.Git, &addons.GitSource{}).Revision
}
