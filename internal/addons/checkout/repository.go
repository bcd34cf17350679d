package checkout

import (
	"cmp"
	"io/fs"
	"strings"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/git/giturl"
	"example.com/fairlead/internal/pkg/fetch"
)

// SameRepository reports whether a and b refer to the same repository over the same protocol, in which case the
// credentials for one may be used for the other.
func (s *Source) SameRepository(a, b string) bool { return s.canonical(a) == s.canonical(b) }

// CompleteSource fills in the repository and the credentials of a source in a GitSync's own repository. Afterwards, that
// source has the GitSync's spelling of the repository, and an empty revision stands for the GitSync's branch.
func (s *Source) CompleteSource(g *addons.GitSync, source *addons.GitSource) {
	own := g.Spec.Repo
	if source.Repo != "" && !s.SameRepository(source.Repo, own) {
		return
	}

	// Another spelling follows the repository's default branch, and not the one that the GitSync names.
	if source.Repo != "" && source.Repo != own && g.Spec.Branch != "" {
		source.Revision = cmp.Or(source.Revision, "HEAD")
	}

	source.Repo = own
	source.CredentialsSecretRef = cmp.Or(source.CredentialsSecretRef, g.Spec.CredentialsSecretRef)
}

// OwnFiles returns the files of a commit of a GitSync's branch if a definition in it reads its source from them, and
// otherwise nil.
func (s *Source) OwnFiles(g *addons.GitSync, spec *addons.AddonSpec, files fs.FS) fs.FS {
	if from := spec.Source.Git; from == nil || from.Revision != "" || from.Repo != "" && !s.SameRepository(from.Repo, g.Spec.Repo) {
		return nil
	}

	return files
}

func (s *Source) canonical(repo string) string {
	at, err := giturl.Parse(giturl.Expand(repo, s.BaseURL))
	if err != nil || at.URL == nil {
		return cmp.Or(at.Path, repo) // on disk, x and x.git are different repositories
	}
	u := at.URL
	o := fetch.OriginOf(u)
	return strings.Join([]string{o.Scheme, cmp.Or(u.User.Username(), "git"), o.Host, cmp.Or(o.Port, "22"), strings.TrimSuffix(strings.TrimRight(u.Path, "/"), ".git")}, " ")
}
