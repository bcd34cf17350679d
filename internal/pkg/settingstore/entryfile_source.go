package settingstore

import (
	"bytes"
	"regexp"
	"strings"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"
)

const (
	byteOrderMark = "\ufeff"
	blanks        = " \t"
)

var quoted = regexp.MustCompile(`^(?s:"(?:[^"\\]|\\.)*"|'(?:[^']|'')*')`)

// source finds the bytes of nodes in a YAML text. The parser reports only where a node starts.
type source []byte

func (s source) start(n *yaml.Node) int {
	at := len(s) - len(bytes.TrimPrefix(s, []byte(byteOrderMark)))
	for range n.Line - 1 {
		at = s.nextLine(at)
	}
	for range n.Column - 1 {
		_, size := utf8.DecodeRune(s[at:])
		at += size
	}
	return at
}

func (s source) lineStart(at int) int { return bytes.LastIndexByte(s[:at], '\n') + 1 }

// lineEnd returns the offset of the line break.
func (s source) lineEnd(at int) int {
	if i := bytes.IndexAny(s[at:], "\r\n"); i >= 0 {
		return at + i
	}
	return len(s)
}

func (s source) nextLine(at int) int {
	if i := bytes.IndexByte(s[at:], '\n'); i >= 0 {
		return at + i + 1
	}
	return len(s)
}

func (s source) skipBlanks(at int) int     { return len(s) - len(bytes.TrimLeft(s[at:], blanks)) }
func (s source) skipBlanksBack(at int) int { return len(bytes.TrimRight(s[:at], blanks)) }

func (s source) afterColon(key *yaml.Node) int {
	at := s.start(key)
	return at + bytes.IndexByte(s[at:], ':') + 1
}

// lineBreak returns the break at the end of a line, or that of the first line if the text ends there.
func (s source) lineBreak(end int) string {
	if end == len(s) {
		end = s.lineEnd(0)
	}
	if bytes.HasPrefix(s[end:], []byte("\r\n")) {
		return "\r\n"
	}
	return "\n"
}

// newLine renders n to follow the end of a line.
func (s source) newLine(end, indent int, n *yaml.Node) string {
	return strings.ReplaceAll("\n"+strings.Repeat(" ", indent)+YAMLBlock(n, indent), "\n", s.lineBreak(end))
}

// value returns the range of a scalar or flow value, with the blanks before it.
func (s source) value(key, value *yaml.Node) (from, to int) {
	if value.Tag == "!!null" && value.Value == "" {
		return s.afterColon(key), s.afterColon(key)
	}
	return s.skipBlanksBack(s.start(value)), s.flowEnd(s.start(value))
}

// flowEnd returns the end of the scalar or flow collection that starts at from.
func (s source) flowEnd(from int) int {
	depth := 0
	end := from
	for at := from; at < len(s); at++ {
		c := s[at]
		comment := c == '#' && at > end
		switch {
		case depth == 0 && (comment || strings.IndexByte(",]}\r\n", c) >= 0):
			return end
		case comment:
			at = s.lineEnd(at)
			continue
		case strings.IndexByte(" \t\r\n", c) >= 0:
			continue
		case c == '[' || c == '{':
			depth++
		case c == ']' || c == '}':
			depth--
		case end == from || strings.IndexByte("[{,:", s[end-1]) >= 0:
			at += max(0, len(quoted.Find(s[at:]))-1)
		}
		end = at + 1
	}
	return end
}

// blockSpan returns the range of an item of a block list from its dash, or of a key of a block mapping with its
// value. It includes the indented comments that follow directly, and not the last line break.
func (s source) blockSpan(parent, child *yaml.Node) (from, to int) {
	from = s.start(child)
	to = s.lineEnd(from)
	if parent.Kind == yaml.SequenceNode {
		// The dash may be on an earlier line.
		for line := child.Line; line > 0; line-- {
			from = s.start(&yaml.Node{Line: line, Column: parent.Column})
			if bytes.HasPrefix(s[from:], []byte("-")) && s.skipBlanksBack(from) == s.lineStart(from) {
				break
			}
		}
	}
	for line := s.nextLine(to); line < len(s); line = s.nextLine(line) {
		first := s.skipBlanks(line)
		deeper := first-line >= parent.Column
		content := s[first:s.lineEnd(line)]
		// A list may have the indentation of its key.
		ownItem := parent.Kind == yaml.MappingNode && first-line == parent.Column-1 && bytes.HasPrefix(content, []byte("-"))
		switch {
		case len(content) == 0, content[0] == '#' && (!deeper || line != s.nextLine(to)):
		case deeper, ownItem:
			to = s.lineEnd(line)
		default:
			return from, to
		}
	}
	return from, to
}

// cut returns the range whose deletion removes the children of parent from first to last: an item, or a key and
// its value.
func (s source) cut(parent, first, last *yaml.Node) (from, to int) {
	if isFlow(parent) {
		from, to = s.withComma(s.start(first), s.flowEnd(s.start(last)))
	} else {
		from, to = s.blockSpan(parent, first)
	}
	// Leave no empty line.
	if s.skipBlanksBack(from) == s.lineStart(from) && s.skipBlanks(to) == s.lineEnd(to) {
		return s.lineStart(from), s.nextLine(to)
	}
	return from, to
}

func (s source) withComma(from, to int) (int, int) {
	if after := s.skipBlanks(to); bytes.HasPrefix(s[after:], []byte(",")) {
		return from, s.skipBlanks(after + 1)
	}
	if before := s.skipBlanksBack(from); bytes.HasSuffix(s[:before], []byte(",")) {
		return before - 1, to
	}
	return from, to
}
