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

	"example.com/fairlead/activities/addon/manifest"
	"example.com/fairlead/activities/fetch"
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
	// fluxVariable matches a ${NAME} that is probably intended for Flux's substitution, where names are upper
	// case by convention.
	fluxVariable = regexp.MustCompile(`(?:^|[^$])(\$\{[A-Z][_A-Z0-9]*)(?::?[=-][^}]*)?\}`)
)

// variable is a value for substitution.
type variable struct {
	Value  []byte
	Secret bool
	// HadLineBreaks is set if line breaks were removed from the value.
	HadLineBreaks bool
}

// substitute replaces variables in the folder's objects, and in the spec's values, patches and images.
func (p *pipeline) substitute(ctx context.Context) (err error) {
	if len(p.in.variables) == 0 {
		return nil
	}
	p.unsubstituted = slices.Clone(p.folder.Objects)

	if len(p.folder.Objects) > 0 {
		out, err := p.substituteIn(ctx, substitution{Set: jsonSet{Objects: p.folder.Objects}})
		if err != nil {
			return err
		}

		p.folder.Objects = out.Set.Objects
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
		*fields[name], err = p.substituteText(ctx, name, *fields[name])
		if err != nil {
			return fetch.Permanent("substitute variables in %s: %w", name, err)
		}
	}

	return p.substituteImages(ctx)
}

func (p *pipeline) substituteImages(ctx context.Context) (err error) {
	for i := range p.spec.Images {
		for _, field := range []*string{&p.spec.Images[i].NewName, &p.spec.Images[i].NewTag} {
			*field, err = p.substituteText(ctx, "", *field)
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

func (p *pipeline) expand(text string) (string, error) {
	if len(p.in.variables) == 0 || !strings.Contains(text, "$") {
		return text, nil
	}
	out, strictErr := p.evaluate(text, true)
	if strictErr == nil || p.spec.Substitute.Strict && !p.in.incomplete {
		return out, strictErr
	}
	out, err := p.evaluate(text, false)
	if _, name, ok := strings.Cut(strictErr.Error(), ": "); ok && err == nil {
		p.warn("variable %s is not defined and becomes empty; write $${…} to keep it", name)
	}
	return out, err
}

func (p *pipeline) evaluate(text string, strict bool) (out string, err error) {
	defer func() {
		if recover() != nil { // envsubst can panic if ${VAR:offset:length} is out of bounds
			err = errors.New("invalid variable expression")
		}
	}()
	out, err = envsubst.Eval(text, func(name string) (string, bool) {
		v, defined := p.in.variables[name]

		p.substituted += len(v.Value)
		if p.substituted > maxSubstituted {
			return "", true
		}

		if v.HadLineBreaks {
			p.warn("variable %s loses its line breaks, as in Flux: remove them, or use valuesFrom with literal: true", name)
		}

		if !utf8.Valid(v.Value) || bytes.Contains(v.Value, []byte(nextLine)) {
			p.warn("variable %s is not UTF-8 text or has U+0085, and may not arrive unchanged: store it in base64", name)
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
