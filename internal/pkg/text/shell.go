package text

import (
	"regexp"
	"strings"
)

// shellSafe excludes a leading =, which zsh expands.
var shellSafe = regexp.MustCompile(`^[\w./:@,+-][\w./:@,+=-]*$`)

// ShellWord returns s as one word of a command that a user can paste into a POSIX shell. It quotes s only if necessary.
func ShellWord(s string) string {
	if shellSafe.MatchString(s) {
		return s
	}

	return ShellQuoted(s)
}

// ShellQuoted is like ShellWord, but always quotes s.
func ShellQuoted(s string) string { return "'" + strings.ReplaceAll(s, "'", `'\''`) + "'" }
