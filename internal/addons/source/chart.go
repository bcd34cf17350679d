package source

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/charts"
	"example.com/fairlead/internal/addons/folder"
	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/render"
	"example.com/fairlead/internal/addons/storage"
	"example.com/fairlead/internal/pkg/fetch"
)

// Package is a packaged chart and its origin.
type Package struct {
	Archive []byte

	// content is a digest that identifies the chart's files.
	content string
	// revision, version and digest are reported in the status.
	revision, version, digest string
}

// FetchChart downloads the chart of a Helm source, or reads it from the cache.
func FetchChart(ctx context.Context, fetcher *charts.Fetcher, in *addons.HelmSource, c *fetch.Credentials) (Package, error) {
	if fetcher == nil {
		return Package{}, fmt.Errorf("fetch chart %s: %w", in.Chart, ErrNoNetwork)
	}
	found, err := fetcher.ResolveOrRecall(ctx, charts.Source{Repo: in.Repo, Chart: in.Chart, Version: in.Version, Pin: in.Digest}, c)
	if err != nil {
		return Package{}, err
	}
	archive, err := fetcher.Fetch(ctx, found, c)
	if err != nil {
		return Package{}, err
	}
	data, err := io.ReadAll(archive.Reader())
	if err = errors.Join(err, archive.Close()); err != nil {
		return Package{}, fmt.Errorf("read the archive of version %s from the cache: %w", found.Version, err)
	}

	// Both options load the chart in this process.
	if in.Digest != "" || in.VersionMetadata != "" {
		err = render.TryChart(ctx, in.Chart, data)
	}

	if err == nil && in.Digest != "" {
		err = checkVersion(data, found.Version)
	}
	return Package{
		Archive: data, content: found.Digest, revision: path.Base(found.Chart) + "-" + found.Version, version: found.Version, digest: found.Digest,
	}, err
}

// checkVersion rejects an archive whose chart version is not `want`. This catches a spec whose version was changed
// without updating its pinned digest: the cache is keyed by digest, and would return the old chart.
func checkVersion(archive []byte, want string) error {
	got, err := render.ArchiveVersion(archive)
	if err == nil && strings.TrimPrefix(got, "v") != strings.TrimPrefix(want, "v") {
		return fetch.Permanent("source.helm.digest pins version %s, not %s; update or remove the digest", got, want)
	}
	return err
}

func pack(ctx context.Context, fetcher *charts.Fetcher, in *inputs, files folder.ChartFiles) (Package, error) {
	if err := render.TryDependencies(ctx, files); err != nil {
		return Package{}, err
	}

	missing, err := files.Missing()
	if err != nil {
		return Package{}, err
	}
	for _, d := range missing {
		if !strings.Contains(d.Repository, "://") {
			// Skip a dependency that has no repository URL to download from, for example one that uses an alias
			// from `helm repo add`. Rendering the chart then reports the missing dependency.
			continue
		}

		sub, err := in.fetchDependency(ctx, fetcher, &addons.HelmSource{Repo: d.Repository, Chart: d.Name, Version: d.Version})
		if err != nil {
			return Package{}, fmt.Errorf("dependency %s: %w", d.Name, adviseVendoring(err))
		}
		files["charts/"+sub.revision+".tgz"] = sub.Archive
	}
	archive, err := files.Archive()
	return Package{Archive: archive, content: files.Digest()}, err
}

// fetchDependency downloads a chart's dependency or an entry of helmCharts.
func (in *inputs) fetchDependency(ctx context.Context, fetcher *charts.Fetcher, from *addons.HelmSource) (Package, error) {
	in.unpinned = in.unpinned || isRange(from.Version)

	return in.logins.fetch(ctx, fetcher, from)
}

// adviseVendoring rewords a digest mismatch for a dependency or a helmCharts entry, which has no field for a digest.
func adviseVendoring(err error) error {
	mismatch, ok := errors.AsType[*charts.DigestError](err)
	if !ok {
		return err
	}

	return fetch.Permanent("the download has digest %s, but the repository lists %s; if you trust the chart, vendor it: commit it to the folder's charts directory",
		mismatch.Got, mismatch.Want)
}

// rendering holds the state for rendering one add-on's chart.
type rendering struct {
	*Sources
	addon *addons.Addon
	*pipelineOutput
	in  *inputs
	req render.Request
	// inputDigest is a digest of the Helm release's inputs: the chart, values, release name, namespace and
	// spec.helmVersion.
	inputDigest string
	// additionsHash is a hash of what the add-on adds to the chart's output: the objects of its manifest folder,
	// spec.images and spec.namespaceMetadata. It is "" if the add-on has none of these.
	additionsHash string
	// stored holds the last known copies of the release's Secrets and ConfigMaps. If one is missing from the
	// cluster, Helm's lookup function returns the copy instead. See upgradeStored.
	stored []manifest.Object
}

func (s *Sources) chartRelease(ctx context.Context, a *addons.Addon, in *inputs, p *pipelineOutput, known []storage.Render) (Rendered, error) {
	unavailable, err := s.unavailableAPIs(ctx, in)
	if err != nil {
		return Rendered{}, err
	}
	r, err := s.newRendering(a, in, p)
	if err != nil {
		return Rendered{}, err
	}

	in.ignoresArgoHooks = slices.ContainsFunc(known, r.ignoredArgoHooks)
	out, err := r.reuse(ctx, known)

	// A stored render retains its warnings, because they are part of its digest.
	if err == nil && out.Known < 0 {
		out.Warnings, out.PatchUses = r.patchedWithTests(ctx, out.Render)
		out.ValueKeys = r.valueKeys(known)
		out.InstallOnly, err = r.installOnly(ctx, out.Render, known)
	}

	if err == nil && out.PatchUses == nil && len(r.spec.Patches) > 0 {
		out.PatchUses = r.recoverPatchUses(ctx, out.Render)
	}

	if len(unavailable) == 0 || r.dependsOn(unavailable) {
		out.Partial = in.partial
	}
	return out, err
}

func (s *Sources) newRendering(a *addons.Addon, in *inputs, p *pipelineOutput) (*rendering, error) {
	req := in.renderRequest(&a.Spec, a.Release(), p.values)
	req.OwnAPIs = a.Spec.CRDs != addons.CRDsSkip
	req.Hash = s.Hash
	input, err := req.Digest(p.chart.content)
	r := &rendering{Sources: s, addon: a, pipelineOutput: p, in: in, req: req, inputDigest: input.Content}
	if err == nil && (len(p.folder.Objects)+len(p.spec.Images) > 0 || p.spec.NamespaceMetadata != nil) {
		var id []byte
		id, err = json.Marshal([]any{p.folder.Objects, p.spec.Images, p.spec.NamespaceMetadata})
		r.additionsHash = s.Hash(id)
	}
	return r, err
}

// execute runs the chart's templates. It returns two forms of the output: the finished render, to which the spec's
// options (such as patches) are applied, and the chart's raw output without them.
func (r *rendering) execute(ctx context.Context, release storage.Release, view *view) (storage.Render, manifest.Set, error) {
	r.last = &execution{release, view}
	req := r.req
	req.Revision, req.Upgrade = release.Revision, release.Upgrade
	req.Lookup, req.APIVersions = r.watch(view.lookup), visibleAPIs(req.APIVersions, view.base.Own.APIs)
	output, answers, _, err := r.Renderer.Chart(ctx, r.chart.Archive, req)
	if err != nil {
		return storage.Render{}, output, err
	}
	output = r.place(r.addon, output)

	out := storage.Render{Revision: r.chart.revision, Version: r.chart.version, Digest: r.chart.digest, Release: release}
	if err := r.finish(ctx, &out, output); err != nil {
		return out, output, err
	}
	out.Own.APIs = definedAPIs(out.Set, req.APIVersions)
	if out.Input, err = r.digest(out.Own); err != nil {
		return out, output, err
	}
	err = view.record(ctx, &out, answers)
	return out, output, err
}

// digest hashes the release's inputs, the Kubernetes version and the APIs that the cluster serves. An API that the
// release itself defines, for example with a CRD, counts as served only if own.APIs says so. That map was recorded
// at the release's first render, so installing the CRD does not change the digest.
func (r *rendering) digest(own storage.Own) (render.Digest, error) {
	req := r.req
	req.APIVersions = visibleAPIs(req.APIVersions, own.APIs)
	return req.Digest(r.chart.content)
}
