package folder

import (
	"bytes"
	"cmp"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"

	"sigs.k8s.io/kustomize/api/konfig"
	"sigs.k8s.io/kustomize/api/types"
	"sigs.k8s.io/yaml"
)

// expander prepares a kustomize build. It visits the kustomizations in the order in which kustomize will read
// them. If one has overrides, remote paths or Helm charts, the expander rewrites it to refer only to files in the
// buildFS, the file system that kustomize builds from. It skips malformed kustomizations, which the build reports
// later.
type expander struct {
	Options
	fsys         *buildFS
	repositories map[remoteBase]*tree
	// parents is the stack of kustomizations being visited, for detecting cycles. visits counts all visits so
	// far.
	parents []string
	visits  int
}

// location is the folder of a kustomization.
type location struct {
	*tree
	dir string
}

// root expands the top-level kustomization of a build, after applying the add-on's overrides (e.Kustomize) to it.
// `file` is the kustomization's file name in dir. If it is "", root generates a kustomization, which requires
// e.Kustomize to be set.
func (e *expander) root(t *tree, dir, file string) error {
	at := location{t, dir}
	if e.Kustomize == nil {
		return e.visit(at, "")
	}
	var k types.Kustomization
	var err error
	if file == "" {
		file = konfig.DefaultKustomizationFileName()
		k.Resources, err = generatedResources(t, dir, e.Directory)
	} else {
		err = at.parse(file, &k)
	}
	if err != nil {
		return err
	}
	override(&k, e.Kustomize, at)
	return e.expand(at, file, &k, "", nil)
}

// visit expands the kustomization at a location, if there is one. namespace is the default namespace of its
// Helm charts.
func (e *expander) visit(at location, namespace string) error {
	file, k := at.kustomization()
	if e.visits++; k == nil || e.visits > maxBuilds || slices.Contains(e.parents, at.absolute(file)) {
		return nil
	}
	original, err := yaml.Marshal(k)
	if err != nil {
		return err
	}
	return e.expand(at, file, k, namespace, original)
}

// expand rewrites k so that its resources, remote files and charts refer to files in the buildFS. It queues the
// rewritten YAML in buildFS.versions. When kustomize later opens the kustomization file, it gets that YAML instead.
// If the YAML equals `original`, nothing has changed, so expand queues nil and kustomize gets the real file.
func (e *expander) expand(at location, file string, k *types.Kustomization, namespace string, original []byte) error {
	name := at.absolute(file)
	e.parents = append(e.parents, name)
	defer func() { e.parents = e.parents[:len(e.parents)-1] }()
	namespace = cmp.Or(k.Namespace, namespace)
	for _, list := range [][]string{k.Resources, k.Bases, k.Components} { //nolint:staticcheck // repositories still use bases
		for i := range list {
			if err := e.resource(at, file, &list[i], namespace); err != nil {
				return err
			}
		}
	}
	err := e.downloadFiles(at, k)
	if err == nil {
		err = e.inflateCharts(at, k, namespace)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", path.Join(at.dir, file), err)
	}
	text, err := yaml.Marshal(k)
	if bytes.Equal(text, original) {
		text = nil
	}
	e.fsys.versions[name] = append(e.fsys.versions[name], text)
	return err
}

// resource fetches an entry of resources or components if it is remote, and visits it if it is a
// folder.
func (e *expander) resource(at location, file string, entry *string, namespace string) error {
	base := location{at.tree, path.Join(at.dir, *entry)}
	if isRemote(*entry) {
		if e.Remote == nil {
			return nil
		}
		var err error
		if base, err = e.fetchResource(at, entry); err != nil {
			return fmt.Errorf("%s: %w", path.Join(at.dir, file), err)
		}
	}
	if base.tree == nil {
		return nil
	}
	if dir, info, err := base.resolve(base.dir); err == nil && info.IsDir() {
		return e.visit(location{base.tree, dir}, namespace)
	}
	return nil
}

// add stores a downloaded or generated file in the buildFS. It returns the path by which the kustomization at the
// given location can refer to the file.
func (e *expander) add(at location, name string, data []byte) (string, error) {
	if at.reads, at.bytes = at.reads+1, at.bytes+len(data); at.reads > maxReads || at.bytes > maxBytes {
		return "", fmt.Errorf("%s exceeds the size limit: a folder may read %d files and %d MiB, split it", name, maxReads, maxBytes>>20)
	}
	if err := e.fsys.check(name, data); err != nil {
		return "", err
	}
	target := path.Join(remoteMount, "file"+strconv.Itoa(len(e.fsys.added)), name)
	e.fsys.added[target] = data
	return e.grant(at, target), nil
}

// grant allows kustomizations to refer to target, an absolute path. It returns target relative to the given
// location, because kustomize requires bases to be relative.
func (e *expander) grant(at location, target string) string {
	e.fsys.granted[target] = true
	return strings.Repeat("../", strings.Count(at.absolute("."), "/")) + strings.TrimPrefix(target, "/")
}

func (l location) absolute(name string) string { return path.Join(l.mount, l.dir, name) }

// kustomization returns the file name and content of the location's kustomization. The content is nil if there
// is none, or if it cannot be read or parsed.
func (l location) kustomization() (string, *types.Kustomization) {
	for _, file := range konfig.RecognizedKustomizationFileNames() {
		if k := new(types.Kustomization); l.parse(file, k) == nil {
			return file, k
		}
	}
	return "", nil
}

func (l location) parse(file string, k *types.Kustomization) error {
	name := path.Join(l.dir, file)
	data, err := l.peek(name)
	if err != nil {
		return err
	}
	if err := k.Unmarshal(data); err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	return nil
}
