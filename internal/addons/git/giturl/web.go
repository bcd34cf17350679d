package giturl

import (
	"net/url"
	"strings"
)

// Web returns the address of a repository's web page, or nil for a local repository. For an SSH address, it assumes
// that the host serves the same path over HTTPS.
func Web(repo string) *url.URL {
	at, err := Parse(repo)
	if err != nil || at.URL == nil {
		return nil
	}
	web := &url.URL{Scheme: at.URL.Scheme, Host: at.URL.Host, Path: strings.TrimSuffix(strings.TrimRight(at.URL.Path, "/"), ".git")}
	if web.Scheme == SchemeSSH {
		// GitHub and GitLab also serve SSH on port 443 of another name.
		web.Scheme, web.Host = "https", strings.TrimPrefix(strings.TrimPrefix(at.URL.Hostname(), "altssh."), "ssh.")
		if web.Host == "dev.azure.com" {
			web.Path = strings.TrimPrefix(azureSSH.ReplaceAllString(at.URL.Hostname()+web.Path, "$1/$2/_git/"), web.Host)
		}
	}
	return web
}

// CommitPage returns the URL of a commit's web page, or "" for a local repository.
func CommitPage(repo, commit string) string {
	web := Web(repo)
	switch {
	case web == nil:
		return ""
	case web.Host == "bitbucket.org":
		return web.JoinPath("commits", commit).String() // #nosec G125 -- a commit is a hash
	case strings.Contains(web.Host, "gitlab"):
		return web.JoinPath("-", "commit", commit).String() // #nosec G125 -- a commit is a hash
	}

	return web.JoinPath("commit", commit).String() // #nosec G125 -- a commit is a hash
}
