package source

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"reflect"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/isolate"
	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/mask"
	"example.com/fairlead/internal/addons/render"
	"example.com/fairlead/internal/pkg/fetch"
)

// ownWords are public words that a render has without any input naming them.
const ownWords = "true false null metadata labels annotations namespace data Helm Secret " + addons.LabelAddon + " " +
	manifest.ManagedBy + " " + manifest.HelmReleaseName + " " + manifest.HelmReleaseNamespace

// tracer finds what depends on a secret in a render or its error, by rendering again with altered secrets.
type tracer struct {
	addon *addons.Addon
	in    *inputs
	real  *pipelineOutput
	// finish runs the stages that follow the pipeline, such as the chart's templates and the patches.
	finish func(context.Context, *pipelineOutput) (manifest.Set, error)
	// control forces a control render. Set it if finish does not reproduce the real render.
	control bool
}

// markKinds returns a copy of set with the selected kinds of marks.
func (t tracer) markKinds(ctx context.Context, set manifest.Set, kinds tracing) (_ manifest.Set, err error) {
	if kinds.inputs {
		set, err = t.mark(ctx, set)
	}

	if err != nil || !kinds.generated {
		return set, err
	}

	return t.markGenerated(ctx, set)
}

// mark returns a copy of set in which every object has its Derived field set.
func (t tracer) mark(ctx context.Context, set manifest.Set) (manifest.Set, error) {
	set = cloneSet(set)
	objects := objectsAndHooks(set)
	c := mask.Comparison{Words: t.publicWords(), Exempt: map[string]bool{}}
	constants := t.constants()
	control := counterparts(objects, t.controlRender(ctx, set, constants))
	altered := make([][]map[string]any, len(objects))
	for _, other := range t.alteredRenders(ctx, c.Words, constants) {
		for i, o := range counterparts(objects, other) {
			altered[i] = append(altered[i], o)
		}
	}

	// The looked-up values are complete only after those renders.
	c.Public = c.Words.Among(distinct(slices.Concat(set.Sensitive, t.in.secrets, t.real.lookedUp)))

	// The name that kustomize generates for a Secret ends in a hash of its content. Lists of objects show that name.
	for _, o := range objects {
		c.Exempt[o.GetName()] = mask.GeneratedSuffix.MatchString(o.GetName())
	}
	for i, o := range pointers(set) {
		o.Derived = c.Marks(o.Object, control[i], altered[i])
	}
	set.Sensitive = distinct(slices.Concat(set.Sensitive, t.real.lookedUp))
	return set, ctx.Err()
}

// hide masks the parts of a render's error that depend on a secret.
func (t tracer) hide(ctx context.Context, err error) error {
	// Such an error quotes no input, and each further render would run up to the limit again.
	if isolate.Exceeded(err) {
		return err
	}

	var status apierrors.APIStatus
	if !t.real.hasSecrets || !mask.MayQuoteInput(err.Error()) || errors.Is(err, fetch.ErrTemporary) || errors.As(err, &status) {
		return err
	}
	words := t.publicWords()
	var altered []string
	for _, alter := range mask.Alterations(words) {
		message := ""
		if _, other := t.render(ctx, alter, nil); other != nil {
			message = other.Error()
		}
		altered = append(altered, message)
	}
	t.in.secrets = append(t.in.secrets, t.real.lookedUp...)

	return mask.Mask{}.Error(err, func(message string) string { return mask.HideInMessage(message, altered, words) })
}

// constants returns the replay for the renders that mark compares, or nil if they need none.
func (t tracer) constants() *render.Replay {
	if t.real.chart == nil || !t.real.chart.mentions(render.UnrepeatableAction) {
		return nil
	}

	// A random value from tpl differs between those renders, and so is marked. Promotion's digests omit the marked fields,
	// and must be the same in every version.
	replay := render.NewConstantReplay()
	replay.SkipTpl = true

	return replay
}

// alteredRenders returns the altered renders that succeed. If none does, the first result is an empty set, so that
// the public words decide what is shown. Usually the chart rejects only a few values that it names itself, so
// renders that spare those follow.
func (t tracer) alteredRenders(ctx context.Context, words *mask.PublicWords, constants *render.Replay) []manifest.Set {
	var sets []manifest.Set
	add := func(alter *mask.Alteration) {
		if set, err := t.render(ctx, alter, constants); err == nil {
			sets = append(sets, set)
		}
	}

	alterations := mask.Alterations(words)
	for _, alter := range alterations {
		add(alter)
	}
	if len(sets) == 0 {
		sets = append(sets, manifest.Set{})
		for _, alter := range alterations {
			add(alter.Sparing())
		}
	}
	return sets
}

// controlRender returns what the altered renders are compared with: the same templates, with the real secrets.
// That is the real render, unless the chart has random values.
func (t tracer) controlRender(ctx context.Context, set manifest.Set, constants *render.Replay) manifest.Set {
	if constants == nil && !t.control {
		return set
	}

	control, err := t.render(ctx, nil, constants)
	if err != nil {
		return set
	}
	return control
}

func (t tracer) render(ctx context.Context, alter *mask.Alteration, replay *render.Replay) (manifest.Set, error) {
	p, err := t.real.rerun(ctx, alter, nil)
	if err != nil {
		return manifest.Set{}, err
	}

	p.replay = replay
	set, err := t.finish(ctx, p)
	t.real.lookedUp = append(t.real.lookedUp, p.lookedUp...)
	return set, err
}

// publicWords returns the words of the inputs that are not secret.
func (t tracer) publicWords() *mask.PublicWords {
	words := mask.NewPublicWords()
	spec, _ := json.Marshal(t.addon.Spec) // cannot fail: the spec was decoded from JSON
	words.Add(fmt.Sprint(ownWords, " ", t.addon.Name, " ", t.in.capabilities, " ", t.addon.Spec.Values, " ", t.addon.Spec.Patches, " ", string(spec)))
	for _, text := range t.real.public {
		words.Add(string(text))
	}
	for _, values := range t.in.texts {
		if values.kind != kindSecret {
			words.Add(string(values.text))
		}
	}
	for _, v := range t.in.variables {
		if !v.Secret {
			words.Add(string(v.Value))
		}
	}
	if t.real.chart != nil {
		addChartWords(words, t.real.chart.Archive)
	}
	return words
}

func addChartWords(words *mask.PublicWords, archive []byte) {
	unpacked, err := render.Archive(archive)
	if err != nil {
		return // rendering reports it
	}

	for name, data := range unpacked.Files() {
		if path.Base(path.Dir(name)) == "charts" && path.Ext(name) == ".tgz" {
			addChartWords(words, data)
		} else {
			words.Add(name + " " + string(data))
		}
	}
}

// counterparts returns, for each object, the corresponding one of another render, or nil. Objects whose names
// differ are paired by template, kind and order.
func counterparts(objects []manifest.Object, other manifest.Set) []map[string]any {
	out := make([]map[string]any, len(objects))
	unpaired := objectsAndHooks(other)
	for _, key := range []func(manifest.Object) string{
		func(o manifest.Object) string { return o.ID().String() },
		func(o manifest.Object) string { return o.Source + " " + o.GetKind() },
	} {
		waiting := map[string][]int{}
		for i, o := range objects {
			if out[i] == nil {
				waiting[key(o)] = append(waiting[key(o)], i)
			}
		}
		unpaired = slices.DeleteFunc(unpaired, func(o manifest.Object) bool {
			queue := waiting[key(o)]
			if len(queue) > 0 {
				out[queue[0]], waiting[key(o)] = o.Object, queue[1:]
			}
			return len(queue) > 0
		})
	}
	return out
}

// pointers returns the addresses of the set's objects and hooks, in the order of objectsAndHooks.
func pointers(set manifest.Set) []*manifest.Object {
	var all []*manifest.Object
	for i := range set.Objects {
		all = append(all, &set.Objects[i])
	}
	for i := range set.Hooks {
		all = append(all, &set.Hooks[i].Object)
	}
	return all
}

// unmarked returns a copy of set without the marks of derived values.
func unmarked(set manifest.Set) manifest.Set {
	set = cloneSet(set)
	for _, o := range pointers(set) {
		o.Derived = ""
		o.GeneratedMarks = ""
	}
	return set
}

// cloneSet returns a copy of set whose marks can be changed.
func cloneSet(set manifest.Set) manifest.Set {
	set.Objects = slices.Clone(set.Objects)
	set.Hooks = slices.Clone(set.Hooks)

	return set
}

// sameObjects reports whether two sets are equal apart from what they record for masking.
func sameObjects(a, b manifest.Set) bool {
	a.Sensitive, b.Sensitive = nil, nil
	return reflect.DeepEqual(unmarked(a), unmarked(b))
}

func distinct(values [][]byte) [][]byte {
	return slices.CompactFunc(slices.SortedFunc(slices.Values(values), bytes.Compare), bytes.Equal)
}
