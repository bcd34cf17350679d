package text

import (
	"regexp"
	"strings"
)

// causeStart is how much of a long cause is retained before any of its end, in bytes. It covers the reason's name and
// the image or the scheduler's first finding.
const causeStart = 90

// removedEnd replaces what follows a cause. It starts with a semicolon, so that Cause finds the same text as before.
const removedEnd = "; …"

// podCause matches the clauses of workload/explain.go from their verb on, because a container's name can be 63 bytes long.
// Messages wrap that clause in others, and add a remedy or a commit after it.
var podCause = regexp.MustCompile(`(exited with code \d|waits: [A-Z]|fails its \w+ probe|not scheduled: |pod cannot be created: )[^;\n]*`)

// Cause returns the part of a message that says why a pod does not run, or "".
func Cause(message string) string { return podCause.FindString(message) }

// Shorten shortens a message about a failure to limit bytes, and removes its cause last. That is the reason why a pod
// does not run, or else the end of the message. A rollback quotes its reason in parentheses, and an error that follows
// those is more recent, so it takes precedence.
func Shorten(message string, limit int) string {
	at := podCause.FindStringIndex(message)
	if len(message) <= limit || at == nil {
		return Middle(message, limit)
	}

	// Some space remains for the start of the message, which says what has happened.
	share := limit * 5 / 6

	if end := endOfQuote(message, at[0]); end > 0 && limit >= causeStart {
		// An error that must be shortened anyway leaves space for the quoted cause.
		if limit >= 2*causeStart && len(message)-end > share {
			share = limit - causeStart
		}

		current := Shorten(message[end:], share)

		// The quoted cause is shown only if it has the space to be understood.
		rest := limit - len(current)
		if rest < causeStart && end > rest {
			return Head(message, rest-len(" …"), " …") + current
		}

		return Shorten(message[:end], rest) + current
	}

	before := message[:at[0]]
	cause := message[at[0]:at[1]]
	after := message[at[1]:]

	var mark string
	if after != "" && share >= len(removedEnd)+len(gap) {
		mark = removedEnd
		share -= len(mark)
	}

	if len(cause) > share {
		end := max(share-causeStart, 0) / 2
		cause = Head(cause, max(share-end-len(gap), 0), gap) + strings.ToValidUTF8(cause[len(cause)-end:], "")
	}

	before = Middle(before, max(limit-len(cause)-len(mark), 0))

	// A fragment of what follows would say nothing.
	if rest := limit - len(before) - len(cause); rest >= min(len(after), causeStart/2) {
		return before + cause + Middle(after, rest)
	}

	return before + cause + mark
}

// endOfQuote returns the index after the parenthesis that encloses message[from], if another clause follows it, or else 0.
func endOfQuote(message string, from int) int {
	depth := 0

	for i, r := range message[from:] {
		switch r {
		case '(':
			depth++
		case ')':
			depth--
		}

		if depth < 0 && strings.HasPrefix(message[from+i:], "); ") {
			return from + i + 1
		}
	}

	return 0
}
