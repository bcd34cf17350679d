package importer

import (
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/render"
)

// maxListed is the number of objects that one line of the report names.
const maxListed = 10

// readRootValues reads the files of --root-values into im.rootValues.
func (im *importer) readRootValues() error {
	im.rootValues = map[location]map[string]any{}
	for _, entry := range im.RootValuesFiles {
		dir, file, named := strings.Cut(entry, "=")
		if !named {
			dir, file = filepath.Dir(entry), entry
		}
		text, err := os.ReadFile(file) // #nosec G304 -- named on the command line
		if err != nil {
			return err
		}

		if err := im.expansion.Read(text).Err; err != nil {
			return fmt.Errorf("%s: %w", file, err)
		}

		values, err := render.Values(text)
		if err != nil {
			return fmt.Errorf("%s: %w", file, err)
		}
		chart := im.locate(dir).join(chartFile)
		if !chart.exists() {
			return fmt.Errorf("%s is not a chart in a checkout that -f names; write CHART=FILE", dir)
		}
		im.rootValues[chart] = render.Merge(im.rootValues[chart], values)
	}
	return nil
}

// locate returns the location of a path on disk. Its checkout is nil if none contains the path.
func (im *importer) locate(name string) location {
	name, err := absolute(name)
	for _, c := range im.checkouts {
		if relative, outside := filepath.Rel(c.dir, name); err == nil && outside == nil && filepath.IsLocal(relative) {
			return location{c, filepath.ToSlash(relative)}
		}
	}
	return location{}
}

// topmost returns the roots of one entry that its other roots do not deploy. The rest are discarded, and found
// again as children, which get their parent's variables and patches. Of roots that deploy each other, the first
// is returned.
func (im *importer) topmost(roots []*app) []*app {
	lists, listed := im.listings(roots)
	top := map[*app]bool{}
	var discard func(*app)
	discard = func(a *app) {
		for _, b := range lists[a] {
			if !b.undeployed && !top[b] {
				b.undeployed = true
				discard(b)
			}
		}
	}
	for _, eligible := range []func(*app) bool{
		func(a *app) bool { return !listed[a] },
		func(a *app) bool { return len(lists[a]) > 0 },
	} {
		for _, a := range roots {
			if eligible(a) && !a.undeployed {
				top[a] = true
				discard(a)
			}
		}
	}
	return slices.DeleteFunc(roots, func(a *app) bool { return a.undeployed })
}

// listings returns the other roots that each root deploys, and the set of all those.
func (im *importer) listings(roots []*app) (lists map[*app][]*app, listed map[*app]bool) {
	byRef := map[ref]*app{}
	for _, a := range roots {
		byRef[a.ref] = a
	}
	lists, listed = map[*app][]*app{}, map[*app]bool{}
	for _, a := range roots {
		for _, raw := range a.contents {
			if !raw.isApp() {
				continue
			}
			if b := byRef[im.substituted(raw).appRef()]; b != nil && b != a {
				lists[a], listed[b] = append(lists[a], b), true
			}
		}
	}
	return lists, listed
}

// explainRoots reports what is unknown about the folders of the top-level apps: whatever applies such a folder is
// not in the files. `deployed` holds the files that any app reads.
func (im *importer) explainRoots(entries []*entry, deployed map[location]int) {
	seen := map[location]bool{}
	for _, e := range entries {
		dir := e.file.dir()
		if seen[dir] || deployed[e.file] > 0 || !slices.ContainsFunc(flatten(e.roots), func(a *app) bool { return a.selected && !a.undeployed && a.kind != kindFile }) {
			continue
		}
		seen[dir] = true
		const remedy = "import from the cluster, or add that app and its source with -f"
		if others := e.otherObjects(deployed); others != "" {
			im.gap("the app that applies %s is not in the files, so no add-on deploys %s; %s", e.folder(), others, remedy)
		} else if e.roots[0].kind == kindKustomization || e.roots[0].kind == kindHelmRelease {
			im.gap("the app that applies %s is not in the files, so its variables and patches are unknown; %s", e.folder(), remedy)
		}
	}
}

func (e *entry) folder() string {
	if e.file.in == nil {
		return e.file.path
	}
	return "the folder " + e.file.dir().path
}

// otherObjects names the objects, other than apps and their sources, that are applied together with e's apps.
func (e *entry) otherObjects(deployed map[location]int) string {
	objects := e.holder.contents
	if e.file.in != nil && !isKustomization(e.file.path) && path.Base(e.file.path) != chartFile {
		objects = nil
		budget := expansionBudget()
		files, _ := fs.ReadDir(e.file.in.files, e.file.dir().path) // the scan has read this folder
		for _, f := range files {
			file := e.file.dir().join(f.Name())
			if !manifestName.MatchString(file.path) || isKustomization(file.path) || deployed[file] > 0 {
				continue
			}
			text, _ := readScanned(file) // the scan reports unreadable files

			parsed, _ := manifest.ParseHelmWithin(budget, file.path, string(text))
			for _, o := range parsed {
				objects = append(objects, object{Unstructured: o.Unstructured})
			}
		}
	}
	var names []string
	for _, o := range objects {
		if !o.isGitOpsObject() {
			names = append(names, o.ref().String())
		}
	}
	if len(names) > maxListed {
		names = append(names[:maxListed], fmt.Sprintf("and %d more", len(names)-maxListed))
	}
	return strings.Join(names, ", ")
}
