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

// remembered holds the marks of a stored render that lacks them, because an earlier version of Fairlead stored it.
// Storing them would change the render's digest.
type remembered struct {
	// hash identifies the stored render.
	hash string
	// marks has an entry for each object and hook, with only its marks.
	marks   []manifest.Object
	secrets [][]byte
}

// tracing selects the kinds of marks: Derived, for secret inputs, and GeneratedMarks.
type tracing struct{ inputs, generated bool }

// missingFrom returns those of the kinds that set lacks.
func (t tracing) missingFrom(set manifest.Set) tracing {
	for _, o := range pointers(set) {
		t.inputs = t.inputs && o.Derived == ""
		t.generated = t.generated && o.GeneratedMarks == ""
	}

	return t
}

// copyMarks copies the selected marks of an object.
func (t tracing) copyMarks(to, from *manifest.Object) {
	if t.inputs {
		to.Derived = from.Derived
	}

	if t.generated {
		to.GeneratedMarks = from.GeneratedMarks
	}
}

// markDerived marks the values of r that depend on a secret input or a generated secret. It renders nothing if r has
// neither, or was stored with its marks.
func (s *Sources) markDerived(ctx context.Context, a *addons.Addon, in *inputs, p *pipelineOutput, r *Rendered, known []storage.Render) error {
	kinds := tracing{inputs: p.hasSecrets || readsSecrets(r.Render)}

	if r.Known < 0 {
		r.Set = unmarked(r.Set)

		if in.skipMarks {
			return nil
		}

		kinds.generated = p.mayGenerateSecrets(r.Set)

		return s.trace(ctx, a, in, p, &r.Render, known, kinds)
	}

	// Every reconcile gets here, so do not read the chart. A render without patterns may not name its generated keys.
	mayBeUnnamed := p.chart != nil && r.Patterns == nil && slices.ContainsFunc(objectsAndHooks(r.Set), isSecret)
	kinds.generated = hasGeneratedKeys(r.Set) || mayBeUnnamed

	if missing := kinds.missingFrom(r.Set); missing != (tracing{}) {
		return s.markStored(ctx, a, in, p, r, missing)
	}

	// While r is only planned, the remembered values are still in the cluster.
	if isApplied := r.Known == len(known)-1; isApplied {
		s.legacy.Delete(a.Name)
	}

	return nil
}

// markStored adds the kinds of marks that a stored render lacks. It traces each such render once per process.
func (s *Sources) markStored(ctx context.Context, a *addons.Addon, in *inputs, p *pipelineOutput, r *Rendered, kinds tracing) error {
	encoded, err := manifest.Encode(r.Set)
	if err != nil {
		return err
	}

	r.Set = cloneSet(r.Set)

	memory := s.remembered(a.Name)
	if hash := s.Hash(encoded); memory.hash != hash {
		kinds.generated = kinds.generated && p.mayGenerateSecrets(r.Set)
		if err := s.trace(ctx, a, in, p, &r.Render, nil, kinds); err != nil {
			return err
		}
		memory = remembered{hash: hash, secrets: secretsOf(r.Set)}
		for _, o := range pointers(r.Set) {
			memory.marks = append(memory.marks, manifest.Object{Derived: o.Derived, GeneratedMarks: o.GeneratedMarks})
		}
		s.legacy.Store(a.Name, memory)
	}
	for i, o := range pointers(r.Set) {
		kinds.copyMarks(o, &memory.marks[i])
	}
	return nil
}

func (s *Sources) remembered(addon string) remembered {
	value, _ := s.legacy.Load(addon)
	memory, _ := value.(remembered)
	return memory
}

// readsSecrets reports whether the chart's lookups returned a Secret, or whether k follows the live values of one.
func readsSecrets(k storage.Render) bool {
	return slices.ContainsFunc(k.Answers, func(a render.Answer) bool { return a.Kind == kindSecret && a.Digest != "" }) ||
		slices.ContainsFunc(lookedUpObjects(k), isSecret) ||
		slices.ContainsFunc(k.Followed, func(f render.Field) bool { return f.Path.Object.Kind == kindSecret })
}

// trace gives the objects of k the selected kinds of marks. If an earlier render has the same chart objects, trace copies
// their marks instead of running the templates.
func (s *Sources) trace(ctx context.Context, a *addons.Addon, in *inputs, p *pipelineOutput, k *storage.Render, known []storage.Render, kinds tracing) (err error) {
	if kinds == (tracing{}) {
		return nil
	}

	t := s.tracer(a, in, p, nil)

	same := slices.IndexFunc(known, func(earlier storage.Render) bool {
		return kinds.missingFrom(earlier.Set) == tracing{} && sameChartObjects(earlier, *k)
	})
	if p.chart != nil && same < 0 {
		r, err := s.newRendering(a, in, p)
		if err != nil {
			return err
		}
		t = r.tracerOf(*k)
	}

	k.Set, err = t.markKinds(ctx, k.Set, kinds)
	if err != nil || same < 0 {
		return err
	}

	earlier := chartObjects(known[same].Set)
	for i, o := range chartObjects(k.Set) {
		kinds.copyMarks(o, earlier[i])
	}

	if kinds.inputs {
		k.Set.Sensitive = distinct(slices.Concat(k.Set.Sensitive, known[same].Set.Sensitive))
	}

	return nil
}

// tracer returns a tracer that repeats e. If e is nil, it renders only the add-on's folder.
func (s *Sources) tracer(a *addons.Addon, in *inputs, p *pipelineOutput, e *execution) tracer {
	if e != nil {
		return tracer{addon: a, in: in, real: p, finish: e.repeat}
	}
	return tracer{addon: a, in: in, real: p, finish: func(ctx context.Context, p *pipelineOutput) (manifest.Set, error) {
		if _, hasFiles := a.Spec.Source.Folder(); !hasFiles {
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
	return k.Release.Revision > 0 && earlier.Input == k.Input && slices.Equal(earlier.Answers, k.Answers) &&
		slices.EqualFunc(chartObjects(earlier.Set), chartObjects(k.Set), func(a, b *manifest.Object) bool { return reflect.DeepEqual(a.Object, b.Object) })
}

func chartObjects(set manifest.Set) []*manifest.Object {
	return slices.DeleteFunc(pointers(set), func(o *manifest.Object) bool { return o.Folder })
}

// secretsOf returns the secret inputs of a render, and the values derived from them.
func secretsOf(set manifest.Set) [][]byte {
	all := slices.Clone(set.Sensitive)
	for _, o := range pointers(set) {
		all = append(all, mask.DerivedValues(o.Marks())...)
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
