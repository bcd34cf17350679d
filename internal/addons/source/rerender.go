package source

import (
	"cmp"
	"context"
	"reflect"
	"slices"
	"strings"
	"time"

	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/render"
	"example.com/fairlead/internal/addons/storage"
	"example.com/fairlead/internal/pkg/text"
)

// rerender renders a Helm release again. It preserves the Helm revision number and the random values of the
// earlier render, `base`. A value counts as random if it differs between two renders of the same inputs. Such
// repeated renders are called samples.
//
// Random values may depend on each other. So if any one of them cannot safely be preserved, all are regenerated,
// and the result's Uncertain field names the unsafe ones. The exception is a value that the chart reads back from
// the cluster with Helm's lookup function: that value is still preserved.
func (r *rendering) rerender(ctx context.Context, base storage.Render) (storage.Render, error) {
	out, first, err := r.execute(ctx, cmp.Or(base.Release, r.release(1, false)), r.newView(base))
	out.Recipes = base.Recipes
	out.Patterns = base.Patterns
	out.Lost = base.Lost
	copyGenerated(out.Set, base.Set)

	if err != nil || sameObjects(out.Set, base.Set) {
		return out, err
	}
	if err := waitForNextSecond(ctx); err != nil { // so that timestamps differ between samples and count as random
		return out, err
	}
	stored, _, err := r.outputOf(base)
	if err != nil {
		return out, err
	}
	c := carrier{rendering: r, base: base, out: &out, stored: withStringData(stored, first), samples: []manifest.Set{first}}
	output, random, err := c.carry(ctx)
	if err != nil {
		return out, err
	}
	if err := r.finish(ctx, &out, output); err != nil {
		return out, err
	}

	copyGenerated(out.Set, base.Set)

	// A render without patterns may not name its random keys.
	if out.Uncertain != "" && base.Patterns == nil {
		markGenerated(out.Set, random)
	}
	return r.reapplyFollowed(ctx, out, base.Followed)
}

func waitForNextSecond(ctx context.Context) error {
	select {
	case <-time.After(time.Until(time.Now().Truncate(time.Second).Add(time.Second))):
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// carrier copies the random values of a stored chart output into a new one.
type carrier struct {
	*rendering
	base    storage.Render
	out     *storage.Render
	stored  manifest.Set
	samples []manifest.Set
}

// carry returns the new chart output with the stored random values copied in, and the paths of the random values.
// If the stored values cannot safely be preserved, the output has newly generated ones, and carry names the unsafe
// paths in c.out.Uncertain.
func (c *carrier) carry(ctx context.Context) (manifest.Set, []render.Path, error) {
	if err := c.sample(ctx); err != nil {
		return manifest.Set{}, nil, err
	}
	fresh := c.samples[0]
	random, err := render.Random(fresh, c.samples[1])
	adopted := c.base.Input == render.Digest{}
	if err != nil || adopted || c.base.Input == c.out.Input && slices.Equal(c.base.Answers, c.out.Answers) {
		return render.Keep(c.stored, fresh, random), random, err
	}
	suspects, err := c.uncertainPaths(ctx, random)
	if err != nil {
		return manifest.Set{}, nil, err
	}
	if len(suspects) == 0 {
		return c.withChecksums(render.Keep(c.stored, fresh, random), random), random, nil
	}
	// A value that the chart reads back from the cluster with lookup is safe to preserve, so it is not
	// uncertain.
	upgraded, stable := c.readBack(ctx, random)
	if suspects = withoutPaths(suspects, stable); len(suspects) == 0 {
		fresh = c.withChecksums(render.Keep(c.stored, fresh, random), random)
	}
	c.out.Uncertain = describePaths(suspects)
	return render.Keep(upgraded, fresh, stable), withoutPaths(random, stable), nil
}

func (c *carrier) sample(ctx context.Context) error {
	_, next, err := c.execute(ctx, c.out.Release, c.newView(c.base))
	if err == nil {
		alignNames(c.samples[0], next, c.stored)
		c.samples = append(c.samples, next)
	}
	return err
}

// uncertainPaths returns the paths of the random values that are unsafe to preserve, because they may depend on an
// input that has changed since the stored render.
func (c *carrier) uncertainPaths(ctx context.Context, random []render.Path) ([]render.Path, error) {
	sameLookups := slices.Equal(c.base.Answers, c.out.Answers)
	uncertain := func() []render.Path {
		// Treat plain random tokens, such as passwords, as safe if the chart's lookup results are unchanged. A
		// rerender uses the same chart and values, so only the cluster's version or API list can then have changed.
		// Those change often, and tokens do not depend on them.
		return slices.DeleteFunc(render.Uncertain(c.stored, c.samples, random), func(p render.Path) bool {
			return sameLookups && render.IsToken(c.stored, c.samples[0], p)
		})
	}
	suspects := uncertain()
	for len(suspects) > 0 && len(c.samples) < render.MaxSamples {
		if err := c.sample(ctx); err != nil {
			return nil, err
		}
		suspects = uncertain()
	}
	for _, p := range withoutPaths(random, suspects) {
		if !sameLookups && !p.Hook && !isAnnotation(p) && render.IsDigest(c.samples[0], p) {
			suspects = append(suspects, p)
		}
	}
	return suspects, nil
}

func isAnnotation(p render.Path) bool { return slices.Contains(p.Fields, "annotations") }

// withChecksums updates the checksum annotations in `carried`, which is the new output with the stored random
// values copied in.
//
// A checksum of random data differs in every render. It therefore counts as a random value, and `carried` has its
// old, stored value. That is correct only while the Secrets and ConfigMaps are unchanged. If any of them differs
// from the stored output, withChecksums takes the checksums from the new render instead, so that pods restart as
// they would after `helm upgrade`.
func (c *carrier) withChecksums(carried manifest.Set, random []render.Path) manifest.Set {
	if reflect.DeepEqual(configData(c.stored), configData(carried)) {
		return carried
	}
	return render.Keep(c.samples[0], carried, slices.DeleteFunc(slices.Clone(random), func(p render.Path) bool {
		return !isAnnotation(p) || !render.IsDigest(c.samples[0], p)
	}))
}

func configData(set manifest.Set) map[manifest.ID]any {
	out := map[manifest.ID]any{}
	for _, o := range manifest.SecretData(set).Objects {
		if isSecret(o) || o.GetKind() == "ConfigMap" {
			out[o.ID()] = o.Object["data"]
		}
	}
	return out
}

// readBack finds out which of the given random values the chart reads back with lookup instead of regenerating. It
// renders an upgrade twice, against a simulated cluster that holds the stored objects. A value that is the same
// both times was read back. readBack returns the upgrade's output and the paths of those values, or no paths if
// the upgrade fails to render.
func (c *carrier) readBack(ctx context.Context, random []render.Path) (manifest.Set, []render.Path) {
	_, first, err := c.asUpgrade(ctx, c.base, c.base.Set)
	if err != nil || waitForNextSecond(ctx) != nil {
		return manifest.Set{}, nil
	}
	_, second, err := c.asUpgrade(ctx, c.base, c.base.Set)
	if err != nil {
		return manifest.Set{}, nil
	}
	return first, slices.DeleteFunc(withoutPaths(random, differences(first, second)), func(p render.Path) bool {
		f, _ := render.FieldAt(first, p)
		return p.Hook || f.Value == nil
	})
}

// withoutPaths returns the paths that do not overlap any path in the second list. Two paths overlap if they are
// equal, or if one is a prefix of the other.
func withoutPaths(paths, others []render.Path) []render.Path {
	return slices.DeleteFunc(slices.Clone(paths), func(p render.Path) bool {
		return slices.ContainsFunc(others, func(q render.Path) bool {
			n := min(len(p.Fields), len(q.Fields))
			return p.Object == q.Object && p.Hook == q.Hook && p.Nth == q.Nth && slices.Equal(p.Fields[:n], q.Fields[:n])
		})
	})
}

// differences returns the paths at which a and b differ, ignoring objects that are in only one of them.
func differences(a, b manifest.Set) []render.Path {
	common := func(set, other manifest.Set) manifest.Set {
		ids := idsOf(other)
		return manifest.Set{
			Objects: slices.DeleteFunc(slices.Clone(set.Objects), func(o manifest.Object) bool { return !ids[o.ID()] }),
			Hooks:   slices.DeleteFunc(slices.Clone(set.Hooks), func(h manifest.Hook) bool { return !ids[h.ID()] }),
		}
	}
	paths, _ := render.Random(common(a, b), common(b, a)) // cannot fail: both sets have the same objects
	return paths
}

func describePaths(paths []render.Path) string {
	names := make([]string, len(paths))
	for i, p := range paths {
		names[i] = p.String()
	}
	return text.Head(strings.Join(names, ", "), maxWarning/2, "…")
}

// alignNames renames randomly named objects in place, so that the first and second render can be compared. Objects
// are paired by template, kind and order. Each pair takes the name of its counterpart in the stored render or, if
// there is none, its name in the first render.
func alignNames(first, second, stored manifest.Set) {
	old, other := unmatched(stored, first), unmatched(second, first)
	for key, objects := range unmatched(first, second) {
		for i, o := range objects {
			if i < len(old[key]) {
				o.SetName(old[key][i].GetName())
			}
			if i < len(other[key]) {
				other[key][i].SetName(o.GetName())
			}
		}
	}
}

// unmatched returns the objects and hooks that are in the first set but not in the second, grouped by template and
// kind.
func unmatched(set, other manifest.Set) map[string][]manifest.Object {
	shared := idsOf(other)
	out := map[string][]manifest.Object{}
	for _, o := range objectsAndHooks(set) {
		if key := o.Source + " " + o.GetKind(); !shared[o.ID()] {
			out[key] = append(out[key], o)
		}
	}
	return out
}
