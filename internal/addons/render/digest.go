package render

import (
	"encoding/json"
	"fmt"
	"slices"
)

// Digest identifies the main inputs of a render. It does not cover Request.Revision, Request.Upgrade or the
// results of lookups.
type Digest struct {
	// Content covers the chart, values, release name, namespace and Request.HelmVersion, if set.
	Content string
	// Cluster covers the Kubernetes version, the API list and Request.OwnAPIs.
	Cluster string
}

// Digest hashes the request and the chart. It uses Request.Hash, a keyed hash function, so that secrets in the
// values cannot be guessed from the digest. chart is the ArchiveDigest of the chart.
func (r Request) Digest(chart string) (Digest, error) {
	parts := []any{chart, r.Release, r.Namespace, r.Values}
	if r.HelmVersion != "" {
		parts = append(parts, r.HelmVersion)
	}
	content, err := r.sum(parts...)
	if err != nil {
		return Digest{}, fmt.Errorf("digest of the values of release %s: %w", r.Release, err)
	}
	apis := slices.Sorted(slices.Values(r.APIVersions))
	cluster, err := r.sum(r.KubeVersion, slices.Compact(apis), r.OwnAPIs)
	if err != nil {
		return Digest{}, fmt.Errorf("digest of the API list of release %s: %w", r.Release, err)
	}
	return Digest{Content: content, Cluster: cluster}, nil
}

func (r Request) sum(parts ...any) (string, error) {
	if r.Hash == nil {
		return "", errNoHash
	}
	data, err := json.Marshal(parts) // Marshal sorts map keys, so the hash is deterministic
	if err != nil {
		return "", err
	}
	return r.Hash(data), nil
}
