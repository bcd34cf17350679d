package follow

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/sets"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/promotion"
	"example.com/fairlead/internal/addons/source"
)

// This file turns the renders of a Model into digests.

// modelNamespace is the namespace that Fairlead runs in.
const modelNamespace = "fairlead-system"

// Draft is an add-on as one cluster gets it from one commit, rendered without that cluster.
type Draft struct {
	Version

	Spec *addons.AddonSpec
	// Set has no random values. Unshown and Variables are as in source.Output.
	Set       manifest.Set
	Unshown   string
	Variables []string
	// ConfigMaps are those that it reads. Each has the label that names its add-on.
	ConfigMaps []manifest.Object
	// Unknown says why the cluster's render may be another, or is empty.
	Unknown string
}

// modeled is an add-on in a Model.
type modeled struct {
	Proposal

	name string
	// before and after are nil if the cluster lacks the add-on.
	before, after *modelRelease
	// sameSource is true if both have the same inputs from git.
	sameSource bool
	prediction *Prediction
}

// modelRelease is a Draft as its cluster would record it.
type modelRelease struct {
	Draft

	// commit is the first that has its inputs.
	commit string
	from   Source
	fields []promotion.Field
	keys   []addons.SuppliedKeys
	// content stands for storage.Render.Content.
	content string
}

func (m *Model) addon(ctx context.Context, name string) *modeled {
	if a := m.addons[name]; a != nil {
		return a
	}

	a := &modeled{Proposal: m.Read(ctx, name), name: name}
	a.before = m.release(ctx, name, a.Before, baseCommit)
	a.after = m.release(ctx, name, a.After, headCommit)

	a.sameSource = a.before != nil && a.after != nil && maps.Equal(a.before.own, a.after.own) && revisionOf(a.before.Spec) == revisionOf(a.after.Spec)
	if a.sameSource {
		a.after.commit = baseCommit
	}

	if m.addons == nil {
		m.addons = map[string]*modeled{}
	}

	m.addons[name] = a

	return a
}

// release returns nil if d is nil.
func (m *Model) release(ctx context.Context, name string, d *Draft, commit string) *modelRelease {
	if d == nil {
		return nil
	}

	r := &modelRelease{Draft: *d, commit: commit}
	r.own = d.inputs(ctx, nil)
	r.from, _ = Inputs(ctx, d.Spec, d.Chart, d.Source) // the caller of Predict notices that ctx has ended

	// Each cluster has a key of its own.
	r.fields = fieldsOf(d.Set, r.from.Credentials, func(value []byte) string { return m.Cluster + string(value) })

	reader := Reader{Sources: &source.Sources{Client: draftReader{release: r}, Namespace: modelNamespace}}
	a := &addons.Addon{Spec: *d.Spec}
	a.Name = name
	r.keys, _, _ = reader.readKeys(ctx, a, d.Variables) // draftReader never fails

	// As in a cluster, a new chart or new values make a release even if the objects are the same.
	content := sha256.New()
	_, _ = fmt.Fprintln(content, d.Unshown, r.chart(), d.Spec.ReleaseName, d.Spec.HelmVersion, d.Spec.CreateNamespace, d.Spec.CRDs)

	for _, o := range d.Set.Objects {
		_, _ = fmt.Fprintf(content, "%#v", o.Object)
	}

	for _, hook := range d.Set.Hooks {
		_, _ = fmt.Fprintf(content, "%#v", hook.Unstructured.Object)
	}

	// Any input may affect an unknown render.
	if d.Unknown != "" {
		_, _ = fmt.Fprintln(content, r.own, d.Unknown)
	}

	r.content = fmt.Sprintf("%x", content.Sum(nil))

	return r
}

// hash returns "" if r is nil.
func (r *modelRelease) hash() string { return cmp.Or(r, &modelRelease{}).content }

// chart identifies the version and the files of the chart.
func (r *modelRelease) chart() string {
	inputs := maps.Clone(r.own)
	maps.DeleteFunc(inputs, func(_ promotion.Digest, name string) bool {
		return !promotion.IsChartInput(name) && name != promotion.ChartDigestInput
	})

	return promotion.Encode(sets.KeySet(inputs))
}

// unknown says why one of the add-on's renders may be another in the cluster, or returns "". A removal needs no render.
func (a *modeled) unknown() string {
	if a.After == nil {
		return ""
	}

	return cmp.Or(a.After.Unknown, cmp.Or(a.Before, &Draft{}).Unknown)
}

func (a *modeled) startsPruning() bool {
	return a.Before != nil && a.After != nil && !a.Before.Spec.Prune && a.After.Spec.Prune && a.Before.Template != nil
}

// changedSuppliers names the add-ons that change the ConfigMap keys which this one reads.
func (a *modeled) changedSuppliers() (names []string) {
	running := cmp.Or(a.before, &modelRelease{}).keys

	for _, keys := range cmp.Or(a.after, &modelRelease{}).keys {
		isSame := func(old addons.SuppliedKeys) bool {
			return old.Supplier == keys.Supplier && old.Digests == keys.Digests
		}
		if !slices.ContainsFunc(running, isSame) {
			names = append(names, keys.Supplier)
		}
	}

	return names
}

// draftReader serves Reader.readKeys the ConfigMaps of a release, and their suppliers.
type draftReader struct {
	client.Reader

	release *modelRelease
}

// Get implements client.Reader. It leaves a missing object empty.
func (d draftReader) Get(_ context.Context, key client.ObjectKey, object client.Object, _ ...client.GetOption) error {
	switch object := object.(type) {
	case *addons.Addon:
		object.Status.Soaks = []addons.SoakRecord{{FirstCommit: d.release.commit}}
	case *unstructured.Unstructured:
		// As in an offline render, a reference without a namespace matches any.
		isIt := func(o manifest.Object) bool {
			return o.GetName() == key.Name && (key.Namespace == modelNamespace || key.Namespace == o.GetNamespace())
		}

		if i := slices.IndexFunc(d.release.ConfigMaps, isIt); i >= 0 {
			object.Object = d.release.ConfigMaps[i].Object
		}
	}

	return nil
}
