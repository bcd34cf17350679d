package proxylist

import (
	"regexp"
	"slices"
	"strings"
)

var errorWord = regexp.MustCompile(`err|status|code|limit|retry|fail|message`)

// IsErrorMessage reports whether l is probably an error message, such as "error:429", that happens to parse as
// host:port. previousHosts are the hosts of the list that l would replace. If they include a qualified name or
// an IP address and l has none, l also counts as an error message.
func (l *List) IsErrorMessage(previousHosts ...string) bool {
	qualified := func(host string) bool { return strings.ContainsAny(host, ".:") || host == "localhost" }
	if slices.ContainsFunc(l.Entries, func(e Entry) bool { return qualified(e.Host) }) {
		return false
	}
	return slices.ContainsFunc(previousHosts, qualified) || slices.ContainsFunc(l.Entries, func(e Entry) bool {
		return errorWord.MatchString(e.Host) || e.Port >= 400 && e.Port < 600 && e.Port != 443
	})
}
