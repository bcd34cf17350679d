package git

import (
	"net/url"

	"example.com/fairlead/internal/addons/git/giturl"
	"example.com/fairlead/internal/pkg/fetch"
)

const schemeSSH = giturl.SchemeSSH

// location is a local path or a URL, and how to fetch from it.
type location struct {
	path string
	url  *url.URL
	// sshPath is the repository path that is passed to the git command on an SSH server.
	sshPath string
	access  Access
}

func (l location) String() string {
	if l.url != nil {
		return fetch.Shown(l.url)
	}
	return l.path
}

// parse parses a repository's URL or path, and rejects one that could leak a secret. Errors do not quote the
// URL, which may contain a password.
func parse(repo string, c *fetch.Credentials) (location, error) {
	at, err := giturl.Parse(repo)
	if err != nil {
		return location{}, fetch.Permanent("%w", err)
	}
	l, u := location{path: at.Path, url: at.URL, sshPath: at.SSHPath}, at.URL
	if u == nil {
		return l, nil
	}
	switch _, hasPassword := u.User.Password(); {
	case hasPassword, u.User != nil && u.Scheme != schemeSSH:
		return location{}, fetch.Permanent("repository %s: the URL contains credentials; move them to a Secret", l)
	case u.Scheme == schemeSSH:
		return l, nil
	case u.RawQuery != "" || u.Fragment != "":
		return location{}, fetch.Permanent("repository %s: remove the query or fragment from the URL", l)
	}
	return l, c.Check(u)
}
