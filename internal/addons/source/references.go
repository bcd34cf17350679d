package source

import (
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"

	yaml3 "go.yaml.in/yaml/v3"

	"example.com/fairlead/internal/addons/render"
	"example.com/fairlead/internal/pkg/fileutil"
)

// This file substitutes variables in YAML text. Flux pastes a value into the text, where YAML may read it as
// something else. To find out, each reference is first replaced by a token that YAML leaves alone, and that text
// is compared with the result.

const tokenFormat = "fairlead0ref%dx" // #nosec G101 -- a placeholder, not a credential

var (
	// referenceSyntax matches an escaped dollar sign, and the braces of a ${…} expression.
	referenceSyntax = regexp.MustCompile(`\$\$\{?|\$\{|\}`)
	referenceName   = regexp.MustCompile(`\w+`)
	token           = regexp.MustCompile(`fairlead0ref\d+x`)
)

// A reference is a ${…} expression that yields a variable's value, or a $$ that does not escape one.
type reference struct {
	// name is safe to show: ${NAME} or $$.
	name  string
	value string
	// style is that of the YAML scalar that has the reference.
	style yaml3.Style
	// hasEscapes is set if a default mixes variables with escape sequences, which must not be escaped again.
	hasEscapes bool
}

// marked is a YAML text with tokens in place of its references.
type marked struct {
	text       string
	documents  []*yaml3.Node
	references map[string]*reference
}

// expandYAML substitutes variables in a YAML text, and warns about each value that YAML then reads differently.
// If `escape` is set, a variable in quotes is escaped, so that it arrives unchanged.
func (p *pipeline) expandYAML(place, text string, escape bool) (string, error) {
	out, err := p.expand(place, text)
	if err != nil || out == text || p.in.legacy {
		return out, err
	}
	m := p.mark(text)
	if len(m.references) == 0 {
		return out, nil
	}
	if m.documents == nil || m.fill(m.text, pasted) != out {
		p.reportAltered(place, "%s is not valid YAML without its variables, so they may not arrive unchanged: use each variable inside one value", place)
		return out, nil
	}
	if escape {
		out = m.fill(m.text, escaped)
	}
	p.checkReferences(place, m, out)
	return out, nil
}

// mark replaces the references of a text with tokens. A default value stays in the text, because its author wrote
// it as YAML.
func (p *pipeline) mark(text string) marked {
	m := marked{references: map[string]*reference{}}
	defer func(counted int) { p.substituted = counted }(p.substituted)
	var b strings.Builder
	for _, part := range splitReferences(text) {
		value, _ := p.evaluate(part, false) // the whole text has been evaluated
		r := &reference{name: "$$", value: value, hasEscapes: strings.Count(part, "${") > 1 && strings.ContainsAny(part, `\'`)}
		if strings.HasPrefix(part, "${") {
			r.name = "${" + referenceName.FindString(part) + "}"
		}
		if p.isReference(part, value) {
			value = fmt.Sprintf(tokenFormat, len(m.references))
			m.references[value] = r
		}
		b.WriteString(value)
	}
	m.text = b.String()
	m.documents = parseNodes(m.text)
	for _, document := range m.documents {
		m.noteStyles(document)
	}
	return m
}

// isReference reports whether a part of a text, which evaluates to value, is a reference.
func (p *pipeline) isReference(part, value string) bool {
	if !strings.HasPrefix(part, "${") {
		return part == "$$"
	}
	_, defined := p.in.variables[strings.Trim(part, "${}")]
	withoutVariables, _ := (&pipeline{in: &inputs{}}).evaluate(part, false)
	return defined || value != withoutVariables
}

// splitReferences cuts a text before and after each outermost ${…} and each $$ outside of those.
func splitReferences(text string) (parts []string) {
	start, depth := 0, 0
	cut := func(at int) {
		parts, start = append(parts, text[start:at]), at
	}
	for _, at := range referenceSyntax.FindAllStringIndex(text, -1) {
		switch found := text[at[0]:at[1]]; {
		case found == "${" && depth == 0:
			cut(at[0])
			depth++
		case found == "${":
			depth++
		case found == "}" && depth == 1:
			cut(at[1])
			depth--
		case found == "}":
			depth = max(depth-1, 0)
		case found == "$$" && depth == 0:
			cut(at[0])
			cut(at[1])
		}
	}
	return append(parts, text[start:])
}

// parseNodes returns the documents of a YAML text, or nil if it is invalid or past the limit.
func parseNodes(text string) []*yaml3.Node {
	decoder, err := fileutil.LargeYAML.Read([]byte(text)).Decoder()
	if err != nil {
		return nil
	}

	documents := []*yaml3.Node{}

	for {
		document := &yaml3.Node{}
		err := decoder.Decode(document)
		if errors.Is(err, io.EOF) {
			return documents
		}
		if err != nil {
			return nil
		}
		documents = append(documents, document)
	}
}

func (m marked) noteStyles(node *yaml3.Node) {
	for _, r := range m.referencesIn(node.Value) {
		r.style = node.Style
	}
	for _, child := range node.Content {
		m.noteStyles(child)
	}
}

func (m marked) referencesIn(text string) (all []*reference) {
	for _, found := range token.FindAllString(text, -1) {
		if r := m.references[found]; r != nil {
			all = append(all, r)
		}
	}
	return all
}

// fill replaces the tokens in text.
func (m marked) fill(text string, with func(*reference) string) string {
	return token.ReplaceAllStringFunc(text, func(found string) string {
		if r := m.references[found]; r != nil {
			return with(r)
		}
		return found
	})
}

func pasted(r *reference) string { return r.value }

func named(r *reference) string { return r.name }

func escaped(r *reference) string {
	switch {
	case r.hasEscapes:
	case r.style&yaml3.DoubleQuotedStyle != 0:
		quoted := strconv.Quote(r.value) // YAML has all of Go's escape sequences
		return quoted[1 : len(quoted)-1]
	case r.style&yaml3.SingleQuotedStyle != 0:
		return strings.ReplaceAll(r.value, "'", "''")
	}
	return r.value
}

// checkReferences warns about the values of m that are different in result, which is m with its references filled
// in. The caller's parser reports an invalid result.
func (p *pipeline) checkReferences(place string, m marked, result string) {
	var visit func(path string, before, after *yaml3.Node)
	visit = func(path string, before, after *yaml3.Node) {
		if before.Kind == yaml3.ScalarNode {
			p.checkScalar(place+", "+m.fill(strings.TrimPrefix(path, "."), named), m, before, after)
		}
		for i, child := range before.Content {
			counterpart := &yaml3.Node{}
			if before.Kind == after.Kind && len(before.Content) == len(after.Content) {
				counterpart = after.Content[i]
			}
			visit(path+step(before, i), child, counterpart)
		}
	}
	if documents := parseNodes(result); documents != nil {
		visit("", &yaml3.Node{Content: m.documents}, &yaml3.Node{Content: documents})
	}
}

// step returns the part of a path that leads from a node to its child with index i.
func step(node *yaml3.Node, i int) string {
	switch node.Kind {
	case yaml3.MappingNode:
		return "." + node.Content[i-i%2].Value
	case yaml3.SequenceNode:
		return fmt.Sprintf("[%d]", i)
	}
	return ""
}

func (p *pipeline) checkScalar(place string, m marked, before, after *yaml3.Node) {
	references := m.referencesIn(before.Value)
	if slices.ContainsFunc(references, func(r *reference) bool { return r.name == "$$" }) {
		p.warnOfDollars(place)
	}
	references = slices.DeleteFunc(references, func(r *reference) bool { return r.name == "$$" })
	if len(references) == 0 {
		return
	}
	want := m.fill(before.Value, pasted)
	// Flux documents ${quote}${ID}${quote}, with a variable that holds a quote, as the way to get a string.
	if quote := references[0].value; before.Style == 0 && len(references) > 2 && (quote == `"` || quote == "'") {
		want = strings.TrimSuffix(strings.TrimPrefix(want, quote), quote)
	}
	if !readsAs(after, want) {
		p.reportAltered(place, "%s: the value of %s does not arrive unchanged, because it is read as YAML: %s", place, references[0].name, quotingAdvice(place, before))
	}
}

func quotingAdvice(place string, scalar *yaml3.Node) string {
	switch {
	case strings.HasPrefix(place, objectPlace):
		return "quotes in a manifest are lost, as in Flux; set the field in patches, with the variable in quotes"
	case scalar.Style != 0:
		return "set the field in values or patches, with the variable in double quotes"
	}
	return "put the variable in quotes"
}

// readsAs reports whether a template would print the node as want.
func readsAs(node *yaml3.Node, want string) bool {
	if node.Kind != yaml3.ScalarNode || node.Value != want {
		return false
	}
	if node.Style != 0 {
		return true
	}
	values, err := render.Values([]byte("value: " + want))
	_, isString := values["value"].(string)
	return err != nil || isString || printsAs(values["value"], want)
}

func (p *pipeline) warnOfDollars(place string) {
	p.reportAltered(place+", $$", "%s: $$ becomes $, because substitute is set: to keep both, put the value in a variable", place)
}
