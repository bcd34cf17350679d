package promotion

import (
	"context"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"
)

// This file is the judge's first step. It gathers the evidence for each edit of a change.

// changeEvidence is the evidence for a change in one followed cluster.
type changeEvidence struct {
	Judge

	change Change
	// theirs is nil if the followed cluster lacks the add-on. sources and fields are then empty.
	theirs *Addon
	// timelines has that of the add-on, and then one for each supplier. It is empty unless one of their definitions has
	// the field clusters. An entry is nil if git cannot show it.
	timelines []*Timeline
	// records has the followed cluster's versions of the same add-ons' sources.
	records map[int][]Version
	// hasCounterparts is true if the add-on's own definition has that field.
	hasCounterparts bool

	sources sourceEvidence
	// fields is nil unless both clusters have a render.
	fields *evidence
	trace  trace

	// findings has what the followed cluster's history says about the same values, or about their counterparts.
	findings []finding
	// edits has those of the add-on's sources, in the order of sources.edits, and then those of its suppliers.
	edits []sourceEdit
}

// sourceEdit is an edit of the sources, with the evidence that concerns its commit.
type sourceEdit struct {
	finding

	// origin is the commit that brought the edit, if that is known.
	origin string
	// placement is 0 for an edit of the add-on, and otherwise identifies its supplier.
	placement int
	// shared is true if the commit gave the followed cluster the same edit, and mirrored if it changed the same input there.
	shared, mirrored bool
	// outcome is the worst outcome of what the commit changed there.
	outcome commitOutcome
}

// gather reads git, and collects the evidence.
func (j Judge) gather(ctx context.Context, c Change, theirs *Addon) (*changeEvidence, error) {
	d := &changeEvidence{Judge: j, change: c, theirs: theirs, records: map[int][]Version{}}
	if err := d.readTimelines(ctx); err != nil {
		return nil, err
	}

	inputs := editsOf(c.sources())
	d.gatherValues(inputs)

	for i, e := range inputs {
		f := finding{edit: e, standing: untested}
		if theirs != nil {
			f = d.sources.findings[i]
		}

		d.edits = append(d.edits, sourceEdit{finding: f})
	}

	for i, s := range c.Suppliers {
		for _, e := range editsOf(s.Applied.sources()) {
			if !s.Unused.Has(e.Digest.name()) {
				d.edits = append(d.edits, sourceEdit{finding: finding{edit: e, standing: untested}, placement: i + 1})
			}
		}
	}

	d.gatherCommits()

	return d, nil
}

// subject returns the change of the add-on, or of one of its suppliers, and that add-on in the followed cluster.
func (d *changeEvidence) subject(placement int) (Change, Git, *Addon) {
	if placement == 0 {
		return d.change, d.Git, d.theirs
	}

	s := d.change.Suppliers[placement-1]

	return s.Applied, s.Git, d.Report.Find(s.Applied.Addon)
}

func (d *changeEvidence) readTimelines(ctx context.Context) (err error) {
	hasClusters := make([]bool, len(d.change.Suppliers)+1)
	placements := make([]Placement, len(hasClusters))

	for i := 0; i < len(hasClusters) && err == nil; i++ {
		c, git, _ := d.subject(i)
		hasClusters[i], err = git.HasClusters(ctx, c)
	}

	if !slices.Contains(hasClusters, true) {
		return err
	}

	for i := 0; i < len(placements) && err == nil; i++ {
		placements[i], err = d.placementOf(ctx, i)
	}

	d.hasCounterparts = hasClusters[0] && placements[0].GitSync.Cluster != ""
	d.timelines = make([]*Timeline, len(placements))

	for i := 0; i < len(placements) && err == nil; i++ {
		c, git, theirs := d.subject(i)
		d.timelines[i], err = git.Timeline(ctx, c, placements, i)

		if theirs != nil && theirs.HasContent() {
			d.records[i] = Versions(&theirs.Content.ContentHistory)
		}
	}

	return err
}

// placementOf returns where the followed cluster reads an add-on. If it lacks the add-on, that is this cluster's file,
// with a GitSync that could select it.
func (d *changeEvidence) placementOf(ctx context.Context, placement int) (Placement, error) {
	c, git, theirs := d.subject(placement)
	if theirs != nil {
		return Placement{File: theirs.File, GitSync: d.Report.gitSyncOf(theirs)}, nil
	}

	for _, g := range d.Report.GitSyncs {
		if g.Cluster == "" || !g.mayRead(c.File) {
			continue
		}

		if shares, err := git.Shares(ctx, g, c.FirstCommit); shares || err != nil {
			return Placement{File: c.File, GitSync: g, Absent: true}, err
		}
	}

	return Placement{Absent: true}, nil
}

// originsOf returns the commits that brought an edit of the add-on or of a supplier.
func (d *changeEvidence) originsOf(e edit, placement int) []origin {
	if len(d.timelines) == 0 || d.timelines[placement] == nil {
		return nil
	}

	c, _, _ := d.subject(placement)

	return d.timelines[placement].originsOf(e, c, d.records, placement)
}

// gatherValues finds what the followed cluster's history says about the value of each edit, or about its counterpart.
func (d *changeEvidence) gatherValues(inputs []edit) {
	c := d.change
	if d.theirs == nil {
		return
	}

	var counterparts []counterpart
	if d.hasCounterparts {
		counterparts = make([]counterpart, len(inputs))
	}

	for i, e := range inputs {
		if origins := d.originsOf(e, 0); len(origins) > 0 && d.hasCounterparts {
			counterparts[i] = d.timelines[0].counterpartOf(e, c, origins[0])
		}
	}

	d.sources = newSourceEvidence(d.Judge, d.theirs, c, counterparts)
	d.findings = d.sources.findings

	if c.Rendered != nil && d.theirs.HasRendered() {
		d.fields = newEvidence(d.Judge, d.theirs, d.theirs.Rendered, *c.Rendered, nil)
		d.trace = newTrace(d.fields, d.sources)
		d.findings = judgeFields(c, d.trace)
	}
}

// gatherCommits finds, for each edit, what its commit did in the followed cluster and how that has fared.
func (d *changeEvidence) gatherCommits() {
	type key struct {
		placement int
		commit    *Content
	}

	outcomes := map[key]commitOutcome{}

	for i := range d.edits {
		e := &d.edits[i]

		for n, o := range d.originsOf(e.edit, e.placement) {
			k := key{e.placement, &o.after[0]}
			if _, known := outcomes[k]; !known {
				outcomes[k] = d.outcomeOf(o, d.timelines[e.placement])
			}

			if n == 0 || outcomes[k].standing > e.outcome.standing {
				e.setOrigin(o, outcomes[k])
			}
		}
	}
}

func (e *sourceEdit) setOrigin(o origin, f commitOutcome) {
	before := o.before[e.placement]
	arrived := o.arrived[e.placement]
	name := sets.New(e.Digest.name())

	e.origin = o.commit
	e.outcome = f
	e.mirrored = arrived != nil && !withNames(before, name).Equal(withNames(arrived, name))
	e.shared = e.mirrored && e.in(arrived) && !e.in(before) && !e.counterpart.exists()
}

// outcomeOf returns the worst outcome of what a commit changed in the followed cluster: the add-on's sources, or a supplier's.
func (d *changeEvidence) outcomeOf(o origin, t *Timeline) commitOutcome {
	worst := commitOutcome{firstRender: -1}

	// Without the commits in between, a deselection may have come after the edit.
	if o.after[0] == nil {
		if !t.Complete && t.Expected && o.before[0] != nil {
			worst.standing = unreported
		}

		return worst
	}

	for placement := range o.after {
		change := o.effect(placement)
		retracted := d.timelines[placement].retracted(o)
		_, _, theirs := d.subject(placement)

		var f commitOutcome

		switch unknownBefore := !t.Complete && o.before[placement] == nil; {
		case len(change.names) == 0:
			continue
		case d.theirs == nil:
			f = commitOutcome{standing: unreported, firstRender: -1}
		case unknownBefore:
			continue
		case placement == 0:
			f = d.sources.outcomeOfSources(change, retracted)

			// Git does not show a range's version, which may be the one that the range has replaced.
			if f.standing == unreported {
				ranges := namesOf(d.change.inputsNamed(ChartInput)).Difference(namesOf(change.after))
				f = d.sources.outcomeOfSources(deltaOf(change.names.Difference(ranges), change.before, change.after), retracted)
			}
		case d.fields != nil && theirs != nil && theirs.HasContent():
			f = d.fields.outcomeOfSupplied(theirs, change, retracted)
		default:
			continue
		}

		if f.standing != unreported || t.Expected {
			worst.standing = max(worst.standing, f.standing)
		}

		worst.reported = worst.reported || f.reported
		worst.firstRender = max(worst.firstRender, f.firstRender)
	}

	return worst
}

// mayRead reports whether a file is in the GitSync's folder, as far as the report shows.
func (g GitSync) mayRead(file string) bool {
	below, contains := strings.CutPrefix(file, strings.TrimPrefix(g.Folder+"/", "./"))
	return g.Folder == "" || contains && (g.Recursive || !strings.Contains(below, "/"))
}
