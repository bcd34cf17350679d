package importer

import (
	"fmt"
	"path"
)

// gap records a fact that the import lacks, and how to supply it. The report then says that it is incomplete.
func (im *importer) gap(format string, args ...any) {
	im.gaps = append(im.gaps, fmt.Sprintf(format, args...))
}

// gap is importer.gap for a fact that matters only if the app is selected.
func (a *app) gap(format string, args ...any) {
	a.gaps = appendNew(a.gaps, fmt.Sprintf(format, args...))
}

// unaccounted returns an app, which is never imported, for each one in the files that has no line in the report
// yet. Every other app is in the output of a render that read its file.
func (im *importer) unaccounted(entries []*entry) (all []*app) {
	rendered := map[location]bool{}
	for _, e := range entries {
		for _, a := range append(flatten(e.roots), e.holder) {
			for file := range a.filesRead {
				rendered[file] = rendered[file] || !a.unbuilt
			}
		}
		if path.Base(e.file.path) == chartFile && im.rootValues[e.file] == nil && im.isWanted(e.file) {
			im.gap("the chart %[1]s is rendered with its default values; pass --%[2]s %[1]s=FILE with one cluster's", e.file.dir().path, flagRootValues)
		}
	}
	for _, o := range im.scan.objects {
		if !o.isApp() || rendered[o.file] {
			continue
		}
		a := newApp(o, o, nil)
		a.selected, a.undeployed, a.cluster = im.isWanted(o.file), true, o.file.cluster()
		if im.isIgnored(o.file) {
			a.skipped = o.file.path + " is in a hidden folder; name it with -f to import it"
		} else {
			a.refuse("%s is part of a folder that could not be built", o.file.path)
		}
		all = append(all, a)
	}
	return all
}
