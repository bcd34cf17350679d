package checkout

import (
	"cmp"
	"net/url"
	"regexp"
	"strings"

	"example.com/fairlead/activities/fetch"
)

var (
	shortRepo = regexp.MustCompile(`^[A-Za-z0-9_.-]+/[A-Za-z0-9_.-]+$`)
	scpRepo   = regexp.MustCompile(`^([A-Za-z0-9_.-]+@[A-Za-z0-9_.-]+):/?`)
)

// SameRepository reports whether a and b refer to the same repository over the same protocol, in which case the
// credentials for one may be used for the other.
func (s *Source) SameRepository(a, b string) bool { return s.canonical(a) == s.canonical(b) }

// location expands the short form owner/name to a URL under BaseURL. It returns any other form unchanged.
func (s *Source) location(repo string) string {
	if shortRepo.MatchString(repo) && s.BaseURL != "" {
		return strings.TrimRight(s.BaseURL, "/") + "/" + repo
	}
	return repo
}

func (s *Source) canonical(repo string) string {
	repo = strings.TrimRight(scpRepo.ReplaceAllString(s.location(repo), "ssh://$1/"), "/")
	u, err := url.Parse(repo)
	if err != nil || u.Host == "" {
		return strings.TrimPrefix(repo, "file://") // on disk, x and x.git are different repositories
	}
	o := fetch.OriginOf(u)
	return strings.Join([]string{o.Scheme, cmp.Or(u.User.Username(), "git"), o.Host, cmp.Or(o.Port, "22"), strings.TrimSuffix(u.Path, ".git")}, " ")
}
