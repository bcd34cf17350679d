package importer

import (
	"cmp"
	"errors"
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
	// failures holds the errors of the deployed folders that read a file and did not build.
	rendered, read, failures := map[location]bool{}, map[location]bool{}, map[location]error{}
	for _, e := range entries {
		for _, a := range append(flatten(e.roots), e.holder) {
			for file := range a.filesRead {
				rendered[file], read[file] = rendered[file] || a.unbuilt == nil, true
				if !e.undeployed {
					failures[file] = cmp.Or(failures[file], a.unbuilt)
				}
			}
		}
		im.checkRootValues(e)
	}
	for _, o := range im.scan.objects {
		if o.isApp() && !rendered[o.file] {
			all = append(all, im.unrendered(o, read[o.file], failures[o.file]))
		}
	}
	return all
}

func (im *importer) checkRootValues(e *entry) {
	if path.Base(e.file.path) == chartFile && im.rootValues[e.file] == nil && im.isWanted(e.file) && !e.undeployed {
		im.gap("the chart %[1]s is rendered with its default values; pass --%[2]s %[1]s=FILE with one cluster's", e.file.dir().path, FlagRootValues)
	}
}

// unrendered returns the app for an object that is in no render. It is blocked only if its folder may be deployed.
func (im *importer) unrendered(o object, read bool, failure error) *app {
	a := newApp(o, o, nil)
	a.selected, a.undeployed, a.cluster = im.isWanted(o.file), true, o.file.cluster()
	switch {
	case im.isIgnored(o.file):
		a.skipped = o.file.path + " is in a hidden folder; name it with -f to import it"
	case read && failure == nil:
		a.skipped = "no app that was read deploys " + o.file.path
	default:
		a.refuse("%s is part of a folder that could not be built: %v; import from the cluster", o.file.path,
			cmp.Or(failure, errors.New("the build stopped before that file")))
	}
	return a
}
