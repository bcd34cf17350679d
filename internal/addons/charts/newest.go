package charts

import (
	"context"
	"fmt"
	"net/url"
	"path"
	"strings"

	"github.com/Masterminds/semver/v3"

	"example.com/fairlead/internal/addons/charts/outdated"
	"example.com/fairlead/internal/pkg/fetch"
)

// Newest returns the newest versions of a chart. It downloads no archive.
func (f *Fetcher) Newest(ctx context.Context, src Source, creds *fetch.Credentials) (outdated.Newest, error) {
	versions, err := f.partition(ctx).versions(ctx, src, creds)
	if err != nil {
		return outdated.Newest{}, fmt.Errorf("list the versions of chart %q: %w", src.Chart, err)
	}
	var out outdated.Newest
	// That nothing matches is an answer: repositories drop old versions.
	if i, err := pick(versions, src.Version); err == nil {
		out.InRange = versions[i]
	}
	if i, found := highest(versions, func(v *semver.Version) bool { return v.Prerelease() == "" }); found {
		out.Stable = versions[i]
	}
	if i, found := highest(versions, func(*semver.Version) bool { return true }); found {
		out.Any = versions[i]
	}
	return out, nil
}

func (f *Fetcher) versions(ctx context.Context, src Source, creds *fetch.Credentials) ([]string, error) {
	repo, err := parseURL(src.Repo)
	if err != nil {
		return nil, fmt.Errorf("repository: %w", err)
	}
	if !chartName.MatchString(src.Chart) {
		return nil, fetch.Permanent("the name of a chart may contain only letters, digits, dots, dashes and underscores")
	}
	if err := creds.Check(repo); err != nil {
		return nil, err
	}
	var versions []string
	s, at := f.sessionFor(repo, creds), *repo
	if repo.Scheme == schemeOCI {
		at.Path, at.RawPath, at.RawQuery = strings.TrimSuffix(at.Path, "/")+"/"+src.Chart, "", ""
		versions, err = f.taggedVersions(ctx, s, &at)
	} else {
		at.Path, at.RawPath = path.Join(at.Path, "index.yaml"), path.Join(at.RawPath, "index.yaml")
		versions, err = f.indexedVersions(ctx, s, &at, src.Chart)
	}
	if err != nil {
		return nil, withURL(&at, err)
	}
	return versions, nil
}

func (f *Fetcher) indexedVersions(ctx context.Context, s *session, index *url.URL, chart string) ([]string, error) {
	known, err := f.indexedReleases(ctx, s, index, chart)
	versions := make([]string, len(known))
	for i, one := range known {
		versions[i] = one.Version
	}
	return versions, err
}
