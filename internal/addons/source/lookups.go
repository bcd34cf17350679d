package source

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/render"
	"example.com/fairlead/internal/addons/storage"
)

// view answers a chart's calls to Helm's lookup function during one render.
//
// `base` is an earlier render of the Helm release, or the zero value if there is none. For the add-on's own
// objects, view returns the lookup results recorded in `base`. Otherwise applying a render could change the next
// render. All other objects are read from the cluster.
type view struct {
	*rendering
	base    storage.Render
	own     map[manifest.ID]bool
	results map[render.Question]map[string]any
	// assumed, if set, lists objects to treat as if they had already been applied. A lookup returns each of them
	// merged over the live object.
	assumed []manifest.Object
}

func (r *rendering) newView(base storage.Render) *view {
	return &view{rendering: r, base: base, own: idsOf(base.Set), results: map[render.Question]map[string]any{}}
}

func idsOf(set manifest.Set) map[manifest.ID]bool {
	ids := map[manifest.ID]bool{}
	for _, o := range objectsAndHooks(set) {
		ids[o.ID()] = true
	}
	return ids
}

func (v *view) lookup(ctx context.Context, q render.Question) (map[string]any, error) {
	if result, ok := v.results[q]; ok {
		return result, nil
	}

	live, err := v.Cluster.Lookup(ctx, q)
	if err != nil {
		return nil, err
	}
	own, others := v.partition(q, live)

	i := slices.IndexFunc(v.base.Own.Lookups, func(l storage.OwnLookup) bool { return l.Question == q })
	switch {
	case v.assumed != nil:
		own = v.assume(q, own)
	case i >= 0:
		own = v.base.Own.Lookups[i].Objects
	case v.base.Release.Revision > 0 && !v.base.Release.Upgrade:
		own = nil // v.base was rendered for an install, when the add-on's objects did not exist yet
	default:
		own = v.addStored(q, own)
	}
	v.results[q] = resultOf(q, live, slices.Concat(own, others))
	return v.results[q], nil
}

// assume overlays the objects in v.assumed that match the lookup q on the live objects. Each is merged into its
// live counterpart, or appended if it has none.
func (v *view) assume(q render.Question, live []*unstructured.Unstructured) []*unstructured.Unstructured {
	for _, o := range v.assumed {
		if !selects(q, o.ID()) {
			continue
		}
		if i := slices.IndexFunc(live, func(l *unstructured.Unstructured) bool { return manifest.IDOf(l) == o.ID() }); i >= 0 {
			live[i] = &unstructured.Unstructured{Object: render.Merge(live[i].Object, o.Object)}
		} else {
			live = append(live, o.Unstructured)
		}
	}
	return live
}

func selects(q render.Question, id manifest.ID) bool {
	return schema.FromAPIVersionAndKind(q.APIVersion, q.Kind).GroupKind() == id.GroupKind &&
		(q.Name == "" || q.Name == id.Name) && (q.Namespace == "" || id.Namespace == "" || q.Namespace == id.Namespace)
}

// record stores the results of the templates' lookups in out: the add-on's own objects in full, and all others
// as a digest.
func (v *view) record(ctx context.Context, out *storage.Render, answers []render.Answer) error {
	v.own = idsOf(out.Set)
	for _, a := range answers {
		q := a.Question
		answer, err := v.answer(ctx, q, v.results[q])
		if err != nil {
			return err
		}
		own, _ := v.partition(q, v.results[q])
		out.Answers = append(out.Answers, answer)
		out.Own.Lookups = append(out.Own.Lookups, storage.OwnLookup{Question: q, Objects: own})
	}
	return nil
}

// unchanged repeats the lookups of the earlier render v.base, and reports whether their results are still the
// same. It ignores the add-on's own objects.
func (v *view) unchanged(ctx context.Context) (bool, error) {
	for _, before := range v.base.Answers {
		live, err := v.Cluster.Lookup(ctx, before.Question)
		if err != nil {
			return false, fmt.Errorf("look up %s %s/%s: %w", before.Kind, before.Namespace, before.Name, err)
		}
		if now, err := v.answer(ctx, before.Question, live); err != nil || now != before {
			return false, err
		}
	}
	return true, nil
}

// answer returns the digest of a lookup result without the add-on's own objects.
func (v *view) answer(ctx context.Context, q render.Question, result map[string]any) (render.Answer, error) {
	_, others := v.partition(q, result)
	req := v.req
	req.Lookup = func(context.Context, render.Question) (map[string]any, error) { return resultOf(q, nil, others), nil }
	return req.Ask(ctx, q)
}

// partition splits a lookup result into the add-on's objects and the rest.
func (v *view) partition(q render.Question, result map[string]any) (own, others []*unstructured.Unstructured) {
	items, _ := result["items"].([]any)
	if q.Name != "" && result != nil {
		items = []any{result}
	}
	for _, item := range items {
		fields, _ := item.(map[string]any)
		o := &unstructured.Unstructured{Object: fields}
		labelled := o.GetLabels()[addons.LabelAddon] == v.addon.Name
		if labelled && v.addon.Status.ReleaseRevision == 0 && o.GetAnnotations()[manifest.HelmReleaseName] == "" {
			// The add-on has no release revision, so Fairlead 0.1.0 may have applied this object. That version did
			// not set Helm's ownership annotations. Add them, or a chart that checks for them would stop rendering
			// the object.
			o = manifest.Object{Unstructured: o}.WithHelmMarks(v.req.Release, v.req.Namespace).Unstructured
		}
		if labelled || v.own[manifest.IDOf(o)] {
			own = append(own, o)
		} else {
			others = append(others, o)
		}
	}
	return own, others
}

// resultOf builds the result of the lookup q from the given objects. If q has a name, the result is a single
// object. Otherwise it is a copy of `list` with the objects as its items.
func resultOf(q render.Question, list map[string]any, objects []*unstructured.Unstructured) map[string]any {
	switch {
	case len(objects) == 0 && (q.Name != "" || list == nil):
		return nil
	case q.Name != "":
		return objects[0].Object
	}
	slices.SortFunc(objects, func(a, b *unstructured.Unstructured) int { // the API server's order
		return cmp.Compare(a.GetNamespace()+"/"+a.GetName(), b.GetNamespace()+"/"+b.GetName())
	})
	items := make([]any, len(objects))
	for i, o := range objects {
		items[i] = o.Object
	}
	return render.Merge(list, map[string]any{"items": items})
}
