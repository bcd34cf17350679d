package importer

import (
	"slices"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/account"
)

// confineCredentials adapts an app that has a ServiceAccount. Flux reads Secrets with its controllers' permissions,
// but a confined add-on reads them with the account's, which usually end at the account's namespace. Credentials in
// that namespace are therefore used in place, instead of being copied to Fairlead's.
func (a *app) confineCredentials() {
	if len(a.addons) != 1 || a.addons[0].Spec.ServiceAccountRef == nil { // a Flux app has at most one add-on
		return
	}
	spec := &a.addons[0].Spec
	name := account.Name(spec.ServiceAccountRef)
	a.credentials = slices.DeleteFunc(a.credentials, func(secret ref) bool {
		if secret.namespace != spec.ServiceAccountRef.Namespace {
			a.note("allow ServiceAccount %s to get Secret %s in Fairlead's namespace, or give it credentials of its own", name, credentialsName(secret))
			return false
		}
		if helm := spec.Source.Helm; helm != nil {
			helm.CredentialsSecretRef = uncopied(helm.CredentialsSecretRef, secret)
		}
		if git := spec.Source.Git; git != nil {
			git.CredentialsSecretRef = uncopied(git.CredentialsSecretRef, secret)
		}
		return true
	})
	if git := spec.Source.Git; git != nil && git.Repo == "" {
		a.note("if the GitSync has a credentialsSecretRef, ServiceAccount %s needs a Secret of that name in its namespace", name)
	}
	if len(spec.ValuesFrom) > 0 || spec.Decryption != nil || spec.Substitute != nil && len(spec.Substitute.From) > 0 {
		a.note("unlike in Flux, ServiceAccount %s must be able to get the Secrets and ConfigMaps that it refers to", name)
	}
}

// uncopied returns a reference to the original Secret if `to` refers to its copy, and otherwise `to`.
func uncopied(to *addons.SecretRef, secret ref) *addons.SecretRef {
	if to != nil && to.Name == credentialsName(secret) {
		return &addons.SecretRef{Name: secret.name}
	}
	return to
}
