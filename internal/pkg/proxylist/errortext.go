package proxylist

import (
	"regexp"
	"slices"
	"strings"
)

var errorWord = regexp.MustCompile(`err|status|code|limit|retry|fail|message`)

// IsErrorMessage detects texts such as "error:429", which parse as host:port. If previousHosts,
// those of the list that l would replace, has a qualified host, a list without one is suspect too.
func (l *List) IsErrorMessage(previousHosts ...string) bool {
	qualified := func(host string) bool { return strings.ContainsAny(host, ".:") || host == "localhost" }
	if slices.ContainsFunc(l.Entries, func(e Entry) bool { return qualified(e.Host) }) {
		return false
	}
	return slices.ContainsFunc(previousHosts, qualified) || slices.ContainsFunc(l.Entries, func(e Entry) bool {
		return errorWord.MatchString(e.Host) || e.Port >= 400 && e.Port < 600 && e.Port != 443
	})
}
