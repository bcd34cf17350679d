package fileutil

import (
	"strings"
)

// This file counts the values of a YAML text without building its syntax tree, which the YAML libraries cannot do.

const byteOrderMark = "\ufeff"

// estimateValues counts two values, a key and its value, for each character that may introduce an entry. It counts
// those in strings and comments too, and at worst misses a third of the values.
func estimateValues(data []byte) (values int) {
	for i, c := range data {
		// Some line breaks are not ASCII.
		endsWord := i+1 == len(data) || data[i+1] <= ' ' || data[i+1] > '~'
		isBlockIndicator := endsWord && (c == ':' || c == '-' || c == '?')

		if isBlockIndicator || c == ',' || c == '[' || c == '{' {
			values += 2
		}
	}

	return values
}

// countValues returns the number of nodes that the parser builds, or one less. An alias counts as one. After a syntax
// error, the count includes at least the nodes before it. It stops as soon as the count exceeds `most`.
func countValues(data []byte, most int) int {
	s := scanner{text: strings.TrimPrefix(string(data), byteOrderMark), indents: []int{-1}, key: -1}

	// These are line breaks in YAML 1.1. A CRLF becomes two, which changes no count.
	for _, lineBreak := range []string{"\r", "\u0085", "\u2028", "\u2029"} {
		s.text = strings.ReplaceAll(s.text, lineBreak, "\n")
	}

	// The scanner cannot read UTF-16, and the parsers disagree about a further byte order mark that starts a line.
	isUTF16 := len(data) > 0 && data[0] >= 0xfe
	if isUTF16 || strings.HasPrefix(s.text, byteOrderMark) || strings.Contains(s.text, "\n"+byteOrderMark) {
		return estimateValues(data)
	}

	for s.at < len(s.text) && s.values <= most {
		s.next()
	}

	return s.values
}

// scanner finds tokens as the parser's scanner does. It counts each entry of a list as one value and each entry of a
// map as two, so that it need not recognize the values that are left empty.
type scanner struct {
	text   string
	values int
	// at is the offset of the next byte, and line that of its line.
	at, line int
	// indents has -1, and the column of each open block collection.
	indents []int
	// key is the column at which a key of a block map may have begun in this line, or -1.
	key int
	// flows has the opening bracket of each open flow collection, or ':' for a list whose current entry is a pair.
	flows []byte
	// inEntry is set once the current entry of the innermost flow collection is counted.
	inEntry bool
}

// next reads a token, or one byte of white space.
func (s *scanner) next() {
	switch c := s.text[s.at]; {
	case c == '\n':
		s.at++
		s.line = s.at
		s.key = -1
	case c == ' ', c == '\t':
		s.at++
	case c == '#', c == '%' && s.at == s.line:
		s.skipTo("\n")
	case s.at == s.line && s.isDocumentMarker(s.at):
		if c == '-' {
			s.values++
		}

		s.at += len("---")
		s.indents = s.indents[:1]
	case len(s.flows) > 0:
		s.flowToken(c)
	default:
		s.blockToken(c)
	}
}

func (s *scanner) flowToken(c byte) {
	open := &s.flows[len(s.flows)-1]

	if !s.inEntry && c != ']' && c != '}' {
		s.inEntry = true
		s.values++

		if *open == '{' {
			s.values++
		}
	}

	switch c {
	case ']', '}':
		s.flows = s.flows[:len(s.flows)-1]
		s.inEntry = true
	case ',':
		s.inEntry = false

		if *open == ':' {
			*open = '['
		}
	case ':', '?':
		// [a: b] is short for [{a: b}].
		if *open == '[' {
			*open = ':'
			s.values += 2
		}
	default:
		s.node(c)
		return
	}

	s.at++
}

func (s *scanner) blockToken(c byte) {
	column := s.at - s.line
	for s.indent() > column {
		s.indents = s.indents[:len(s.indents)-1]
	}

	isIndicator := (c == '-' || c == '?' || c == ':') && s.isBlank(s.at+1)

	switch {
	case c == '|', c == '>':
		s.blockScalar()
	case !isIndicator:
		if s.key < 0 {
			s.key = column
		}

		s.node(c)
	case c == '-':
		s.blockEntry(column, 1)
	case c == '?':
		s.blockEntry(column, 2)
	case s.key >= 0:
		s.blockEntry(s.key, 2)
	default: // the value of a key that was counted at its ?
		s.blockEntry(column, 0)
	}
}

// blockEntry reads the indicator of an entry that begins at a column.
func (s *scanner) blockEntry(column, values int) {
	if column > s.indent() {
		s.indents = append(s.indents, column)
	}

	s.values += values
	s.key = -1
	s.at++
}

// node reads a token that starts with c, and is the same inside and outside a flow collection.
func (s *scanner) node(c byte) {
	s.at++

	switch c {
	case '[', '{':
		s.flows = append(s.flows, c)
		s.inEntry = false
	case '!':
		s.skipTo(" \t\n")
	case '&', '*':
		s.skipTo(" \t\n?:,]}")
	case '\'': // an escaped quote reads as two adjacent scalars, which changes no count
		s.skipTo("'")
		s.at++
	case '"':
		for s.skipTo(`"\`) == '\\' {
			s.at += 2
		}

		s.at++
	default:
		s.plainScalar()
	}
}

func (s *scanner) plainScalar() {
	inFlow := len(s.flows) > 0

	for ; s.at < len(s.text); s.at++ {
		switch c := s.text[s.at]; {
		case c == ':' && s.isBlank(s.at+1), c == '#' && s.isBlank(s.at-1), inFlow && strings.IndexByte(",?[]{}", c) >= 0:
			return
		case c == '\n':
			column, isEmpty := s.lineAt(s.at + 1)
			isOutdented := !inFlow && !isEmpty && column <= s.indent()

			if isOutdented || s.isDocumentMarker(s.at+1) {
				return
			}
		}
	}
}

func (s *scanner) blockScalar() {
	// The header may state the indentation, as |2 and >-2 do. Otherwise the first line sets it.
	start := s.at
	s.skipTo(" \t\n#")

	indent := 0
	if digit := strings.Trim(s.text[start:s.at], "|>+-"); digit != "" {
		indent = max(s.indent(), 0) + int(digit[0]-'0')
	}

	for least := max(s.indent()+1, 1); s.skipTo("\n") == '\n'; s.at++ {
		switch column, isEmpty := s.lineAt(s.at + 1); {
		case isEmpty && indent == 0:
			least = max(least, column)
		case isEmpty:
		case indent == 0 && column >= least:
			indent = column
		case indent == 0, column < indent:
			return
		}
	}
}

// skipTo advances to the next of the given bytes and returns it, or 0 at the end of the text.
func (s *scanner) skipTo(stops string) byte {
	for ; s.at < len(s.text); s.at++ {
		if strings.IndexByte(stops, s.text[s.at]) >= 0 {
			return s.text[s.at]
		}
	}

	return 0
}

// lineAt returns the indentation of the line at an offset, and whether the line has nothing else.
func (s *scanner) lineAt(offset int) (column int, isEmpty bool) {
	rest := strings.TrimLeft(s.text[offset:], " ")
	return len(s.text) - offset - len(rest), rest == "" || rest[0] == '\n'
}

func (s *scanner) indent() int { return s.indents[len(s.indents)-1] }

func (s *scanner) isBlank(offset int) bool {
	return offset >= len(s.text) || s.text[offset] <= ' '
}

func (s *scanner) isDocumentMarker(offset int) bool {
	return (strings.HasPrefix(s.text[offset:], "---") || strings.HasPrefix(s.text[offset:], "...")) && s.isBlank(offset+3)
}
