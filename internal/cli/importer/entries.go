package importer

import (
	"context"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

const kindFile = "File"

var clusterFolder = regexp.MustCompile(`(?:^|/)clusters/([^/]+)/`)

// entry is a file that a person may have applied by hand to bootstrap a cluster: a manifest, a chart, or a
// kustomization that no other kustomization includes. Its roots are the apps that it defines directly. An app is a
// unit that Argo CD, Flux or Helm deploys, such as an Application.
type entry struct {
	file  location
	roots []*app
	// own holds the files that make up the entry itself. deployed holds the files that were read to render the
	// entry's apps and their descendants.
	own, deployed map[location]bool
}

// discoverFiles finds the apps in the input files, and returns those that no other app deploys.
func (im *importer) discoverFiles(ctx context.Context) []*app {
	for _, c := range im.checkouts {
		im.guessURL(c, slices.DeleteFunc(slices.Clone(im.scan.objects), func(o object) bool { return !o.isApp() || o.file.in != c }))
	}
	var entries []*entry
	for _, file := range im.entryFiles() {
		if slices.ContainsFunc(entries, func(e *entry) bool { return e.deployed[file] }) {
			continue
		}
		e := im.expandEntry(ctx, file)
		entries = append(slices.DeleteFunc(entries, func(other *entry) bool { return e.deployed[other.file] }), e)
		im.roots = nil
		for _, e := range entries {
			im.roots = append(im.roots, e.roots...)
		}
	}
	var active []*entry
	for _, e := range slices.SortedStableFunc(slices.Values(entries), func(a, b *entry) int { return len(b.deployed) - len(a.deployed) }) {
		if im.isUndeployed(e, active) {
			e.markUndeployed(im.isWanted(e.file))
		} else {
			active = append(active, e)
			im.selectWanted(e)
		}
	}
	roots := im.roots
	separateClusters(roots)
	return roots
}

// entryFiles returns the files that may be entries, sorted by directory depth. The shallowest come first, because
// they are the most likely to deploy the others. That saves work: discoverFiles skips a file that an earlier entry
// deploys.
func (im *importer) entryFiles() []location {
	files := slices.Concat(im.scan.charts, slices.Collect(maps.Keys(im.scan.unreadable)))
	seen := map[location]bool{}
	for _, o := range im.scan.objects {
		if o.isApp() {
			files = append(files, im.scan.outermost(o.file, seen)...)
		}
	}
	rank := func(l location) int {
		if isKustomization(l.path) {
			return 2*strings.Count(l.path, "/") + 1
		}
		return 2 * strings.Count(l.path, "/")
	}
	slices.SortFunc(files, func(a, b location) int { return strings.Compare(a.path, b.path) })
	slices.SortStableFunc(files, func(a, b location) int { return rank(a) - rank(b) })
	return slices.Compact(files)
}

// readEntry returns a placeholder app whose contents are the entry's objects.
func (im *importer) readEntry(ctx context.Context, file location) *app {
	holder := &app{ref: ref{kind: kindFile, name: file.path}, object: object{file: file}, filesRead: map[location]bool{file: true}}
	isChart := path.Base(file.path) == chartFile
	switch err := im.scan.unreadable[file]; {
	case err != nil:
		holder.refuse("%v", err)
	case isChart || isKustomization(file.path):
		d := newAddon(addons.AddonSpec{Namespace: argoNamespace, Source: addons.AddonSource{Git: &addons.GitSource{Path: file.dir().path}}})
		d.checkout = file.in
		if im.inspect(ctx, holder, d); !isChart && len(holder.problems) > 0 {
			im.includeUnbuilt(holder)
		}
	default:
		holder.contents = slices.DeleteFunc(slices.Clone(im.scan.objects), func(o object) bool { return o.file != file })
	}
	if isChart {
		im.guessURL(file.in, holder.contents)
	}
	return holder
}

func (im *importer) expandEntry(ctx context.Context, file location) *entry {
	holder := im.readEntry(ctx, file)
	e := &entry{file: file, own: holder.filesRead, deployed: map[location]bool{}}
	for _, o := range holder.contents {
		if o.isApp() {
			o.file = file
			a := newApp(o, o, nil)
			a.notes, e.roots = append(a.notes, holder.notes...), append(e.roots, a)
		}
	}
	if len(holder.problems) > 0 {
		e.roots = append(e.roots, holder)
	}
	for _, a := range e.roots {
		if name := clusterFolder.FindStringSubmatch(file.path); name != nil {
			a.cluster = name[1]
		}
	}
	im.roots = append(im.roots, e.roots...)
	im.expand(ctx, e.roots)
	for _, a := range flatten(e.roots) {
		maps.Copy(e.deployed, a.filesRead)
	}
	return e
}

// includeUnbuilt is the fallback for a kustomization that does not build. It adds the kustomization's apps, as
// written in their files, to `holder`, the placeholder app from readEntry. It uses only the files that the user
// named directly with the -f (--filename) flag. im.wanted holds the arguments of that flag.
func (im *importer) includeUnbuilt(holder *app) {
	file := holder.object.file
	holder.notes = nil
	holder.note("%s does not build, so its namespace and patches are not applied", file.path)
	for _, o := range im.scan.objects {
		if o.isApp() && slices.Contains(im.wanted, o.file) && slices.Contains(im.scan.outermost(o.file, map[location]bool{}), file) {
			holder.contents, holder.filesRead[o.file] = append(holder.contents, o), true
		}
	}
}

// isUndeployed reports whether e appears to be commented out or never enabled, in which case importing it would
// install new software. It looks for another entry that skips e but deploys an app file near e. For example,
// root.yaml deploys apps/a.yaml but not apps/b.yaml, so apps/b.yaml is undeployed. A file is near e if its path
// shares more leading directories with e's path than the other entry's path does.
//
// The user can override this by naming e's file or folder with -f. Naming the whole checkout does not count.
func (im *importer) isUndeployed(e *entry, entries []*entry) bool {
	if slices.ContainsFunc(im.wanted, func(w location) bool { return w == e.file || w == e.file.dir() && w.path != "." }) {
		return false
	}
	return slices.ContainsFunc(entries, func(other *entry) bool {
		return slices.ContainsFunc(im.scan.appFiles, func(file location) bool {
			return other.deployed[file] && !e.deployed[file] && !e.own[file] && e.file.nearness(file) > e.file.nearness(other.file)
		})
	})
}

func (e *entry) markUndeployed(report bool) {
	for _, a := range e.roots {
		a.children, a.addons, a.contents, a.problems, a.notes = nil, nil, nil, nil, nil
		a.selected, a.undeployed, a.skipped = report, true, "no app that was read deploys "+e.file.path+"; name it with -f to import it"
	}
}

// selectWanted marks apps of e for import: those that are defined in a file or folder named with -f, and their
// descendants.
func (im *importer) selectWanted(e *entry) {
	for _, a := range flatten(e.roots) {
		read := e.own
		if a.parent != nil {
			read = a.parent.filesRead
		}
		a.selected = im.isWanted(e.file) || a.parent != nil && a.parent.selected || slices.ContainsFunc(im.scan.objects, func(o object) bool {
			return read[o.file] && o.GetKind() == a.kind && o.GetName() == a.name && im.isWanted(o.file)
		})
	}
}

func (im *importer) isWanted(file location) bool {
	return slices.ContainsFunc(im.wanted, func(w location) bool { return w.contains(file) })
}

// separateClusters handles root apps of the same kind, namespace and name that are defined in different folders.
// It assumes that each of those folders is for a different cluster, and uses the folder's path as the cluster
// name.
func separateClusters(roots []*app) {
	names := map[location]string{}
	for _, a := range roots {
		dir := a.object.file.dir()
		if !a.undeployed && slices.ContainsFunc(roots, func(b *app) bool {
			return !b.undeployed && b.ref == a.ref && b.cluster == a.cluster && b.object.file.dir() != dir
		}) {
			names[dir] = dir.path
		}
	}
	for _, root := range roots {
		if name, ok := names[root.object.file.dir()]; ok {
			for _, a := range root.tree() {
				a.cluster = name
			}
		}
	}
}
