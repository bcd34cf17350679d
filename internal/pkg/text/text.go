// Package text prepares text for messages. It truncates and joins them without splitting UTF-8 characters, and keeps a
// remote server's text out of errors.
package text

import (
	"strings"
	"unicode"
)

// gap replaces the text that Middle removes.
const gap = " … "

// Head truncates s to limit bytes, and appends note if it removed anything. The note does not count toward
// limit.
func Head(s string, limit int, note string) string {
	if len(s) <= limit {
		return s
	}
	return strings.ToValidUTF8(s[:limit], "") + note
}

// Middle shortens s to limit bytes by removing text from its middle.
func Middle(s string, limit int) string {
	if len(s) <= limit {
		return s
	}
	half := (limit - len(gap)) / 2
	if half <= 0 {
		return Head(s, limit, "")
	}
	return strings.ToValidUTF8(s[:half], "") + gap + strings.ToValidUTF8(s[len(s)-half:], "")
}

// Joined returns "what: why", or whichever of the two is not empty.
func Joined(what, why string) string {
	if what == "" || why == "" {
		return what + why
	}
	return what + ": " + why
}

// Line makes untrusted text, such as an object's name, safe for one line or table cell. It joins the lines with a
// space, does the same for tabs, and replaces what Printable does.
func Line(s string) string {
	isBreak := func(r rune) bool { return unicode.IsSpace(r) && !unicode.IsGraphic(r) }

	return Printable(strings.Join(strings.FieldsFunc(s, isBreak), " "))
}

// Printable replaces the characters with which untrusted text, such as a file's name, could control a terminal or
// reorder a line. It retains tabs and line feeds, so it suits a block such as a diff; otherwise use Line.
func Printable(s string) string {
	return strings.Map(func(r rune) rune {
		if r == '\n' || r == '\t' || unicode.IsGraphic(r) || unicode.Is(unicode.Join_Control, r) {
			return r
		}

		return unicode.ReplacementChar
	}, s)
}
