package source

import (
	"cmp"
	"context"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"strings"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/folder"
	"example.com/fairlead/internal/addons/git"
	"example.com/fairlead/internal/addons/git/giturl"
	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/render"
	"example.com/fairlead/internal/addons/storage"
	"example.com/fairlead/internal/pkg/fetch"
	"example.com/fairlead/internal/pkg/text"
)

// checkout is a git repository at one commit, or an OCI artifact.
type checkout struct {
	// url and commit are empty for an artifact.
	url, commit string
	files       fs.FS
	// revision, version and digest are reported in the status. For git, each is the commit.
	revision, version, digest string
	// warning is set if the revision is ambiguous.
	warning string
}

func (s *Sources) checkout(ctx context.Context, from *addons.GitSource, access git.Access) (checkout, error) {
	url, err := s.repository(from.Repo)
	if err != nil {
		return checkout{}, err
	}
	return openCheckout(ctx, s.Git, url, from.Revision, access)
}

func openCheckout(ctx context.Context, reader *git.Reader, url, revision string, access git.Access) (checkout, error) {
	c := checkout{url: url}
	repo, err := reader.Open(ctx, url, access)
	if err != nil {
		return c, err
	}
	found, err := repo.Lookup(ctx, revision)
	if err != nil {
		return c, err
	}

	c = checkout{url: url, commit: found.Commit, revision: found.Commit, version: found.Commit, digest: found.Commit, warning: found.Warning}
	c.files, err = repo.Files(ctx, c.commit)
	return c, err
}

// renderFolder builds the render of an add-on that has no chart, only a kustomization or a folder of plain
// manifests. p holds the objects that were read from that folder, and `known` lists the add-on's stored renders.
func (s *Sources) renderFolder(ctx context.Context, a *addons.Addon, p *pipelineOutput, c checkout, known []storage.Render) (Rendered, error) {
	dir, _ := a.Spec.Source.Folder()
	branch := cmp.Or(a.Spec.Source.Git, &addons.GitSource{}).Revision

	all, uses, err := s.prepare(ctx, a, p, manifest.Set{})
	if err != nil {
		return Rendered{}, err
	}

	if o, kind, found := folder.FindStandIn(all); found {
		return Rendered{}, fmt.Errorf("%s: %w", o.ID(), kind.Err("a value in "+o.Source+" or spec.patches"))
	}
	// Hash all objects, including the hooks, to match the hashes that Fairlead 0.1.0 stored. Otherwise an unchanged
	// add-on would appear to have changed, and its upgrade hooks would run.
	encoded, err := manifest.Encode(all)
	if err != nil {
		return Rendered{}, err
	}
	r := Rendered{Render: storage.Render{
		Revision: c.revision, Version: c.version, Digest: c.digest, Content: s.Hash(encoded),
		Set: p.withStoredFields(manifest.SplitHooks(all.Objects)), Warnings: append(unmatchedWarnings(uses), manifest.UnsupportedAnnotations(all.Objects)...),
		Input: render.Digest{Content: s.Hash(fmt.Appendf(nil, "folder %q of %q at %q beside %q", dir, c.url, branch, p.folder.Ignored))},
	}}
	// Reuse a stored render if it has the same content and inputs. A commit that changes only other folders then
	// does not change the add-on's revision.
	r.Known = slices.IndexFunc(known, func(k storage.Render) bool { return sameFolder(k, r.Render) })
	if r.Known >= 0 {
		r.Render = known[r.Known]
	}

	r.PatchUses = uses

	return r, manifest.Check(r.Set)
}

func sameFolder(a, b storage.Render) bool {
	return a.Content == b.Content && a.Input == b.Input && slices.Equal(a.Warnings, b.Warnings) && maps.Equal(a.Set.Inflated, b.Set.Inflated) &&
		slices.EqualFunc(a.Set.Objects, b.Set.Objects, func(x, y manifest.Object) bool { return x.Shared == y.Shared })
}

// repository returns the URL or path of repo, resolving owner/name against GitBase.
func (s *Sources) repository(repo string) (string, error) {
	if s.GitBase == "" && giturl.IsShort(repo) {
		return "", fetch.Permanent("no --git-base-url is set for %s: write source.git.repo as https://HOST/%s", repo, repo)
	}
	return giturl.Expand(repo, s.GitBase), nil
}

// ignoredWarning describes the files and folders that were not read, or returns "".
func ignoredWarning(names []string) string {
	if len(names) == 0 {
		return ""
	}
	return text.Head("not read, as the folder has no kustomization: "+strings.Join(names, ", "), maxWarning, "…")
}
