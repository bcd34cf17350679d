package folder

import (
	"errors"
	"fmt"
	"path"
	"strings"

	"sigs.k8s.io/kustomize/kyaml/filesys"
	"sigs.k8s.io/kustomize/kyaml/openapi"

	"example.com/fairlead/internal/addons/git"
)

// mount is the directory in which kustomize sees the repository, and remoteMount is the one for remote content.
// Both are below the root directory, so that a path that escapes with ".." ends up outside them and is detected.
// A mount at "/" would hide the escape, because "/.." resolves to "/".
const (
	mount       = "/repository"
	remoteMount = "/remote"
)

// buildFS is the file system that kustomize builds from. It exposes the repository, and inspects each
// kustomization before kustomize reads it. Writes go to the embedded in-memory file system.
type buildFS struct {
	filesys.FileSystem

	// trees are the repository and then the remote repositories.
	trees []*tree
	// added are the downloaded and generated files, by absolute path.
	added map[string][]byte
	// granted are the absolute paths of remote and generated content. A kustomization may refer to them
	// although they are outside its own tree.
	granted map[string]bool
	// versions holds the rewritten text of kustomizations, by path. Rewriting happens before the build. It applies
	// overrides, and replaces remote paths and Helm charts with local files.
	//
	// A path has one entry for each time the build uses it, in build order. A nil entry means that the file is
	// unchanged. The same file can be rewritten differently for each use, because its charts inherit the namespace
	// of the kustomization that includes it.
	versions map[string][][]byte
	// refusal is the first error with which this file system rejected a path or a file. Later lookups fail with
	// the same error, to stop the build. Otherwise kustomize would go on to try the rejected path as a git URL.
	refusal     error
	builds      int
	aliasValues int
	// customSchema is set if a kustomization has a custom OpenAPI schema.
	customSchema bool
}

// maxBuilds limits how many kustomizations one build reads, counting repeats. Bases that include each other
// several times make that number grow exponentially.
const maxBuilds = 300

// locate converts a kustomize path to a tree and a path within it.
func (b *buildFS) locate(name string) (*tree, string, error) {
	if b.refusal != nil {
		return nil, "", b.refusal
	}
	for _, t := range b.trees {
		if rel, ok := strings.CutPrefix(name+"/", t.mount+"/"); ok {
			return t, path.Clean(rel), nil
		}
	}
	return nil, "", b.refuse(fmt.Errorf("%s: %w", name, errOutside))
}

func (b *buildFS) refuse(err error) error {
	if b.refusal == nil {
		b.refusal = err
	}
	return b.refusal
}

// CleanedAbs resolves a path to a folder and a file name.
func (b *buildFS) CleanedAbs(name string) (filesys.ConfirmedDir, string, error) {
	if _, ok := b.added[name]; ok {
		return filesys.ConfirmedDir(path.Dir(name)), path.Base(name), nil
	}
	t, rel, err := b.locate(name)
	if err != nil {
		return "", "", err
	}
	at, info, err := t.resolve(rel)
	switch {
	case err != nil:
		return "", "", b.refuseFatal(err)
	case info.IsDir():
		return filesys.ConfirmedDir(path.Join(t.mount, at)), "", nil
	}
	return filesys.ConfirmedDir(path.Join(t.mount, path.Dir(at))), path.Base(at), nil
}

func (b *buildFS) refuseFatal(err error) error {
	if errors.Is(err, errOutside) || errors.Is(err, git.ErrSubmodule) || errors.As(err, &fatalError{}) {
		return b.refuse(err)
	}
	return err
}

// ReadFile reads and checks a file. A kustomization gets extra checks, and is recognized by its file name. A
// symlinked kustomization is recognized too, because kustomize passes the name of the link, not of its target.
func (b *buildFS) ReadFile(name string) ([]byte, error) {
	if data, ok := b.added[name]; ok {
		return data, nil
	}
	t, rel, err := b.locate(name)
	if err != nil {
		return nil, err
	}
	data, err := b.content(t, rel)
	if err != nil {
		return nil, b.refuseFatal(err)
	}
	if err := b.check(rel, data); err != nil {
		return nil, b.refuse(err)
	}
	if isKustomization(path.Base(rel)) {
		if err := b.admit(t, rel, data); err != nil {
			return nil, b.refuse(err)
		}
	}
	return data, nil
}

// content returns the text of a file. For a kustomization, it consumes the next entry in b.versions and returns
// that rewritten text. If the entry is nil or there is none, it returns the file as it is in the repository.
func (b *buildFS) content(t *tree, rel string) ([]byte, error) {
	name := path.Join(t.mount, rel)
	if versions := b.versions[name]; len(versions) > 0 {
		if b.versions[name] = versions[1:]; versions[0] != nil {
			return versions[0], nil
		}
	}
	return t.file(rel)
}

func (b *buildFS) check(name string, data []byte) error {
	if err := RejectStandIns(name, data); err != nil {
		return err
	}
	if err := b.checkAliases(data); err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	return nil
}

// IsDir reports whether name is a folder.
func (b *buildFS) IsDir(name string) bool {
	_, file, err := b.CleanedAbs(name)
	return err == nil && file == ""
}

// Exists reports whether name exists.
func (b *buildFS) Exists(name string) bool {
	_, _, err := b.CleanedAbs(name)
	return err == nil
}

// resetSchema resets kustomize's global OpenAPI schema if this build changed it. It would otherwise leak into
// the next build.
func (b *buildFS) resetSchema() {
	if b.customSchema {
		openapi.ResetOpenAPI()
	}
}
