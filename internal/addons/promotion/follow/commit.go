package follow

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"maps"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/utils/lru"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/account"
	"example.com/fairlead/internal/addons/checkout"
	"example.com/fairlead/internal/addons/definition"
	"example.com/fairlead/internal/addons/git"
	"example.com/fairlead/internal/addons/promotion"
)

// AnnotationAbsentAt on an Addon is the commit that its GitSync had synced before it created the Addon.
const AnnotationAbsentAt = "fairlead.rendimiento.ai/absent-at"

// AnnotationRenamedFrom on an Addon is the path that its definition had before the last rename.
const AnnotationRenamedFrom = "fairlead.rendimiento.ai/renamed-from"

// definitions caches the results of commit.definition, because a hold is judged at every poll.
var definitions = lru.New(1024)

// commit has the files of a commit of the GitSync's branch. They are nil if there is none, or if a force push has removed it.
type commit struct {
	*repositories

	id    string
	files fs.FS
}

func (r *repositories) open(ctx context.Context, id string) (commit, error) {
	c, known := r.opened[id]
	if known || id == "" {
		c.repositories = r
		return c, nil
	}

	c = commit{repositories: r, id: id}

	repo, err := r.checkout.OpenRepository(ctx, r.sync)
	if err != nil {
		return c, err
	}

	files, err := repo.Files(ctx, id)
	if err == nil {
		c.files = files
		r.opened[id] = c
	}

	return c, ignoreNotFound(err)
}

// definition returns a definition of the commit. The caller must not modify it.
func (c commit) definition(of promotion.Placement) checkout.File {
	f := c.read(of)
	if file, _ := c.addon.DefinedIn(); of.File != file || !errors.Is(f.Err, fs.ErrNotExist) {
		return f
	}

	// Without its earlier file, a rename would seem to have brought every edit.
	of.File = c.addon.Annotations[AnnotationRenamedFrom]
	if earlier := c.read(of); earlier.Name == c.addon.Name {
		return earlier
	}

	return f
}

func (c commit) read(of promotion.Placement) checkout.File {
	if c.files == nil || of.File == "" {
		return checkout.File{Err: fs.ErrNotExist}
	}

	key := [...]string{c.id, of.File, of.GitSync.Cluster, of.GitSync.ClustersFile}

	stored, _ := definitions.Get(key)
	if f, found := stored.(checkout.File); found {
		return f
	}

	f := scopeOf(of).Read(c.files, of.File)
	if f.Err != nil {
		f.Definition = nil
	}

	// The other errors may come from reading the commit.
	if !f.Invalid() {
		definitions.Add(key, f)
	}

	return f
}

func scopeOf(p promotion.Placement) checkout.Scope {
	return checkout.ScopeOf(&addons.GitSync{Spec: addons.GitSyncSpec{Cluster: p.GitSync.Cluster, ClustersFile: p.GitSync.ClustersFile}})
}

// content returns the inputs of a definition in the commit, or nil if d is nil. source has the files of its source, unless
// they are the commit's own.
func (c commit) content(ctx context.Context, d *definition.Definition, source fs.FS) promotion.Content {
	if d == nil {
		return nil
	}

	from, _ := Inputs(ctx, &d.Spec, "", cmp.Or(c.checkout.OwnFiles(c.sync, &d.Spec, c.files), source)) // the caller notices if ctx has ended

	// Git does not show what a version range resolves to.
	if _, isRange := promotion.RangeOf(d.Spec.Source.Helm); isRange {
		maps.DeleteFunc(from.Inputs, func(_ promotion.Digest, name string) bool { return strings.HasPrefix(name, promotion.ChartInput) })
	}

	return sets.KeySet(from.Inputs)
}

// sourceAt returns the files of this cluster's source at a point, or nil if there are none besides the commit's own.
func (w timelineReader) sourceAt(ctx context.Context, at commit, p point) (fs.FS, error) {
	d := at.definition(w.placement(w.change)).Definition
	if w.addon.Spec.Source.Git == nil || d == nil || d.Spec.Source.Git == nil || w.checkout.OwnFiles(w.sync, &d.Spec, at.files) != nil {
		return nil, nil //nolint:nilnil // nil means none
	}

	repo, err := w.sourceRepository(ctx)
	if err != nil {
		return nil, err
	}

	// The status has the commits of the two ends. A branch or tag may have moved since then.
	id := p.source

	switch revision := revisionOf(d); revision {
	case w.revisionAt(w.base):
	case w.revisionAt(w.head):
		id = w.change.SourceCommit
	default:
		id = revision
	}

	var files fs.FS

	if id, err = repo.Resolve(ctx, id); err == nil {
		files, err = repo.Files(ctx, id)
	}

	return files, ignoreNotFound(err)
}

func (r *repositories) sourceRepository(ctx context.Context) (*git.Repo, error) {
	return r.sources.Repository(account.With(ctx, r.addon), r.addon)
}

// revisionAt returns the revision of this cluster's source in a commit.
func (w timelineReader) revisionAt(at commit) string {
	return revisionOf(at.definition(w.placement(w.change)).Definition)
}

// revisionOf returns the git.revision of a definition, which may be nil.
func revisionOf(d *definition.Definition) string {
	if d == nil || d.Spec.Source.Git == nil {
		return ""
	}

	return d.Spec.Source.Git.Revision
}

// runningCommits returns the last commits of the GitSync's branch and of the source that are known to have the running
// content, which has the given hash. They are empty if none is known.
func runningCommits(a *addons.Addon, hash string) (last, source string) {
	if hash == "" {
		return a.Annotations[AnnotationAbsentAt], ""
	}

	for _, release := range slices.Backward(a.Status.Releases) {
		p := release.Provenance
		if release.Hash != hash || p.FirstCommit == "" {
			continue
		}

		// The status gets lastCommit only after the first plan of the change.
		if first, last, _ := strings.Cut(a.Annotations[addons.AnnotationPrevious], ".."); first == p.FirstCommit {
			p.LastCommit = last
		}

		return cmp.Or(p.LastCommit, p.FirstCommit), p.SourceCommit
	}

	return "", ""
}
