package gitsync

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io/fs"
	"maps"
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
	if !ok || !latest.holdsFor(p.tip.FS) {
		latest = &build{digest: p.tip.Commit, reads: map[string]read{}}
		if content, err := contentOf(ctx, spec, recorder{p.tip.FS, latest.reads}); err == nil && ctx.Err() == nil {
			latest.digest = fmt.Sprintf("%.16x", sha256.Sum256(append([]byte(path.Clean(from.Path)+"\n"), content...)))
			latest.dropCoveredReads()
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
	reads  map[string]read
}

// read is what a build saw at a path. Both the mode and the ID are zero if the path is missing.
type read struct {
	// opened is false if the build saw only the metadata.
	opened bool
	mode   fs.FileMode
	id     git.ObjectID
}

// holdsFor reports whether the same build would see no difference in files.
func (b *build) holdsFor(files fs.FS) bool {
	for name, before := range b.reads {
		if readOf(files, name, before.opened) != before {
			return false
		}
	}
	return true
}

// dropCoveredReads removes the paths in an opened folder, whose ID changes with any of them.
func (b *build) dropCoveredReads() {
	all := maps.Clone(b.reads)
	maps.DeleteFunc(b.reads, func(name string, _ read) bool { return name != "." && all[path.Dir(name)].opened })
}

func readOf(files fs.FS, name string, opened bool) read {
	r := read{opened: opened}
	if info, err := fs.Lstat(files, name); err == nil {
		r.mode = info.Mode()
		// The content of a folder is irrelevant to a build that only passes through it.
		if opened || !info.IsDir() {
			r.id, _ = info.Sys().(git.ObjectID)
		}
	}
	return r
}

// recorder is the files of a commit. It records each access in reads, and is not safe for concurrent use.
type recorder struct {
	files fs.FS
	reads map[string]read
}

var _ fs.ReadLinkFS = recorder{}

// Open implements fs.FS.
func (r recorder) Open(name string) (fs.File, error) {
	r.record(name, true)
	return r.files.Open(name)
}

// Lstat implements fs.ReadLinkFS.
func (r recorder) Lstat(name string) (fs.FileInfo, error) {
	r.record(name, false)
	return fs.Lstat(r.files, name)
}

// ReadLink implements fs.ReadLinkFS.
func (r recorder) ReadLink(name string) (string, error) {
	r.record(name, true)
	return fs.ReadLink(r.files, name)
}

func (r recorder) record(name string, opened bool) {
	r.reads[name] = readOf(r.files, name, opened || r.reads[name].opened)
}
