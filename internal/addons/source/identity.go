package source

import (
	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/pkg/fetch"
)

// addIdentity adds the logins from the worker's workload identity to in, if the add-on requests them and may use them.
// It contacts nothing: a login is issued when a registry is.
func (s *Sources) addIdentity(a *addons.Addon, in *inputs) error {
	for _, entry := range a.Spec.Source.IdentityLogins() {
		switch err := entry.Provider.Check(entry.Repo); {
		case err != nil:
			return refusedError{fetch.Permanent("%w", err)}
		case a.Spec.ServiceAccountRef != nil:
			// The identity can read every team's charts.
			return refusedError{fetch.Permanent("an add-on with serviceAccountRef cannot use the worker's identity: replace provider %s with a Secret", entry.Provider)}
		case s.Identity == nil:
			return refusedError{fetch.Permanent("%s", identitySkipped(entry))}
		}
	}

	if from, _ := a.Spec.Source.Registry(); from.Provider != "" {
		in.credentials = &fetch.Credentials{Issuer: s.Identity.Issuer(from.Provider)}
	}

	folder := addons.AddonSource{Git: a.Spec.Source.Git}
	for _, entry := range folder.IdentityLogins() {
		in.logins[entry.Repo] = fetch.Credentials{Issuer: s.Identity.Issuer(entry.Provider)}
	}

	return nil
}

// identitySkipped explains why a login is not used outside a sync.
func identitySkipped(entry addons.ChartCredentials) string {
	return "provider " + string(entry.Provider) + " is not used for " + entry.Repo + ", because only the worker has that identity"
}
