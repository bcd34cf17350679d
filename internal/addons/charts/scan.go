package charts

import (
	"bytes"
	"io"
)

// kind is the type of a mark, which is a structural YAML token such as a key or a list dash.
type kind int

const (
	// endOfFile is the end of the input. Every later call of scanner.next returns it again.
	endOfFile kind = iota
	// key is a key of a block mapping, with its colon.
	key
	// dash starts an item of a block sequence.
	dash
	// collection is a top-level flow-style collection, which is skipped.
	collection
	// documentStart is the marker "---", and documentEnd is the marker "...".
	documentStart
	documentEnd
)

// maxKey is the length at which keys are truncated.
const maxKey = 512

// mark is a structural token of block-style YAML.
type mark struct {
	kind kind
	// line counts from 1, column from 0; start is the offset of the line in bytes.
	line, column int
	start        int64
	// text is the key as written, including any quotes. It is valid until the next mark is read.
	text []byte
	// value is the first byte of a key's value, or 0 if the value does not start on the key's line.
	value byte
}

// scanner finds the marks of a YAML document in one pass and constant memory. The marks serve to split a chart
// repository's index into sections. The scanner does not validate the YAML, because a full parser later reads the
// sections that are needed.
type scanner struct {
	input

	// parent is the column of the most recent key or dash, or -1 if the document has had neither yet.
	parent int
	// keyLine is the line of the most recent key, or 0.
	keyLine int
	text    []byte
}

func newScanner(r io.Reader) *scanner {
	s := &scanner{input: newInput(r), parent: -1}
	if s.has("\xef\xbb\xbf") {
		s.skip(3)
		s.column = 0
	}
	return s
}

// next returns the next mark.
func (s *scanner) next() (mark, error) {
	for {
		s.skipBlank()
		if s.ended() {
			return mark{kind: endOfFile, line: s.line, start: s.offset}, s.err
		}
		if s.peek() == 0 {
			return mark{}, errorAt(s.line, "there is a zero byte")
		}
		m := mark{line: s.line, column: s.column, start: s.lineStart}
		if found, err := s.token(&m); found || err != nil {
			return m, err
		}
	}
}

// skipBlank moves to the next token, over spaces, line breaks and comments.
func (s *scanner) skipBlank() {
	for !s.ended() {
		switch c := s.peek(); {
		case isSpace(c):
			s.skip(1)
		case c == '#':
			s.skipRestOfLine()
		case !s.skipLineBreak():
			return
		}
	}
}

// token reads one token and reports whether it is a mark. If so, the mark is stored in m.
func (s *scanner) token(m *mark) (bool, error) {
	if m.column == 0 && s.isDocumentMarker() {
		m.kind = documentStart
		if s.peek() == '.' {
			m.kind = documentEnd
		}
		s.skip(3)
		s.parent = -1
		return true, nil
	}
	switch c := s.peek(); {
	case c == '%' && m.column == 0:
		s.skipRestOfLine() // a directive
		return false, nil
	case c == '-' && s.blankAt(1):
		return true, s.item(m)
	case isAny(c, "?:") && s.blankAt(1):
		return false, errorAt(m.line, "keys that begin with %q are not supported", c)
	}
	return s.node(m)
}

func (s *scanner) item(m *mark) error {
	if s.keyLine == m.line {
		return errorAt(m.line, "a list begins on the line of its key")
	}
	m.kind = dash
	s.parent = m.column
	s.skip(1)
	return nil
}

// node reads a scalar or a collection, which may turn out to be a key.
func (s *scanner) node(m *mark) (bool, error) {
	s.skipProperties()
	c := s.peek()
	switch {
	case s.blankAt(0) || c == '#':
		return false, nil // the anchored or tagged node starts on a later line
	case isAny(c, "|>"):
		s.skipBlockScalar()
		return false, nil
	}
	if err := s.readKeyCandidate(c); err != nil {
		return false, err
	}
	switch {
	case isAny(c, "{[") && s.parent < 0:
		m.kind = collection
		return true, nil
	case s.isColon():
		return true, s.keyMark(m)
	case s.parent < 0:
		return false, errorAt(m.line, "there is text where a mapping is expected")
	case !isAny(c, "\"'{["):
		return false, s.skipPlainRest()
	}
	return false, nil
}

// readKeyCandidate reads a node that may be a key: the first line of an unquoted scalar, or all of a quoted or
// flow-style node.
func (s *scanner) readKeyCandidate(c byte) error {
	s.text = s.text[:0]
	switch {
	case isAny(c, "\"'"):
		return s.skipQuoted(c)
	case isAny(c, "{["):
		return s.skipFlow()
	}
	s.readPlainLine()
	return nil
}

// isColon reports whether a key's colon follows.
func (s *scanner) isColon() bool {
	n := 0
	for isSpace(s.at(n)) {
		n++
	}
	return s.at(n) == ':' && s.blankAt(n+1)
}

func (s *scanner) keyMark(m *mark) error {
	if s.line != m.line {
		return errorAt(m.line, "a key has more than one line")
	}
	if s.keyLine == m.line {
		return errorAt(m.line, "a key follows another key on its line")
	}
	m.kind, m.text = key, bytes.TrimRight(s.text, " \t")
	s.parent, s.keyLine = m.column, m.line
	for s.peek() != ':' {
		s.skip(1)
	}
	s.skip(1)
	for isSpace(s.peek()) {
		s.skip(1)
	}

	// Helm ignores a tag on the mapping of charts.
	if s.peek() == '!' && keyText(m.text) == "entries" {
		s.skipProperties()
	}

	if !s.blankAt(0) && s.peek() != '#' {
		m.value = s.peek()
	}
	return nil
}

// skipProperties skips anchors and tags before a node.
func (s *scanner) skipProperties() {
	for isAny(s.peek(), "&!") {
		for !s.blankAt(0) {
			s.skip(1)
		}
		for isSpace(s.peek()) {
			s.skip(1)
		}
	}
}
