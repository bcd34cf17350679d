package source

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/fluxcd/pkg/envsubst"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/utils/ptr"

	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/pkg/fetch"
)

const (
	// substituteKey is the label or annotation that turns off substitution for an object when its value is
	// "disabled".
	substituteKey = "kustomize.toolkit.fluxcd.io/substitute"
	// maxSubstituted bounds the bytes that variables add to a render.
	maxSubstituted = 16 << 20
	// nextLine is a control character that kustomize turns into a space.
	nextLine = "\u0085"
)

var (
	variableName = regexp.MustCompile(`^[_A-Za-z][_A-Za-z0-9]*$`)
	// expressionStart matches a ${…} up to the first character that is not part of a name or a path.
	expressionStart = regexp.MustCompile(`^\$\{[\w.]{0,60}\}?`)
	// fluxVariable matches a ${NAME} that is probably intended for Flux's substitution, where names are upper
	// case by convention.
	fluxVariable = regexp.MustCompile(`(?:^|[^$])(\$\{[A-Z][_A-Z0-9]*)(?::?[=-][^}]*)?\}`)
)

// variable is a value for substitution.
type variable struct {
	Value  []byte
	Secret bool
	// HadLineBreaks is set if line breaks were removed from the value, and HadSeveralLines if one was not at its end.
	HadLineBreaks, HadSeveralLines bool
}

// substitute replaces variables in the folder's objects, and in the spec's values, patches and images.
func (p *pipeline) substitute(ctx context.Context) (err error) {
	if len(p.in.variables) == 0 {
		p.reportUnsubstitutedInputs()

		return nil
	}

	p.unsubstituted = slices.Clone(p.folder.Objects)

	if len(p.folder.Objects) > 0 {
		out, err := p.substituteIn(ctx, substitution{Set: jsonSet{Objects: p.folder.Objects}})
		if err != nil {
			return err
		}

		p.folder.Objects = out.Set.Objects
		p.renameMatched()
	}

	p.spec, p.folder.Text = *p.spec.DeepCopy(), nil
	if p.in.unquoted {
		p.spec.Values = withoutQuotes(p.spec.Values)
	}
	fields := map[string]*string{"spec.values": &p.spec.Values}
	for i := range p.spec.Patches {
		fields[fmt.Sprintf("spec.patches[%d]", i)] = &p.spec.Patches[i].Patch
	}
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		*fields[name], err = p.substituteYAML(ctx, name, *fields[name])
		if err != nil {
			return fetch.Permanent("substitute variables in %s: %w", name, err)
		}
	}

	return p.substituteImages(ctx)
}

func (p *pipeline) substituteImages(ctx context.Context) (err error) {
	for i := range p.spec.Images {
		for _, field := range []*string{&p.spec.Images[i].NewName, &p.spec.Images[i].NewTag} {
			*field, err = p.substitutePlain(ctx, "image "+p.spec.Images[i].Name, *field)
			if err != nil {
				return fetch.Permanent("substitute variables in spec.images[%d]: %w", i, err)
			}
		}
	}
	return nil
}

func substitutionDisabled(o manifest.Object) bool {
	return o.GetLabels()[substituteKey] == "disabled" || o.GetAnnotations()[substituteKey] == "disabled"
}

// expand substitutes variables in text. place names the text in findings.
func (p *pipeline) expand(place, text string) (string, error) {
	if len(p.in.variables) == 0 || !strings.Contains(text, "$") {
		return text, nil
	}

	out, strictErr := p.evaluate(text, true)
	if strictErr == nil {
		return out, nil
	}

	out, err := p.evaluate(text, false)
	if err != nil {
		return "", p.locate(text, err)
	}

	if ptr.Deref(p.spec.Substitute.Strict, false) && !p.in.incomplete {
		return "", strictErr
	}

	// The library stops at the first undefined variable, which would hide a new one behind it.
	for _, part := range splitReferences(text) {
		if err := p.try(part, true); err != nil {
			_, name, _ := strings.Cut(err.Error(), ": ")
			p.reportUndefined(place, strings.Trim(name, `"`), "becomes empty")
		}
	}

	return out, nil
}

// locate adds to the error of a text the expression that causes it, and the remedy. It quotes only the start of the
// expression, because what follows may be secret.
func (p *pipeline) locate(text string, err error) error {
	for _, part := range splitReferences(text) {
		if start := expressionStart.FindString(part); start != "" && p.try(part, false) != nil {
			return fmt.Errorf("%s is not a valid expression (%w); to keep it as text, write $${…}, or annotate its object with %s: disabled", start, err, substituteKey)
		}
	}

	return err
}

// try returns the error of one part of a text that has been evaluated as a whole, and so has been counted.
func (p *pipeline) try(part string, strict bool) error {
	counted := p.substituted
	p.substituted = 0

	_, err := p.evaluate(part, strict)
	p.substituted = counted

	return err
}

func (p *pipeline) evaluate(text string, strict bool) (out string, err error) {
	defer func() {
		if recover() != nil { // envsubst can panic if ${VAR:offset:length} is out of bounds
			err = errors.New("invalid variable expression")
		}
	}()
	out, err = envsubst.Eval(text, func(name string) (string, bool) {
		v, defined := p.in.variables[name]
		p.readVariables(name)

		p.substituted += len(v.Value)
		if p.substituted > maxSubstituted {
			return "", true
		}

		const losesLineBreaks = "variable %s loses its line breaks, as in Flux: remove them, or use valuesFrom with literal: true"

		if v.HadSeveralLines {
			p.reportAltered("variable "+name, losesLineBreaks, name)
		} else if v.HadLineBreaks {
			p.warn(losesLineBreaks, name)
		}

		if !utf8.Valid(v.Value) || bytes.Contains(v.Value, []byte(nextLine)) {
			p.reportAltered("variable "+name, "variable %s is not UTF-8 text or has U+0085, and may not arrive unchanged: store it in base64", name)
		}

		if v.Secret {
			v.Value, _ = p.useSecret(v.Value) // it never fails
		}

		return string(v.Value), defined || !strict
	})
	if p.substituted > maxSubstituted {
		return "", fmt.Errorf("variables add more than %d MiB", maxSubstituted>>20)
	}
	return out, err
}

func (p *pipeline) readVariables(names ...string) {
	if p.variablesRead == nil {
		p.variablesRead = sets.New[string]()
	}

	p.variablesRead.Insert(names...)
}

// warnOfVariables warns if the folder's objects contain a ${NAME}, which will not be substituted. It is called only
// for an add-on without spec.substitute. It reports only the first match, and skips CRDs, Secrets and objects that
// disable substitution.
func (p *pipeline) warnOfVariables() {
	for _, o := range p.folder.Objects {
		if substitutionDisabled(o) || manifest.IsDefinition(o.ID().GroupKind) || isSecret(o) {
			continue
		}
		if name := findVariable(o.Object); name != "" {
			p.warn("%s contains %s}, which is not substituted: set substitute, or substitute: {} to keep it", o.ID(), name)
			return
		}
	}
}

// findVariable searches value recursively for the first match of fluxVariable. It returns the match up to the end
// of the name, such as "${NAME", or "" if there is none. It skips multi-line strings and the fields "command" and
// "args", which are usually shell scripts.
func findVariable(value any) string {
	var children []any
	switch v := value.(type) {
	case string:
		if !strings.Contains(v, "${") || strings.Contains(v, "\n") {
			return ""
		}
		if m := fluxVariable.FindStringSubmatch(v); m != nil {
			return m[1]
		}
	case []any:
		children = v
	case map[string]any:
		for _, key := range slices.Sorted(maps.Keys(v)) {
			if key != "command" && key != "args" {
				children = append(children, v[key])
			}
		}
	}
	for _, child := range children {
		if name := findVariable(child); name != "" {
			return name
		}
	}
	return ""
}
