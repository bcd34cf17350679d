package source

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"example.com/fairlead/activities/addon/kept"
	"example.com/fairlead/activities/addon/manifest"
	"example.com/fairlead/activities/addon/render"
	addons "example.com/fairlead/api/addons/v1alpha1"
)

// chartTimeout bounds the wait for a chart that is not cached, so that healing stays prompt.
const chartTimeout = 5 * time.Second

var errOtherRelease = errors.New("the spec describes another release")

// Follow returns k updated with the live values that `helm upgrade` would not revert: those that the chart
// reads back with lookup, and those that it sets only on install. Values that the chart derives from them are
// updated too. It returns false if there are none.
//
// If the release cannot be rendered, Follow provisionally accepts the live data of the Secrets that the chart
// looks up: a reverted password is lost, whereas a wrong value is healed later.
func (s *Sources) Follow(ctx context.Context, a *addons.Addon, k kept.Render, changed []manifest.ID) (kept.Render, bool, error) {
	drift, err := s.drift(ctx, a, k, changed)
	if err != nil || len(drift) == 0 {
		return k, false, err
	}
	var out kept.Render
	applied := a.Status.AppliedHash == k.Content
	r, err := s.renderingOf(ctx, a, k)
	if err == nil {
		out, err = r.follow(ctx, k, drift, applied)
	}
	if err != nil { // if k is not applied yet, its differences from the cluster are pending changes, not drift
		out = provisional(k, slices.DeleteFunc(drift, func(f render.Field) bool { return !applied || !isLookedUpData(k, f) }))
	}
	if reflect.DeepEqual(out.Set, k.Set) || ctx.Err() != nil {
		return k, false, ctx.Err()
	}
	if k.Unpatched == nil && r != nil && r.unmodified(k) { // the output can no longer be recovered from Set
		output, _, _ := r.outputOf(k) // only decoding fails
		out.Unpatched, err = manifest.Encode(output)
		return out, err == nil, err
	}
	return out, true, nil
}

// drift reads the changed objects that a chart could treat differently in an upgrade.
func (s *Sources) drift(ctx context.Context, a *addons.Addon, k kept.Render, changed []manifest.ID) ([]render.Field, error) {
	applied := a.Status.AppliedHash == k.Content
	installed := applied && k.Release.Revision > 0 && !k.Release.Upgrade
	var out []render.Field
	for _, o := range k.Set.Objects {
		if o.CRD || !slices.Contains(changed, o.ID()) || !installed && !LookedUp(k, o.ID()) {
			continue
		}
		live, err := s.Cluster.Lookup(ctx, render.Question{APIVersion: o.GetAPIVersion(), Kind: o.GetKind(), Namespace: o.GetNamespace(), Name: o.GetName()})
		if err != nil {
			return nil, fmt.Errorf("read %s: %w", o.ID(), err)
		}
		if live != nil && (applied || !sawVersion(k, &unstructured.Unstructured{Object: live})) {
			out = append(out, render.Drifted(o, live)...)
		}
	}
	return out, nil
}

// LookedUp reports whether the templates of k looked up the object.
func LookedUp(k kept.Render, id manifest.ID) bool {
	return slices.ContainsFunc(k.Answers, func(a render.Answer) bool { return selects(a.Question, id) })
}

// sawVersion reports whether the templates of k saw live as it is now.
func sawVersion(k kept.Render, live *unstructured.Unstructured) bool {
	return slices.ContainsFunc(k.Own.Lookups, func(l kept.OwnLookup) bool {
		return slices.ContainsFunc(l.Objects, func(o *unstructured.Unstructured) bool {
			return o.GetUID() == live.GetUID() && o.GetResourceVersion() == live.GetResourceVersion()
		})
	})
}

func isLookedUpData(k kept.Render, f render.Field) bool {
	return f.Path.Object.Kind == "Secret" && len(f.Path.Fields) == 2 && f.Path.Fields[0] == "data" && f.Value != nil && LookedUp(k, f.Path.Object)
}

// provisional accepts live field values without checking them. It clears the input digest, so that the next
// render checks them.
func provisional(k kept.Render, fields []render.Field) kept.Render {
	k.Set, k.Followed, k.Input.Cluster = render.WithFields(k.Set, fields), merged(k.Followed, fields), ""
	return k
}

func merged(old, now []render.Field) []render.Field {
	return append(slices.DeleteFunc(slices.Clone(old), func(f render.Field) bool {
		return slices.ContainsFunc(now, func(g render.Field) bool { return f.Path.String() == g.Path.String() })
	}), now...)
}

// renderingOf prepares to render the chart and values of k again, from the cache if possible.
func (s *Sources) renderingOf(ctx context.Context, a *addons.Addon, k kept.Render) (*rendering, error) {
	in, err := s.read(ctx, a)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, chartTimeout)
	defer cancel()
	p, err := s.reproduce(ctx, a, in, k)
	if err != nil {
		return nil, err
	}
	r, err := s.newRendering(a, in, p)
	if err == nil && r.content() != k.Content {
		return nil, errOtherRelease
	}
	return r, err
}

// reapplyFollowed carries the live values that the release's previous render accepted over to k.
func (r *rendering) reapplyFollowed(ctx context.Context, k kept.Render, fields []render.Field) (_ kept.Render, err error) {
	if k.Followed = nil; len(fields) == 0 {
		return k, nil
	}
	if k.Unpatched == nil {
		output, _, _ := r.outputOf(k) // only decoding fails
		if k.Unpatched, err = manifest.Encode(output); err != nil {
			return k, err
		}
	}
	out, err := r.follow(ctx, k, fields, true)
	if err != nil {
		return provisional(k, fields), ctx.Err()
	}
	return out, nil
}

// follow updates k with the live fields that a `helm upgrade` would leave unchanged. If k is applied, it also
// accepts the fields that the upgrade would omit.
func (r *rendering) follow(ctx context.Context, k kept.Render, fields []render.Field, applied bool) (kept.Render, error) {
	// A removed field is not shown to the chart, which would generate a new value or fail.
	present := slices.DeleteFunc(slices.Clone(fields), func(f render.Field) bool { return f.Value == nil })
	next, _, err := r.asUpgrade(ctx, k, render.WithFields(k.Set, present))
	if err != nil {
		return k, err
	}
	accepted := slices.DeleteFunc(slices.Clone(fields), func(f render.Field) bool {
		rendered, ok := render.FieldAt(next, f.Path)
		return !ok || rendered.Value == nil && !applied || rendered.Value != nil && !bytes.Equal(rendered.Value, f.Value)
	})
	if len(accepted) == 0 {
		return k, nil
	}
	followed := render.WithFields(k.Set, accepted)
	var renders [3]manifest.Set
	for i, cluster := range []manifest.Set{k.Set, followed, followed} {
		if renders[i], _, err = r.asUpgrade(ctx, k, cluster); err != nil {
			return k, err
		}
	}
	derived := without(differences(renders[0], renders[1]), differences(renders[1], renders[2]))
	derived = slices.DeleteFunc(derived, func(p render.Path) bool { return render.SameButTime(renders[0], renders[1], p) })
	k.Set, k.Followed = render.WithFields(render.Keep(renders[1], followed, derived), accepted), merged(k.Followed, accepted)
	return k, nil
}

// asUpgrade renders what `helm upgrade` would apply over k if the cluster held objects. It returns
// the set after the spec's options, and the chart's output.
func (r *rendering) asUpgrade(ctx context.Context, k kept.Render, objects manifest.Set) (set, output manifest.Set, err error) {
	v := r.newView(k)
	v.assumed = objects.Objects
	out, output, err := r.execute(ctx, r.release(max(k.Release.Revision, 2), true), v)
	return out.Set, output, err
}
