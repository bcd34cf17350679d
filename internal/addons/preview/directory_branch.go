package preview

import (
	"path"
	"strings"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/git/giturl"
)

// This file finds the add-ons whose sources change together.

// sameBranch reports whether one commit, or one push of an artifact, could change both add-ons.
func sameBranch(a, b *addons.Addon) bool {
	x := a.Spec.Source
	y := b.Spec.Source

	if x.OCI != nil && y.OCI != nil {
		return x.OCI.Repo == y.OCI.Repo
	}

	if x.Git == nil || y.Git == nil || repository(x.Git) != repository(y.Git) {
		return false
	}
	p := branch(x.Git)
	q := branch(y.Git)

	return p == q || p == "" || q == "" // HEAD may be any branch
}

// repository returns the last element of the repository's path, which is the same in all of its URLs, such as
// those for HTTPS and SSH.
func repository(s *addons.GitSource) string {
	return strings.ToLower(strings.TrimSuffix(path.Base(giturl.Identity(s.Repo)), ".git"))
}

// branch returns the revision without a prefix such as refs/heads/ or refs/tags/, or "" for HEAD.
func branch(s *addons.GitSource) string {
	if s.Revision == "HEAD" {
		return ""
	}
	name := strings.TrimPrefix(s.Revision, "refs/")

	return strings.TrimPrefix(strings.TrimPrefix(name, "heads/"), "tags/")
}
