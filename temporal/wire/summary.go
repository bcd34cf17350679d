package wire

import (
	"fmt"
	"strings"
)

// maxSummary is the length, in bytes, that the Temporal UI shows of a summary.
const maxSummary = 200

// Summary collapses whitespace and truncates text, so that it fits on one line of the Temporal UI.
func Summary(text string) string {
	if text = strings.Join(strings.Fields(text), " "); len(text) <= maxSummary {
		return text
	}
	return strings.ToValidUTF8(text[:maxSummary-len("…")], "") + "…"
}

// NameList joins at most five names, as in "a, b, c, d, e and 7 more". total is the full number of names, which
// may exceed len(names).
func NameList(names []string, total int) string {
	names = names[:min(len(names), 5)]
	if more := total - len(names); more > 0 {
		return fmt.Sprintf("%s and %d more", strings.Join(names, ", "), more)
	}
	return strings.Join(names, ", ")
}
