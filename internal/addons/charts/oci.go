package charts

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"github.com/Masterminds/semver/v3"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"
	"oras.land/oras-go/v2/content"
	orasregistry "oras.land/oras-go/v2/registry"
	"oras.land/oras-go/v2/registry/remote"

	"example.com/fairlead/internal/pkg/fetch"
)

// Helm's OCI media types.
const (
	chartConfig      = "application/vnd.cncf.helm.config.v1+json"
	chartLayer       = "application/vnd.cncf.helm.chart.content.v1.tar+gzip"
	chartLayerLegacy = "application/tar+gzip"
)

const (
	maxManifest = 1 << 20
	// maxTags and maxTagPages bound a tag listing.
	maxTags     = 100_000
	maxTagPages = 1000
)

// resolveOCI resolves a version to a tag and its chart layer.
func (f *Fetcher) resolveOCI(ctx context.Context, repo *url.URL, src Source, creds *fetch.Credentials) (Resolved, error) {
	ctx, cancel := context.WithTimeout(ctx, f.Limits.Total)
	defer cancel()
	ref := *repo
	ref.Path = strings.TrimSuffix(ref.Path, "/") + "/" + src.Chart
	ref.RawPath, ref.RawQuery = "", ""
	s := f.sessionFor(repo, creds)
	tags, err := f.tags(ctx, s, &ref, src.Version)
	if err != nil {
		return Resolved{}, withURL(&ref, err)
	}
	path := ref.Path
	for i, tag := range tags {
		ref.Path = path + ":" + tag
		layer, err := f.layer(ctx, s, &ref, src.Pin)
		if isNotFound(err) && i < len(tags)-1 {
			continue
		}
		if err != nil {
			return Resolved{}, withURL(&ref, err)
		}
		return Resolved{Source: src, Version: versionOf(tag), Digest: layer.Digest.String(), URL: ref.String()}, nil
	}
	return Resolved{}, withURL(&ref, errNoChart)
}

// registryURL returns the base URL of a registry. The scheme is HTTPS, unless the registry is on a loopback
// address and the credentials have no CA certificate.
func registryURL(u *url.URL, creds fetch.Credentials) *url.URL {
	scheme := fetch.SchemeHTTPS
	if fetch.IsLoopback(u.Hostname()) && creds.CA == "" {
		scheme = fetch.SchemeHTTP
	}
	ref := orasregistry.Reference{Registry: u.Host}
	return &url.URL{Scheme: scheme, Host: ref.Host()}
}

// tags returns the tags to try for the requested version, in order. For an exact version, these are its spellings
// with and without a leading "v", and the registry is not contacted. For a range, it lists the registry's tags
// and returns the best match.
func (f *Fetcher) tags(ctx context.Context, s *session, ref *url.URL, want string) ([]string, error) {
	bareVersion := strings.TrimPrefix(want, "v")
	if isFullVersion(want) {
		tags := []string{tagOf(want), tagOf(bareVersion), tagOf("v" + bareVersion)}
		return slices.Compact(tags), nil
	}
	versions, err := f.taggedVersions(ctx, s, ref)
	if err != nil {
		return nil, err
	}
	// As in Helm, a range selects only tags that are strictly semantic versions.
	versions = slices.DeleteFunc(versions, func(v string) bool {
		_, err := semver.StrictNewVersion(strings.TrimPrefix(v, "v"))
		return err != nil
	})
	i, err := pick(versions, want)
	if err != nil {
		return nil, err
	}
	return []string{tagOf(versions[i])}, nil
}

// taggedVersions lists the tags of a repository that are versions.
func (f *Fetcher) taggedVersions(ctx context.Context, s *session, ref *url.URL) ([]string, error) {
	repo, err := f.repository(s, ref)
	if err != nil {
		return nil, err
	}
	var versions []string
	err = repo.Tags(ctx, "", func(page []string) error {
		for _, tag := range page {
			if isFullVersion(versionOf(tag)) {
				versions = append(versions, versionOf(tag))
			}
		}
		if len(versions) > maxTags {
			return fetch.Permanent("the repository has more than %d versions", maxTags)
		}
		return nil
	})
	if err != nil {
		return nil, orPermanent(err)
	}
	return versions, nil
}

// isFullVersion reports whether text has all three numbers of a version. They may have leading zeros, as in 2026.02.0.
func isFullVersion(text string) bool {
	_, err := semver.NewVersion(text)
	numbers, _, _ := strings.Cut(strings.ReplaceAll(text, "+", "-"), "-")
	return err == nil && strings.Count(numbers, ".") == 2
}

// tagOf returns the tag of a version. Tags cannot contain plus signs, so Helm writes underscores instead.
func tagOf(version string) string { return strings.ReplaceAll(version, "+", "_") }

func versionOf(tag string) string { return strings.ReplaceAll(tag, "_", "+") }

// repository returns a client for oci://registry/path, with or without a tag.
func (f *Fetcher) repository(s *session, ref *url.URL) (*remote.Repository, error) {
	repo, err := remote.NewRepository(ref.Host + ref.Path)
	if err != nil {
		return nil, fetch.Permanent("%w", err)
	}
	base := registryURL(ref, s.creds)
	repo.PlainHTTP = base.Scheme == fetch.SchemeHTTP
	repo.ManifestMediaTypes = []string{ocispec.MediaTypeImageManifest}
	repo.TagListMaxPages = maxTagPages
	repo.Client = s.registryClient(base)
	if s.creds.Issuer != nil && fetch.OriginOf(base) == s.origin {
		repo.Client = issuedClient{s, base}
	}
	return repo, nil
}

// layer returns the descriptor of the layer that holds the chart archive for the tag in ref. If pin is set, it
// must be the digest of the tag's manifest or of that layer. Registries count manifest GETs against their pull
// limits, so the tag is resolved with HEAD, and the result is cached by manifest digest.
func (f *Fetcher) layer(ctx context.Context, s *session, ref *url.URL, pin string) (ocispec.Descriptor, error) {
	repo, err := f.repository(s, ref)
	if err != nil {
		return ocispec.Descriptor{}, err
	}
	head, err := repo.Resolve(ctx, repo.Reference.Reference)
	if isNotFound(err) || errors.Is(err, ErrTemporary) {
		return ocispec.Descriptor{}, err
	}
	// Ignore any other failure of HEAD, because some registries answer HEAD without a digest. The cache lookup
	// then misses, and readManifest uses GET.
	cached, _ := f.layers.Get(head.Digest)
	layer, ok := cached.(ocispec.Descriptor)
	if !ok {
		if head, layer, err = f.readManifest(ctx, repo); err != nil {
			return ocispec.Descriptor{}, err
		}
		f.layers.Add(head.Digest, layer)
	}
	if pin != "" && pin != head.Digest.String() && pin != layer.Digest.String() {
		return ocispec.Descriptor{}, fetch.Permanent("the tag has digest %s, but source.helm.digest is %s", head.Digest, pin)
	}
	return layer, nil
}

// readManifest downloads the manifest of a tag and returns its descriptor and its chart layer.
func (f *Fetcher) readManifest(ctx context.Context, repo *remote.Repository) (desc, layer ocispec.Descriptor, err error) {
	desc, text, err := downloadManifest(ctx, repo)
	if err != nil {
		return desc, layer, err
	}

	var manifest ocispec.Manifest
	if err := json.Unmarshal(text, &manifest); err != nil {
		return desc, layer, fetch.Permanent("the manifest cannot be read: %w", err)
	}
	layer, err = f.archiveOf(manifest)

	return desc, layer, err
}

// downloadManifest returns the manifest that repo refers to, verified against its digest.
func downloadManifest(ctx context.Context, repo *remote.Repository) (ocispec.Descriptor, []byte, error) {
	desc, body, err := repo.Manifests().FetchReference(ctx, repo.Reference.Reference)
	if err != nil {
		return desc, nil, orPermanent(err)
	}
	defer func() { _ = body.Close() }()

	if desc.Size > maxManifest {
		return desc, nil, fetch.Permanent("the manifest is larger than %d MiB", maxManifest>>20)
	}

	text, err := content.ReadAll(body, desc)
	if err != nil {
		return desc, nil, orPermanent(err)
	}

	return desc, text, nil
}

func (f *Fetcher) archiveOf(manifest ocispec.Manifest) (ocispec.Descriptor, error) {
	if manifest.Config.MediaType != chartConfig {
		return ocispec.Descriptor{}, fetch.Permanent("the artifact is not a Helm chart: its config has media type %q", manifest.Config.MediaType)
	}
	i := slices.IndexFunc(manifest.Layers, func(d ocispec.Descriptor) bool {
		return d.MediaType == chartLayer || d.MediaType == chartLayerLegacy
	})
	if i < 0 {
		return ocispec.Descriptor{}, fetch.Permanent("the manifest has no Helm chart layer")
	}

	return manifest.Layers[i], f.checkLayer(manifest.Layers[i])
}

// checkLayer refuses a layer that the cache cannot store.
func (f *Fetcher) checkLayer(layer ocispec.Descriptor) error {
	switch {
	case !sha256Digest.MatchString(layer.Digest.String()):
		return fetch.Permanent("the digest of the archive is not a SHA-256")
	case layer.Size > f.Limits.ArchiveBytes:
		return fetch.Permanent("the archive is larger than %d MiB", f.Limits.ArchiveBytes>>20)
	}

	return nil
}

func (f *Fetcher) blob(ctx context.Context, s *session, ref *url.URL, digest string) (io.ReadCloser, error) {
	repo, err := f.repository(s, ref)
	if err != nil {
		return nil, err
	}
	_, body, err := repo.Blobs().FetchReference(ctx, digest)
	if err != nil {
		return nil, orPermanent(err)
	}
	return body, nil
}

func isNotFound(err error) bool {
	var known *Error
	return errors.As(err, &known) && known.Status == http.StatusNotFound
}

// quoted matches a Go string literal, in which ORAS cites a URL or header that the registry sent.
var quoted = regexp.MustCompile(`"(\\.|[^"\\])*"`)

// orPermanent makes an unclassified error permanent, and removes what it quotes, because the registry may have
// echoed the login. Network errors are already classified.
func orPermanent(err error) error {
	if fetch.HasClass(err) {
		return err
	}
	return fetch.Permanent("%s", quoted.ReplaceAllString(err.Error(), `"…"`))
}
