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

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/render"
	"example.com/fairlead/internal/addons/storage"
)

// chartTimeout limits the wait for a chart that is not cached, so that a slow repository does not delay drift
// correction.
const chartTimeout = 5 * time.Second

var errOtherRelease = errors.New("the spec describes another release")

// Follow adopts the live changes that `helm upgrade` would not revert, so that drift correction does not revert
// them either. These are changes to values that the chart reads back with lookup, or that it sets only on install.
//
// The parameter k is a stored render of the chart. Follow compares it with the cluster, but only for the objects
// listed in `changed`. It returns k updated with the adopted values, and with any values that the chart derives
// from them. It returns false if there is nothing to adopt.
//
// To find out what an upgrade would revert, Follow must render the chart again. If that fails and k has already
// been applied, Follow provisionally accepts the live data of the Secrets that the chart looks up. That is the
// safer mistake: a password that is wrongly reverted is lost, whereas a value that is wrongly accepted is
// corrected later.
func (s *Sources) Follow(ctx context.Context, a *addons.Addon, k storage.Render, changed []manifest.ID) (storage.Render, bool, error) {
	drift, err := s.drift(ctx, a, k, changed)
	if err != nil || len(drift) == 0 {
		return k, false, err
	}
	var out storage.Render

	// A sync may have made its writes, and then failed.
	sync := a.Status.Sync
	applied := a.Status.AppliedHash == k.Content || (sync != nil && sync.Applied && sync.Hash == k.Content)
	r, err := s.renderingOf(ctx, a, k)
	if err == nil {
		out, err = r.follow(ctx, k, drift, applied)
	}
	// If the chart cannot be rendered, accept only the data of Secrets that it looks up. Accept nothing if k is
	// not applied yet: its differences from the cluster are then pending changes, not drift.
	if err != nil {
		out = acceptProvisionally(k, slices.DeleteFunc(drift, func(f render.Field) bool { return !applied || !isLookedUpData(k, f) }))
	}
	if reflect.DeepEqual(out.Set, k.Set) || ctx.Err() != nil {
		return k, false, ctx.Err()
	}
	return r.finishFollow(ctx, k, out, err == nil)
}

// finishFollow completes `out`, which is k with live values adopted. `rendered` is false if they were accepted
// provisionally, and r may then be nil.
func (r *rendering) finishFollow(ctx context.Context, k, out storage.Render, rendered bool) (_ storage.Render, _ bool, err error) {
	if rendered && (r.hasSecrets || readsSecrets(out)) {
		if out.Set, err = r.tracerOf(out).mark(ctx, out.Set); err != nil {
			return k, false, err
		}
	}
	// Save the chart's raw output in out.Unpatched. If that field stayed nil, outputOf would rebuild the output
	// from out.Set, and would mistake the adopted values for the chart's own.
	if k.Unpatched == nil && r != nil && r.unmodified(k) {
		output, _, _ := r.outputOf(k) // fails only when decoding Unpatched, which is nil
		out.Unpatched, err = manifest.Encode(output)
		return out, err == nil, err
	}
	return out, true, nil
}

// drift returns the fields whose live values differ from the render k. Among the changed objects, it checks only
// those that an upgrade could render differently. Normally these are the objects that the chart looks up. If k was
// rendered as an install and has been applied, drift checks all the changed objects, because any template may
// depend on .Release.IsInstall.
//
// Objects from the chart's crds folder are always skipped. If k is not applied yet, an object is also skipped if
// it has not changed since the chart looked it up.
func (s *Sources) drift(ctx context.Context, a *addons.Addon, k storage.Render, changed []manifest.ID) ([]render.Field, error) {
	applied := a.Status.AppliedHash == k.Content
	installed := applied && k.Release.Revision > 0 && !k.Release.Upgrade
	var out []render.Field
	for _, o := range k.Set.Objects {
		if o.CRD || !slices.Contains(changed, o.ID()) || !installed && !LookedUp(k, o.ID()) {
			continue
		}
		live, err := s.lastState(ctx, o, applied)
		if err != nil {
			return nil, fmt.Errorf("read %s: %w", o.ID(), err)
		}
		if live != nil && (applied || !sawVersion(k, &unstructured.Unstructured{Object: live})) {
			out = append(out, render.Drifted(o, live)...)
		}
	}
	return out, nil
}

// lastState returns the live object, or nil. For an applied Secret that was deleted, it returns the state at that
// moment if it is known. Otherwise a password that was rotated just before would be replaced by the stored one.
func (s *Sources) lastState(ctx context.Context, o manifest.Object, applied bool) (map[string]any, error) {
	live, err := s.Cluster.Lookup(ctx, render.Question{APIVersion: o.GetAPIVersion(), Kind: o.GetKind(), Namespace: o.GetNamespace(), Name: o.GetName()})
	if err == nil && live == nil && applied && isSecret(o) {
		return s.Cluster.DeletedSecret(o.GetNamespace(), o.GetName()), nil
	}
	return live, err
}

// LookedUp reports whether the templates of k looked up the object.
func LookedUp(k storage.Render, id manifest.ID) bool {
	return slices.ContainsFunc(k.Answers, func(a render.Answer) bool { return selects(a.Question, id) })
}

// sawVersion reports whether the templates of k looked up the live object at its current resourceVersion.
func sawVersion(k storage.Render, live *unstructured.Unstructured) bool {
	return slices.ContainsFunc(k.Own.Lookups, func(l storage.OwnLookup) bool {
		return slices.ContainsFunc(l.Objects, func(o *unstructured.Unstructured) bool {
			return o.GetUID() == live.GetUID() && o.GetResourceVersion() == live.GetResourceVersion()
		})
	})
}

func isLookedUpData(k storage.Render, f render.Field) bool {
	return f.Path.Object.Kind == "Secret" && len(f.Path.Fields) == 2 && f.Path.Fields[0] == "data" && f.Value != nil && LookedUp(k, f.Path.Object)
}

// acceptProvisionally sets fields in k to their live values without checking that the chart would preserve them.
// It also clears k.Input.Cluster, a digest of some of the render's inputs. k then looks out of date, which forces
// a new render that does check the values.
func acceptProvisionally(k storage.Render, fields []render.Field) storage.Render {
	k.Set, k.Followed, k.Input.Cluster = render.WithFields(k.Set, fields), mergeFields(k.Followed, fields), ""
	return k
}

func mergeFields(old, updated []render.Field) []render.Field {
	return append(slices.DeleteFunc(slices.Clone(old), func(f render.Field) bool {
		return slices.ContainsFunc(updated, func(g render.Field) bool { return f.Path.String() == g.Path.String() })
	}), updated...)
}

// renderingOf prepares to render the chart and values of k again, from the cache if possible.
func (s *Sources) renderingOf(ctx context.Context, a *addons.Addon, k storage.Render) (*rendering, error) {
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
	if err == nil && r.contentHash() != k.Content {
		return nil, errOtherRelease
	}
	return r, err
}

// reapplyFollowed carries over to k the live values that Follow adopted in the release's previous render. It
// renders an upgrade to check which of them the chart still preserves, and sets only those. If the check fails to
// render, it accepts all of them provisionally.
func (r *rendering) reapplyFollowed(ctx context.Context, k storage.Render, fields []render.Field) (_ storage.Render, err error) {
	if k.Followed = nil; len(fields) == 0 {
		return k, nil
	}
	if k.Unpatched == nil {
		output, _, _ := r.outputOf(k) // fails only when decoding Unpatched, which is nil
		if k.Unpatched, err = manifest.Encode(output); err != nil {
			return k, err
		}
	}
	out, err := r.follow(ctx, k, fields, true)
	if err != nil {
		return acceptProvisionally(k, fields), ctx.Err()
	}
	return out, nil
}

// follow copies into k each of the given live values that `helm upgrade` would leave unchanged. A value qualifies
// if the upgrade renders the same value. It also qualifies if the upgrade renders the object without that field,
// but only if k has already been applied to the cluster (the parameter `applied`).
func (r *rendering) follow(ctx context.Context, k storage.Render, fields []render.Field, applied bool) (storage.Render, error) {
	// Simulate an upgrade on a cluster that holds k's objects with the live values. A field that was removed from
	// a live object (nil Value) keeps its value from k in this simulation. Otherwise the chart's lookup would find
	// the field missing, and the chart would generate a new value or fail.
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
	derived := withoutPaths(differences(renders[0], renders[1]), differences(renders[1], renders[2]))
	derived = slices.DeleteFunc(derived, func(p render.Path) bool { return render.SameButTime(renders[0], renders[1], p) })
	k.Set, k.Followed = render.WithFields(render.Keep(renders[1], followed, derived), accepted), mergeFields(k.Followed, accepted)
	return k, nil
}

// asUpgrade renders what `helm upgrade` would apply over k if the cluster held the given objects. `output` is the
// chart's raw output. `set` is the result of applying the Addon's options, such as patches, to that output.
func (r *rendering) asUpgrade(ctx context.Context, k storage.Render, objects manifest.Set) (set, output manifest.Set, err error) {
	v := r.newView(k)
	v.assumed = objects.Objects
	out, output, err := r.execute(ctx, r.release(max(k.Release.Revision, 2), true), v)
	return out.Set, output, err
}
