package importer

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	klabels "k8s.io/apimachinery/pkg/labels"

	"example.com/fairlead/internal/addons/sops"
)

// This file keeps the values that SOPS encrypts in git out of the definitions and the report. The cluster has them in
// clear text, so each live object is compared with its owner's render of the checkout, which has placeholders instead.

const (
	fieldValues    = "values"
	fieldPostBuild = "postBuild"
)

var (
	// redacted matches sops.Placeholder, also in base64, as a kustomization may copy it from a generated Secret.
	redacted = regexp.MustCompile(sops.Placeholder + "|PHNlY3JldD4")
	// typedCiphertext matches the type of an encrypted scalar whose placeholder, such as 0, would look like a real value.
	typedCiphertext = regexp.MustCompile(`(ENC\[AES256_GCM,[^\]]*,type:)(?:int|float|bool|time)\]`)
	// freeFormFields are the paths in an app's spec that carry a workload's own settings. They are assumed to be
	// encrypted unless a checkout shows them.
	freeFormFields = [][]string{
		{fieldValues}, {"postRenderers"}, {fieldPostBuild, "substitute"}, {"patches"}, {"source", "helm"}, {"sources"},
		{"template", "spec", "source", "helm"}, {"template", "spec", "sources"}, {"inputs"}, {"resources"},
	}
)

// decrypted describes the parts of a live object that Flux may have decrypted.
type decrypted struct {
	// fields are the affected fields of the spec.
	fields []string
	// cause explains why the object cannot be imported. It is empty if it can, once values are moved to a Secret.
	cause string
	// values are the affected values of a HelmRelease.
	values map[string]any
	// variables has a placeholder for each affected variable of a Kustomization.
	variables map[string]string
}

// findDecrypted sets the field decrypted of each app in a cluster, and removes the affected values and inline
// variables from the app. Parents must come first.
func (im *importer) findDecrypted(apps []*app) {
	for _, a := range apps {
		// A bootstrap Kustomization has no parent, but deploys itself.
		a.decrypted = cmp.Or(a.parent, im.ownerOf(a.object)).decryptedIn(a.object)

		if a.variables != nil {
			a.decrypted.variables = im.decryptedVariables(a)
		}
	}
}

// refuseDecrypted refuses an app whose definition would have a decrypted value, from its own spec or from a source.
func (im *importer) refuseDecrypted(a *app) {
	for _, source := range a.sources {
		a.decrypted.cause = cmp.Or(a.decrypted.cause, im.ownerOf(source).decryptedIn(source).cause)
	}

	// The cause replaces the other problems, which may quote the value.
	if a.decrypted.cause != "" && len(a.addons)+len(a.problems) > 0 {
		a.problems = []string{a.decrypted.cause}
	}
}

// decryptedIn examines a live object that a deploys. It removes the affected values from a HelmRelease. a may be nil.
func (a *app) decryptedIn(o object) decrypted {
	switch {
	case a == nil:
		return decrypted{}
	case slices.ContainsFunc(a.decrypted.fields, func(field string) bool { return field != fieldPostBuild }):
		// Unlike a variable, a parent's patch or template can put a value anywhere.
		cause := cmp.Or(a.decrypted.cause, "SOPS encrypts some of its values")

		return decrypted{fields: []string{"*"}, cause: fmt.Sprintf("%s may pass a decrypted value on to it: %s", a, cause)}
	case !a.decrypts() && len(a.decrypted.variables) == 0:
		return decrypted{}
	}

	written, found := a.written(o)
	unlocated := slices.DeleteFunc(slices.Clone(freeFormFields), func(path []string) bool {
		return found && (path[0] == fieldValues || written.valueAt(append([]string{"spec"}, path...)...) != nil)
	})

	d := a.unlocatedIn(o, unlocated)
	if !found {
		return d
	}

	written = a.withVariables(written)
	spec, _ := o.Object["spec"].(map[string]any)

	for _, field := range slices.Sorted(maps.Keys(spec)) {
		if field != fieldValues && redacted.MatchString(fmt.Sprint(written.valueAt("spec", field))) {
			d.fields = append(d.fields, field)
			d.cause = fmt.Sprintf("SOPS encrypts spec.%s of %s, and only a HelmRelease's values can move to a Secret; "+
				"store that field in clear text, or read the value from a Secret", strings.Join(d.fields, ", spec."), o.ref())
		}
	}

	if values, ok := spec[fieldValues].(map[string]any); ok {
		spec[fieldValues], d.values = splitUnwritten(values, written.valueAt("spec", fieldValues))
	}

	if len(d.values) > 0 {
		d.fields = append(d.fields, fieldValues)
	}

	return d
}

// unlocatedIn is decryptedIn for the paths of o's spec that no checkout shows.
func (a *app) unlocatedIn(o object, paths [][]string) (d decrypted) {
	remedy := fmt.Sprintf("pass --%s with a checkout in which the folder of %s builds and has them", FlagCheckout, a)
	if a.readsArtifact() {
		remedy = fmt.Sprintf("the import does not read the artifact of %s, so move them to a Secret or ConfigMap first", a)
	}

	for _, path := range paths {
		value := fmt.Sprint(o.valueAt(append([]string{"spec"}, path...)...))

		if !slices.Contains([]string{"<nil>", "map[]", "[]"}, value) {
			d.fields = append(d.fields, path[0])
			d.cause = fmt.Sprintf("spec.%s of %s may have secret values, such as those that SOPS encrypts in git; %s",
				strings.Join(d.fields, ", spec."), o.ref(), remedy)
		}
	}

	return d
}

// decryptedVariables returns a placeholder for each variable of a Kustomization that may have been decrypted, from its
// own spec or from a ConfigMap. restoreVariables handles those from Secrets.
func (im *importer) decryptedVariables(a *app) map[string]string {
	masked := map[string]string{}
	spec := a.variables.spec

	inline := slices.Contains(a.decrypted.fields, fieldPostBuild)

	// The parent may also have filled an inline variable from a Secret.
	for name, value := range spec.Values {
		if inline || unresolvedVariable.MatchString(value) {
			masked[name] = sops.Placeholder
		}
	}

	// The add-on of a HelmRelease would copy them.
	if inline {
		spec.Values = nil
	}

	for _, from := range spec.From {
		o, found := im.find(a, refOfVariables(from))
		if !found || from.ConfigMapRef == nil || !im.ownerOf(o).decrypts() {
			continue
		}

		var inCheckout map[string]string

		if written, found := im.ownerOf(o).written(o); found {
			inCheckout = dataOf(written)
		}

		for name := range dataOf(o) {
			if value, found := inCheckout[name]; !found || redacted.MatchString(value) {
				masked[name] = sops.Placeholder
			}
		}
	}

	return masked
}

// withVariables returns o as Flux substitutes it, except that decrypted variables become placeholders.
func (a *app) withVariables(o object) object {
	if a.variables == nil {
		return o
	}

	spec := *a.variables.spec
	spec.Values = klabels.Merge(spec.Values, a.decrypted.variables)

	return (&variables{im: a.variables.im, owner: a, spec: &spec, revealsSecrets: true}).apply(o)
}

// decrypts reports whether a is a Kustomization with decryption. a may be nil.
func (a *app) decrypts() bool {
	return a != nil && a.kind == kindKustomization && a.object.stringAt("spec", "decryption", "provider") != ""
}

// splitUnwritten divides a release's live values into those that the checkout has in clear text, and the rest. A value
// that merely differs is private too, because the revision that Flux applied may encrypt it. Lists cannot be merged, so
// a list is compared as a whole.
func splitUnwritten(live map[string]any, written any) (public, private map[string]any) {
	public = map[string]any{}
	private = map[string]any{}
	inCheckout, _ := written.(map[string]any)

	for key, value := range live {
		nested, _ := value.(map[string]any)

		switch {
		case sameJSON(value, inCheckout[key]):
			public[key] = value
		case len(nested) == 0:
			private[key] = value
		default:
			rest, secret := splitUnwritten(nested, inCheckout[key])
			setUnlessEmpty(public, key, rest)
			setUnlessEmpty(private, key, secret)
		}
	}

	return public, private
}

// sameJSON ignores the Go types of numbers, which depend on the decoder.
func sameJSON(a, b any) bool {
	first, _ := json.Marshal(a) // cannot fail: both were decoded from JSON
	second, _ := json.Marshal(b)

	return bytes.Equal(first, second)
}
