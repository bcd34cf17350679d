package charts

import (
	"errors"
	"io"
	"strings"
)

// bufferSize is the size of the read buffer, in bytes.
const bufferSize = 64 << 10

// input is a buffered reader that tracks its position.
type input struct {
	r        io.Reader
	buf      []byte
	pos, end int
	eof      bool
	// err is the read error, other than EOF.
	err error

	// offset, lineStart and column count bytes, not characters. That is enough to compare indentation, which is
	// ASCII.
	offset, lineStart int64
	line, column      int
}

func newInput(r io.Reader) input { return input{r: r, buf: make([]byte, bufferSize), line: 1} }

// fill tries to buffer at least n unread bytes, and reports whether it succeeded.
func (in *input) fill(n int) bool {
	for in.end-in.pos < n && !in.eof {
		if in.pos > 0 {
			in.end = copy(in.buf, in.buf[in.pos:in.end])
			in.pos = 0
		}
		if in.end == len(in.buf) {
			return false
		}
		got, err := in.r.Read(in.buf[in.end:])
		in.end += got
		if err != nil {
			in.eof = true
			if !errors.Is(err, io.EOF) {
				in.err = err
			}
		}
	}
	return in.end-in.pos >= n
}

func (in *input) ended() bool { return in.pos >= in.end && !in.fill(1) }

// peek returns the next byte, or 0 at EOF.
func (in *input) peek() byte {
	if in.pos < in.end || in.fill(1) {
		return in.buf[in.pos]
	}
	return 0
}

// at returns the byte n positions ahead, or 0 past EOF.
func (in *input) at(n int) byte {
	if in.pos+n < in.end || in.fill(n+1) {
		return in.buf[in.pos+n]
	}
	return 0
}

func (in *input) has(text string) bool {
	return in.fill(len(text)) && string(in.buf[in.pos:in.pos+len(text)]) == text
}

// skip consumes n buffered bytes of the current line.
func (in *input) skip(n int) {
	in.pos += n
	in.offset += int64(n)
	in.column += n
}

// breakAt returns the length of the YAML 1.1 line break n bytes ahead, or 0.
func (in *input) breakAt(n int) int {
	c := in.at(n)
	if !mayBreak[c] {
		return 0
	}
	switch c {
	case '\n':
		return 1
	case '\r':
		if in.at(n+1) == '\n' {
			return 2
		}
		return 1
	case 0xc2: // U+0085
		if in.at(n+1) == 0x85 {
			return 2
		}
	case 0xe2: // U+2028, U+2029
		if in.at(n+1) == 0x80 && (in.at(n+2) == 0xa8 || in.at(n+2) == 0xa9) {
			return 3
		}
	}
	return 0
}

func (in *input) isBreak() bool { return in.breakAt(0) > 0 }

// skipLineBreak consumes a line break, and reports whether there was one.
func (in *input) skipLineBreak() bool {
	n := in.breakAt(0)
	if n == 0 {
		return false
	}
	in.skip(n)
	in.line++
	in.column, in.lineStart = 0, in.offset
	return true
}

func isSpace(c byte) bool { return c == ' ' || c == '\t' }

func isAny(c byte, of string) bool { return strings.IndexByte(of, c) >= 0 }

// blankAt reports whether there is whitespace or EOF n bytes ahead.
func (in *input) blankAt(n int) bool {
	c := in.at(n)
	return c == ' ' || c == '\t' || c == 0 || in.breakAt(n) > 0
}

// skipRestOfLine advances to the next line break without consuming it.
func (in *input) skipRestOfLine() {
	for !in.ended() && !in.isBreak() {
		n := 1
		for in.pos+n < in.end && !mayBreak[in.buf[in.pos+n]] {
			n++
		}
		in.skip(n)
	}
}

// mayBreak marks the bytes that can start a line break.
var mayBreak = [256]bool{'\n': true, '\r': true, 0xc2: true, 0xe2: true}

// isDocumentMarker reports whether "---" or "..." comes next. Call it only at the start of a line.
func (in *input) isDocumentMarker() bool {
	return (in.has("---") || in.has("...")) && in.blankAt(3)
}
