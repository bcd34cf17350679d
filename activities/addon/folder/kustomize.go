package folder

import (
	"fmt"
	"path"
	"strings"

	"sigs.k8s.io/kustomize/api/krusty"
	"sigs.k8s.io/kustomize/api/resmap"
	"sigs.k8s.io/kustomize/api/types"
	"sigs.k8s.io/kustomize/kyaml/filesys"

	"example.com/fairlead/activities/addon/manifest"
)

// building serializes kustomize runs, because its merge schema is global.
var building = make(chan struct{}, 1)

// kustomize renders dir as `kustomize build` does. If file is empty, it generates a kustomization.
func kustomize(t *tree, dir, file string, o Options) (Result, error) {
	disk := &disk{
		FileSystem: filesys.MakeFsInMemory(), trees: []*tree{t},
		added: map[string][]byte{}, granted: map[string]bool{}, versions: map[string][][]byte{},
	}
	// Downloads and charts come first, so that a slow host does not block other builds.
	e := expander{disk: disk, Options: o, repositories: map[remoteBase]*tree{}}
	if err := e.root(t, dir, file); err != nil {
		return Result{}, err
	}
	select {
	case building <- struct{}{}:
		defer func() { <-building }()
	case <-t.ctx.Done():
		return Result{}, t.ctx.Err()
	}
	defer disk.resetSchema()
	text, err := build(disk, path.Join(mount, dir))
	switch {
	case t.ctx.Err() != nil:
		return Result{}, t.ctx.Err()
	case disk.refusal != nil:
		return Result{}, disk.refusal
	case err != nil:
		return Result{}, fmt.Errorf("kustomize: %w", relativePathError{err})
	}
	objects, err := manifest.Parse(path.Join(dir, file), text)
	if err != nil {
		return Result{}, fmt.Errorf("kustomize output: %w", err)
	}
	return Result{Objects: objects, Text: text}, nil
}

// build runs kustomize, which panics on some inputs, such as an empty file in crds.
func build(disk *disk, dir string) (text []byte, err error) {
	defer func() {
		if panicked := recover(); panicked != nil {
			text, err = nil, fmt.Errorf("it panicked: %v", panicked)
		}
	}()
	options := krusty.MakeDefaultOptions()
	options.Reorder = krusty.ReorderOptionUnspecified     // the CLI's default
	options.LoadRestrictions = types.LoadRestrictionsNone // disk confines the build
	var resources resmap.ResMap
	if resources, err = krusty.MakeKustomizer(options).Run(disk, dir); err != nil {
		return nil, err
	}
	return resources.AsYaml()
}

// relativePathError strips the mount point from the paths in a kustomize error.
type relativePathError struct{ error }

func (r relativePathError) Error() string { return strings.ReplaceAll(r.error.Error(), mount+"/", "") }

func (r relativePathError) Unwrap() error { return r.error }
