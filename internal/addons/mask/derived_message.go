package mask

import (
	"regexp"
	"strings"
)

var (
	// helmLocation ends Helm's own part of an error. What follows comes from a template or quotes values.
	helmLocation = regexp.MustCompile(`execution error at \([^)]*\): |at <[^>]*>: (error calling \w+: )?|values\.schema\.json: (- at '[^']*': )?`)
	// quotation starts the part of any other error that may cite the input.
	quotation = regexp.MustCompile("[\\s(:=]['\"`\\[]|[{\n]|map\\[|the number |a key is |GroupVersion string")
	field     = regexp.MustCompile(`\S+`)
)

// MayQuoteInput reports whether an error message may quote the input.
func MayQuoteInput(message string) bool {
	_, quoted := split(message)
	return quoted != ""
}

// HideInMessage hides the derived parts of a render's error message. It preserves the start, which gives the file, the
// line and the kind of failure. `altered` has the message of each altered render, or "" if it succeeded.
//
// The rest of the message is shown where every altered render fails with the same text. If one does not fail in
// the same way, the rest is shown only if it consists of public words.
func HideInMessage(message string, altered []string, w *PublicWords) string {
	start, quoted := split(message)
	fields := field.FindAllString(quoted, -1)
	confirmed := true
	for _, other := range altered {
		theirStart, theirs := split(other)
		theirFields := field.FindAllString(theirs, -1)
		if theirStart != start || len(theirFields) != len(fields) {
			confirmed = false
			continue
		}
		for i := range fields {
			if fields[i] != theirFields[i] {
				fields[i] = DerivedPlaceholder
			}
		}
	}

	if !confirmed && !w.isPublic(strings.ReplaceAll(strings.Join(fields, " "), DerivedPlaceholder, "")) {
		return strings.TrimRight(start, " ") + " " + DerivedPlaceholder
	}
	i := -1
	return start + field.ReplaceAllStringFunc(quoted, func(string) string {
		i++
		return fields[i]
	})
}

// split divides an error message into the program's own text and the part that may quote the input.
func split(message string) (start, quoted string) {
	at := len(message)
	if found := helmLocation.FindStringIndex(message); found != nil {
		at = found[1]
	} else if found := quotation.FindStringIndex(message); found != nil {
		at = found[0]
	}
	return message[:at], message[at:]
}
