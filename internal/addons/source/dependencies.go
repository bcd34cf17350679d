package source

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strings"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/charts"
	"example.com/fairlead/internal/pkg/fetch"
)

// chartLogins holds the entries of source.git.dependencies.credentials, by repo.
type chartLogins map[string]fetch.Credentials

// readChartLogins reads the Secrets of source.git.dependencies.credentials into in.logins.
func (s *Sources) readChartLogins(ctx context.Context, a *addons.Addon, in *inputs) (err error) {
	from := a.Spec.Source.Git
	if from == nil || from.Dependencies == nil {
		return nil
	}
	in.logins = chartLogins{}
	for i, entry := range from.Dependencies.Credentials {
		if entry.Provider != "" { // see addIdentity
			continue
		}
		next := s.readLogin(ctx, &entry.SecretRef, func(data map[string][]byte) error {
			c, err := chartCredentials(data, entry.Repo)
			in.logins[entry.Repo] = c
			in.secrets = append(in.secrets, slices.DeleteFunc([][]byte{[]byte(c.Password), []byte(c.Token)}, func(s []byte) bool { return len(s) == 0 })...)
			return err
		})
		if next != nil { // unwrapped, because readLogin names another field
			err = mostSevere(err, fmt.Errorf("source.git.dependencies.credentials[%d]: %w", i, errors.Unwrap(next)))
		}
	}
	return err
}

// fetch downloads a chart that a git folder refers to, with the login for its repository if there is one.
func (l chartLogins) fetch(ctx context.Context, fetcher *charts.Fetcher, from *addons.HelmSource) (Package, error) {
	login, matched := (*fetch.Credentials)(nil), ""
	for repo, c := range l {
		if len(repo) > len(matched) && covers(repo, from.Repo+"/"+from.Chart) {
			login, matched = &c, repo
		}
	}
	chart, err := FetchChart(ctx, fetcher, from, login)
	refused, ok := errors.AsType[*charts.Error](err)
	switch {
	case !ok || !errors.Is(err, fetch.ErrPermanent) || refused.Status != http.StatusUnauthorized && refused.Status != http.StatusForbidden:
		return chart, err
	case login.OrNone().Issuer != nil:
		return chart, err
	case login != nil && refused.Reason != "":
		return chart, fetch.Permanent("%s: HTTP %d: check the login for %s in git.dependencies.credentials; the registry says %q", refused.URL, refused.Status, matched, refused.Reason)
	case login != nil:
		return chart, fetch.Permanent("%s: HTTP %d: check the login for %s in git.dependencies.credentials", refused.URL, refused.Status, matched)
	}
	return chart, fetch.Permanent("%s: HTTP %d: the repository requires a login. Name a Secret for %s in git.dependencies.credentials, or vendor the chart; a render without a cluster reads no Secrets",
		refused.URL, refused.Status, from.Repo)
}

// covers reports whether address has the scheme, host and port of scope, and is at or below its path.
func covers(scope, address string) bool {
	outer, outerErr := url.Parse(scope)
	inner, innerErr := url.Parse(address)
	if outerErr != nil || innerErr != nil {
		return false
	}
	folder := func(u *url.URL) string { return strings.TrimSuffix(path.Clean("/"+u.Path), "/") + "/" }
	return fetch.OriginOf(outer) == fetch.OriginOf(inner) && strings.HasPrefix(folder(inner), folder(outer))
}
