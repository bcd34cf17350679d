// Package giturl parses the addresses of git repositories, so that an address means the same to the worker and to
// every command.
package giturl

import (
	"cmp"
	"errors"
	"fmt"
	"net/url"
	"path/filepath"
	"regexp"
	"strings"
)

// DefaultBase is the default of --git-base-url, the URL that owner/name is relative to.
const DefaultBase = "https://github.com"

// SchemeSSH is the scheme of both forms of SSH address.
const SchemeSSH = "ssh"

var (
	shortForm = regexp.MustCompile(`^[A-Za-z0-9_.-]+/[A-Za-z0-9_.-]+$`)
	scpForm   = regexp.MustCompile(`^([A-Za-z0-9_.-]+)@([A-Za-z0-9_.-]+):([^-].*)$`)
	// accountForm is repeated in the validation rules of the Addon and GitSync CRDs. An Azure DevOps token is longer
	// than 50 characters, and Bitbucket accepts no token as a user name.
	accountForm = regexp.MustCompile(`^https?://[A-Za-z0-9._-]{1,50}@(bitbucket[.]org/|[^/@]+/(.*/)?_git/)`)
	azureSSH    = regexp.MustCompile(`^ssh\.(dev\.azure\.com)/v3/([^/]+/[^/]+)/`)
)

// Address is a parsed address. Either Path or URL is set.
type Address struct {
	// Path is the absolute path of a local repository.
	Path string
	// URL may contain credentials.
	URL *url.URL
	// SSHPath is the repository path that is passed to the git command on an SSH server.
	SSHPath string
}

// Expand returns the URL of owner/name under base. It returns any other form unchanged, and every form if base is
// empty.
func Expand(repo, base string) string {
	if base == "" || !IsShort(repo) {
		return repo
	}
	return strings.TrimRight(base, "/") + "/" + repo
}

// IsShort reports whether repo has the form owner/name.
func IsShort(repo string) bool { return shortForm.MatchString(repo) }

// NamesAccount reports whether repo is a clone URL of Azure DevOps or Bitbucket with an account name before the host.
// Unlike the user name in other HTTPS URLs, that name cannot be a token.
func NamesAccount(repo string) bool { return accountForm.MatchString(repo) }

// Parse parses an http, https or ssh URL, user@host:path, or an absolute path with or without file://. Errors do not
// quote a URL, which may contain a password.
func Parse(repo string) (Address, error) {
	if path, ok := strings.CutPrefix(repo, "file://"); ok || filepath.IsAbs(repo) {
		if !filepath.IsAbs(path) {
			return Address{}, fmt.Errorf("repository %q: a path must be absolute", repo)
		}
		return Address{Path: filepath.Clean(path)}, nil
	}
	if IsShort(repo) {
		return Address{}, fmt.Errorf("repository %s: no host given; use its https:// URL, or set --git-base-url", repo)
	}
	if m := scpForm.FindStringSubmatch(repo); m != nil {
		u := &url.URL{Scheme: SchemeSSH, User: url.User(m[1]), Host: m[2], Path: "/" + strings.TrimPrefix(m[3], "/")}
		return Address{URL: u, SSHPath: m[3]}, nil
	}
	if strings.HasPrefix(repo, "ssh://") {
		return parseSSH(repo)
	}
	u, err := url.Parse(repo)
	if err != nil {
		return Address{}, errors.New("invalid repository URL: write https://host/path")
	}
	if u.Scheme != "https" && u.Scheme != "http" || u.Host == "" {
		return Address{}, errors.New("a repository must be an https:// or ssh:// URL or an absolute path")
	}
	if NamesAccount(repo) {
		u.User = nil // the login comes from a Secret
	}
	return Address{URL: u}, nil
}

func parseSSH(repo string) (Address, error) {
	u, err := url.Parse(repo)
	if err != nil || u.Host == "" || u.Path == "" {
		return Address{}, errors.New("invalid SSH URL: write ssh://user@host[:port]/path or user@host:path")
	}
	if strings.HasPrefix(u.Path, "/~") { // relative to a home directory
		return Address{URL: u, SSHPath: u.Path[1:]}, nil
	}
	return Address{URL: u, SSHPath: u.Path}, nil
}

// Identity returns a string that is equal for the HTTPS and SSH addresses of one repository. It ignores the
// protocol, the user and case, so it must not decide who receives credentials.
func Identity(repo string) string {
	at, err := Parse(Expand(repo, DefaultBase))
	if err != nil || at.URL == nil {
		return cmp.Or(at.Path, repo)
	}
	host := strings.TrimSuffix(strings.TrimSuffix(at.URL.Host, ":22"), ":443")
	id := strings.TrimSuffix(strings.ToLower(host+strings.TrimRight(at.URL.Path, "/")), ".git")
	return azureSSH.ReplaceAllString(id, "$1/$2/_git/")
}
