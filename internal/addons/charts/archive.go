package charts

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"

	"example.com/fairlead/internal/pkg/fetch"
)

var errThrashing = fetch.Temporary("the chart cache is too small; files are evicted before use")

// Archive is a verified chart archive in the cache. It stays readable until Close, even if the cache evicts the
// file.
type Archive struct {
	Digest string
	Size   int64

	file *os.File
}

// Reader returns a new reader at the start of the archive.
func (a *Archive) Reader() io.Reader { return io.NewSectionReader(a.file, 0, a.Size) }

// Close releases the file.
func (a *Archive) Close() error { return a.file.Close() }

func (f *Fetcher) fetch(ctx context.Context, r Resolved, creds *fetch.Credentials) (*Archive, error) {
	if !sha256Digest.MatchString(r.Digest) {
		return nil, fetch.Permanent("the chart has no digest: resolve it first")
	}
	repo, err := parseURL(r.Repo)
	if err != nil {
		return nil, fmt.Errorf("repository: %w", err)
	}
	if err := creds.Check(repo); err != nil {
		return nil, err
	}
	s := f.sessionFor(repo, creds)
	for range 2 {
		file, err := f.files.open(r.Digest)
		if err == nil {
			return open(file, r.Digest)
		}
		if !errors.Is(err, errNotStored) {
			return nil, err
		}
		key := request{url: r.URL, creds: s.creds, origin: s.origin, digest: r.Digest}
		if _, err := f.flights.Join(ctx, key, f.Limits.Total, func(ctx context.Context) (string, error) {
			if f.files.has(r.Digest) { // another caller has just downloaded it
				return r.Digest, nil
			}
			return eachURL(r, func(u *url.URL) (string, error) { return f.download(ctx, s, u, r.Digest) })
		}); err != nil {
			return nil, err
		}
	}
	return nil, errThrashing
}

func open(file *os.File, digest string) (*Archive, error) {
	info, err := file.Stat()
	if err != nil {
		return nil, errors.Join(fetch.Temporary("read the chart cache: %w", err), file.Close())
	}
	return &Archive{Digest: digest, Size: info.Size(), file: file}, nil
}

// eachURL calls the function try with r.URL and then with each mirror, and returns the first success. If all URLs
// fail, it returns the first temporary error, so that the caller retries. If no error is temporary, it returns
// the first error.
func eachURL(r Resolved, try func(*url.URL) (string, error)) (string, error) {
	var reported error
	for _, raw := range append([]string{r.URL}, r.Mirrors...) {
		u, err := parseURL(raw)
		if err != nil {
			return "", fmt.Errorf("archive: %w", err)
		}
		got, err := try(u)
		if err == nil {
			return got, nil
		}
		if reported == nil || errors.Is(err, ErrTemporary) && !errors.Is(reported, ErrTemporary) {
			reported = withURL(u, err)
		}
	}
	if n := len(r.Mirrors); n > 0 {
		return "", fmt.Errorf("%w (%d other URLs in the index also failed)", reported, n)
	}
	return "", reported
}

// download downloads the archive at u, verifies it against digest and caches it.
func (f *Fetcher) download(ctx context.Context, s *session, u *url.URL, digest string) (string, error) {
	content, err := f.content(ctx, s, u, digest)
	if err != nil {
		return "", err
	}
	defer func() { _ = content.Close() }()
	return f.files.put(content, f.Limits.ArchiveBytes, digest)
}

func (f *Fetcher) content(ctx context.Context, s *session, u *url.URL, digest string) (io.ReadCloser, error) {
	if u.Scheme == schemeOCI {
		return f.blob(ctx, s, u, digest)
	}
	resp, err := s.get(ctx, u, nil)
	if err != nil {
		return nil, err
	}
	if resp.StatusCode != http.StatusOK {
		return nil, errors.Join(statusError(u, resp.StatusCode), resp.Body.Close())
	}
	return resp.Body, nil
}
