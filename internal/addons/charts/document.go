package charts

import (
	"compress/gzip"
	"context"
	"io"
	"net/http"
	"net/url"
	"time"

	"example.com/fairlead/internal/pkg/fetch"
)

const (
	encodingGzip = "gzip"
	encodingNone = "identity"
)

// maxCachedURLs bounds the number of entries in Fetcher.responses and in Fetcher.layers.
const maxCachedURLs = 1024

// cachedResponse is the last response from a URL. It is held only in memory, because its cache key contains
// credentials.
type cachedResponse struct {
	digest, etag, modified string
	validated              time.Time
}

// fetchDocument caches the current content of u and returns its digest. It sends no request if the cached response
// was validated less than Limits.Fresh ago. To force a request, call expireIfOlder first.
func (f *Fetcher) fetchDocument(ctx context.Context, s *session, u *url.URL, limit int64, encoding string) (string, error) {
	key := s.key(u)
	f.expireIfOlder(key, fetch.NotBefore(ctx))

	return f.flights.Join(ctx, key, f.Limits.Total, func(ctx context.Context) (string, error) {
		last := f.lastResponse(key)
		if last.digest != "" && f.Now().Sub(last.validated) < f.Limits.Fresh {
			return last.digest, nil
		}
		now, err := f.revalidate(ctx, s, u, limit, encoding, last)
		if err != nil {
			return "", withURL(u, err)
		}
		f.responses.Add(key, now)

		// A superseded archive is retained, because an add-on may still run that version.
		if isIndex := encoding == encodingGzip; isIndex {
			f.supersede(last.digest, now.digest)
		}

		return now.digest, nil
	})
}

// supersede moves a cached response's reference from one index to another. previous is "" for the first response.
func (f *Fetcher) supersede(previous, current string) {
	f.files.retain(current)

	if previous != "" {
		f.files.release(previous)
	}
}

// lastResponse returns the cached response for key, or the zero value if there is none or its file was evicted.
func (f *Fetcher) lastResponse(key request) cachedResponse {
	cached, _ := f.responses.Get(key)
	if last, ok := cached.(cachedResponse); ok && f.files.has(last.digest) {
		return last
	}
	return cachedResponse{}
}

// expireIfOlder expires a cached document that was last validated before the given time, so that the next fetch
// revalidates it. It reports whether it expired the document. The caller uses it when a cached index lacks a chart
// or version, which may have been published after the index was cached.
func (f *Fetcher) expireIfOlder(key request, before time.Time) bool {
	last := f.lastResponse(key)
	if last.digest == "" || !last.validated.Before(before) {
		return false
	}
	last.validated = time.Time{}
	f.responses.Add(key, last)
	return true
}

func (s *session) key(u *url.URL) request {
	return request{url: u.String(), creds: s.creds, origin: s.origin}
}

func (f *Fetcher) revalidate(ctx context.Context, s *session, u *url.URL, limit int64, encoding string, last cachedResponse) (cachedResponse, error) {
	header := http.Header{"Accept-Encoding": {encoding}}
	if last.etag != "" {
		header.Set("If-None-Match", last.etag)
	}
	if last.modified != "" {
		header.Set("If-Modified-Since", last.modified)
	}
	requested := f.Now()
	resp, err := s.get(ctx, u, header)
	if err != nil {
		return cachedResponse{}, err
	}
	defer func() { _ = resp.Body.Close() }()
	switch {
	case resp.StatusCode == http.StatusNotModified && last.digest != "":
		last.validated = requested
		return last, nil
	case resp.StatusCode != http.StatusOK:
		return cachedResponse{}, statusError(u, resp.StatusCode)
	}
	content, err := decodeBody(resp, encoding)
	if err != nil {
		return cachedResponse{}, err
	}
	digest, err := f.files.put(content, limit, "")
	if err != nil {
		return cachedResponse{}, err
	}
	return cachedResponse{digest: digest, etag: resp.Header.Get("ETag"), modified: resp.Header.Get("Last-Modified"), validated: requested}, nil
}

// decodeBody returns the decompressed body of a response. The caller must limit how much it reads.
func decodeBody(resp *http.Response, requested string) (io.Reader, error) {
	if requested == encodingNone {
		return resp.Body, nil // ignore Content-Encoding: some servers label every .tgz as gzip-encoded
	}
	switch encoding := resp.Header.Get("Content-Encoding"); encoding {
	case "", encodingNone:
		return resp.Body, nil
	case encodingGzip:
		content, err := gzip.NewReader(resp.Body)
		if fetch.HasClass(err) {
			return nil, err
		}
		if err != nil {
			return nil, fetch.Permanent("the response has Content-Encoding gzip, but is not valid gzip")
		}
		return content, nil
	default:
		return nil, fetch.Permanent("unsupported Content-Encoding")
	}
}
