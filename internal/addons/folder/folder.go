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

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/harmgate"
	"example.com/fairlead/internal/addons/manifest"
)

// argoSource is the name prefix of the files that hold Argo CD's parameter overrides.
const argoSource = ".argocd-source"

// ErrEmpty means that a folder has no objects. That is an error, because applying an empty render would prune all
// of the add-on's objects.
var ErrEmpty = errors.New("it has no objects")

// Result is a rendered folder.
type Result struct {
	Objects []manifest.Object
	// Text is what `kustomize build` prints. It is nil if kustomize did not run, because the folder has no
	// kustomization and Options.Kustomize is nil.
	Text []byte
	// Ignored lists the skipped files and subfolders that may hold manifests. Without a kustomization, only the
	// top-level YAML files are read by default.
	Ignored []string
	// Warnings name the settings and files that had no effect.
	Warnings []string
	// PatchUses say what the kustomizations' patches have matched.
	PatchUses []harmgate.PatchUse
}

// Options extend a render. With the zero value, nothing is decrypted, and remote resources and helmCharts are
// rejected.
type Options struct {
	Directory *addons.Directory
	// Kustomize overrides the folder's kustomization. Its CommonMetadata is ignored here, because the caller
	// applies it after variable substitution.
	Kustomize *addons.Kustomize
	// ValuesFiles are the add-on's values files, by their paths in the repository. They are not read as manifests.
	ValuesFiles []string
	// Secrets are redacted from errors.
	Secrets [][]byte
	// Decrypt returns the plaintext of a file and the secrets in it. It receives every file that is read from
	// the repository, encrypted or not. It does not receive remote files.
	Decrypt func(name string, data []byte) (plain []byte, secrets [][]byte, err error)
	// Remote fetches remote bases and files.
	Remote Remote
	// Helm renders helmCharts.
	Helm Helm
}

// Build builds the kustomization in dir, a slash-separated path in repository. If dir has no kustomization,
// Build reads its top-level YAML files in name order.
//
// The repository must not change during the call, and must implement fs.ReadLinkFS if it has symlinks. Links
// that leave it are rejected. In errors, o.Secrets are redacted, and so are the values of any Secret in
// the files that were read.
func Build(ctx context.Context, repository fs.FS, dir string, o Options) (Result, error) {
	t := newTree(ctx, repository)
	t.decrypt, t.valuesFiles = o.Decrypt, o.ValuesFiles

	result, err := renderDir(t, path.Clean(dir), o)
	if err != nil {
		return Result{}, redactError(fmt.Errorf("render folder %s: %w", path.Clean(dir), err), t, slices.Concat(o.Secrets, t.decrypted))
	}
	return result, nil
}

// ReadFile reads a file from the repository. It has the same size limits as Render, and also rejects links that
// leave the repository.
func ReadFile(ctx context.Context, repository fs.FS, name string) ([]byte, error) {
	return newTree(ctx, repository).file(path.Clean(name))
}

// ArgoOverrides returns a warning for each parameter override file in dir that Argo CD would apply to the named
// app. Fairlead does not apply these files.
func ArgoOverrides(repository fs.FS, dir, app string) []string {
	var warnings []string
	for _, name := range []string{argoSource + ".yaml", argoSource + "-" + app + ".yaml"} {
		if _, _, err := (&tree{files: repository}).resolve(path.Join(dir, name)); err == nil {
			warnings = append(warnings, path.Join(dir, name)+" is not applied: move its overrides to parameters, valuesFiles or kustomize, and delete it")
		}
	}
	return warnings
}

func renderDir(t *tree, dir string, o Options) (Result, error) {
	at, info, err := t.resolve(dir)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return Result{}, errors.New("the repository has no such folder")
	case err != nil:
		return Result{}, err
	case !info.IsDir():
		return Result{}, errors.New("the path is a file: specify its folder")
	}
	result, err := objectsIn(t, at, o)
	switch {
	case err != nil || len(result.Objects) > 0:
		return result, err
	case slices.ContainsFunc(result.Ignored, isJsonnet):
		return Result{}, fmt.Errorf("%w: %w", ErrEmpty, errJsonnet)
	case len(result.Ignored) > 0:
		return Result{}, fmt.Errorf("%w of its own: %s would not be read; set directory.recurse", ErrEmpty, strings.Join(result.Ignored, ", "))
	}
	return Result{}, ErrEmpty
}

func objectsIn(t *tree, dir string, o Options) (Result, error) {
	names, err := t.list(dir)
	i := slices.IndexFunc(names, isKustomization)
	switch {
	case err != nil:
		return Result{}, err
	case i >= 0:
		result, err := kustomize(t, dir, names[i], o)
		if d := o.Directory; d != nil && (d.Recurse || len(d.Include)+len(d.Exclude) > 0) {
			result.Warnings = append(result.Warnings, "directory is ignored because "+dir+" has a kustomization")
		}
		return result, err
	case o.Kustomize != nil:
		return kustomize(t, dir, "", o)
	case o.Directory != nil:
		return readDirectory(t, dir, o.Directory)
	}
	return readPlain(t, dir, names)
}

func isKustomization(name string) bool {
	return slices.Contains(konfig.RecognizedKustomizationFileNames(), name)
}
