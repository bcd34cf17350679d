package source

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/isolate"
	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/render"
	"example.com/fairlead/internal/addons/storage"
)

// retainer renders a release with the generated values that are already in use. See render.Replay for the method.
type retainer struct {
	*rendering

	release storage.Release
	// earlier are the renders that may have written the running values, and previous has the objects of the latest.
	earlier  []storage.Render
	previous manifest.Set
	// fixes is set for the fix of the unfinished install earlier[0], which also retains certificates and the values outside Secrets.
	fixes bool

	// view is shared by the renders, so that their lookups agree.
	view   *view
	replay render.Replay
}

// randomField is a random text in the object with the given index among objectsAndHooks.
type randomField struct {
	render.RandomField

	object int
	path   []string
	// inert is set in a hook that the sync does not run.
	inert bool
}

// run returns the finished render, whose Lost field names the values that could not be retained, and the raw output.
func (t *retainer) run(ctx context.Context) (storage.Render, manifest.Set, error) {
	t.view = t.newView(storage.Render{})
	t.replay = render.Replay{Now: time.Now()}

	out, output, err := t.execute(ctx, t.release, t.view)
	if err != nil {
		return out, output, err
	}

	if t.fixes {
		t.previous = t.preservable(t.earlier[0].Set, out.Set, t.earlier[0])
	}

	fields, draws, err := t.survey(ctx, &out)
	if err != nil || !slices.ContainsFunc(fields, func(f randomField) bool { return f.Running != "" }) {
		return out, output, err
	}

	var all []render.RandomField
	for _, f := range fields {
		all = append(all, f.RandomField)
	}

	retention := render.Retain(draws, all, !t.fixes)
	t.replay.Values = retention.Values()

	replayed, output, err := t.executeWith(ctx, &t.replay)
	if err != nil {
		return out, output, err
	}

	// The objects are in the same order, unless they have random names.
	results := counterparts(objectsAndHooks(out.Set), replayed.Set)
	replayed.Patterns = map[string]string{}

	for _, f := range fields {
		place := placeOf(results[f.object], f.path)
		replayed.Patterns[place] = f.Pattern

		if !f.inert && !slices.Contains(f.path, "annotations") && retention.Lost(f.RandomField, render.TextAt(results[f.object], f.path)) {
			replayed.Lost = append(replayed.Lost, place)
		}
	}

	copyGenerated(replayed.Set, out.Set)

	return replayed, output, nil
}

// executeWith renders with a replay. If the templates fail with it, the result is a plain render with new values, which
// then count as lost.
func (t *retainer) executeWith(ctx context.Context, replay *render.Replay) (storage.Render, manifest.Set, error) {
	t.req.Replay = replay
	out, output, err := t.execute(ctx, t.release, t.view)
	t.req.Replay = nil

	if err == nil || isolate.Exceeded(err) || errors.Is(err, isolate.ErrEnded) {
		return out, output, err
	}

	return t.execute(ctx, t.release, t.view)
}

// survey returns the random fields of out with their running values. It sets out.Patterns, and Generated in its Secrets.
func (t *retainer) survey(ctx context.Context, out *storage.Render) (fields []randomField, _ render.Draws, _ error) {
	out.Patterns = map[string]string{}

	objects := objectsAndHooks(out.Set)
	if t.release.Upgrade && !slices.ContainsFunc(objects, isSecret) || !t.mayCall(render.RandomFunction) {
		return nil, nil, nil
	}

	standIns := render.Replay{StandIns: true, Salt: t.Hash([]byte("recipes")), Now: t.replay.Now}

	withStandIns, _, err := t.executeWith(ctx, &standIns)
	if err != nil {
		return nil, nil, err
	}

	shown := counterparts(objects, withStandIns.Set)
	previous := counterparts(objects, t.previous)

	for i, o := range pointers(out.Set) {
		if o.Folder {
			continue
		}

		paths := render.RandomTexts(shown[i], o.Object)

		live, err := t.liveSecret(ctx, *o, previous[i], len(paths) > 0 || LookedUp(*out, o.ID()))
		if err != nil {
			return nil, nil, err
		}

		for _, path := range paths {
			f := t.field(*o, path, live, previous[i])
			f.object = i
			f.Pattern = render.TextAt(shown[i], path)

			// An upgrade lists the install hooks too, but leaves their objects as they are.
			if hook := i - len(out.Set.Objects); hook >= 0 {
				f.inert = t.release.Upgrade && !slices.ContainsFunc(out.Set.Hooks[hook].Events, isUpgradeEvent)
				f.Retain = f.Retain || t.fixes
			}

			if f.inert {
				f.RunningPattern = ""
			}

			out.Patterns[placeOf(o.Object, path)] = f.Pattern
			fields = append(fields, f)
		}

		o.Generated = generatedKeys(*out, *o, shown[i], live)
	}

	return fields, standIns.Draws, nil
}

func isUpgradeEvent(e manifest.Event) bool {
	return e == manifest.PreUpgrade || e == manifest.PostUpgrade
}

// liveSecret returns the Secret in the cluster whose values o should retain, or nil. previous is o in the previous render.
func (t *retainer) liveSecret(ctx context.Context, o manifest.Object, previous map[string]any, needed bool) (map[string]any, error) {
	if !isSecret(o) || !needed {
		return nil, nil
	}

	live, err := t.lastState(ctx, o, t.release.Upgrade && previous != nil)
	if old := (manifest.Object{Unstructured: &unstructured.Unstructured{Object: previous}}); live == nil && err == nil && previous != nil && old.ID() != o.ID() {
		live, err = t.lastState(ctx, old, false)
	}

	if err != nil {
		return nil, fmt.Errorf("read %s: %w", o.ID(), err)
	}

	if t.release.Upgrade || isRetained(live) {
		return live, nil
	}

	return nil, nil
}

// isRetained reports whether an uninstall has left the Secret for the next install.
func isRetained(live map[string]any) bool {
	return (&unstructured.Unstructured{Object: live}).GetAnnotations()[addons.AnnotationRetainedBy] != ""
}

// field returns the running value at a path of o, and how it was made.
func (t *retainer) field(o manifest.Object, path []string, live, previous map[string]any) randomField {
	f := randomField{path: path}
	f.Running = cmp.Or(render.TextAt(live, path), render.TextAt(previous, path))
	f.Edited = previous != nil && f.Running != render.TextAt(previous, path)

	// A random annotation, such as rollme, is meant to restart the pods.
	f.Retain = isSecret(o) && path[0] == "data" || t.fixes && !slices.Contains(path, "annotations")

	named := []manifest.Object{o}
	if previous != nil {
		named[0].Unstructured = &unstructured.Unstructured{Object: previous}
	}

	// If a template has several Secrets, one under a new name may be for another user. Its old value then counts as set.
	if !t.fixes && named[0].ID() != o.ID() && t.secretsFrom(o.Source) > 1 {
		f.RunningPattern = f.Running

		return f
	}

	// A recipe describes the value that its render has. The cluster may have another, after a failed sync or an edit.
	for _, k := range t.earlier {
		old := counterparts(named, k.Set)[0]
		if k.Patterns == nil || old == nil || render.TextAt(old, path) != f.Running || isRetained(live) && !t.release.Upgrade {
			continue
		}

		// A field without a pattern was not generated: the chart read it back, or it was set in the values.
		f.RunningPattern = k.Patterns[placeOf(old, path)]
		if !LookedUp(k, o.ID()) {
			f.RunningPattern = cmp.Or(f.RunningPattern, f.Running)
		}
	}

	return f
}

// secretsFrom counts the Secrets of a template in the previous render.
func (t *retainer) secretsFrom(template string) int {
	return len(slices.DeleteFunc(objectsAndHooks(t.previous), func(o manifest.Object) bool { return !isSecret(o) || o.Source != template }))
}

// generatedKeys returns the value of o.Generated in the render k. It includes the keys that the chart may have read back.
func generatedKeys(k storage.Render, o manifest.Object, shown, live map[string]any) string {
	data, _ := o.Object["data"].(map[string]any)

	return strings.Join(slices.DeleteFunc(slices.Sorted(maps.Keys(data)), func(key string) bool {
		path := []string{"data", key}
		isReadBack := live != nil && LookedUp(k, o.ID()) && render.TextAt(live, path) == data[key]

		return !isSecret(o) || !isReadBack && render.TextAt(shown, path) == data[key]
	}), ",")
}

// copyGenerated gives the chart's Secrets in set the Generated field of their counterparts in another render.
func copyGenerated(set, from manifest.Set) {
	generated := map[manifest.ID]string{}
	for _, o := range objectsAndHooks(from) {
		generated[o.ID()] = o.Generated
	}

	for _, o := range chartObjects(set) {
		o.Generated = generated[o.ID()]
	}
}

func placeOf(object map[string]any, path []string) string {
	return render.Path{Object: manifest.IDOf(&unstructured.Unstructured{Object: object}), Fields: path}.String()
}

// mayCall reports whether the chart or its values name a template function.
func (p *pipelineOutput) mayCall(function *regexp.Regexp) bool {
	return p.chart.mentions(function) || function.MatchString(fmt.Sprint(p.values))
}

// mentions reports whether a file of the chart or its subcharts matches the pattern.
func (p *Package) mentions(pattern *regexp.Regexp) bool {
	files, _ := render.FilesMatching(p.Archive, pattern) // the chart has been rendered, so it can be read
	return len(files) > 0
}
