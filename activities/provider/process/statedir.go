package process

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"example.com/fairlead/activities/provider"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/internal/pkg/fileutil"
)

// identityFile holds the identity of a state directory: a random ID that is written when the directory is created.
// The identity distinguishes the directory from another one at the same path, such as the empty mount point of an
// unmounted disk.
const identityFile = ".identity"

// identityCopySuffix names a file next to the state directory that holds a copy of its identity. The copy keeps
// an unavailable directory, such as an unmounted disk, from being mistaken for a new one.
const identityCopySuffix = ".identity"

// idSeparator separates the path from the identity in a place. A place is a string that says where an instance
// runs. For this provider it names the state directory, as "<path>#<identity>".
const idSeparator = "#"

// Places returns one place, the state directory, and creates the directory if necessary.
func (p *Provider) Places(context.Context, string, *crawl.ProxySpec) ([]string, error) {
	id, err := p.ensureStateDir()
	if err != nil {
		return nil, err
	}
	return []string{p.stateDir + idSeparator + id}, nil
}

// forPlace returns a copy of p that uses the state directory named in place. That directory differs from the
// configured one if process.stateDir has changed since the instance was created. A missing or replaced
// directory is an error, and is never treated as empty.
func (p *Provider) forPlace(place string) (*Provider, error) {
	i := strings.LastIndex(place, idSeparator)
	if i < 0 || !filepath.IsAbs(place) || place[:i] != filepath.Clean(place[:i]) {
		return nil, fmt.Errorf("place %q is not a state directory: %w", place, provider.ErrPermanent)
	}
	scoped := *p
	scoped.stateDir, scoped.stateID = place[:i], place[i+len(idSeparator):]
	return &scoped, scoped.checkIdentity()
}

// checkIdentity returns an error unless the state directory still has the identity p.stateID.
func (p *Provider) checkIdentity() error {
	id, err := readDirIdentity(p.stateDir)
	if err == nil && id == p.stateID {
		return nil
	}
	what := "was replaced by a different directory"
	if err != nil {
		what = "cannot be read: " + err.Error()
	}
	return fmt.Errorf("the state directory %s with identity %s %s; its proxies may still be running. Restore the directory or, if they no longer exist, write that identity into %s: %w",
		p.stateDir, p.stateID, what, filepath.Join(p.stateDir, identityFile), provider.ErrTransient)
}

// confirmAbsent checks that an instance is really missing. It fails if the state directory has been replaced or
// is unavailable. Otherwise it returns notFound, which may be nil.
func (p *Provider) confirmAbsent(notFound error) error {
	if err := p.checkIdentity(); err != nil {
		return err
	}
	return notFound
}

// ensureStateDir returns the identity of the state directory, creating both if necessary.
func (p *Provider) ensureStateDir() (id string, err error) {
	known, copyErr := readIdentity(p.identityCopyPath())
	switch id, err = readDirIdentity(p.stateDir); {
	case err == nil:
		if copyErr != nil || known != id { // The copy is missing, or the directory was replaced with another state directory.
			p.saveIdentityCopy(id)
		}
		return id, nil
	case !errors.Is(err, os.ErrNotExist):
		return "", err
	case copyErr == nil:
		return "", fmt.Errorf("the state directory %s with identity %s is unavailable. Restore it or, if its proxies no longer exist, remove %s: %w",
			p.stateDir, known, p.identityCopyPath(), provider.ErrTransient)
	}
	if err := p.createStateDir(); err != nil {
		return "", err
	}
	if id, err = readDirIdentity(p.stateDir); err == nil {
		p.saveIdentityCopy(id)
	}
	return id, err
}

func (p *Provider) identityCopyPath() string { return p.stateDir + identityCopySuffix }

// saveIdentityCopy is best effort, because the parent of the state directory may not be writable.
func (p *Provider) saveIdentityCopy(id string) {
	_ = fileutil.WriteAtomic(p.identityCopyPath(), []byte(id+"\n"), 0o600)
}

// createStateDir creates the state directory and its identity.
func (p *Provider) createStateDir() error {
	if err := os.MkdirAll(p.stateDir, 0o700); err != nil {
		return diskError("create the state directory", err)
	}
	// If several processes race, the first to link its file wins.
	tmp := filepath.Join(p.stateDir, newPrefix+"identity-"+rand.Text())
	if err := writeSynced(tmp, strings.ToLower(rand.Text()[:12])+"\n"); err != nil {
		return diskError("write the identity of the state directory", err)
	}
	err := os.Link(tmp, filepath.Join(p.stateDir, identityFile))
	if err != nil && !errors.Is(err, os.ErrExist) {
		return errors.Join(diskError("write the identity of the state directory", err), os.Remove(tmp))
	}
	if err := os.Remove(tmp); err != nil && !errors.Is(err, os.ErrNotExist) {
		return diskError("write the identity of the state directory", err)
	}
	return nil
}

// readDirIdentity returns the identity of dir. The error wraps os.ErrNotExist if the directory or its identity is
// missing.
func readDirIdentity(dir string) (string, error) {
	return readIdentity(filepath.Join(dir, identityFile))
}

func readIdentity(path string) (string, error) {
	data, err := os.ReadFile(path) // #nosec G304 -- in the state directory, or beside it
	if err != nil {
		return "", diskError("read the identity of the state directory", err)
	}
	id := strings.TrimSpace(string(data))
	if id == "" {
		return "", fmt.Errorf("%s is empty: %w", path, provider.ErrTransient)
	}
	return id, nil
}
