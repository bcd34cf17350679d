package checkout

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"weak"

	"k8s.io/utils/lru"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/definition"
)

// DefaultClustersFile is the path of the clusters file unless a GitSync or a flag names another.
const DefaultClustersFile = "clusters.yaml"

// parsedClusters caches clusters files by path and content, because a walk through history reads the same few again
// for each commit and add-on. Its values are weak pointers, because a file of 20 kB can take 40 MB.
var parsedClusters = lru.New(16)

// parsedTemplates does the same for the definitions of at most maxCachedTemplate bytes.
var parsedTemplates = lru.New(64)

const maxCachedTemplate = 8 << 10

// maxInserted limits the bytes that a cluster's variables add to all definitions, beyond ordinaryDefinition for each.
const maxInserted = 8 << 20

// Scope says for which cluster definitions are resolved. Cluster is empty if none is named.
type Scope struct {
	Cluster, ClustersFile string
	// Later, if it is set, is used for a commit from before the cluster was added to the clusters file.
	Later *definition.Clusters
}

// ScopeOf returns the scope of a GitSync.
func ScopeOf(g *addons.GitSync) Scope {
	return Scope{Cluster: g.Spec.Cluster, ClustersFile: path.Clean(cmp.Or(g.Spec.ClustersFile, DefaultClustersFile))}
}

// ReadClusters parses a clusters file. An error is reported in the result.
func ReadClusters(files fs.FS, file string) *definition.Clusters {
	var text []byte

	info, err := fs.Lstat(files, file)

	switch {
	case errors.Is(err, fs.ErrNotExist):
		err = errors.New("the file does not exist")
	case err == nil && !info.Mode().IsRegular():
		err = errors.New("it is not a regular file")
	case err == nil:
		text, err = fs.ReadFile(files, file)
	}

	if err != nil {
		return &definition.Clusters{File: file, Err: fmt.Errorf("%s: %w", file, err)}
	}

	key := fmt.Sprintf("%s %x", file, sha256.Sum256(text))
	cached, _ := parsedClusters.Get(key)
	pointer, _ := cached.(weak.Pointer[definition.Clusters])

	all := pointer.Value()
	if all == nil {
		all = definition.ParseClusters(file, text)
		parsedClusters.Add(key, weak.Make(all))
	}

	return all
}

// Clusters returns the clusters file of a commit, or nil if the scope names no cluster.
func (s Scope) Clusters(files fs.FS) *definition.Clusters {
	if s.Cluster == "" {
		return nil
	}

	all := ReadClusters(files, s.ClustersFile)
	if s.Later != nil && all.Err == nil && all.Find(s.Cluster) == nil {
		return s.Later
	}

	return all
}

// Read returns a definition file of a commit, resolved with that commit's clusters file.
func (s Scope) Read(files fs.FS, file string) File {
	text, err := fs.ReadFile(files, file)
	if err != nil {
		return File{Path: file, Err: err}
	}

	return s.Resolve(files, file, text)
}

// Resolve is like Read for a given text. A nil text is a file that does not exist.
func (s Scope) Resolve(files fs.FS, file string, text []byte) File {
	f := File{Path: file, Text: text, Err: fs.ErrNotExist}
	if text != nil {
		f.parse(0)
	}

	if !f.NeedsCluster() {
		return f
	}

	return f.In(s.Clusters(files), s.Cluster)
}

// Identify returns what a commit's definition file means for this cluster. An edit for another cluster does not change it.
func (s Scope) Identify(files fs.FS, file string) ([]byte, error) {
	text, err := fs.ReadFile(files, file)
	if err != nil || s.Cluster == "" {
		return text, err
	}

	switch f := s.Read(files, file); {
	case !f.NeedsCluster():
		return text, nil
	case f.Err != nil:
		return append(text, f.Err.Error()...), nil
	default:
		return json.Marshal(f.Definition)
	}
}

// CheckLists is definition.Template.CheckLists for a valid definition file of a commit.
func (s Scope) CheckLists(files fs.FS, f *File, existing *addons.AddonSpec) error {
	if !f.NeedsCluster() {
		return nil
	}

	return f.Template.CheckLists(s.Clusters(files), s.Cluster, existing)
}

// Resolved returns a copy of c with each definition replaced by the result of resolve, such as File.In. A
// definition into which the named cluster's variables would insert too much becomes invalid instead.
func (c *Checkout) Resolved(all *definition.Clusters, cluster string, resolve func(*File) File) *Checkout {
	out := *c
	out.Files = nil
	out.Unselected = nil
	out.byPath = map[string]int{}
	out.byName = map[string][]int{}

	left := maxInserted

	for _, f := range c.Definitions() {
		// Measure first, because resolving a large definition is slow.
		inserted := max(f.Template.InsertedBytes(all, cluster)-ordinaryDefinition, 0)

		if inserted <= left {
			left -= inserted
			f = resolve(&f)
		} else {
			f.Definition = nil
			f.Err = fmt.Errorf("%s: its variables exceed the limit of %d MiB, together with those of the definitions before it", f.Path, maxInserted>>20)
		}

		out.include(f)
	}

	return &out
}

// NeedsCluster reports whether the file is known to have the field clusters.
func (f *File) NeedsCluster() bool { return f.Template != nil && f.Template.NeedsCluster() }

// Absent reports whether the file is missing, or does not select the cluster.
func (f *File) Absent() bool {
	return errors.Is(f.Err, definition.ErrNotSelected) || f.Text == nil && errors.Is(f.Err, fs.ErrNotExist)
}

// Invalid reports whether the file has a mistake that concerns the cluster.
func (f *File) Invalid() bool { return f.Err != nil && !f.Absent() }

// In returns the file as one cluster gets it. all is as for definition.Template.Resolve.
func (f *File) In(all *definition.Clusters, cluster string) File {
	out := *f
	if f.NeedsCluster() {
		out.Definition, out.Err = f.Template.Resolve(all, cluster, nil)
	}

	return out
}

func parseTemplate(file string, text []byte) (*definition.Template, error) {
	key := [2]string{file, string(text)}
	cached, _ := parsedTemplates.Get(key)

	if t, found := cached.(*definition.Template); found {
		return t, nil
	}

	t, err := definition.ParseTemplate(file, text)

	// An alias can make a small text large.
	if err == nil && len(text) <= maxCachedTemplate && !bytes.ContainsRune(text, '&') {
		parsedTemplates.Add(key, t)
	}

	return t, err
}
