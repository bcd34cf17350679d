package importer

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/fluxcd/pkg/envsubst"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	kjson "k8s.io/apimachinery/pkg/util/json"
	"sigs.k8s.io/yaml"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/pkg/fileutil"
)

// unresolved is the marker for a variable whose value is secret or unknown: ${NAME} becomes this marker followed
// by NAME. If the marker ends up in a generated add-on definition, the importer refuses to convert that app. An
// app is a unit that Argo CD, Flux or Helm deploys.
const unresolved = "fairlead0unresolved0"

// maxInserted limits the bytes that the variables of one Kustomization add to its objects.
const maxInserted = 16 << 20

var (
	variable           = regexp.MustCompile(`\$\{[^}]*\}`)
	unresolvedVariable = regexp.MustCompile(`(?i)` + unresolved + `(\w*)`)
)

// variables resolves the postBuild variables of a Flux Kustomization. Some values may remain unknown, because the
// files or cluster being imported may lack the ConfigMap or Secret that defines them.
type variables struct {
	im    *importer
	owner *app
	spec  *addons.Substitute
	// resolving is true while resolve runs. A Kustomization may deploy the ConfigMap or Secret that holds its own
	// variables. Without this flag, substituting variables in that object would call resolve again, forever.
	resolving bool
	// revealsSecrets has resolve return the values of Secrets too. The result must not reach a definition.
	revealsSecrets bool
	// inserted counts toward maxInserted.
	inserted int
}

// substituted returns o after substituting the variables of the app that deploys it. Objects from the cluster are
// already substituted.
func (im *importer) substituted(o object) object {
	if o.owner == nil || im.live != nil {
		return o
	}
	return o.owner.variables.apply(o)
}

// appliesTo reports whether Flux substitutes variables in o.
func (v *variables) appliesTo(o object) bool {
	const key = groupKustomize + "/substitute"
	return v != nil && o.GetLabels()[key] != "disabled" && o.GetAnnotations()[key] != "disabled"
}

// apply substitutes the variables in the YAML text of o, as Flux does. If that fails, it returns o unchanged,
// and the worker reports the error when it renders the add-on.
func (v *variables) apply(o object) object {
	if !v.appliesTo(o) || v.resolving {
		return o
	}
	text, err := yaml.Marshal(o.Object)
	if err != nil || !strings.Contains(string(text), "$") {
		return o
	}
	known, missing := v.resolve()
	substituted, err := envsubst.Eval(string(text), func(name string) (string, bool) {
		if value, found := known[name]; found || len(missing) == 0 {
			return v.insert(value), true
		}
		return unresolved + name, true
	})

	if v.inserted > maxInserted {
		return o
	}

	if err == nil {
		text, err = fileutil.LargeYAML.Read([]byte(substituted)).JSON()
	}
	var fields map[string]any
	if err != nil || kjson.Unmarshal(text, &fields) != nil {
		return o
	}
	o.Unstructured = &unstructured.Unstructured{Object: fields}
	return o
}

// insert returns a value to substitute. Past maxInserted, it refuses the app and returns "".
func (v *variables) insert(value string) string {
	v.inserted += len(value)
	if v.inserted > maxInserted {
		v.owner.refuse("its variables exceed the limit of %d MiB of inserted text", maxInserted>>20)
		return ""
	}

	return value
}

// undefined returns the first variable in o that is not in `known` and has no default, or "".
func (v *variables) undefined(o object, known map[string]string) (last string) {
	text, err := yaml.Marshal(o.Object)
	if err != nil || !v.appliesTo(o) || !strings.Contains(string(text), "${") {
		return ""
	}
	_, err = envsubst.Eval(string(text), func(name string) (string, bool) {
		value, found := known[name]
		last = name
		return v.insert(value), found
	})
	if err == nil {
		return ""
	}
	return last
}

// resolve returns the variables, and the sources that were not found. A variable from a Secret has the
// unresolved marker instead of its value.
func (v *variables) resolve() (known map[string]string, missing []ref) {
	v.resolving = true
	defer func() { v.resolving = false }()
	known = map[string]string{}
	for _, from := range v.spec.From {
		source := refOfVariables(from)
		o, found := v.im.find(v.owner, source)
		if !found {
			missing = append(missing, source)
			continue
		}
		for name, value := range dataOf(v.im.substituted(o)) {
			known[name] = strings.ReplaceAll(value, "\n", "")
			if source.kind == kindSecret && !v.revealsSecrets {
				known[name] = unresolved + name
			}
		}
	}
	maps.Copy(known, v.spec.Values)
	return known, missing
}

func refOfVariables(from addons.VariablesSource) ref {
	if from.SecretRef != nil {
		return ref{kindSecret, from.SecretRef.Namespace, from.SecretRef.Name}
	}
	return ref{kindConfigMap, from.ConfigMapRef.Namespace, from.ConfigMapRef.Name}
}

// secrets returns the variables whose effective value comes from one of the cluster's Secrets. Callers search
// objects for these values, so it omits "", "true" and "false", which would match unrelated fields. If a required
// Secret is missing, it marks the given app as one that cannot be imported.
func (v *variables) secrets(a *app) map[string]string {
	secret := map[string]string{}
	for _, from := range v.spec.From {
		source := refOfVariables(from)
		o, found := v.im.find(v.owner, source)
		if !found {
			// An optional Secret may exist although it was not saved.
			if source.kind == kindSecret && (!from.Optional || v.im.live.Cluster == nil) {
				a.refuse("%s was not found, so secret values cannot be identified", source)
			}
			continue
		}
		for name, value := range dataOf(o) {
			if secret[name] = strings.ReplaceAll(value, "\n", ""); source.kind != kindSecret {
				delete(secret, name)
			}
		}
	}
	maps.DeleteFunc(secret, func(name, value string) bool {
		_, overridden := v.spec.Values[name]
		return overridden || value == "" || value == "true" || value == "false"
	})
	return secret
}

// reversal undoes the substitution of secret variables in an object from the cluster.
type reversal struct {
	whole    map[string]string
	embedded *strings.Replacer
}

// newReversal returns a reversal that replaces each secret value with mark(name). extraPairs lists further
// replacements as alternating old and new strings, as for strings.NewReplacer.
func newReversal(secrets map[string]string, mark func(name string) string, extraPairs ...string) reversal {
	r := reversal{whole: map[string]string{}}
	var pairs []string
	longestFirst := func(a, b string) int { return cmp.Or(len(secrets[b])-len(secrets[a]), strings.Compare(a, b)) }
	for _, name := range slices.SortedFunc(maps.Keys(secrets), longestFirst) {
		r.whole[secrets[name]] = mark(name)
		if len(secrets[name]) >= minEmbedded {
			pairs = append(pairs, secrets[name], mark(name))
		}
	}
	r.embedded = strings.NewReplacer(append(pairs, extraPairs...)...)
	return r
}

// rewriteField applies the reversal to the field of o at path.
func (r reversal) rewriteField(o object, path ...string) {
	if value, found, _ := unstructured.NestedFieldNoCopy(o.Object, path...); found {
		_ = unstructured.SetNestedField(o.Object, r.value(value), path...) // cannot fail: the path exists
	}
}

func (r reversal) value(value any) any {
	switch v := value.(type) {
	case map[string]any:
		out := make(map[string]any, len(v))
		for key, item := range v {
			out[r.embedded.Replace(key)] = r.value(item)
		}
		return out
	case []any:
		out := make([]any, len(v))
		for i, item := range v {
			out[i] = r.value(item)
		}
		return out
	case string:
		return cmp.Or(r.whole[v], r.embedded.Replace(v))
	}
	if marked, ok := r.whole[fmt.Sprint(value)]; ok {
		return marked
	}
	return value
}
