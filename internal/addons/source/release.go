package source

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"helm.sh/helm/v3/pkg/release"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/plan"
	"example.com/fairlead/internal/addons/render"
	"example.com/fairlead/internal/addons/storage"
)

// helmRecord describes a running release that Helm installed. It is zero if there is none.
type helmRecord struct {
	revision int
	set      manifest.Set
	// sameInputs is true if Helm deployed the chart version and values that the add-on specifies.
	sameInputs bool
}

func (r *rendering) release(revision int, upgrade bool) storage.Release {
	return storage.Release{Name: r.req.Release, Namespace: r.req.Namespace, Revision: revision, Upgrade: upgrade}
}

// firstRender renders a release that has no stored render yet, using nextRelease.
//
// A Helm release may define APIs of its own, for example with CRDs. The first render records which of these APIs
// the cluster already serves (out.Own.APIs). All later renders reuse that record, so it must not come from a stale
// discovery cache. If the release defines any API, firstRender therefore refreshes the cache after rendering, and
// renders again if the cache was wrong about those APIs.
func (r *rendering) firstRender(ctx context.Context, known []storage.Render, record helmRecord) (storage.Render, error) {
	out, err := r.nextRelease(ctx, known, record)
	if err != nil || len(out.Own.APIs) == 0 {
		return out, err
	}

	r.Cluster.Refresh()
	now, _, err := r.Cluster.Capabilities(ctx)
	if err != nil || maps.Equal(definedAPIs(out.Set, now.APIVersions), definedAPIs(out.Set, r.req.APIVersions)) {
		return out, err
	}
	r.req.Capabilities = now
	return r.nextRelease(ctx, known, record)
}

// nextRelease renders a chart and values for which there is no stored render. It decides between adopting a
// Helm release, installing and upgrading.
func (r *rendering) nextRelease(ctx context.Context, known []storage.Render, record helmRecord) (storage.Render, error) {
	status := &r.addon.Status
	pinned, fixes := r.installToFix(known)

	switch {
	case record.sameInputs: // adoption reproduces Helm's last revision, including its random values
		base := storage.Render{Release: r.release(record.revision, record.revision > 1), Set: record.set}
		base.Release.Adopts = record.revision
		if !base.Release.Upgrade {
			base.Own.APIs = definedAPIs(record.set, nil)
		}

		return r.adopt(ctx, base)
	case record.revision > 0:
		next := r.release(record.revision+1, true)
		next.Adopts = record.revision
		return r.upgrade(ctx, next, nil, record.set)
	case fixes:
		return r.fixInstall(ctx, pinned)
	case !status.Adopted || slices.ContainsFunc(known, r.appliedUnderOtherName):
		return r.install(ctx)
	case status.AppliedHash == r.contentHash():
		// This content is already applied, but its stored render was lost. Render the current revision as an
		// upgrade, because an install would reset passwords.
		return r.upgradeStored(ctx, r.release(max(int(status.ReleaseRevision), 1), true), known)
	}
	return r.upgradeStored(ctx, r.release(max(int(status.ReleaseRevision), 1)+1, true), known)
}

// adopt renders the revision that Helm deployed, and records how its random values were made.
func (r *rendering) adopt(ctx context.Context, base storage.Render) (storage.Render, error) {
	out, err := r.rerender(ctx, base)
	if err == nil {
		t := retainer{rendering: r, release: out.Release, view: r.newView(out)}
		_, _, err = t.survey(ctx, &out)
	}

	return out, err
}

// appliedUnderOtherName reports whether k was applied under another release name or namespace.
func (r *rendering) appliedUnderOtherName(k storage.Render) bool {
	return k.Content == r.addon.Status.AppliedHash && k.Release.Revision > 0 &&
		(k.Release.Name != r.req.Release || k.Release.Namespace != r.req.Namespace)
}

// install renders revision 1. The release's Secrets may already exist, for example if the Addon was recreated or
// Helm's release record was deleted. In that case install renders an upgrade instead, so that the chart preserves
// them. Secrets that an uninstall has retained do not make an upgrade, but supply the generated values.
func (r *rendering) install(ctx context.Context) (storage.Render, error) {
	t := retainer{rendering: r, release: r.release(1, false)}
	out, _, err := t.run(ctx)

	// Status.Sync is set while a sync is unfinished, as after a failed install. That install may have created the
	// Secrets itself, so skip the check for them and retry it as an install.
	if err != nil || r.addon.Status.Sync != nil {
		return out, err
	}
	secrets := slices.DeleteFunc(slices.Clone(out.Set.Objects), func(o manifest.Object) bool { return !isSecret(o) })
	if running, err := r.running(ctx, secrets); !running || err != nil {
		return out, err
	}

	return r.upgrade(ctx, r.release(2, true), nil, manifest.Set{})
}

// upgrade renders the next revision of a running release, and retains the generated values in its Secrets. previous has the
// objects that were last applied, and known the stored renders.
func (r *rendering) upgrade(ctx context.Context, next storage.Release, known []storage.Render, previous manifest.Set) (storage.Render, error) {
	t := retainer{rendering: r, release: next, earlier: known, previous: previous}
	out, _, err := t.run(ctx)

	return out, err
}

// helmRecord reads the Helm release that the add-on's first sync would adopt.
func (r *rendering) helmRecord(ctx context.Context) (helmRecord, error) {
	if r.addon.Status.Adopted {
		return helmRecord{}, nil
	}

	last, err := r.Cluster.HelmRelease(ctx, r.req.Namespace, r.req.Release)
	if last == nil || err != nil {
		return helmRecord{}, err
	}
	set, err := HelmObjects(last, r.Cluster.Scope())
	if err != nil {
		return helmRecord{}, err
	}
	set = manifest.SecretData(set)
	if running, err := r.running(ctx, set.Objects); !running || err != nil {
		return helmRecord{}, err // Helm's record remains, but its objects are gone
	}
	return helmRecord{revision: last.Version, set: set, sameInputs: r.deployedBy(last)}, nil
}

// deployedBy reports whether the given Helm release has the chart version and values that the add-on specifies.
func (r *rendering) deployedBy(last *release.Release) bool {
	version, err := render.ArchiveVersion(r.chart.Archive)
	if err != nil || last.Chart == nil || last.Chart.Metadata == nil || last.Chart.Metadata.Version != version {
		return false
	}
	// Marshal cannot fail, because both sets of values were decoded from JSON.
	theirs, _ := json.Marshal(render.Merge(nil, last.Config))
	ours, _ := json.Marshal(r.req.Values)
	return bytes.Equal(theirs, ours)
}

// running reports whether any of the objects exists in the cluster as part of this release. Objects that survive
// an uninstall do not count.
func (r *rendering) running(ctx context.Context, objects []manifest.Object) (bool, error) {
	view := r.newView(storage.Render{})
	for _, o := range objects {
		if plan.NeverDeleted(o.ID().GroupKind) || manifest.RetainedBy(o, true) != "" {
			continue
		}
		live, err := view.lookup(ctx, render.Question{APIVersion: o.GetAPIVersion(), Kind: o.GetKind(), Namespace: o.GetNamespace(), Name: o.GetName()})
		if err != nil {
			return false, fmt.Errorf("read %s: %w", o.ID(), err)
		}

		if (&unstructured.Unstructured{Object: live}).GetAnnotations()[manifest.HelmReleaseName] == r.req.Release && !isRetained(live) {
			return true, nil
		}
	}
	return false, nil
}
