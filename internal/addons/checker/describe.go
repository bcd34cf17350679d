package checker

import (
	"context"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"slices"

	"example.com/fairlead/activities/addon/source"
	"example.com/fairlead/internal/gitops/checkout"
)

// versionLabels change on every object when a chart is upgraded.
var versionLabels = []string{"app.kubernetes.io/version", "chart", "helm.sh/chart"}

// Version is one side of a change to a definition.
type Version struct {
	// File is nil if the add-on is not defined.
	File *checkout.File
	// Repository holds the source of a definition that has no git.repo or git.revision.
	Repository fs.FS
}

// Describe returns the Markdown report for a change to one definition on a branch. A failed render is part of the report.
func Describe(ctx context.Context, renderer *source.Offline, branch string, before, after Version) string {
	// There is no working copy, and an empty Repo would select the current directory.
	c := &Check{Repo: os.DevNull, Against: branch, Renderer: renderer}
	previous := c.renderVersion(ctx, before)
	current := c.renderVersion(ctx, after)
	current.checkHealthChecks()

	var folded string
	if before.File != nil && after.File != nil {
		folded = foldVersionLabels(previous.addons[0], current.addons[0])
	}

	changed := changes(ctx, previous, current)
	if folded != "" {
		if len(changed) == 0 {
			changed = []change{{name: after.File.Name, title: "changed"}}
		}

		changed[0].diff = folded + changed[0].diff
	}

	return markdown(c.report(current, changed))
}

func (c *Check) renderVersion(ctx context.Context, v Version) *tree {
	t := &tree{Check: c, files: v.Repository}
	if v.File != nil {
		t.addons = []*addon{{File: *v.File}}
	}

	t.render(ctx)

	return t
}

// foldVersionLabels gives the objects of old the version labels of a, so that the diff omits them, and returns a line
// for each such change. The labels of a pod template remain in the diff, because changing them restarts pods.
func foldVersionLabels(old, a *addon) (summary string) {
	latest := map[string]map[string]string{}
	for _, o := range a.output.Set.Objects {
		latest[a.idOf(o).String()] = o.GetLabels()
	}

	counts := map[string]int{}

	for _, o := range old.output.Set.Objects {
		labels := o.GetLabels()

		for _, key := range versionLabels {
			if now := latest[old.idOf(o).String()][key]; now != "" && labels[key] != "" && now != labels[key] {
				counts[fmt.Sprintf("label %s: %s -> %s", key, labels[key], now)]++
				labels[key] = now
				o.SetLabels(labels)
			}
		}
	}

	for _, line := range slices.Sorted(maps.Keys(counts)) {
		summary += fmt.Sprintf("%s (objects: %d)\n", line, counts[line])
	}

	return summary
}
