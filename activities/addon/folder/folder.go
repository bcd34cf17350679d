// Package folder reads kustomizations, plain manifests and Helm charts from a git tree, and
// applies kustomize patches. It never accesses the network.
package folder

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"

	"sigs.k8s.io/kustomize/api/konfig"

	"example.com/fairlead/activities/addon/manifest"
)

// ErrEmpty means that a folder has no objects. An empty render must not prune an add-on.
var ErrEmpty = errors.New("it has no objects")

// Result is a rendered folder.
type Result struct {
	Objects []manifest.Object
	// Text is what kustomize build prints. It is nil if the folder has no kustomization.
	Text []byte
	// Ignored lists the files and subfolders that may hold manifests and were skipped for lack of a
	// kustomization.
	Ignored []string
}

// Render builds the kustomization in dir, a slash-separated path in repository. Without one, it
// reads the folder's top-level YAML files in name order.
//
// The repository must not change during the call, and must implement fs.ReadLinkFS if it has
// symlinks. Links that leave it are rejected. Errors redact secrets and the values of Secrets.
func Render(ctx context.Context, repository fs.FS, dir string, secrets ...[]byte) (Result, error) {
	t := &tree{ctx: ctx, files: repository, read: map[string][]byte{}}
	result, err := render(t, path.Clean(dir))
	if err != nil {
		return Result{}, shown(fmt.Errorf("render folder %s: %w", path.Clean(dir), err), t, secrets)
	}
	return result, nil
}

func render(t *tree, dir string) (Result, error) {
	at, info, err := t.resolve(dir)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return Result{}, errors.New("the repository has no such folder")
	case err != nil:
		return Result{}, err
	case !info.IsDir():
		return Result{}, errors.New("it is a file: name the folder that it is in")
	}
	names, err := t.list(at)
	if err != nil {
		return Result{}, err
	}
	var result Result
	if i := slices.IndexFunc(names, isKustomization); i >= 0 {
		result, err = kustomize(t, at, names[i])
	} else {
		result, err = plain(t, at, names)
	}
	if err != nil {
		return Result{}, err
	}
	if len(result.Objects) > 0 {
		return result, nil
	}
	if len(result.Ignored) > 0 {
		return Result{}, fmt.Errorf("%w of its own: %s would not be read", ErrEmpty, strings.Join(result.Ignored, ", "))
	}
	return Result{}, ErrEmpty
}

func isKustomization(name string) bool {
	return slices.Contains(konfig.RecognizedKustomizationFileNames(), name)
}
