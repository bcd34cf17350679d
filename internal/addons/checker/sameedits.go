package checker

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"

	"example.com/fairlead/internal/addons/promotion/follow"
)

// This file says which clusters get the same edits, by the comparison that decides whether a follower asks.

const (
	// maxCompared bounds the groups of an add-on, and the members of each that a cluster is compared with. Otherwise 1,000
	// clusters could need half a million comparisons.
	maxCompared = 10

	askHint = "A follower asks for approval of an edit that the followed cluster does not get.\n"
)

// clusterEdit is what a change does to an add-on in one cluster.
type clusterEdit struct {
	follow.Edited

	// changed names the inputs that have changed in this cluster.
	changed []string
}

// addEdits records both versions of each add-on that a cluster gets. It omits those whose inputs are unknown.
func (s *summary) addEdits(ctx context.Context, previous, current *tree) {
	for _, a := range current.addons {
		before, knowsBefore := previous.versionOf(ctx, previous.find(a.Name))
		after, knowsAfter := current.versionOf(ctx, a)

		if a.Err == nil && knowsBefore && knowsAfter {
			s.edits[a.Name] = append(s.edits[a.Name], follow.Edited{Before: before, After: after})
		}
	}
}

// versionOf returns the zero version if a is nil.
func (t *tree) versionOf(ctx context.Context, a *addon) (v follow.Version, known bool) {
	if a == nil || a.Definition == nil {
		return v, a == nil
	}

	files, err := t.repository(ctx, a.Definition.Spec.Source.Git)

	return follow.Version{Template: a.Template, Clusters: t.clusters, Cluster: t.cluster, Source: files}, err == nil
}

// sameEdits returns a paragraph about the named add-ons, or "".
func (s *summary) sameEdits(ctx context.Context, names []string) string {
	var text, hint string

	for _, name := range names {
		if len(s.edits[name]) < 2 {
			continue
		}

		g := groupEdits(ctx, s.edits[name])
		text += g.text(name, s.names)

		if len(g.unshared) > 0 {
			hint = askHint
		}
	}

	return text + hint
}

// editGroups sorts the clusters of one add-on by their edits.
type editGroups struct {
	same [][]clusterEdit
	// ungrouped has the clusters that fit none of maxCompared groups.
	ungrouped, unedited []clusterEdit
	// unshared and differentCharts are what the comparisons have found.
	unshared        sets.Set[string]
	differentCharts bool
}

func groupEdits(ctx context.Context, all []follow.Edited) *editGroups {
	g := &editGroups{unshared: sets.New[string]()}

	for _, edited := range all {
		edited = edited.Read(ctx)
		e := clusterEdit{Edited: edited, changed: follow.CompareEdits(ctx, edited, edited).Changed}

		if len(e.changed) == 0 {
			g.unedited = append(g.unedited, e)
			continue
		}

		switch i := slices.IndexFunc(g.same, func(members []clusterEdit) bool { return g.compare(ctx, members, e) }); {
		case i >= 0:
			g.same[i] = append(g.same[i], e)
		case len(g.same) < maxCompared:
			g.same = append(g.same, []clusterEdit{e})
		default:
			g.ungrouped = append(g.ungrouped, e)
		}
	}

	// A cluster without an edit joins no group. It may lack a group's edit, or may have had that text already.
	for _, e := range g.unedited {
		for _, members := range g.same {
			g.compare(ctx, members[:1], e)
		}
	}

	return g
}

// compare reports whether a cluster gets the same edits as the members of a group, and records how they differ.
//
// Agreeing with the first member is not enough. If prod-eu loses an override that prod-us retains, each agrees with
// staging, which never had it. So the members in which other inputs have changed are compared too.
func (g *editGroups) compare(ctx context.Context, members []clusterEdit, e clusterEdit) bool {
	for i, member := range members[:min(len(members), maxCompared)] {
		if i > 0 && slices.Equal(member.changed, e.changed) {
			continue
		}

		if edits := follow.CompareEdits(ctx, member.Edited, e.Edited); len(edits.Unshared) > 0 || !edits.SameChart {
			g.unshared.Insert(edits.Unshared...)
			g.differentCharts = g.differentCharts || !edits.SameChart

			return false
		}
	}

	return true
}

// text names inputs, but never their values. It is empty if no cluster gets an edit, as when only a setting changes.
func (g *editGroups) text(addon string, list func(clusters []string) string) (text string) {
	if len(g.same) == 0 {
		return ""
	}

	add := func(what string, members []clusterEdit) {
		var clusters []string

		changed := sets.New[string]()

		for _, member := range members {
			clusters = append(clusters, member.After.Cluster)
			changed.Insert(member.changed...)
		}

		if len(clusters) > 0 {
			text += fmt.Sprintf("%s: %s in %s\n", addon, what, list(clusters))
		}

		if names := sets.List(changed.Intersection(g.unshared)); len(names) > 0 {
			text += "  not shared by all: " + strings.Join(names, ", ") + "\n"
		}
	}

	for _, members := range g.same {
		if len(members) == 1 {
			add("edits", members)
		} else {
			add("same edits", members)
		}
	}

	add("other edits, not grouped,", g.ungrouped)
	add("no edit", g.unedited)

	if g.differentCharts {
		text += addon + ": the clusters have different charts\n"
	}

	return text
}
