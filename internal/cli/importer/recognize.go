package importer

import (
	"fmt"
	"io/fs"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
)

var placeholder = regexp.MustCompile(`\{\{.*?\}\}`)

// recognize finds the URL by which apps refer to a checkout that was cloned from elsewhere, such
// as a mirror or a fork: the one for which most of their paths exist in it.
func (im *importer) recognize(c *checkout, objects []object) {
	votes := map[string]int{}
	for _, o := range objects {
		for _, use := range im.uses(o) {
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
	im.remarks = append(im.remarks, fmt.Sprintf("%s is taken to be a checkout of %s", c.dir, urlPrefix.ReplaceAllString(url, "")))
}

// use is a path, or a pattern of paths, in a repository.
type use struct{ url, path string }

func (im *importer) uses(o object) []use {
	if o.GetKind() != kindKustomization {
		return append(argoUses(o.Object["spec"]), valuesUses(o)...)
	}
	var all []use
	for _, source := range im.scan.objects {
		if source.GetKind() == kindGitRepository && source.GetName() == o.text("spec", "sourceRef", "name") {
			all = append(all, use{source.text("spec", "url"), o.text("spec", "path")})
		}
	}
	return all
}

// argoUses finds the sources and git generators at any depth.
func argoUses(value any) (all []use) {
	switch v := value.(type) {
	case []any:
		for _, item := range v {
			all = append(all, argoUses(item)...)
		}
	case map[string]any:
		for _, item := range v {
			all = append(all, argoUses(item)...)
		}
		if url, ok := v["repoURL"].(string); ok {
			for _, name := range pathsOf(v) {
				all = append(all, use{url, name})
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

// valuesUses finds the values files that one source of an Application reads from another.
func valuesUses(o object) (all []use) {
	var spec argoSpec
	(&app{}).decode(o, &spec)
	for _, source := range spec.Sources {
		for _, file := range source.Helm.ValueFiles {
			for _, other := range spec.Sources {
				if name, ok := strings.CutPrefix(file, "$"+other.Ref+"/"); ok {
					all = append(all, use{other.RepoURL, name})
				}
			}
		}
	}
	return all
}
