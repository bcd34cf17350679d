package charts

import (
	"cmp"
	"context"
	"errors"
	"net/url"
	"os"
	"path"
	"strings"

	"example.com/fairlead/internal/pkg/fetch"
)

// resolveClassic looks a chart up in the index.yaml of an HTTP repository.
func (f *Fetcher) resolveClassic(ctx context.Context, repo *url.URL, src Source, creds *fetch.Credentials) (Resolved, error) {
	s := f.sessionFor(repo, creds)
	index := *repo
	index.RawPath = path.Join(index.RawPath, "index.yaml")
	index.Path = path.Join(index.Path, "index.yaml")
	began := f.Now()
	chosen, err := f.findRelease(ctx, s, &index, src)
	if errors.Is(err, ErrPermanent) && f.expireIfOlder(s.key(&index), began) {
		chosen, err = f.findRelease(ctx, s, &index, src)
	}
	if err != nil {
		return Resolved{}, withURL(&index, err)
	}
	chosen.Digest = cmp.Or(src.Pin, chosen.Digest)
	r := Resolved{Source: src, Version: chosen.Version}
	if err := r.locate(repo, chosen); err != nil {
		return Resolved{}, withURL(&index, err)
	}
	if r.Digest == "" {
		err = f.computeDigest(ctx, s, &r)
	}
	return r, err
}

func (f *Fetcher) findRelease(ctx context.Context, s *session, index *url.URL, src Source) (release, error) {
	known, err := f.indexedReleases(ctx, s, index, src.Chart)
	if err != nil {
		return release{}, err
	}
	if len(known) == 0 {
		return release{}, fetch.Permanent("the chart has no versions")
	}
	versions := make([]string, len(known))
	for i, one := range known {
		versions[i] = one.Version
	}
	i, err := pick(versions, src.Version)
	if err != nil {
		return release{}, err
	}
	return known[i], nil
}

// indexedReleases returns a chart's releases from the current index. Here, a release is the index entry of one
// chart version, not an installed Helm release.
func (f *Fetcher) indexedReleases(ctx context.Context, s *session, index *url.URL, chart string) (_ []release, err error) {
	for range 2 {
		digest, err := f.fetchDocument(ctx, s, index, f.Limits.IndexBytes, encodingGzip)
		if err != nil {
			return nil, err
		}

		known, err := f.readReleases(ctx, digest, chart)
		if errors.Is(err, errNotStored) {
			// The cached index file has been evicted or is corrupt. Drop the cached response too, so that the next
			// attempt downloads the index again.
			f.responses.Remove(s.key(index))
			continue
		}

		return known, err
	}
	return nil, errThrashing
}

// readReleases returns a chart's releases from a cached index, or errNotStored.
func (f *Fetcher) readReleases(ctx context.Context, digest, chart string) ([]release, error) {
	// The steps below reopen the file, so it must remain even if a newer index arrives meanwhile.
	f.files.retain(digest)
	defer f.files.release(digest)

	file, err := f.files.open(digest)
	if err != nil {
		return nil, err
	}

	known, err := f.streamReleases(ctx, file, digest, chart)
	if errors.Is(err, ErrPermanent) && !errors.Is(err, errNoChart) {
		known, err = f.parseWhole(ctx, digest, chart, err)
	}

	return known, errors.Join(err, file.Close())
}

// streamReleases returns the releases of one chart without parsing the rest of the index. It locates the chart in
// a cached table of contents, which holds the byte range of each chart. An index in JSON or flow-style YAML has
// no such table, and is read by flowReleases instead.
func (f *Fetcher) streamReleases(ctx context.Context, index *os.File, digest, chart string) ([]release, error) {
	info, err := index.Stat()
	if err != nil {
		return nil, fetch.Temporary("read the index: %w", err)
	}
	known, err := f.tocFlights.Join(ctx, digest, f.Limits.Total, func(context.Context) (map[string]*block, error) {
		return f.tableOfContents(digest)
	})
	if errors.Is(err, errFlow) {
		return flowReleases(index, info.Size(), chart, f.Limits.VersionBytes)
	}
	if err != nil {
		return nil, err
	}
	return releases(index, known, chart, f.Limits.VersionBytes)
}

// locate validates the URLs and digest of the chosen index entry, and copies them into r.
func (r *Resolved) locate(repo *url.URL, chosen release) error {
	var urls []string
	for _, raw := range chosen.URLs {
		u, err := resolveURL(repo, raw)
		if err != nil {
			return fetch.Permanent("a URL of version %s: %w", chosen.Version, err)
		}
		urls = append(urls, u)
	}
	if len(urls) == 0 {
		return fetch.Permanent("version %s has no URL", chosen.Version)
	}
	r.URL, r.Mirrors = urls[0], urls[1:]
	if chosen.Digest == "" {
		return nil
	}
	r.Digest = sha256Prefix + strings.ToLower(strings.TrimPrefix(chosen.Digest, sha256Prefix))
	if !sha256Digest.MatchString(r.Digest) {
		return fetch.Permanent("the digest of version %s is not a SHA-256", chosen.Version)
	}
	return nil
}

// resolveURL returns the absolute form of an archive URL from an index. As in Helm, a relative URL is resolved
// against the repository's URL, and gets the query string of the repository's URL.
func resolveURL(repo *url.URL, raw string) (string, error) {
	ref, err := url.Parse(raw)
	if err != nil {
		return "", fetch.Permanent("it is not a valid URL")
	}
	if !ref.IsAbs() {
		base := *repo
		base.RawPath = strings.TrimSuffix(base.RawPath, "/") + "/"
		base.Path = strings.TrimSuffix(base.Path, "/") + "/"
		ref = base.ResolveReference(ref)
		ref.RawQuery = base.RawQuery
	}
	return ref.String(), checkURL(ref)
}

// computeDigest sets r.Digest when the index omits it, by downloading the archive or reading its OCI manifest.
func (f *Fetcher) computeDigest(ctx context.Context, s *session, r *Resolved) (err error) {
	r.Digest, err = eachURL(*r, func(u *url.URL) (string, error) {
		if u.Scheme == schemeOCI {
			layer, err := f.layer(ctx, s, u, "")
			return layer.Digest.String(), err
		}
		return f.fetchDocument(ctx, s, u, f.Limits.ArchiveBytes, encodingNone)
	})
	return err
}
