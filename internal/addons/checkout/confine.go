package checkout

import (
	"fmt"
	"strings"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/account"
)

// CheckConfinement returns an error if a definition's spec would escape the serviceAccountRef of its GitSync.
func (s *Source) CheckConfinement(g *addons.GitSync, spec *addons.AddonSpec) error {
	imposed := g.Spec.ServiceAccountRef
	if imposed == nil {
		return nil
	}
	if own := spec.ServiceAccountRef; own != nil && *own != *imposed {
		return fmt.Errorf("serviceAccountRef is %s, but GitSync %s imposes %s: remove the field", account.Name(own), g.Name, account.Name(imposed))
	}
	// The worker reads a local repository with its own file permissions, which RBAC does not limit.
	if git := spec.Source.Git; git != nil && isLocal(git.Repo) && !s.SameRepository(git.Repo, g.Spec.Repo) {
		return fmt.Errorf("git.repo is a local path, which the confined GitSync %s allows only for its own repository: use a URL", g.Name)
	}
	return nil
}

func isLocal(repo string) bool {
	return strings.HasPrefix(repo, "/") || strings.HasPrefix(repo, "file://")
}
