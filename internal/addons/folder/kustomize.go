package folder

import (
	"fmt"
	"path"
	"strings"

	"sigs.k8s.io/kustomize/api/krusty"
	"sigs.k8s.io/kustomize/api/resmap"
	"sigs.k8s.io/kustomize/api/types"
	"sigs.k8s.io/kustomize/kyaml/filesys"

	"example.com/fairlead/internal/addons/manifest"
)

// kustomizeLock serializes kustomize runs, because kustomize's OpenAPI schema is global. Fairlead runs each build
// in a child process, so only other programs wait for it.
var kustomizeLock = make(chan struct{}, 1)

// kustomize renders dir as `kustomize build` does. The parameter file names the kustomization in dir; if it is "",
// a kustomization is generated.
func kustomize(t *tree, dir, file string, o Options) (Result, error) {
	fsys := &buildFS{
		FileSystem: filesys.MakeFsInMemory(), trees: []*tree{t},
		added: map[string][]byte{}, granted: map[string]bool{}, versions: map[string][][]byte{},
	}
	// Download files and render charts before taking the lock, so that a slow host does not block other builds.
	e := expander{fsys: fsys, Options: o, repositories: map[remoteBase]*tree{}}
	if err := e.root(t, dir, file); err != nil {
		return Result{}, err
	}
	select {
	case kustomizeLock <- struct{}{}:
		defer func() { <-kustomizeLock }()
	case <-t.ctx.Done():
		return Result{}, t.ctx.Err()
	}
	defer fsys.resetSchema()

	var selections []selection

	defer observeTargets(&selections)()

	text, err := build(fsys, path.Join(mount, dir))
	switch {
	case t.ctx.Err() != nil:
		return Result{}, t.ctx.Err()
	case fsys.refusal != nil:
		return Result{}, fsys.refusal
	case err != nil:
		return Result{}, fmt.Errorf("kustomize: %w", relativePathError{err})
	}
	objects, err := manifest.Parse(path.Join(dir, file), text)
	if err != nil {
		return Result{}, fmt.Errorf("kustomize output: %w", err)
	}

	return Result{Objects: objects, Text: text, PatchUses: patchUses(selections)}, nil
}

// build runs kustomize. It recovers from the panics that some inputs cause, such as an empty file listed in a
// kustomization's crds field.
func build(fsys *buildFS, dir string) (text []byte, err error) {
	defer func() {
		if panicked := recover(); panicked != nil {
			text, err = nil, fmt.Errorf("panic: %v", panicked)
		}
	}()
	options := krusty.MakeDefaultOptions()
	options.Reorder = krusty.ReorderOptionUnspecified     // the CLI's default
	options.LoadRestrictions = types.LoadRestrictionsNone // safe: buildFS rejects paths outside the repository
	var resources resmap.ResMap
	if resources, err = krusty.MakeKustomizer(options).Run(fsys, dir); err != nil {
		return nil, err
	}
	return resources.AsYaml()
}

// relativePathError strips the mount point from the paths in a kustomize error.
type relativePathError struct{ error }

func (e relativePathError) Error() string { return strings.ReplaceAll(e.error.Error(), mount+"/", "") }

func (e relativePathError) Unwrap() error { return e.error }
