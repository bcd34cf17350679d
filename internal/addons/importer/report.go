package importer

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"slices"
	"strings"

	"example.com/fairlead/internal/pkg/text"
)

// renovateFiles are the files in which Renovate looks for a repository's configuration.
var renovateFiles = []string{"renovate.json*", ".renovaterc*", ".github/renovate.json*", ".gitlab/renovate.json*"}

// report prints one line per app. A cluster import then prints the commands that hand the apps over from
// Argo CD, Flux or Helm to Fairlead.
func (im *importer) report(w io.Writer, apps []*app, clusters map[string][]*app) error {
	var b strings.Builder
	for _, remark := range slices.Concat(im.remarks, unseenProtections(apps), im.advice(apps)) {
		b.WriteString("note: " + oneLine(remark) + "\n")
	}
	counts := summarize(&b, apps)
	_, _ = fmt.Fprintf(&b, "\n%d ready, %d blocked, %d skipped\n", counts["ready"], counts["blocked"], counts["skipped"])
	writeWarnings(&b, apps)
	im.writeGaps(&b, apps)
	if im.live == nil {
		b.WriteString("\nThis is a preview: files do not show what runs. To migrate, import from the cluster, which prints the hand-over commands.\n")
	}
	for _, dir := range slices.Sorted(maps.Keys(clusters)) {
		if script := im.handoverScript(dir, clusters[dir]); script != "" {
			_, _ = fmt.Fprintf(&b, "\n%s\n%s", comment("Hand-over of the add-ons in %s", dir), script)
		}
	}

	if _, err := io.WriteString(w, text.Printable(b.String())); err != nil {
		return err
	}
	if counts["ready"] == 0 && counts["blocked"] > 0 {
		return errors.New("no app could be imported")
	}
	return nil
}

// summarize writes the notes that many apps share, then one line per app. It returns the number of apps in each
// state.
func summarize(b *strings.Builder, apps []*app) map[string]int {
	shared := sharedNotes(apps)
	for _, note := range slices.Sorted(maps.Keys(shared)) {
		_, _ = fmt.Fprintf(b, "note for %d apps, repeated in their definitions: %s\n", shared[note], oneLine(note))
	}
	counts := map[string]int{}
	for _, a := range apps {
		if state, line := a.summary(shared); state != "" && a.selected {
			counts[state]++
			_, _ = fmt.Fprintf(b, "%-8s %s\n", state, oneLine(line))
		}
	}
	return counts
}

// summary returns the app's state and its line in the report, without the shared notes. The state is empty for a
// Kustomization that was merged into a HelmRelease's add-on, because the HelmRelease's line covers both.
func (a *app) summary(shared map[string]int) (state, line string) {
	line = a.String()
	if a.parent != nil && a.parent.mergedInto == a {
		line += " with " + a.parent.String()
	}
	if a.cluster != "" && !a.imported() {
		line += " (cluster " + a.cluster + ")"
	}
	switch {
	case a.mergedInto != nil:
		return "", ""
	case len(a.problems) > 0:
		return "blocked", line + ": " + strings.Join(a.problems, "; ")
	case len(a.addons) == 0:
		return "skipped", line + ": " + a.skipped
	}
	var files []string
	for _, d := range a.addons {
		files = append(files, d.file)
	}
	notes := slices.DeleteFunc(slices.Clone(a.notes), func(note string) bool { return shared[note] > 0 })
	return "ready", strings.Join(append([]string{line + " -> " + strings.Join(files, ", ")}, notes...), "; note: ")
}

// writeWarnings lists the warnings of the imported apps, each once.
func writeWarnings(b *strings.Builder, apps []*app) {
	all := orderWarnings(apps)

	for _, a := range apps {
		if a.imported() {
			all = append(all, a.lostProtections()...)
		}
	}

	for _, warning := range slices.Compact(slices.Sorted(slices.Values(all))) {
		b.WriteString("warning: " + oneLine(warning) + "\n")
	}
}

// writeGaps lists what the import could not find out.
func (im *importer) writeGaps(b *strings.Builder, apps []*app) {
	gaps := im.gaps
	for _, a := range apps {
		if a.selected {
			gaps = append(gaps, a.gaps...)
		}
	}
	if len(gaps) > 0 {
		b.WriteString("\nThe result is incomplete:\n")
	}
	for _, gap := range slices.Compact(slices.Sorted(slices.Values(gaps))) {
		b.WriteString("- " + oneLine(gap) + "\n")
	}
}

// advice returns the remarks on unused checkouts, and on what the team must set up again after the move.
func (im *importer) advice(apps []*app) (all []string) {
	if im.settings.luaHealthChecks && slices.ContainsFunc(apps, func(a *app) bool { return a.kind == kindApplication && a.imported() }) {
		all = append(all, "the Lua health checks in argocd-cm are not carried over; write them as healthChecks (docs/addons/import.md#health-checks)")
	}
	dirs := []string{im.outputCopy}
	for _, c := range im.checkouts {
		dirs = append(dirs, c.dir)
		if im.live != nil && !c.used {
			all = append(all, c.dir+" was not read, because no app uses one of its git remotes")
		}
	}
	for _, dir := range dirs {
		for _, pattern := range renovateFiles {
			if found, _ := fs.Glob(os.DirFS(dir), pattern); dir != "" && len(found) > 0 {
				return append(all, "Renovate ("+found[0]+") does not update definitions until you add Fairlead's preset (docs/addons/import.md#renovate)")
			}
		}
	}
	return all
}
