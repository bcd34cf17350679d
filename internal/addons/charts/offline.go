package charts

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"

	"github.com/Masterminds/semver/v3"

	"example.com/fairlead/internal/pkg/fetch"
)

// resolution records which archive an exact version resolved to.
type resolution struct{ Version, Digest string }

// Cached returns the archive with the given digest if the cache has it. It contacts no repository. It also
// searches the caches of confined add-ons, so the digest must come from an earlier fetch and not from a spec.
func (f *Fetcher) Cached(digest string) ([]byte, bool) {
	f.once.Do(f.prepare)
	file, err := f.files.open(digest)
	for _, own := range f.partitions.Range {
		if p := own.(*Fetcher); err != nil {
			p.once.Do(p.prepare)
			file, err = p.files.open(digest)
		}
	}
	if err != nil {
		return nil, false
	}
	data, err := io.ReadAll(file)
	return data, errors.Join(err, file.Close()) == nil
}

// ResolveOrRecall is Resolve, except that an exact version whose archive is cached still resolves
// when the repository is unavailable or no longer lists it. Rejected credentials remain an error.
func (f *Fetcher) ResolveOrRecall(ctx context.Context, src Source, creds *fetch.Credentials) (Resolved, error) {
	f = f.partition(ctx)
	resolved, err := f.Resolve(ctx, src, creds)
	if err == nil {
		f.record(resolved)
		return resolved, nil
	}
	if r, ok := f.recall(src); ok && ctx.Err() == nil && unavailable(err) {
		return r, nil
	}
	return Resolved{}, err
}

func unavailable(err error) bool {
	var failure *Error
	if !errors.As(err, &failure) {
		return false
	}
	return errors.Is(err, ErrTemporary) || failure.Status == http.StatusNotFound || failure.Status == http.StatusGone ||
		errors.Is(err, errNoChart) || errors.Is(err, errNoVersion)
}

// record writes a file that says which archive a version resolved to. Errors are ignored: without the file, the
// version just cannot be resolved offline.
func (f *Fetcher) record(r Resolved) {
	r.Source.Version = r.Version
	file := f.resolutionFile(r.Source)
	data, _ := json.Marshal(resolution{r.Version, r.Digest})                                                       // encoding strings cannot fail
	if old, _ := os.ReadFile(file); string(old) != string(data) && os.MkdirAll(filepath.Dir(file), 0o700) == nil { // #nosec G304 -- named by a hash
		_ = os.WriteFile(file, data, 0o600)
	}
}

// recall resolves an exact version offline, from the file that Fetcher.record wrote. It succeeds only if the
// archive is still cached.
//
// The file's name depends on src.Pin, the digest that the chart is required to have. If there is a pin, recall
// also tries the file for the same source without a pin, and accepts it if the recorded digest equals the pin.
func (f *Fetcher) recall(src Source) (Resolved, bool) {
	if _, err := semver.StrictNewVersion(strings.TrimPrefix(src.Version, "v")); err != nil {
		return Resolved{}, false
	}
	unpinned := src
	unpinned.Pin = ""
	for _, key := range []Source{src, unpinned} {
		var r resolution
		data, _ := os.ReadFile(f.resolutionFile(key)) // a missing or partly written file fails to parse below
		if json.Unmarshal(data, &r) == nil && (key == src || r.Digest == src.Pin) && sha256Digest.MatchString(r.Digest) && f.files.has(r.Digest) {
			return Resolved{Source: src, Version: r.Version, Digest: r.Digest}, true
		}
	}
	return Resolved{}, false
}

func (f *Fetcher) resolutionFile(src Source) string {
	key := fmt.Appendf(nil, "%q %q %q %q", strings.TrimSuffix(src.Repo, "/"), src.Chart, strings.TrimPrefix(src.Version, "v"), src.Pin)
	return filepath.Join(f.Dir, "versions", fmt.Sprintf("%x", sha256.Sum256(key)))
}
