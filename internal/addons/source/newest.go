package source

import (
	"context"
	"fmt"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/account"
	"example.com/fairlead/internal/addons/charts"
	"example.com/fairlead/internal/addons/charts/outdated"
)

// Newest returns the newest versions of the chart in source.helm or the artifact in source.oci, which it lists with
// the add-on's credentials. Errors have secrets redacted.
func (s *Sources) Newest(ctx context.Context, a *addons.Addon) (newest outdated.Newest, err error) {
	from := a.Spec.Source.Versioned()
	if from == nil {
		return newest, fmt.Errorf("add-on %s has neither source.helm nor source.oci.semver", a.Name)
	}
	ctx = account.With(ctx, a)
	chartOnly, in := *a, &inputs{}
	chartOnly.Spec.Source.Git = nil

	err = mostSevere(s.readCredentials(ctx, &chartOnly, in), s.addIdentity(&chartOnly, in))
	if err == nil {
		newest, err = s.Charts.Newest(ctx, charts.Source{Repo: from.Repo, Chart: from.Chart, Version: from.Version}, in.credentials)
	}
	return newest, redactError(err, in.secrets)
}
