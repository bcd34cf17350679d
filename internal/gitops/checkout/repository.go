package checkout

import (
	"cmp"
	"strings"

	"example.com/fairlead/activities/fetch"
	"example.com/fairlead/internal/addons/giturl"
)

// SameRepository reports whether a and b refer to the same repository over the same protocol, in which case the
// credentials for one may be used for the other.
func (s *Source) SameRepository(a, b string) bool { return s.canonical(a) == s.canonical(b) }

func (s *Source) canonical(repo string) string {
	at, err := giturl.Parse(giturl.Expand(repo, s.BaseURL))
	if err != nil || at.URL == nil {
		return cmp.Or(at.Path, repo) // on disk, x and x.git are different repositories
	}
	u := at.URL
	o := fetch.OriginOf(u)
	return strings.Join([]string{o.Scheme, cmp.Or(u.User.Username(), "git"), o.Host, cmp.Or(o.Port, "22"), strings.TrimSuffix(strings.TrimRight(u.Path, "/"), ".git")}, " ")
}
