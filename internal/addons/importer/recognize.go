package importer

import (
	"fmt"
	"io/fs"
	"maps"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

var placeholder = regexp.MustCompile(`\{\{.*?\}\}`)

// guessURL finds the URL of a checkout that has no remote, such as an unpacked archive, and adds it to c.urls. Each
// app path that exists in c is a vote for the URL that the app gives with that path, and the most votes win.
func (im *importer) guessURL(c *checkout, objects []object) {
	if slices.ContainsFunc(c.urls, func(url string) bool { return !filepath.IsAbs(url) }) {
		return
	}
	votes := map[string]int{}
	for _, o := range objects {
		for _, use := range im.pathRefs(o) {
			if c.is(use.url) {
				return
			}
			if found, _ := fs.Glob(c.files, path.Clean("./"+use.path)); len(found) > 0 && found[0] != "." && use.url != "" {
				votes[use.url]++
			}
		}
	}
	if len(votes) == 0 {
		return
	}
	url := slices.MaxFunc(slices.Sorted(maps.Keys(votes)), func(a, b string) int { return votes[a] - votes[b] })
	c.urls = append([]string{url}, c.urls...)
	im.remarks = append(im.remarks, fmt.Sprintf("%s is taken to be a checkout of %s", c.dir, identity(url)))
}

// pathRef is a path, or a glob pattern, that an app refers to in a repository.
type pathRef struct{ url, path string }

func (im *importer) pathRefs(o object) []pathRef {
	if o.GetKind() != kindKustomization {
		return append(argoPathRefs(o.Object["spec"]), valuesPathRefs(o)...)
	}
	var all []pathRef
	for _, source := range im.catalog.written[ref{kind: kindGitRepository, name: o.stringAt("spec", "sourceRef", "name")}] {
		all = append(all, pathRef{source.stringAt("spec", "url"), o.stringAt("spec", "path")})
	}
	return all
}

// argoPathRefs returns the paths named by Argo CD's git sources and git generators at any depth of value.
func argoPathRefs(value any) (all []pathRef) {
	switch v := value.(type) {
	case []any:
		for _, item := range v {
			all = append(all, argoPathRefs(item)...)
		}
	case map[string]any:
		for _, item := range v {
			all = append(all, argoPathRefs(item)...)
		}

		if url, ok := v["repoURL"].(string); ok && !isOCI(url) {
			for _, name := range pathsOf(v) {
				all = append(all, pathRef{url, name})
			}
		}
	}
	return all
}

func pathsOf(source map[string]any) (all []string) {
	items := []any{source}
	for _, field := range []string{"directories", "files"} {
		list, _ := source[field].([]any)
		items = append(items, list...)
	}
	for _, item := range items {
		fields, _ := item.(map[string]any)
		if name, _ := fields["path"].(string); name != "" {
			all = append(all, placeholder.ReplaceAllString(name, "*"))
		}
	}
	return all
}

// valuesPathRefs returns the values files that one source of an Application reads from another.
func valuesPathRefs(o object) (all []pathRef) {
	var spec argoSpec
	(&app{}).decode(o, &spec)
	for _, source := range spec.Sources {
		for _, file := range source.Helm.ValueFiles {
			for _, other := range spec.Sources {
				if name, ok := strings.CutPrefix(file, "$"+other.Ref+"/"); ok {
					all = append(all, pathRef{other.RepoURL, name})
				}
			}
		}
	}
	return all
}
