package source

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"

	"example.com/fairlead/internal/addons/manifest"
)

// This file substitutes variables in the objects of a folder.

// objectPlace starts the name of a folder's object in a warning.
const objectPlace = "object "

var (
	// stringField and dataField match the paths at which Kubernetes accepts only a string: in any object, and in a
	// Secret or ConfigMap.
	stringField = regexp.MustCompile(`\.metadata\.(labels|annotations)\.|[cC]ontainers\[\d+\]\.(env\[\d+\]\.value|(args|command)\[\d+\])$`)
	dataField   = regexp.MustCompile(`^\.(data|stringData)\.`)
)

// expandObject substitutes variables in the YAML text of o, as Flux does. A field can therefore change type:
// "replicas: ${N}" becomes a number. The strings that exactString returns bypass that text.
func (p *pipeline) expandObject(o manifest.Object) (_ manifest.Object, err error) {
	if substitutionDisabled(o) {
		return o, nil
	}
	exact := map[string]string{}
	fields, _ := mapStrings(o.Object, "", func(path, text string) string {
		value, isExact, fieldErr := p.exactString(o, path, text)
		err = cmp.Or(err, fieldErr)
		if !isExact {
			return text
		}
		key := fmt.Sprintf("fairlead0exact%dx", len(exact))
		exact[key] = value
		return key
	}).(map[string]any)
	if err != nil {
		return o, err
	}
	o, err = p.expandAsText(o, fields)
	if err != nil {
		return o, err
	}
	o.Object, _ = mapStrings(o.Object, "", func(_, text string) string { return cmp.Or(exact[text], text) }).(map[string]any)
	return o, nil
}

// expandAsText returns a copy of o with the given fields, and with variables substituted in their YAML text.
func (p *pipeline) expandAsText(o manifest.Object, fields map[string]any) (manifest.Object, error) {
	before, err := yaml.Marshal(fields)
	if err != nil {
		return o, err
	}
	after, err := p.expandYAML(objectPlace+o.ID().String(), string(before), false)
	if err != nil {
		return o, err
	}
	if after == string(before) {
		o.Unstructured = &unstructured.Unstructured{Object: fields}
		return o, nil
	}
	parsed, err := manifest.Parse(o.Source, []byte(after))
	if err != nil {
		return o, err
	}
	if len(parsed) != 1 {
		return o, errors.New("the result is not one object")
	}
	return parsed[0], nil
}

// exactString returns the value of a string that YAML must not read again: a decrypted value, or one that
// Kubernetes requires to be a string.
func (p *pipeline) exactString(o manifest.Object, path, text string) (value string, isExact bool, err error) {
	if p.in.legacy || !strings.Contains(text, "$") {
		return "", false, nil
	}
	place := objectPlace + o.ID().String() + ", " + path[1:]
	if _, decrypted := p.decrypted[text]; decrypted {
		if !p.namesVariable(text) {
			return text, true, nil
		}
		p.reportAltered(place, "%s: the decrypted value is changed, because it names a variable: to keep it, annotate the object with %s: disabled", place, substituteKey)
	}
	if !requiresString(o, path) {
		return "", false, nil
	}
	value, err = p.expand(objectPlace+o.ID().String(), text)
	// With Flux, a variable can supply the quotes that make its value a string, and an empty value becomes null.
	if value == "" || strings.ContainsAny(value[:1], `"'`) {
		return "", false, err
	}
	if hasDollars(text) && !isScript(o, path, text) {
		p.warnOfDollars(place)
	}
	return value, true, err
}

func requiresString(o manifest.Object, path string) bool {
	return stringField.MatchString(path) || dataField.MatchString(path) && o.GetAPIVersion() == "v1"
}

// isScript reports whether a string is probably a script or a template, in which $$ is a deliberate escape.
func isScript(o manifest.Object, path, text string) bool {
	return !isSecret(o) && (strings.HasSuffix(path, "]") || strings.Contains(text, "\n"))
}

// hasDollars reports whether text has a $$ that does not escape a variable.
func hasDollars(text string) bool { return slices.Contains(splitReferences(text), "$$") }

// namesVariable reports whether text has a ${…} for a defined variable.
func (p *pipeline) namesVariable(text string) bool {
	return slices.ContainsFunc(splitReferences(text), func(part string) bool {
		_, defined := p.in.variables[referenceName.FindString(part)]
		return defined && strings.HasPrefix(part, "${") && strings.HasSuffix(part, "}")
	})
}

// mapStrings returns a copy of decoded JSON with each string replaced. Paths look like .spec.args[0].
func mapStrings(value any, path string, replace func(path, text string) string) any {
	switch v := value.(type) {
	case map[string]any:
		out := make(map[string]any, len(v))
		for _, key := range slices.Sorted(maps.Keys(v)) {
			out[key] = mapStrings(v[key], path+"."+key, replace)
		}
		return out
	case []any:
		out := make([]any, len(v))
		for i, item := range v {
			out[i] = mapStrings(item, fmt.Sprintf("%s[%d]", path, i), replace)
		}
		return out
	case string:
		return replace(path, v)
	}
	return value
}
