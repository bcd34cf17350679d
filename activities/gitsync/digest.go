package gitsync

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"path"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/git"
)

// digest returns a hash of the repository content that an add-on renders. If the hash cannot be computed, it
// returns the tip's commit ID instead, so the source is pinned to every new commit. The error is not reported
// here: if the files are broken, the Addon reports that when it renders them.
func (p *plan) digest(ctx context.Context, spec *addons.AddonSpec) string {
	from := spec.Source.Git
	// Marshalling strings and booleans cannot fail.
	options, _ := json.Marshal([]any{p.sync.Name, from.Path, from.Manifests, spec.Source.Helm != nil, spec.ValuesFiles, spec.Directory, spec.Kustomize, spec.Decryption})
	latestKey := sha256.Sum256(options)
	key := fmt.Sprintf("%s:%x", p.tip.Commit, latestKey)
	cached, _ := p.digests.Get(key)
	if digest, ok := cached.(string); ok {
		return digest
	}

	// Most commits change few add-ons, so the others are not built again.
	cached, _ = p.digests.Get(latestKey)
	latest, ok := cached.(*build)
	if !ok || !latest.reads.HoldFor(p.tip.FS) {
		latest = &build{digest: p.tip.Commit, reads: git.Reads{}}
		if content, err := contentOf(ctx, spec, latest.reads.Record(p.tip.FS)); err == nil && ctx.Err() == nil {
			latest.digest = fmt.Sprintf("%.16x", sha256.Sum256(append([]byte(path.Clean(from.Path)+"\n"), content...)))
			latest.reads = latest.reads.Compact()
			p.digests.Add(latestKey, latest)
		}
	}
	if ctx.Err() == nil {
		p.digests.Add(key, latest.digest)
	}
	return latest.digest
}

// build is a digest, with the paths that were read to compute it.
type build struct {
	digest string
	reads  git.Reads
}
