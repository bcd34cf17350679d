package source

import (
	"cmp"
	"context"
	"reflect"
	"slices"
	"strings"
	"time"

	"example.com/fairlead/activities/addon/kept"
	"example.com/fairlead/activities/addon/manifest"
	"example.com/fairlead/activities/addon/render"
	"example.com/fairlead/internal/pkg/text"
)

// rerender renders the release of base once more, preserving its revision and random values. A value
// counts as random if two renders disagree on it. If one cannot be preserved with certainty, none
// is, because values may depend on each other, and the render is marked Uncertain.
func (r *rendering) rerender(ctx context.Context, base kept.Render) (kept.Render, error) {
	out, first, err := r.execute(ctx, cmp.Or(base.Release, r.release(1, false)), r.newView(base))
	if err != nil || reflect.DeepEqual(out.Set, base.Set) {
		return out, err
	}
	if err := nextSecond(ctx); err != nil { // so that timestamps differ too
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
	if !r.applied(base) && out.Release.Upgrade || out.Uncertain != "" {
		markGenerated(out.Set, random)
	}
	return r.reapplyFollowed(ctx, out, base.Followed)
}

func nextSecond(ctx context.Context) error {
	select {
	case <-time.After(time.Until(time.Now().Truncate(time.Second).Add(time.Second))):
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// carrier moves the random values of a stored output to a new one.
type carrier struct {
	*rendering
	base    kept.Render
	out     *kept.Render
	stored  manifest.Set
	samples []manifest.Set
}

// carry returns the new output and its random paths, and sets out.Uncertain.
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
	// Values that the chart reads back from the cluster need no carrying over.
	upgraded, stable := c.readBack(ctx, random)
	if suspects = without(suspects, stable); len(suspects) == 0 {
		fresh = c.withChecksums(render.Keep(c.stored, fresh, random), random)
	}
	c.out.Uncertain = describePaths(suspects)
	return render.Keep(upgraded, fresh, stable), without(random, stable), nil
}

func (c *carrier) sample(ctx context.Context) error {
	_, next, err := c.execute(ctx, c.out.Release, c.newView(c.base))
	if err == nil {
		alignNames(c.samples[0], next, c.stored)
		c.samples = append(c.samples, next)
	}
	return err
}

// uncertainPaths returns the random values that may depend on an input that changed.
func (c *carrier) uncertainPaths(ctx context.Context, random []render.Path) ([]render.Path, error) {
	sameLookups := slices.Equal(c.base.Answers, c.out.Answers)
	uncertain := func() []render.Path {
		// The API list changes often, and a plain password does not depend on it.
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
	for _, p := range without(random, suspects) {
		if !sameLookups && !p.Hook && !isAnnotation(p) && render.IsDigest(c.samples[0], p) {
			suspects = append(suspects, p)
		}
	}
	return suspects, nil
}

func isAnnotation(p render.Path) bool { return slices.Contains(p.Fields, "annotations") }

// withChecksums updates the checksum annotations in carried if its configuration differs from the stored one,
// so that pods restart as they would after `helm upgrade`.
func (c *carrier) withChecksums(carried manifest.Set, random []render.Path) manifest.Set {
	if reflect.DeepEqual(configuration(c.stored), configuration(carried)) {
		return carried
	}
	return render.Keep(c.samples[0], carried, slices.DeleteFunc(slices.Clone(random), func(p render.Path) bool {
		return !isAnnotation(p) || !render.IsDigest(c.samples[0], p)
	}))
}

func configuration(set manifest.Set) map[manifest.ID]any {
	out := map[manifest.ID]any{}
	for _, o := range manifest.SecretData(set).Objects {
		if isSecret(o) || o.GetKind() == "ConfigMap" {
			out[o.ID()] = o.Object["data"]
		}
	}
	return out
}

// readBack renders an upgrade over the stored objects. It returns that output, and the paths in random whose
// values the chart reads back instead of regenerating. It returns no paths if the upgrade fails to render.
func (c *carrier) readBack(ctx context.Context, random []render.Path) (manifest.Set, []render.Path) {
	_, first, err := c.asUpgrade(ctx, c.base, c.base.Set)
	if err != nil || nextSecond(ctx) != nil {
		return manifest.Set{}, nil
	}
	_, second, err := c.asUpgrade(ctx, c.base, c.base.Set)
	if err != nil {
		return manifest.Set{}, nil
	}
	return first, slices.DeleteFunc(without(random, differences(first, second)), func(p render.Path) bool {
		f, _ := render.FieldAt(first, p)
		return p.Hook || f.Value == nil
	})
}

// without returns the paths that overlap none of others.
func without(paths, others []render.Path) []render.Path {
	return slices.DeleteFunc(slices.Clone(paths), func(p render.Path) bool {
		return slices.ContainsFunc(others, func(q render.Path) bool {
			n := min(len(p.Fields), len(q.Fields))
			return p.Object == q.Object && p.Hook == q.Hook && p.Nth == q.Nth && slices.Equal(p.Fields[:n], q.Fields[:n])
		})
	})
}

// differences returns where the objects that both sets have differ.
func differences(a, b manifest.Set) []render.Path {
	common := func(set, other manifest.Set) manifest.Set {
		ids := idsOf(other)
		return manifest.Set{
			Objects: slices.DeleteFunc(slices.Clone(set.Objects), func(o manifest.Object) bool { return !ids[o.ID()] }),
			Hooks:   slices.DeleteFunc(slices.Clone(set.Hooks), func(h manifest.Hook) bool { return !ids[h.ID()] }),
		}
	}
	paths, _ := render.Random(common(a, b), common(b, a)) // it fails only for an object that one set lacks
	return paths
}

func describePaths(paths []render.Path) string {
	names := make([]string, len(paths))
	for i, p := range paths {
		names[i] = p.String()
	}
	return text.Head(strings.Join(names, ", "), maxWarning/2, "…")
}

// randomPaths renders a second time and returns where the result differs from first.
func (r *rendering) randomPaths(ctx context.Context, first, base kept.Render) ([]render.Path, error) {
	second, err := r.renderOnce(ctx, first.Release, base)
	if err != nil {
		return nil, err
	}
	alignNames(first.Set, second.Set, base.Set)
	return render.Random(first.Set, second.Set)
}

// alignNames renames the randomly named objects of two renders to their counterparts in stored,
// or else to their names in first.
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

// unmatched returns the objects and hooks of set that other lacks, by template and kind.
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
