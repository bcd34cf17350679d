package charts

// skipQuoted consumes a quoted scalar, whose lines may have any indentation.
func (s *scanner) skipQuoted(quote byte) error {
	line := s.line
	s.take()
	for !s.ended() {
		switch c := s.peek(); {
		case c == '\\' && quote == '"':
			s.take()
			if !s.skipLineBreak() {
				s.take()
			}
		case c == quote && quote == '\'' && s.at(1) == '\'':
			s.take()
			s.take()
		case c == quote:
			s.take()
			return nil
		case !s.skipLineBreak():
			s.take()
		}
	}
	return errorAt(line, "a quote is never closed")
}

// take consumes one byte and appends it to s.text, in case the scalar being read turns out to be a mapping key.
func (s *scanner) take() {
	if len(s.text) < maxKey {
		s.text = append(s.text, s.peek())
	}
	s.skip(1)
}

// readPlainLine reads an unquoted scalar up to a line break, a comment, or a colon that is followed by
// whitespace.
func (s *scanner) readPlainLine() {
	for afterBlank := false; !s.ended() && !s.isBreak(); s.take() {
		c := s.peek()
		if c == ':' && s.blankAt(1) || c == '#' && afterBlank {
			return
		}
		afterBlank = isSpace(c)
	}
}

// skipPlainRest skips the continuation lines of an unquoted scalar.
func (s *scanner) skipPlainRest() error {
	for s.peek() != '#' {
		for isSpace(s.peek()) || s.isBreak() {
			if !s.skipLineBreak() {
				s.skip(1)
			}
		}
		if s.plainEnds() {
			return nil
		}
		s.readPlainLine()
		if s.isColon() {
			return errorAt(s.line, "unexpected key inside a scalar; check its indentation")
		}
	}
	return nil
}

// plainEnds reports whether the unquoted scalar ended before the current line. A continuation line must be
// indented more than s.parent, the column of the scalar's key or list dash. The scanner must be at the line's
// first non-blank byte.
func (s *scanner) plainEnds() bool {
	return s.ended() || s.column <= s.parent || s.peek() == '#' || s.column == 0 && s.isDocumentMarker()
}

// skipBlockScalar skips a | or > scalar, which ends at the first line that is not indented more than its
// parent.
func (s *scanner) skipBlockScalar() {
	s.skipRestOfLine()
	for s.skipLineBreak() {
		for s.peek() == ' ' {
			s.skip(1)
		}
		if s.isBreak() {
			continue
		}
		if s.column <= max(s.parent, 0) {
			return
		}
		s.skipRestOfLine()
	}
}

// skipFlow skips a collection in flow style, whose lines may have any indentation.
func (s *scanner) skipFlow() error {
	line, depth := s.line, 0
	// The variable start is true at a position where a token can start. A quote opens a string only at such a
	// position. A # opens a comment at such a position or after whitespace.
	start, afterBlank := true, true
	for !s.ended() {
		c := s.peek()
		switch {
		case s.skipLineBreak():
			afterBlank = true
		case c == '#' && (start || afterBlank):
			s.skipRestOfLine()
			start = true
		case isAny(c, "\"'") && start:
			if err := s.skipQuoted(c); err != nil {
				return err
			}
		case isAny(c, "&!*") && start:
			s.skipFlowProperty()
		default:
			start, afterBlank = s.startsAfter(c, start), isSpace(c)
			s.skip(1)
			if depth += nesting(c); depth == 0 {
				return nil
			}
		}
	}
	return errorAt(line, "a bracket is never closed")
}

// startsAfter reports whether a token can start after c, which is the next unread byte. The parameter start says
// whether a token can start at c itself.
func (s *scanner) startsAfter(c byte, start bool) bool {
	switch {
	case isAny(c, "{}[],?"):
		return true
	case c == ':':
		return start || s.blankAt(1)
	}
	return start && isSpace(c)
}

func nesting(c byte) int {
	switch c {
	case '{', '[':
		return 1
	case '}', ']':
		return -1
	}
	return 0
}

func (s *scanner) skipFlowProperty() {
	for s.skip(1); !s.blankAt(0) && s.peek() != ',' && nesting(s.peek()) == 0; {
		s.skip(1)
	}
}
