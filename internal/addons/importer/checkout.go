package importer

import (
	"cmp"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/go-git/go-git/v5/plumbing"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/git"
	"example.com/fairlead/internal/addons/git/giturl"
)

var (
	clusterFolder = regexp.MustCompile(`(?:^|/)clusters/([^/]+)/`)
	userInfo      = regexp.MustCompile(`^([a-z+]+://)[^/]*@`)
	bareSSH       = regexp.MustCompile(`^[\w.-]+@[\w.-]+/`)
	versionRange  = regexp.MustCompile(`[*^~<>| ]|^v?[0-9]+(\.[0-9]+)?\.x$`)
)

// checkout is a working copy, or a plain directory, that holds input files.
type checkout struct {
	dir   string
	files fs.FS
	// urls are the URLs of the repository's remotes. If it has none, guessURL may add one.
	urls []string
	// head holds the checked-out branch and commit.
	head []string
	// used is set once an app refers to the repository.
	used bool
}

// location is a slash-separated path in a checkout.
type location struct {
	in   *checkout
	path string
}

func (l location) join(name string) location { return location{l.in, path.Join(l.path, name)} }

func (l location) dir() location { return l.join("..") }

func (l location) exists() bool {
	if l.in == nil {
		return false
	}
	_, err := fs.Stat(l.in.files, l.path)
	return err == nil
}

func (l location) contains(other location) bool {
	return l.in == other.in && (l.path == "." || strings.HasPrefix(other.path+"/", l.path+"/"))
}

// hidden reports whether the name of one of l's folders starts with a dot.
func (l location) hidden() bool {
	return l.in != nil && strings.Contains("/"+strings.TrimSuffix(l.path, path.Base(l.path)), "/.")
}

// cluster returns NAME for a file below clusters/NAME, and otherwise "".
func (l location) cluster() string {
	if name := clusterFolder.FindStringSubmatch(l.path); name != nil && l.in != nil {
		return name[1]
	}
	return ""
}

// nearness counts the leading directories that the two paths have in common.
func (l location) nearness(other location) (n int) {
	a, b := strings.Split(l.path, "/"), strings.Split(other.path, "/")
	for l.in == other.in && n < min(len(a), len(b))-1 && a[n] == b[n] {
		n++
	}
	return n
}

// openCheckout fails for a working copy that it cannot read, because without its remotes the import would differ.
func openCheckout(dir string) (*checkout, error) {
	c := &checkout{dir: dir, files: os.DirFS(dir)}
	if workingCopy(dir) == "" {
		return c, nil
	}

	if git.IsSparse(dir) {
		return nil, fmt.Errorf("the apps outside the sparse checkout of %s would be missed; run `git sparse-checkout disable` there", dir)
	}

	repo, err := git.OpenWorkingCopy(dir)
	if err != nil {
		return nil, fmt.Errorf("%w; to import it as a plain folder, copy it without .git", err)
	}

	remotes, err := repo.Remotes()
	if err != nil {
		return nil, fmt.Errorf("read the remotes of %s: %w; install git and add a remote, or copy the folder without .git", dir, err)
	}

	for _, remote := range remotes {
		c.urls = append(c.urls, remote.Config().URLs...)
	}

	slices.Sort(c.urls)

	// A repository without commits has no HEAD.
	if head, err := repo.Head(); err == nil {
		c.head = []string{head.Name().Short(), head.Hash().String()}
	}

	return c, nil
}

// workingCopy returns the top of the git working copy that contains an absolute path, or "".
func workingCopy(name string) string {
	for ; ; name = filepath.Dir(name) {
		if _, err := os.Stat(filepath.Join(name, ".git")); err == nil {
			return name
		}
		if name == filepath.Dir(name) {
			return ""
		}
	}
}

func (c *checkout) is(url string) bool {
	return slices.ContainsFunc(c.urls, func(own string) bool { return identity(own) == identity(url) })
}

// identity returns giturl.Identity, also for the URL of a registry. It never includes a password.
func identity(url string) string {
	url = userInfo.ReplaceAllString(strings.TrimPrefix(withScheme(url), "oci://"), "$1")
	if !strings.ContainsAny(url, "@") && !strings.Contains(url, "://") {
		url = "https://" + url
	}
	return giturl.Identity(url)
}

// withScheme completes user@host/path, which Argo CD takes for an SSH URL.
func withScheme(url string) string {
	if bareSSH.MatchString(url) {
		return "ssh://" + url
	}
	return url
}

// repository is a git repository at a revision, as an app refers to it.
type repository struct {
	url, revision string
	credentials   ref
	// top is the directory that the app's paths are relative to. top.in is nil if there is no checkout of the
	// repository.
	top location
}

func (im *importer) repository(url, revision string) repository {
	r := repository{url: withScheme(url), revision: revision, top: location{path: "."}}
	if i := slices.IndexFunc(im.checkouts, func(c *checkout) bool { return c.is(url) }); i >= 0 {
		r.top.in = im.checkouts[i]
		r.top.in.used = true
	}
	return r
}

// at returns the location of a path in the repository, which may begin with a slash.
func (r repository) at(name string) location { return r.top.join("./" + name) }

// gitSource returns an add-on's git source for a folder of repository r. It omits the URL if the generated add-on
// definitions will be committed to r, because a definition's source defaults to its own repository.
func (im *importer) gitSource(a *app, r repository, folder string) *addons.GitSource {
	source := &addons.GitSource{Repo: r.url, Revision: r.revision}
	if folder != "" {
		source.Path = r.at(folder).path
	}
	if source.Revision == plumbing.HEAD.String() {
		source.Revision = ""
	}
	if versionRange.MatchString(source.Revision) {
		a.refuse("the git revision %q is a version range; name a tag, branch or commit", source.Revision)
	}
	c := r.top.in
	if c != nil && !c.mayBeAt(source.Revision) {
		a.note("read from the checkout, although it deploys revision %s", source.Revision)
	}
	if c != nil && im.holdsOutput(c) {
		source.Repo = ""
		if len(c.head) > 0 && source.Revision == c.head[0] {
			source.Revision = ""
		}
		return source
	}
	if c != nil {
		source.Repo = cmp.Or(append([]string{r.url}, append(slices.Clone(c.urls), c.dir)...)...)
	}
	source.CredentialsSecretRef = a.copyCredentials(r.credentials)
	return source
}

// mayBeAt reports whether the checkout may be at revision. It returns true if either the revision or the
// checkout's HEAD is unknown.
func (c *checkout) mayBeAt(revision string) bool {
	return revision == "" || len(c.head) == 0 || slices.Contains(c.head, revision)
}

// holdsOutput reports whether the definitions will be committed to checkout c, that is, whether the output
// directory (--out) is in c. If that directory is outside any working copy and c is the only checkout, it assumes
// that the user will move the definitions into c.
func (im *importer) holdsOutput(c *checkout) bool {
	return im.outputCopy == c.dir || im.outputCopy == "" && len(im.checkouts) == 1
}

// copyCredentials records that the Secret must be copied into Fairlead's namespace, and returns a reference to the
// copy. The copying is done by the hand-over script, which the import prints for the user to run.
func (a *app) copyCredentials(secret ref) *addons.SecretRef {
	if secret.name == "" {
		return nil
	}
	a.credentials = appendNew(a.credentials, secret)
	return &addons.SecretRef{Name: credentialsName(secret)}
}
