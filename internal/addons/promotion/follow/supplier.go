package follow

import (
	"cmp"
	"context"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/sets"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/account"
	"example.com/fairlead/internal/addons/attribution"
	"example.com/fairlead/internal/addons/promotion"
	"example.com/fairlead/internal/addons/render"
)

// ConfigMaps returns the ConfigMaps that a spec reads values or variables from. system is the default namespace.
func ConfigMaps(spec *addons.AddonSpec, system string) (all []client.ObjectKey) {
	add := func(namespace, name string) {
		if key := (client.ObjectKey{Namespace: cmp.Or(namespace, system), Name: name}); !slices.Contains(all, key) {
			all = append(all, key)
		}
	}

	for _, from := range spec.ValuesFrom {
		if ref := from.ConfigMapRef; ref != nil {
			add(ref.Namespace, ref.Name)
		}
	}

	for _, from := range cmp.Or(spec.Substitute, &addons.Substitute{}).From {
		if ref := from.ConfigMapRef; ref != nil {
			add(ref.Namespace, ref.Name)
		}
	}

	return all
}

// suppliers returns the add-ons from git that deploy the ConfigMaps of a change.
func (r Reader) suppliers(ctx context.Context, a *addons.Addon, c promotion.Change, plan Plan) (all []promotion.Supplier, _ error) {
	running := a.Status.CurrentRelease()
	if running == nil {
		return nil, nil
	}

	for _, key := range c.ConfigMaps {
		name, err := r.ownerOf(account.With(ctx, a), key)
		if err != nil {
			return nil, err
		}

		if name == "" || name == a.Name {
			continue
		}

		supplier, sync, err := r.readFromGit(ctx, name)
		if err != nil {
			return nil, err
		}

		if sync == nil {
			continue
		}

		s := r.supplier(supplier, sync, c)
		s.Unchanged = !changedSince(supplier, running.At)
		s.Applied = appliedSince(supplier, s.Change, unaffectedUntil(a, supplier, c))
		s.Unused = r.usageOf(a, supplier, c, plan).unusedInputs(ctx, s.Applied)

		// One commit may give a supplier in another cluster a value, and none here.
		if !s.Unchanged || sync.Spec.Cluster != "" {
			all = append(all, s)
		}
	}

	return all, nil
}

// ownerOf returns the name of the add-on that deploys a ConfigMap, or "". As for a render, Fairlead's own permissions
// reach only its own namespace.
func (r Reader) ownerOf(ctx context.Context, key client.ObjectKey) (name string, err error) {
	object := &unstructured.Unstructured{}
	object.SetGroupVersionKind(corev1.SchemeGroupVersion.WithKind("ConfigMap"))

	if key.Namespace == r.Sources.Namespace || r.Sources.Cluster == nil {
		err = client.IgnoreNotFound(r.Sources.Client.Get(ctx, key, object))
	} else {
		object.Object, err = r.Sources.Cluster.Lookup(ctx, render.Question{APIVersion: "v1", Kind: object.GetKind(), Namespace: key.Namespace, Name: key.Name})
	}

	return object.GetLabels()[addons.LabelAddon], err
}

// readFromGit returns an Addon and its GitSync, or nil if either is missing.
func (r Reader) readFromGit(ctx context.Context, name string) (*addons.Addon, *addons.GitSync, error) {
	var (
		a    addons.Addon
		sync addons.GitSync
	)

	err := r.Sources.Client.Get(ctx, client.ObjectKey{Name: name}, &a)
	if err == nil && a.Labels[addons.LabelGitSync] != "" {
		err = r.Sources.Client.Get(ctx, client.ObjectKey{Name: a.Labels[addons.LabelGitSync]}, &sync)
	}

	if apierrors.IsNotFound(err) || err == nil && sync.Name == "" {
		return nil, nil, nil
	}

	return &a, &sync, err
}

// changedSince reports whether an add-on may have written its objects after the given time.
func changedSince(a *addons.Addon, since *metav1.Time) bool {
	own := a.Status.CurrentRelease()
	return own == nil || a.Status.Sync != nil || !own.At.Before(since)
}

// unaffectedUntil returns the time up to which a supplier's releases are part of an add-on's running render, or have left
// that render as it was. The pending change does not come from them.
func unaffectedUntil(a, supplier *addons.Addon, c promotion.Change) *metav1.Time {
	running := a.Status.CurrentRelease()

	// The render is long before the release if that is a rollback.
	rendered, renderChanged := periodOf(promotion.Versions(a.Status.Rendered), running.Hash, c.Now)
	if rendered.IsZero() {
		return cmp.Or(running.At, &metav1.Time{})
	}

	// An add-on renders again soon after its ConfigMap has changed.
	_, edited := periodOf(c.Seen, running.Hash, c.Now)
	byEdit := !c.Running.Equal(sets.KeySet(c.Inputs)) && !edited.After(renderChanged)

	quiet := renderChanged.Add(-promotion.SettleTime)
	if byEdit {
		quiet = edited.Add(-promotion.SettleTime)
	}

	// A render without a recent cause was late, as after a suspension, so any of the releases may have changed it.
	bySupplier := changedSince(supplier, &metav1.Time{Time: quiet})
	if quiet.Before(rendered) || !byEdit && !bySupplier {
		return &metav1.Time{Time: rendered}
	}

	return &metav1.Time{Time: quiet}
}

// periodOf returns when the last version with a release's hash came, and when the next one did, or else now. Both are zero
// if there is no such version.
func periodOf(versions []promotion.Version, hash string, now time.Time) (from, to time.Time) {
	to = now

	for _, v := range slices.Backward(versions) {
		if v.Hash == hash {
			return v.At.Time, to
		}

		to = v.At.Time
	}

	return time.Time{}, time.Time{}
}

// appliedSince returns the change that an add-on has applied since the given time. newest describes its definition.
func appliedSince(a *addons.Addon, newest promotion.Change, since *metav1.Time) promotion.Change {
	c := newest
	c.File, _ = a.DefinedIn()
	c.Inputs = promotion.Inputs{}

	var earlier string

	for _, release := range a.Status.Releases {
		if release.Outcome == addons.OutcomeSucceeded && !since.Before(release.At) {
			earlier = release.Hash
		}
	}

	if earlier != "" {
		c.RunningCommit, c.RunningSourceCommit = runningCommits(a, earlier)
	}

	// A change that waits has not reached the ConfigMap, but one whose sync has begun may have.
	var applied promotion.Content

	for _, v := range c.Seen {
		if earlier != "" && v.Hash == earlier || earlier == "" && v.Attempted && !since.Before(&v.At) {
			c.Running = v.Content
		}

		if v.Attempted && (a.Status.Sync != nil || v.Hash == a.Status.AppliedHash) {
			applied = v.Content
		}
	}

	for digest := range applied {
		c.Inputs[digest] = ""
	}

	if running := a.Status.CurrentRelease(); running != nil && a.Status.Sync == nil {
		c.FirstCommit = cmp.Or(running.Provenance.FirstCommit, c.FirstCommit)
		c.SourceCommit = cmp.Or(running.Provenance.SourceCommit, c.SourceCommit)
	}

	return c
}

func (r Reader) supplier(a *addons.Addon, sync *addons.GitSync, reader promotion.Change) promotion.Supplier {
	c := promotion.Change{Addon: a.Name, Branch: sync.Status.Branch, Seen: promotion.Versions(a.Status.Content), Now: reader.Now}
	_, c.FirstCommit = a.DefinedIn()
	c.LastCommit = promotion.LastCommit(sync, a)
	c.ChangedBy = attribution.Of(a).ID
	c.Pinned = a.SourcePinned()

	if n := len(c.Seen); n > 0 {
		c.Newer = []promotion.Content{c.Seen[n-1].Content}
		c.SourceCommit = a.Status.Content.SourceCommit
	}

	return promotion.Supplier{Change: c, Git: Git(r.Sources, a, sync, c)}
}
