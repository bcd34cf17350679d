package follow

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/promotion"
)

// usage shows which of a supplier's releases an add-on has used.
type usage struct {
	Reader

	addon, supplier *addons.Addon
	// sources is the add-on's content history, and renders has the times at which its render changed, oldest first.
	sources []promotion.Version
	renders []time.Time
}

func (r Reader) usageOf(a, supplier *addons.Addon, c promotion.Change, plan Plan) usage {
	u := usage{Reader: r, addon: a, supplier: supplier, sources: c.Seen}
	for _, v := range promotion.Versions(a.Status.Rendered) {
		u.renders = append(u.renders, v.At.Time)
	}

	// A plan is judged before the status has its render.
	if a.Status.Rendered == nil || a.Status.Rendered.Render != plan.Render {
		u.renders = append(u.renders, c.Now)
	}

	return u
}

// unusedInputs names the supplier's inputs that have changed only in releases which left the add-on's render as it was.
// applied is the supplier's change.
func (u usage) unusedInputs(ctx context.Context, applied promotion.Change) promotion.Names {
	versions := slices.DeleteFunc(slices.Clone(applied.Seen), func(v promotion.Version) bool { return !v.Attempted })

	var used, unused promotion.Names

	for i := len(versions) - 1; i > 0 && !versions[i].Content.Equal(applied.Running); i-- {
		names := promotion.Differing(versions[i-1].Content, versions[i].Content)

		if u.causedNoRender(versions[i]) || u.readsSameData(ctx, versions[i-1], versions[i]) {
			unused = unused.Union(names)
		} else {
			used = used.Union(names)
		}
	}

	return unused.Difference(used)
}

// causedNoRender reports whether the add-on's render remained the same when the supplier applied a version.
func (u usage) causedNoRender(v promotion.Version) bool {
	release, found := u.releaseOf(v)
	if !found {
		return false
	}

	// If git is slow, the supplier records a version only after it has written the ConfigMap.
	earliest := v.At.Add(-promotion.SettleTime)

	next := slices.IndexFunc(u.renders, func(at time.Time) bool { return !at.Before(earliest) })
	if next < 0 {
		return true
	}

	// A render without an edit as its cause was late, as after a suspension, so the version may have changed it.
	rendered := u.renders[next]
	byEdit := slices.ContainsFunc(u.sources, func(edit promotion.Version) bool { return rendered.Sub(edit.At.Time).Abs() < promotion.SettleTime })

	return next > 0 && byEdit && rendered.Sub(release.At.Time) > promotion.SettleTime
}

// readsSameData reports whether two versions of the supplier agree in each ConfigMap key that the add-on reads.
func (u usage) readsSameData(ctx context.Context, before, after promotion.Version) bool {
	old := u.dataOf(ctx, before)
	if len(old) == 0 {
		return false
	}

	return maps.EqualFunc(old, u.dataOf(ctx, after), maps.Equal)
}

// dataOf returns the keys that the add-on reads from each ConfigMap of a version. It is empty if that render is unavailable.
func (u usage) dataOf(ctx context.Context, v promotion.Version) map[client.ObjectKey]map[string]string {
	release, _ := u.releaseOf(v)
	render, _ := u.stored(ctx, u.supplier, release.Render) // without the render, the version counts as used

	read := ConfigMaps(&u.addon.Spec, u.Sources.Namespace)
	all := map[client.ObjectKey]map[string]string{}

	for _, o := range render.Set.Objects {
		configMap := client.ObjectKey{Namespace: cmp.Or(o.GetNamespace(), u.supplier.Spec.Namespace), Name: o.GetName()}
		if o.GetKind() != "ConfigMap" || !slices.Contains(read, configMap) {
			continue
		}

		data, _, err := unstructured.NestedStringMap(o.Object, "data")
		if err != nil || o.Object["binaryData"] != nil {
			return nil
		}

		maps.DeleteFunc(data, func(key, _ string) bool { return !u.reads(configMap.Name, key) })
		all[configMap] = data
	}

	return all
}

// reads reports whether the add-on may read a key of a ConfigMap with the given name. Any key may be a variable.
func (u usage) reads(name, key string) bool {
	spec := &u.addon.Spec

	asValues := slices.ContainsFunc(spec.ValuesFrom, func(from addons.ValuesSource) bool {
		return from.ConfigMapRef != nil && from.ConfigMapRef.Name == name && cmp.Or(from.ConfigMapRef.Key, "values.yaml") == key
	})

	return asValues || slices.ContainsFunc(cmp.Or(spec.Substitute, &addons.Substitute{}).From, func(from addons.VariablesSource) bool {
		return from.ConfigMapRef != nil && from.ConfigMapRef.Name == name
	})
}

// releaseOf returns the supplier's last successful release of a version.
func (u usage) releaseOf(v promotion.Version) (release addons.ReleaseRecord, found bool) {
	for _, release := range slices.Backward(u.supplier.Status.Releases) {
		if release.Hash == v.Hash && release.Outcome == addons.OutcomeSucceeded && release.At != nil {
			return release, true
		}
	}

	return addons.ReleaseRecord{}, false
}
