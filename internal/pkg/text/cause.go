package text

import (
	"regexp"
	"strings"
)

// causeStart is how much of a long cause is retained before any of its end, in bytes. It covers the reason's name and
// the image or the scheduler's first finding.
const causeStart = 90

// podCause matches the clauses of workload/explain.go from their verb on, because a container's name can be 63 bytes long.
// Messages wrap that clause in others, and add a remedy or a commit after it.
var podCause = regexp.MustCompile(`(exited with code \d|waits: [A-Z]|fails its \w+ probe|not scheduled: |pod cannot be created: )[^;\n]*`)

// Cause returns the part of a message that says why a pod does not run, or "".
func Cause(message string) string { return podCause.FindString(message) }

// Shorten shortens a message about a failure to limit bytes, and removes its cause last. That is the reason why a pod
// does not run, or else the end of the message.
func Shorten(message string, limit int) string {
	at := podCause.FindStringIndex(message)
	if len(message) <= limit || at == nil {
		return Middle(message, limit)
	}

	before := message[:at[0]]
	cause := message[at[0]:at[1]]
	after := message[at[1]:]

	// Some space remains for the start of the message, which says what has happened.
	if share := limit * 5 / 6; len(cause) > share {
		end := max(share-causeStart, 0) / 2
		cause = Head(cause, max(share-end-len(gap), 0), gap) + strings.ToValidUTF8(cause[len(cause)-end:], "")
	}

	before = Middle(before, max(limit-len(cause), 0))

	// A fragment of what follows would say nothing.
	if rest := limit - len(before) - len(cause); rest >= min(len(after), causeStart/2) {
		return before + cause + Middle(after, rest)
	}

	return before + cause
}
