package definition

import (
	"regexp"
	"strings"

	yaml3 "go.yaml.in/yaml/v3"
)

// unicodeSpace matches the characters that look like a space but are ordinary text to YAML. They
// come with text pasted from web pages and chat.
const unicodeSpace = `[\x{a0}\x{2000}-\x{200b}\x{202f}\x{3000}]`

const unicodeSpaceMessage = "no-break or other non-ASCII space: replace it with a plain space"

var (
	tabIndent            = regexp.MustCompile(`^ *\t`)
	unicodeSpaceInSyntax = regexp.MustCompile(`^[ -]*([\w./-]+:)?` + unicodeSpace)
	unicodeSpaceInScalar = regexp.MustCompile(`^(-|[\w./-]+:)?` + unicodeSpace + `|` + unicodeSpace + `(#|$)`)
)

// checkIndentation looks for invisible characters that can cause a YAML syntax error, and reports each line
// with a tab in its indentation or a misplaced non-ASCII space.
func (p *problems) checkIndentation(data []byte) {
	for i, line := range strings.Split(string(data), "\n") {
		switch {
		case tabIndent.MatchString(line):
			p.items = append(p.items, problem{i + 1, "tab in the indentation: YAML allows only spaces"})
		case unicodeSpaceInSyntax.MatchString(line):
			p.items = append(p.items, problem{i + 1, unicodeSpaceMessage})
		}
	}
}

// checkUnicodeSpaces reports misplaced non-ASCII spaces that cause no syntax error. YAML silently treats them as
// part of a key or value.
func (p *problems) checkUnicodeSpaces(node *yaml3.Node) {
	if node.Kind == yaml3.ScalarNode && node.Style == 0 && unicodeSpaceInScalar.MatchString(node.Value) {
		p.items = append(p.items, problem{node.Line, unicodeSpaceMessage})
	}
	for _, child := range node.Content {
		p.checkUnicodeSpaces(child)
	}
}
