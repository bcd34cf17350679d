package source

import (
	"context"
	"reflect"
	"slices"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/mask"
	"example.com/fairlead/internal/addons/render"
	"example.com/fairlead/internal/addons/storage"
)

// This file decides when a render is traced, which means compared with renders of altered secrets.

// remembered holds the marks of a stored render that has none, because an earlier version of Fairlead stored it.
// Storing them would change the render's digest.
type remembered struct {
	// hash identifies the unmarked render.
	hash    string
	marks   []string
	secrets [][]byte
}

// markDerived marks the values of r that depend on a secret. It renders nothing if r has no secret inputs, or was
// stored with its marks.
func (s *Sources) markDerived(ctx context.Context, a *addons.Addon, in *inputs, p *pipelineOutput, r *Rendered, known []storage.Render) error {
	if r.Known >= 0 && isMarked(r.Set) {
		s.legacy.Delete(a.Name)
		return nil
	}
	r.Set = unmarked(r.Set)

	usesSecrets := p.hasSecrets || readsSecrets(r.Render)
	if !usesSecrets || in.skipMarks {
		return nil
	}
	if r.Known < 0 {
		return s.trace(ctx, a, in, p, &r.Render, known)
	}
	return s.markStored(ctx, a, in, p, r)
}

// markStored marks a render that was stored without marks. It traces each such render once per process.
func (s *Sources) markStored(ctx context.Context, a *addons.Addon, in *inputs, p *pipelineOutput, r *Rendered) error {
	encoded, err := manifest.Encode(r.Set)
	if err != nil {
		return err
	}
	memory := s.remembered(a.Name)
	if hash := s.Hash(encoded); memory.hash != hash {
		if err := s.trace(ctx, a, in, p, &r.Render, nil); err != nil {
			return err
		}
		memory = remembered{hash: hash, secrets: secretsOf(r.Set)}
		for _, o := range pointers(r.Set) {
			memory.marks = append(memory.marks, o.Derived)
		}
		s.legacy.Store(a.Name, memory)
	}
	for i, o := range pointers(r.Set) {
		o.Derived = memory.marks[i]
	}
	return nil
}

func (s *Sources) remembered(addon string) remembered {
	value, _ := s.legacy.Load(addon)
	memory, _ := value.(remembered)
	return memory
}

func isMarked(set manifest.Set) bool {
	return slices.ContainsFunc(pointers(set), func(o *manifest.Object) bool { return o.Derived != "" })
}

// readsSecrets reports whether the chart's lookups returned a Secret, or whether k follows the live values of one.
func readsSecrets(k storage.Render) bool {
	return slices.ContainsFunc(k.Answers, func(a render.Answer) bool { return a.Kind == kindSecret && a.Digest != "" }) ||
		slices.ContainsFunc(lookedUpObjects(k), isSecret) ||
		slices.ContainsFunc(k.Followed, func(f render.Field) bool { return f.Path.Object.Kind == kindSecret })
}

// trace marks the objects of k. If an earlier render has the same chart objects, trace copies their marks instead
// of running the templates.
func (s *Sources) trace(ctx context.Context, a *addons.Addon, in *inputs, p *pipelineOutput, k *storage.Render, known []storage.Render) (err error) {
	t := s.tracer(a, in, p, nil)

	same := slices.IndexFunc(known, func(earlier storage.Render) bool { return sameChartObjects(earlier, *k) })
	if p.chart != nil && same < 0 {
		r, err := s.newRendering(a, in, p)
		if err != nil {
			return err
		}
		t = r.tracerOf(*k)
	}
	if k.Set, err = t.mark(ctx, k.Set); err != nil || same < 0 {
		return err
	}
	earlier := chartObjects(known[same].Set)
	for i, o := range chartObjects(k.Set) {
		o.Derived = earlier[i].Derived
	}
	k.Set.Sensitive = distinct(slices.Concat(k.Set.Sensitive, known[same].Set.Sensitive))
	return nil
}

// tracer returns a tracer that repeats e. If e is nil, it renders only the add-on's folder.
func (s *Sources) tracer(a *addons.Addon, in *inputs, p *pipelineOutput, e *execution) tracer {
	if e != nil {
		return tracer{addon: a, in: in, real: p, finish: e.repeat}
	}
	return tracer{addon: a, in: in, real: p, finish: func(ctx context.Context, p *pipelineOutput) (manifest.Set, error) {
		if a.Spec.Source.Git == nil {
			return manifest.Set{}, nil
		}
		r, err := s.renderFolder(ctx, a, p, checkout{}, nil)
		return r.Set, err
	}}
}

// tracerOf returns a tracer that reproduces k. Values that k follows come from an upgrade over its own objects.
func (r *rendering) tracerOf(k storage.Render) tracer {
	e := &execution{release: k.Release, view: r.newView(k)}
	if len(k.Followed) > 0 {
		e.release, e.view.assumed = r.release(max(k.Release.Revision, 2), true), k.Set.Objects
	}
	t := r.tracer(r.addon, r.in, r.pipelineOutput, e)
	t.control = len(k.Followed) > 0
	return t
}

func sameChartObjects(earlier, k storage.Render) bool {
	return k.Release.Revision > 0 && isMarked(earlier.Set) && earlier.Input == k.Input && slices.Equal(earlier.Answers, k.Answers) &&
		slices.EqualFunc(chartObjects(earlier.Set), chartObjects(k.Set), func(a, b *manifest.Object) bool { return reflect.DeepEqual(a.Object, b.Object) })
}

func chartObjects(set manifest.Set) []*manifest.Object {
	return slices.DeleteFunc(pointers(set), func(o *manifest.Object) bool { return o.Folder })
}

// secretsOf returns the secret inputs of a render, and the values derived from them.
func secretsOf(set manifest.Set) [][]byte {
	all := slices.Clone(set.Sensitive)
	for _, o := range pointers(set) {
		all = append(all, mask.DerivedValues(o.Derived)...)
	}
	return all
}

// nameWarnings warns about the first object whose name depends on a secret. Names are not masked, because the
// API and the status address objects by name.
func nameWarnings(set manifest.Set) []string {
	for _, o := range pointers(set) {
		if mask.IsNameDerived(o.Derived) {
			return []string{"the name or namespace of a " + o.GetKind() + " in " + o.Source + " depends on a secret, and is visible to readers: take it from a value that is not secret"}
		}
	}
	return nil
}
