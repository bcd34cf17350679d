package source

import (
	"context"
	"fmt"
	"regexp"
	"strings"
	"unicode/utf8"

	"helm.sh/helm/v3/pkg/strvals"
)

// This file sets single values: the entries of spec.valuesFrom with a targetPath, and spec.parameters.

// escapeOrComma matches an escape sequence or an unescaped comma.
var escapeOrComma = regexp.MustCompile(`(?s)\\.|,`)

func (p *pipeline) setTarget(t valuesText) (err error) {
	value, quoted := t.value()
	switch {
	case t.literal && !utf8.ValidString(value):
		return fmt.Errorf("%s is not UTF-8 text, which a chart value must be: store it in base64", t.from)
	case t.literal:
		err = strvals.ParseIntoFile(t.targetPath+"=-", p.values, func([]rune) (any, error) { return value, nil })
	default:
		err = setValue(p.values, t.targetPath, value, quoted)
	}
	if err != nil {
		return fmt.Errorf("cannot set %s from %s: check its syntax, and the types of its parents; to pass the text unchanged, set literal: true", t.targetPath, t.from)
	}

	const altered = "spec.valuesFrom[%d]: %s does not arrive unchanged at %s, because it is read as by helm --set: set literal: true"

	switch {
	case t.literal, !quoted && survivesSet(value, false):
	case t.mayAlter:
		p.warn(altered, t.index, t.from, t.targetPath)
	default:
		p.reportAltered(t.from+", at "+t.targetPath, altered, t.index, t.from, t.targetPath)
	}

	return nil
}

// value returns the value of an entry with a targetPath, and whether quotes were removed from it. As in Flux, a
// quoted value is always a string.
func (t valuesText) value() (_ string, quoted bool) {
	value := string(t.text)
	if !t.literal && len(value) >= 2 && value[0] == value[len(value)-1] && strings.Contains(`"'`, value[:1]) {
		return strings.Trim(value, `"'`), true
	}
	return value, false
}

// setParameter substitutes variables in the parameter with index i, and sets it.
func (p *pipeline) setParameter(ctx context.Context, i int) error {
	v, place := p.spec.Parameters[i], fmt.Sprintf("spec.parameters[%d]", i)

	value, err := p.substitutePlain(ctx, "parameter "+v.Name, v.Value)
	if err != nil {
		return fmt.Errorf("substitute variables in %s: %w", place, err)
	}
	if setValue(p.values, v.Name, value, v.ForceString) != nil {
		return fmt.Errorf("%s: cannot set %s: check its syntax, and the types of its parents", place, v.Name)
	}
	if value != v.Value && hasDollars(v.Value) {
		p.warnOfDollars(place)
	}
	// The author of a parameter writes lists, null and escaped commas on purpose. A variable has no such syntax.
	strayBackslash := strings.Contains(strings.NewReplacer(`\\`, "", `\,`, "").Replace(value), `\`)
	if (value != v.Value || strayBackslash) && !survivesSet(value, v.ForceString) {
		p.reportAltered("parameter "+v.Name, "%s: the value does not arrive unchanged at %s, because it is read as by helm --set: move it to values, in quotes", place, v.Name)
	}
	return nil
}

// setValue sets one value as `helm --set` does. As in Argo CD, commas are literal unless the value is a {list}.
func setValue(values map[string]any, name, value string, asString bool) error {
	if !strings.HasPrefix(value, "{") || !strings.HasSuffix(value, "}") {
		value = escapeOrComma.ReplaceAllStringFunc(value, func(s string) string { return `\` + strings.TrimPrefix(s, `\`) })
	}
	if asString {
		return strvals.ParseIntoString(name+"="+value, values)
	}
	return strvals.ParseInto(name+"="+value, values)
}

// survivesSet reports whether a template would print value unchanged after setValue.
func survivesSet(value string, asString bool) bool {
	values := map[string]any{}
	return setValue(values, "value", value, asString) == nil && printsAs(values["value"], value)
}

func printsAs(value any, want string) bool { return value != nil && fmt.Sprint(value) == want }
