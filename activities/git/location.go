package git

import (
	"net/url"
	"path/filepath"
	"regexp"
	"strings"

	"example.com/fairlead/activities/fetch"
)

const schemeSSH = "ssh"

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

var ownerAndName = regexp.MustCompile(`^[A-Za-z0-9_.-]+/[A-Za-z0-9_.-]+$`)

var scpForm = regexp.MustCompile(`^([A-Za-z0-9_.-]+)@([A-Za-z0-9_.-]+):([^-].*)$`)

// parse parses a repository's URL or path, and rejects one that could leak a secret. Errors do not quote the
// URL, which may contain a password.
func parse(repo string, c *Credentials) (location, error) {
	if path, ok := strings.CutPrefix(repo, "file://"); ok || filepath.IsAbs(repo) {
		if !filepath.IsAbs(path) {
			return location{}, fetch.Permanent("repository %q: a path must be absolute", repo)
		}
		return location{path: filepath.Clean(path)}, nil
	}
	if ownerAndName.MatchString(repo) {
		return location{}, fetch.Permanent("repository %s: no host given; use its https:// URL", repo)
	}
	if strings.HasPrefix(repo, "ssh://") || scpForm.MatchString(repo) {
		return parseSSH(repo)
	}
	return parseURL(repo, c)
}

func parseURL(repo string, c *Credentials) (location, error) {
	u, err := url.Parse(repo)
	switch {
	case err != nil:
		return location{}, fetch.Permanent("invalid repository URL: write https://host/path")
	case u.Scheme != fetch.SchemeHTTPS && u.Scheme != fetch.SchemeHTTP || u.Host == "":
		return location{}, fetch.Permanent("a repository must be an https:// or ssh:// URL or an absolute path")
	case u.User != nil:
		return location{}, fetch.Permanent("repository %s: the URL contains credentials; move them to a Secret", fetch.Shown(u))
	case u.RawQuery != "" || u.Fragment != "":
		return location{}, fetch.Permanent("repository %s: remove the query or fragment from the URL", fetch.Shown(u))
	}
	if err := c.Check(u); err != nil {
		return location{}, err
	}
	return location{url: u}, nil
}

func parseSSH(repo string) (location, error) {
	if m := scpForm.FindStringSubmatch(repo); m != nil {
		u := &url.URL{Scheme: schemeSSH, User: url.User(m[1]), Host: m[2], Path: "/" + strings.TrimPrefix(m[3], "/")}
		return location{url: u, sshPath: m[3]}, nil
	}
	u, err := url.Parse(repo)
	if err != nil || u.Host == "" || u.Path == "" {
		return location{}, fetch.Permanent("invalid SSH URL: write ssh://user@host[:port]/path or user@host:path")
	}
	if _, set := u.User.Password(); set {
		return location{}, fetch.Permanent("repository %s: the URL contains credentials; move them to a Secret", fetch.Shown(u))
	}
	if strings.HasPrefix(u.Path, "/~") { // relative to a home directory
		return location{url: u, sshPath: u.Path[1:]}, nil
	}
	return location{url: u, sshPath: u.Path}, nil
}
