package importer

import (
	"cmp"
	"fmt"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strings"
)

// substitutedFields are the fields of a HelmRelease in which its add-on can substitute variables.
var substitutedFields = []string{"values", "postRenderers", "commonMetadata"}

var variableName = regexp.MustCompile(`\$\{#?(\w+)`)

// restoreWritten copies the substitutedFields of a live HelmRelease from the checkout to raw, and returns their names.
// It skips a field that does not yield the live value, because the checkout may differ from what runs.
func (v *variables) restoreWritten(live, raw object) (restored []string) {
	// A definition cannot hold a variable that the owner's own parent has filled from a Secret.
	written, found := v.owner.written(live)
	if !found || unresolvedVariable.MatchString(fmt.Sprint(v.spec.Values)) {
		return nil
	}

	// Flux has replaced an undefined variable with nothing, but a strict definition would fail for it.
	if known, _ := v.resolve(); *v.spec.Strict && v.undefined(written, known) != "" {
		return nil
	}

	substituted := (&variables{im: v.im, owner: v.owner, spec: v.spec, revealsSecrets: true}).apply(written)
	spec, _ := raw.Object["spec"].(map[string]any)

	for _, field := range substitutedFields {
		if spec[field] != nil && reflect.DeepEqual(substituted.valueAt("spec", field), live.valueAt("spec", field)) {
			spec[field] = written.valueAt("spec", field)
			restored = append(restored, field)
		}
	}

	return restored
}

// written returns o as it is before substitution, if a checkout has the app's folder.
func (a *app) written(o object) (object, bool) {
	for _, raw := range a.rendered {
		named := raw
		if variable.MatchString(raw.GetName()) {
			named = a.variables.apply(raw)
		}

		if named.GetKind() == o.GetKind() && named.GetName() == o.GetName() && o.ref().matches(raw) {
			return raw, true
		}
	}

	return object{}, false
}

// noteConstants names the variables that Flux substitutes in an app and its sources, and that the add-on does not.
func (im *importer) noteConstants(a *app) {
	for _, source := range a.sources {
		a.noteConstantsOf(source, im.ownerOf(source), nil)
	}

	// A parent passes settings down. Without an add-on, it has no notes of its own.
	for at := a; at != nil && (at == a || len(at.addons) == 0); at = at.parent {
		a.noteConstantsOf(at.object, cmp.Or(at.parent, im.ownerOf(at.raw)), at.restored)
	}
}

// ownerOf returns the app that deploys o, or nil. In a cluster, it finds only a Kustomization.
func (im *importer) ownerOf(o object) *app {
	if im.live == nil || o.Unstructured == nil {
		return o.owner
	}

	return im.live.byRef[ref{kindKustomization, o.GetLabels()[groupKustomize+"/namespace"], o.GetLabels()[groupKustomize+"/name"]}]
}

// noteConstantsOf names the variables that owner substitutes in o, outside the restored fields of its spec.
func (a *app) noteConstantsOf(o object, owner *app, restored []string) {
	if owner == nil || !owner.variables.appliesTo(o) {
		return
	}

	written, found := owner.written(o)
	if !found {
		a.guessConstants(o, owner.variables)
		return
	}

	a.noteFixed(o, "metadata", written.ref(), nil)

	spec, _ := written.Object["spec"].(map[string]any)
	for _, field := range slices.Sorted(maps.Keys(spec)) {
		switch {
		case slices.Contains(restored, field):
		case slices.Contains(substitutedFields, field): // a secret value is replaced even without a checkout
			a.noteFixed(o, "spec."+field, spec[field], a.secrets)
		default:
			a.noteFixed(o, "spec."+field, spec[field], nil)
		}
	}
}

// noteFixed names the variables in the value of one of o's fields, except the retained ones.
func (a *app) noteFixed(o object, field string, value any, retained map[string]string) {
	names := slices.DeleteFunc(variablesIn(value), func(name string) bool { return retained[name] != "" })
	if len(names) > 0 {
		a.note("the definition has the current value of ${%s}, from %s of %s", strings.Join(names, "}, ${"), field, o.ref())
	}
}

// guessConstants names the variables whose values occur in o. Equal text does not prove that git has the variable.
func (a *app) guessConstants(o object, v *variables) {
	known, missing := v.resolve()
	names := slices.DeleteFunc(slices.Sorted(maps.Keys(known)), func(name string) bool {
		r := newReversal(map[string]string{name: known[name]}, func(string) string { return unresolved })
		return reflect.DeepEqual(r.value(o.Object["spec"]), o.Object["spec"])
	})

	switch {
	case len(names) == 0:
	case v.owner.readsArtifact():
		a.note("if %s has ${%s} in the artifact, the definition has the current value instead", o.ref(), strings.Join(names, "}, ${"))
	default:
		a.note("if %s has ${%s} in git, the definition has the current value instead; pass --checkout", o.ref(), strings.Join(names, "}, ${"))
	}

	for _, source := range missing {
		if source.kind == kindConfigMap {
			a.note("%s was not found, so any of its variables in %s are now constants", source, o.ref())
		}
	}
}

// variablesIn returns the names of the variables at any depth of value. $${NAME} is not a variable.
func variablesIn(value any) (names []string) {
	for _, match := range variableName.FindAllStringSubmatch(strings.ReplaceAll(fmt.Sprint(value), "$$", ""), -1) {
		names = appendNew(names, match[1])
	}

	return names
}
