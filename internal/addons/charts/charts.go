package charts

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"sync"
	"time"

	"k8s.io/utils/lru"

	"example.com/fairlead/internal/pkg/fetch"
)

// Source identifies a chart in a repository.
type Source struct {
	// Repo is https://… or http://… for a classic repository, oci://… for a registry.
	Repo string
	// Chart is the chart's name. In an OCI registry, it is appended to the path of Repo.
	Chart string
	// Version is an exact version, with or without a leading v, or a Helm range. Empty selects the
	// latest stable version.
	Version string
	// Pin is the digest that the chart must have, if any. For a classic repository, it overrides the digest in
	// the index. For an OCI registry, it must equal the digest of either the tag's manifest or that manifest's
	// chart layer.
	Pin string
}

// Resolved identifies one chart archive. If that archive is cached, Fetch does not contact the repository.
type Resolved struct {
	Source

	// Version is the exact version, as the repository spells it.
	Version string
	// Digest is sha256:… of the archive.
	Digest string
	// URL and Mirrors are the archive's download locations.
	URL     string
	Mirrors []string
}

// Fetcher fetches charts. It is safe for concurrent use and coalesces identical requests.
type Fetcher struct {
	// Dir is the cache directory, which processes may share.
	Dir string
	// Transport defaults to NewTransport().
	Transport *http.Transport
	// Now defaults to time.Now.
	Now    func() time.Time
	Limits Limits

	once       sync.Once
	files      *store
	waits      fetch.RateLimits
	flights    fetch.Flights[request, string]
	tocFlights fetch.Flights[string, map[string]*block]

	// responses maps a request to its cachedResponse. tocs maps the digest of a repository index to its table of
	// contents, which records where each chart's entries are in the index file.
	responses, tocs *lru.Cache
	// layers caches the chart layer of each OCI manifest, by manifest digest.
	layers *lru.Cache
	// parsed caches, by digest, the indexes that could not be streamed and were parsed in memory. See parseWhole.
	parsed       *lru.Cache
	parseFlights fetch.Flights[string, wholeIndex]

	// partitions maps each ServiceAccount that confines add-ons to its own Fetcher. See partition.
	partitions  sync.Map
	isPartition bool
}

// Limits bound the resources of a Fetcher. Zero fields default to DefaultLimits.
type Limits struct {
	// ArchiveBytes and IndexBytes are maximum download sizes.
	ArchiveBytes, IndexBytes int64
	// VersionBytes bounds the size of one chart version's entry in an index. Indexes are normally parsed one
	// entry at a time.
	VersionBytes int64
	// CacheBytes is the capacity of Dir.
	CacheBytes int64
	// Silence is the idle timeout of a request, and Total its overall timeout.
	Silence, Total time.Duration
	// Fresh is how long a cached index is used without revalidation.
	Fresh time.Duration
}

// DefaultLimits returns limits that fit large public repositories, whose indexes reach 30 MB.
func DefaultLimits() Limits {
	return Limits{
		ArchiveBytes: 64 << 20,
		IndexBytes:   256 << 20,
		VersionBytes: 2 << 20,
		CacheBytes:   1 << 30,
		Silence:      30 * time.Second,
		Total:        5 * time.Minute,
		Fresh:        10 * time.Second,
	}
}

// NewTransport returns a transport that is independent of http.DefaultTransport.
func NewTransport() *http.Transport {
	return &http.Transport{
		Proxy:                  http.ProxyFromEnvironment,
		ForceAttemptHTTP2:      true,
		DisableCompression:     true,
		MaxIdleConns:           20,
		IdleConnTimeout:        30 * time.Second,
		TLSHandshakeTimeout:    10 * time.Second,
		MaxResponseHeaderBytes: 64 << 10,
	}
}

// chartName matches valid chart names. No path segment can start with a dot, which prevents path traversal.
var chartName = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._-]*(/[A-Za-z0-9][A-Za-z0-9._-]*)*$`)

// Resolve selects a chart version and finds the digest of its archive. It downloads the archive only if the
// repository's index lists no digest for it.
func (f *Fetcher) Resolve(ctx context.Context, src Source, creds *fetch.Credentials) (Resolved, error) {
	resolved, err := f.partition(ctx).resolve(ctx, src, creds)
	if err != nil {
		return Resolved{}, fmt.Errorf("resolve chart %q: %w", src.Chart, err)
	}
	return resolved, nil
}

func (f *Fetcher) resolve(ctx context.Context, src Source, creds *fetch.Credentials) (Resolved, error) {
	repo, err := parseURL(src.Repo)
	if err != nil {
		return Resolved{}, fmt.Errorf("repository: %w", err)
	}
	if !chartName.MatchString(src.Chart) {
		return Resolved{}, fetch.Permanent("the name of a chart may contain only letters, digits, dots, dashes and underscores")
	}
	if err := creds.Check(repo); err != nil {
		return Resolved{}, err
	}
	if repo.Scheme == schemeOCI {
		return f.resolveOCI(ctx, repo, src, creds)
	}
	return f.resolveClassic(ctx, repo, src, creds)
}

// Fetch returns the archive, from the cache if possible. The caller must close it.
func (f *Fetcher) Fetch(ctx context.Context, r Resolved, creds *fetch.Credentials) (*Archive, error) {
	archive, err := f.partition(ctx).fetch(ctx, r, creds)
	if err != nil {
		return nil, fmt.Errorf("fetch chart %s-%s: %w", r.Chart, r.Version, err)
	}
	return archive, nil
}

func (f *Fetcher) prepare() {
	if f.Transport == nil {
		f.Transport = NewTransport()
	}
	if f.Now == nil {
		f.Now = time.Now
	}
	f.Limits = f.Limits.orDefault()
	f.files = &store{dir: f.Dir, max: f.Limits.CacheBytes, now: f.Now, references: map[string]int{}}
	f.responses, f.tocs = lru.New(maxCachedURLs), lru.New(maxCachedIndexes)
	f.layers, f.parsed = lru.New(maxCachedURLs), lru.New(maxCachedIndexes)
}

func (l Limits) orDefault() Limits {
	d := DefaultLimits()
	l.ArchiveBytes = cmp.Or(l.ArchiveBytes, d.ArchiveBytes)
	l.IndexBytes = cmp.Or(l.IndexBytes, d.IndexBytes)
	l.VersionBytes = cmp.Or(l.VersionBytes, d.VersionBytes)
	l.CacheBytes = cmp.Or(l.CacheBytes, d.CacheBytes)
	l.Silence = cmp.Or(l.Silence, d.Silence)
	l.Total = cmp.Or(l.Total, d.Total)
	l.Fresh = cmp.Or(l.Fresh, d.Fresh)
	return l
}

// request is the key for coalescing and caching downloads.
type request struct {
	url   string
	creds fetch.Credentials
	// origin is the only origin that may receive creds.
	origin fetch.Origin
	// digest is the expected digest, if known.
	digest string
}

// sessionFor returns a session whose credentials are scoped to the origin of repo.
func (f *Fetcher) sessionFor(repo *url.URL, creds *fetch.Credentials) *session {
	if repo.Scheme == schemeOCI {
		repo = registryURL(repo, creds.OrNone())
	}
	s := &session{origin: fetch.OriginOf(repo), creds: creds.OrNone()}
	limited := fetch.RateLimitTransport{Next: f.transport(s.creds.CA), Waits: &f.waits, Login: s.creds.Header(), Now: f.Now}
	s.client = &http.Client{Transport: fetch.Listener{Transport: limited, Silence: f.Limits.Silence}, CheckRedirect: s.redirect}
	return s
}

// transport returns f.Transport, extended to trust the PEM certificates in ca.
func (f *Fetcher) transport(ca string) http.RoundTripper {
	if ca == "" {
		return f.Transport
	}

	roots, err := x509.SystemCertPool()
	if err != nil {
		roots = x509.NewCertPool()
	}
	roots.AppendCertsFromPEM([]byte(ca)) // fetch.Credentials.Check has validated it
	t := f.Transport.Clone()
	t.TLSClientConfig = &tls.Config{RootCAs: roots, MinVersion: tls.VersionTLS12}
	t.DisableKeepAlives = true // the transport serves one session, so idle connections would leak
	return t
}
