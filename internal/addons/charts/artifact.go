package charts

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/url"
	"slices"

	ocispec "github.com/opencontainers/image-spec/specs-go/v1"
	"oras.land/oras-go/v2/registry/remote"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/pkg/fetch"
)

// This file fetches the artifacts of source.oci. Their manifests are cached beside their layers, by digest.

var errNoArtifact = fetch.Permanent("the registry has no such artifact: check the repository, and the tag or digest")

// Artifact is one layer of an OCI artifact.
type Artifact struct {
	// Tag is empty if the source names a digest. Digest is that of the manifest.
	Tag, Digest string
	// Layer must be closed by the caller.
	Layer *Archive
}

// Artifact resolves a source, and downloads its layer unless that is cached. A cached artifact that the source names by
// digest still resolves when the registry is unavailable or has deleted it. A tag does not, because it may have moved.
func (f *Fetcher) Artifact(ctx context.Context, from *addons.OCISource, creds *fetch.Credentials) (Artifact, error) {
	repo, err := parseURL(from.Repo)
	if err != nil {
		return Artifact{}, fmt.Errorf("repository: %w", err)
	}

	if err := creds.Check(repo); err != nil {
		return Artifact{}, err
	}

	f = f.partition(ctx)

	found, manifest, err := f.resolveArtifact(ctx, f.sessionFor(repo, creds), repo, from)
	if isNotFound(err) {
		return Artifact{}, errNoArtifact
	}

	if err != nil {
		return Artifact{}, withURL(repo, err)
	}

	layer, err := f.layerOf(manifest, from.MediaType)
	if err != nil {
		return Artifact{}, err
	}

	found.Layer, err = f.fetch(ctx, Resolved{Source: Source{Repo: from.Repo}, Digest: layer.Digest.String(), URL: from.Repo}, creds)

	return found, err
}

// resolveArtifact returns the tag and digest that a source selects, and the text of that manifest.
func (f *Fetcher) resolveArtifact(ctx context.Context, s *session, ref *url.URL, from *addons.OCISource) (found Artifact, manifest []byte, err error) {
	ctx, cancel := context.WithTimeout(ctx, f.Limits.Total)
	defer cancel()

	repo, err := f.repository(s, ref)
	if err != nil {
		return found, nil, err
	}

	// Unlike Helm, older releases of Flux push Docker's type of manifest. The client's default accepts both.
	repo.ManifestMediaTypes = nil

	references := []string{from.Reference()}
	if from.Digest == "" && from.Semver != "" {
		references, err = f.tags(ctx, s, ref, from.Semver)
	}

	for _, reference := range references {
		repo.Reference.Reference = reference
		found.Digest, manifest, err = f.cachedManifest(ctx, repo)

		if from.Digest == "" {
			found.Tag = reference
		}

		if !isNotFound(err) {
			break
		}
	}

	return found, manifest, err
}

// cachedManifest returns the digest and text of the manifest that repo refers to. As in Fetcher.layer, an unchanged one
// costs only a HEAD request.
func (f *Fetcher) cachedManifest(ctx context.Context, repo *remote.Repository) (digest string, text []byte, err error) {
	head, err := repo.Resolve(ctx, repo.Reference.Reference)
	digest = head.Digest.String()

	// A tag is never the name of a cached file.
	isUnavailable := isNotFound(err) || errors.Is(err, ErrTemporary)
	if isUnavailable {
		digest = repo.Reference.Reference
	}

	if file, missing := f.files.open(digest); missing == nil {
		text, err = io.ReadAll(file)
		return digest, text, errors.Join(err, file.Close())
	}

	if isUnavailable {
		return "", nil, err
	}

	head, text, err = downloadManifest(ctx, repo)
	if err != nil {
		return "", nil, err
	}

	digest, err = f.files.put(bytes.NewReader(text), maxManifest, head.Digest.String())

	return digest, text, err
}

// layerOf returns a manifest's first layer of a media type, or its only layer if the type is empty.
func (f *Fetcher) layerOf(text []byte, mediaType string) (ocispec.Descriptor, error) {
	var manifest ocispec.Manifest
	if err := json.Unmarshal(text, &manifest); err != nil {
		return ocispec.Descriptor{}, fetch.Permanent("the manifest cannot be read: %w", err)
	}

	var types []string
	for _, layer := range manifest.Layers {
		types = append(types, layer.MediaType)
	}

	// The registry chooses the length of the list.
	listed := fmt.Sprintf("%.1000s", fmt.Sprintf("%q", types))

	switch i := slices.Index(types, mediaType); {
	case len(types) == 0:
		return ocispec.Descriptor{}, fetch.Permanent("the artifact has no layers; an index of several artifacts is not supported")
	case mediaType == "" && len(types) == 1:
		return manifest.Layers[0], f.checkLayer(manifest.Layers[0])
	case mediaType == "":
		return ocispec.Descriptor{}, fetch.Permanent("the artifact has %d layers: set oci.mediaType to one of %s", len(types), listed)
	case i < 0:
		return ocispec.Descriptor{}, fetch.Permanent("the artifact has no layer of type %q: set oci.mediaType to one of %s", mediaType, listed)
	default:
		return manifest.Layers[i], f.checkLayer(manifest.Layers[i])
	}
}
