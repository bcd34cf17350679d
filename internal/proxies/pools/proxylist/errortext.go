package proxylist

import (
	"regexp"
	"slices"
	"strings"
)

var errorWord = regexp.MustCompile(`err|status|code|limit|retry|fail|message`)

// IsErrorMessage reports whether l is probably an error message, such as "error:429", that happens to parse as
// host:port. A list with any qualified host (a name with a dot, an IP address or localhost) is never an error
// message. A list without a qualified host counts as an error message if any of these is true:
//   - A host contains a word such as "err" or "limit".
//   - A port looks like an HTTP error status: 400 to 599, except 443.
//   - The list that l would replace had a qualified host. previousHosts are that list's hosts.
func (l *List) IsErrorMessage(previousHosts ...string) bool {
	qualified := func(host string) bool { return strings.ContainsAny(host, ".:") || host == "localhost" }
	if slices.ContainsFunc(l.Entries, func(e Entry) bool { return qualified(e.Host) }) {
		return false
	}
	return slices.ContainsFunc(previousHosts, qualified) || slices.ContainsFunc(l.Entries, func(e Entry) bool {
		return errorWord.MatchString(e.Host) || e.Port >= 400 && e.Port < 600 && e.Port != 443
	})
}
