package folder

import (
	"errors"
	"fmt"
	"path"
	"strings"

	"sigs.k8s.io/kustomize/kyaml/filesys"
	"sigs.k8s.io/kustomize/kyaml/openapi"

	"example.com/fairlead/activities/addon/internal/standin"
)

// kustomize sees the repository at mount, and remote content below remoteMount. Neither is /, so
// that escapes can be detected.
const (
	mount       = "/repository"
	remoteMount = "/remote"
)

// disk exposes the repository to kustomize and inspects each kustomization first. Writes go to the
// embedded in-memory file system.
type disk struct {
	filesys.FileSystem

	// trees are the repository and then the remote repositories.
	trees []*tree
	// added are the downloaded and generated files, by absolute path.
	added map[string][]byte
	// granted are the absolute paths outside of their own tree that kustomizations may name.
	granted map[string]bool
	// versions has an entry for each use of a kustomization, in build order: its rewritten text,
	// or nil. A base can differ between uses, because its charts inherit a namespace.
	versions map[string][][]byte
	// refusal fails every later call, because kustomize falls back to git after a file error.
	refusal error
	builds  int
	copies  int
	// schema is set if a kustomization has a custom OpenAPI schema.
	schema bool
}

// maxBuilds bounds the uses of kustomizations in a build, which can grow exponentially.
const maxBuilds = 300

// inside converts a kustomize path to a path in one of the trees.
func (d *disk) inside(name string) (*tree, string, error) {
	if d.refusal != nil {
		return nil, "", d.refusal
	}
	for _, t := range d.trees {
		if rel, ok := strings.CutPrefix(name+"/", t.mount+"/"); ok {
			return t, path.Clean(rel), nil
		}
	}
	return nil, "", d.refuse(fmt.Errorf("%s: %w", name, errOutside))
}

func (d *disk) refuse(err error) error {
	if d.refusal == nil {
		d.refusal = err
	}
	return d.refusal
}

// CleanedAbs resolves a path to a folder and a file name.
func (d *disk) CleanedAbs(name string) (filesys.ConfirmedDir, string, error) {
	if _, ok := d.added[name]; ok {
		return filesys.ConfirmedDir(path.Dir(name)), path.Base(name), nil
	}
	t, rel, err := d.inside(name)
	if err != nil {
		return "", "", err
	}
	at, info, err := t.resolve(rel)
	switch {
	case err != nil:
		return "", "", d.refuseFatal(err)
	case info.IsDir():
		return filesys.ConfirmedDir(path.Join(t.mount, at)), "", nil
	}
	return filesys.ConfirmedDir(path.Join(t.mount, path.Dir(at))), path.Base(at), nil
}

func (d *disk) refuseFatal(err error) error {
	if errors.Is(err, errOutside) || errors.As(err, &fatalError{}) {
		return d.refuse(err)
	}
	return err
}

// ReadFile reads and checks a file. kustomize requests a symlinked kustomization by the link's name, so it is
// still recognized as one.
func (d *disk) ReadFile(name string) ([]byte, error) {
	if data, ok := d.added[name]; ok {
		return data, nil
	}
	t, rel, err := d.inside(name)
	if err != nil {
		return nil, err
	}
	data, err := d.content(t, rel)
	if err != nil {
		return nil, d.refuseFatal(err)
	}
	if err := d.check(rel, data); err != nil {
		return nil, d.refuse(err)
	}
	if isKustomization(path.Base(rel)) {
		if err := d.admit(t, rel, data); err != nil {
			return nil, d.refuse(err)
		}
	}
	return data, nil
}

// content returns the next rewritten version of a kustomization, or else the file.
func (d *disk) content(t *tree, rel string) ([]byte, error) {
	name := path.Join(t.mount, rel)
	if versions := d.versions[name]; len(versions) > 0 {
		if d.versions[name] = versions[1:]; versions[0] != nil {
			return versions[0], nil
		}
	}
	return t.file(rel)
}

func (d *disk) check(name string, data []byte) error {
	if err := standin.CheckFile(name, data); err != nil {
		return err
	}
	if err := d.measure(data); err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	return nil
}

// IsDir reports whether name is a folder.
func (d *disk) IsDir(name string) bool {
	_, file, err := d.CleanedAbs(name)
	return err == nil && file == ""
}

// Exists reports whether name exists.
func (d *disk) Exists(name string) bool {
	_, _, err := d.CleanedAbs(name)
	return err == nil
}

// resetSchema resets kustomize's global schema, which would leak into the next build.
func (d *disk) resetSchema() {
	if d.schema {
		openapi.ResetOpenAPI()
	}
}
