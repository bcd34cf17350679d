package definition

import (
	"regexp"
	"strings"

	yaml3 "go.yaml.in/yaml/v3"
)

// oddSpace matches the characters that look like a space but are ordinary text to YAML. They
// come with text pasted from web pages and chat.
const oddSpace = `[\x{a0}\x{2000}-\x{200b}\x{202f}\x{3000}]`

const oddSpaceMessage = "no-break or other non-ASCII space: replace it with a plain space"

var (
	tabIndent   = regexp.MustCompile(`^ *\t`)
	oddSyntax   = regexp.MustCompile(`^[ -]*([\w./-]+:)?` + oddSpace)
	oddInScalar = regexp.MustCompile(`^(-|[\w./-]+:)?` + oddSpace + `|` + oddSpace + `(#|$)`)
)

// indentation reports invisible causes of a syntax error: tabs and non-ASCII spaces.
func (p *problems) indentation(data []byte) {
	for i, line := range strings.Split(string(data), "\n") {
		switch {
		case tabIndent.MatchString(line):
			p.found = append(p.found, problem{i + 1, "tab in the indentation: YAML allows only spaces"})
		case oddSyntax.MatchString(line):
			p.found = append(p.found, problem{i + 1, oddSpaceMessage})
		}
	}
}

// oddSpaces reports non-ASCII spaces that parse, but silently become part of a key or value.
func (p *problems) oddSpaces(node *yaml3.Node) {
	if node.Kind == yaml3.ScalarNode && node.Style == 0 && oddInScalar.MatchString(node.Value) {
		p.found = append(p.found, problem{node.Line, oddSpaceMessage})
	}
	for _, child := range node.Content {
		p.oddSpaces(child)
	}
}
