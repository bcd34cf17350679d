package source

import (
	"context"
	"slices"

	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/mask"
	"example.com/fairlead/internal/addons/render"
)

// This file finds what depends on a generated secret, which is a random value that reaches the data of a Secret. A render
// with stand-ins shows which calls of random functions those are. Two renders with constants, which differ only in the
// results of those calls, then show the dependent fields. A timestamp or a rollme annotation is equal in both.

// mayGenerateSecrets reports whether markGenerated may find anything in set, which was rendered from p.
func (p *pipelineOutput) mayGenerateSecrets(set manifest.Set) bool {
	if hasGeneratedKeys(set) {
		return true
	}

	return p.chart != nil && slices.ContainsFunc(objectsAndHooks(set), isSecret) && p.mayCall(render.RandomFunction)
}

func hasGeneratedKeys(set manifest.Set) bool {
	return slices.ContainsFunc(pointers(set), func(o *manifest.Object) bool { return o.Generated != "" })
}

// markGenerated returns a copy of set in which every object has its GeneratedMarks field set.
func (t tracer) markGenerated(ctx context.Context, set manifest.Set) (manifest.Set, error) {
	set = cloneSet(set)
	objects := objectsAndHooks(set)

	harmless, found := t.harmlessCalls(ctx, objects)
	if !found {
		for _, o := range pointers(set) {
			o.GeneratedMarks = mask.NoneDerived
		}

		return set, ctx.Err()
	}

	alteration := render.NewConstantReplay()
	alteration.Alter = true
	alteration.Unaltered = harmless

	// If a render fails, its set is empty, and the public words decide what is shown.
	control, _ := t.renderReplay(ctx, render.NewConstantReplay())
	altered, _ := t.renderReplay(ctx, alteration)

	controls := counterparts(objects, control)
	others := counterparts(objects, altered)

	c := mask.Comparison{Words: t.publicWords()}
	for _, o := range objects {
		c.Names = append(c.Names, o.GetName(), o.GetNamespace())
	}

	for i, o := range pointers(set) {
		o.GeneratedMarks = c.GeneratedMarks(o.Object, controls[i], others[i])
	}

	return set, ctx.Err()
}

// harmlessCalls returns the calls of random functions that are known not to reach a Secret's data. found is false if
// that data has no random values.
func (t tracer) harmlessCalls(ctx context.Context, objects []manifest.Object) (calls map[string]bool, found bool) {
	standIns := &render.Replay{StandIns: true}

	set, err := t.renderReplay(ctx, standIns)
	if err != nil {
		return nil, true
	}

	var patterns []string

	for i, shown := range counterparts(objects, set) {
		for _, path := range render.RandomTexts(shown, objects[i].Object) {
			if isSecret(objects[i]) && (path[0] == "data" || path[0] == "stringData") {
				patterns = append(patterns, render.TextAt(shown, path))
			}
		}
	}

	return standIns.Draws.Outside(patterns), len(patterns) > 0
}

// renderReplay renders with the real secrets, and with a replay for the add-on's chart and for those of its kustomizations.
func (t tracer) renderReplay(ctx context.Context, replay *render.Replay) (manifest.Set, error) {
	p, err := t.real.rerun(ctx, nil, replay)
	if err != nil {
		return manifest.Set{}, err
	}

	return t.finish(ctx, p)
}
