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

// mount is where kustomize sees the repository. It is not /, so that escapes can be detected.
const mount = "/repository"

// disk exposes the repository to kustomize and inspects each kustomization first. Writes go to the
// embedded in-memory file system.
type disk struct {
	filesys.FileSystem

	tree *tree
	// refusal fails every later call, because kustomize falls back to git after a file error.
	refusal error
	builds  int
	copies  int
	// schema is set if a kustomization has a custom OpenAPI schema.
	schema bool
}

// maxBuilds bounds the uses of kustomizations in a build, which can grow exponentially.
const maxBuilds = 300

// inside converts a kustomize path to a repository path.
func (d *disk) inside(name string) (string, error) {
	if d.refusal != nil {
		return "", d.refusal
	}
	rel, ok := strings.CutPrefix(name+"/", mount+"/")
	if !ok {
		return "", d.refuse(fmt.Errorf("%s: %w", name, errOutside))
	}
	return path.Clean(rel), nil
}

func (d *disk) refuse(err error) error {
	if d.refusal == nil {
		d.refusal = err
	}
	return d.refusal
}

// CleanedAbs resolves a path to a folder and a file name. kustomize calls it before every read,
// while a symlinked kustomization still has its own name.
func (d *disk) CleanedAbs(name string) (filesys.ConfirmedDir, string, error) {
	rel, err := d.inside(name)
	if err != nil {
		return "", "", err
	}
	at, info, err := d.tree.resolve(rel)
	if errors.Is(err, errOutside) {
		return "", "", d.refuse(err)
	}
	if err != nil {
		return "", "", err
	}
	if info.IsDir() {
		return filesys.ConfirmedDir(path.Join(mount, at)), "", nil
	}
	if isKustomization(path.Base(rel)) {
		if err := d.admit(rel); err != nil {
			return "", "", d.refuse(err)
		}
	}
	return filesys.ConfirmedDir(path.Join(mount, path.Dir(at))), path.Base(at), nil
}

// ReadFile reads a file.
func (d *disk) ReadFile(name string) ([]byte, error) {
	rel, err := d.inside(name)
	if err != nil {
		return nil, err
	}
	data, err := d.tree.file(rel)
	if err != nil {
		return nil, err
	}
	if err := standin.CheckFile(rel, data); err != nil {
		return nil, d.refuse(err)
	}
	if err := d.measure(data); err != nil {
		return nil, d.refuse(fmt.Errorf("%s: %w", rel, err))
	}
	return data, nil
}

// IsDir reports whether name is a folder.
func (d *disk) IsDir(name string) bool {
	rel, err := d.inside(name)
	if err != nil {
		return false
	}
	_, info, err := d.tree.resolve(rel)
	return err == nil && info.IsDir()
}

// Exists reports whether name exists.
func (d *disk) Exists(name string) bool {
	rel, err := d.inside(name)
	if err != nil {
		return false
	}
	_, _, err = d.tree.resolve(rel)
	return err == nil
}

// forgetSchema resets kustomize's global schema, which would leak into the next build.
func (d *disk) forgetSchema() {
	if d.schema {
		openapi.ResetOpenAPI()
	}
}
