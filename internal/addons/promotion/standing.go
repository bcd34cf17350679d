package promotion

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

// standing is what a followed cluster's history says about one edit. A change has the worst standing of its edits.
type standing int

// The standings, from best to worst. docs/addons/follow.md has a row for each group.
const (
	// implied needs no soak of its own: other edits of the change cover it, or this cluster has run it before.
	implied standing = iota
	soakedEarlier
	soakedAndRunning

	// untested is the standing of every edit for which there is no evidence.
	untested

	soaking
	// withdrawn is in an earlier commit, and the tip of this cluster's branch reverts it.
	withdrawn

	// otherChart is a change of the render that shared values cause only with this cluster's chart.
	otherChart
	// repairedInBoth is from a commit that failed there and was then fixed in both clusters, but it has no counterpart.
	repairedInBoth
	// unreported is from a commit that should have changed the followed cluster, whose report lacks that change.
	unreported
	// unsoaked is a chart's version that the followed cluster got from a range, and had not soaked when it last reported it.
	unsoaked
	// notRun is a new version of a chart or image that the followed cluster runs.
	notRun
	// notReceived is what a commit should have given the followed cluster in place of this cluster's value.
	notReceived
	// skipped was replaced in git before the followed cluster could read it.
	skipped
	// forgotten is older than the followed cluster's records.
	forgotten
	// superseded was replaced before the end of its soak, without having failed.
	superseded
	// reverted was taken back by a later version.
	reverted
	// repairedAlone is from a commit that failed there, and that was then fixed only there.
	repairedAlone

	// pending is in the followed cluster's newest version, which is not healthy yet. No approval is requested before then.
	pending

	// rejectedLongAgo was never healthy, and its record has been dropped.
	rejectedLongAgo
	// rejectedEarlier was seen to fail, but the followed cluster no longer reports it.
	rejectedEarlier
	// rejected failed, or was rolled back.
	rejected
	// failing is in the followed cluster's newest version, which has failed or repeats a change that did.
	failing
)

// waits has the standings that hold a change. In a message, CLUSTER is the followed cluster, CHANGE names the commit or
// chart, WHAT adds the fields to that, SET and UNDONE are commits of the followed cluster, and UNTIL ends the soak.
var waits = map[standing]struct {
	cause   addons.HoldCause
	message string
}{
	soaking:   {"", "CHANGE is soaking in CLUSTER until UNTIL"},
	withdrawn: {"", "a later commit reverts FIELDS"},

	notRun:      {addons.HoldStalled, "CLUSTER has not run VERSION yet"},
	notReceived: {addons.HoldStalled, "CLUSTER has not run its own value for WHAT yet"},
	skipped:     {addons.HoldStalled, "CLUSTER skipped CHANGE"},
	forgotten:   {addons.HoldStalled, "CLUSTER may have rejected WHAT, which is older than its records"},
	superseded:  {addons.HoldStalled, "CLUSTER replaced WHAT before the end of its soak: it got the value SET, and another UNDONE"},
	reverted:    {addons.HoldStalled, "CLUSTER has reverted FIELDS: it got the value SET, and went back UNDONE"},

	otherChart:     {addons.HoldStalled, "CLUSTER has run the values of CHANGE only with another chart, where they did not have this effect: FIELDS"},
	unreported:     {addons.HoldStalled, "CLUSTER has no record of running WHAT, which also changed the add-on there"},
	unsoaked:       {addons.HoldStalled, "CLUSTER did not soak VERSION, and no longer reports it"},
	repairedInBoth: {addons.HoldStalled, "CHANGE failed in CLUSTER, and the soak of its fix does not cover FIELDS"},
	repairedAlone:  {addons.HoldStalled, "WHAT failed in CLUSTER, and was then fixed only there"},

	pending: {"", "CLUSTER has not accepted WHAT"},

	rejectedLongAgo: {addons.HoldRejected, "CLUSTER may have rejected WHAT, which is older than its records"},
	rejectedEarlier: {addons.HoldRejected, "WHAT failed in CLUSTER, which no longer reports it"},
	rejected:        {addons.HoldRejected, "WHAT failed in CLUSTER, or was rolled back there"},
	failing:         {addons.HoldRejected, "CLUSTER has not accepted WHAT"},
}

// hasVerdict reports whether a version with this standing says if an edit works, or is about to.
func (s standing) hasVerdict() bool { return s != superseded && s != reverted }

func (s standing) hasSoaked() bool { return s == soakedEarlier || s == soakedAndRunning }

// objects reports whether the followed cluster has rejected an edit, or may be about to.
func (s standing) objects() bool { return s == soaking || s >= pending }

// finding is the standing of one edit, and what it rests on.
type finding struct {
	edit
	standing standing

	// set and undone are the followed cluster's sources that brought the edit and that ended it. Either may be zero.
	set, undone addons.ContentRecord
	// commit brought the edit to this cluster. It is set only if the finding is about that commit as a whole.
	commit string
	// found is true if the followed cluster had an edit of the sources, or its counterpart.
	found bool
	// own is true for an edit of the render whose value the followed cluster never had.
	own bool
	// indirect is true if the finding rests on a counterpart.
	indirect bool
	// external is true if the followed cluster got the edit without a change of its sources.
	external bool
	// exact is true if the finding rests on a version that is just like the proposed content.
	exact bool
	// running is true if it rests on the soak of the running release.
	running bool
	// idle names the workload whose pods have not run an untested edit. soakEnds is set if they started to run it late.
	idle     string
	soakEnds time.Time
}

// decision is a verdict, and how far it can be trusted.
type decision struct {
	Verdict

	// final is true if a verdict that lets the change go ahead rests on just this content. Otherwise it is valid only
	// if the followed cluster has read git as far as this one, because it may be about to try the change.
	final bool
}

// word is the judge's last step.
func (d *changeEvidence) word(findings []finding) decision {
	out := decision{Verdict: d.verdictOn(d.change, d.theirs, findings)}
	out.final = !slices.ContainsFunc(findings, func(f finding) bool { return !f.exact })

	if d.theirs != nil && out.Waits != "" && out.Cause != addons.HoldRejected && d.sources.outpaced() {
		out.Cause = addons.HoldBehind
	}

	return out
}

// verdictOn returns the verdict that follows from the worst of a change's findings.
func (j Judge) verdictOn(c Change, theirs *Addon, findings []finding) (v Verdict) {
	var worst finding
	for _, f := range findings {
		v.Running = v.Running || f.running
		if f.standing > worst.standing {
			worst = f
		}
	}

	// A message about one of the followed cluster's commits names only that commit's fields.
	fields := fieldNames(slices.DeleteFunc(slices.Clone(findings), func(f finding) bool {
		return f.standing != worst.standing || f.set.Commit != worst.set.Commit || f.commit != worst.commit || f.isInput != worst.isInput
	}))

	wait, holds := waits[worst.standing]
	if !holds {
		v.Note = j.untestedNote(findings)
		return v
	}

	v = Verdict{Cause: wait.cause}
	if worst.standing == soaking {
		v.Until = cmp.Or(worst.soakEnds, theirs.Content.HealthySince.Add(j.Soak))
	}

	change := c.blame(worst)

	what := change
	if change != c.Chart {
		what += " (" + fields + ")"
	}
	v.Waits = strings.NewReplacer(
		"CLUSTER", j.Cluster, "CHANGE", change, "WHAT", what, "FIELDS", fields, "VERSION", c.version(worst.edit),
		"SET", describeRecord(worst.set), "UNDONE", describeRecord(worst.undone), "UNTIL", v.Until.Format(time.RFC3339),
	).Replace(wait.message)

	if worst.standing == pending || worst.standing == failing {
		return j.withCause(v, theirs)
	}

	return v
}

// untestedNote names the untested edits, grouped by reason. It returns "" if there are none.
func (j Judge) untestedNote(findings []finding) string {
	byWorkload := map[string][]finding{}

	for _, f := range findings {
		// The sources' edits come last, and only repeat those of the render.
		group := byWorkload[f.idle]
		if f.standing == untested && (group == nil || group[0].isInput == f.isInput) {
			byWorkload[f.idle] = append(group, f)
		}
	}

	var notes []string

	for _, idle := range slices.Sorted(maps.Keys(byWorkload)) {
		reason := "only this cluster has it"
		if idle != "" {
			reason = "no pod of " + idle + " has run it"
		}

		notes = append(notes, fmt.Sprintf("not tested in %s, because %s: %s", j.Cluster, reason, fieldNames(byWorkload[idle])))
	}

	return strings.Join(notes, "; ")
}

// blame names the change that a finding is about. If the followed cluster got the edit with another commit than this
// cluster's newest, that commit is to blame.
func (c Change) blame(f finding) string {
	if f.commit != "" {
		return fmt.Sprintf("commit %.7s", f.commit)
	}

	if f.external && len(c.ConfigMaps) > 0 {
		return c.describeConfigMaps()
	}

	followsBranch := c.SourceCommit != "" && !c.Pinned
	if f.standing != soaking && !followsBranch && !strings.HasPrefix(c.FirstCommit, f.set.Commit) {
		c.ChangedBy = cmp.Or(f.set.ChangedBy, f.set.Commit)
	}

	return c.describe(f.edit)
}

func describeRecord(r addons.ContentRecord) string {
	at := "at " + r.At.UTC().Format(time.RFC3339)
	if r.Commit == "" {
		return at
	}

	return fmt.Sprintf("with commit %.7s %s", cmp.Or(r.ChangedBy, r.Commit), at)
}

// fieldNames names the first few fields of some findings.
func fieldNames(findings []finding) string {
	const shown = 3

	var names []string
	for _, f := range findings {
		if !slices.Contains(names, f.Name) {
			names = append(names, f.Name)
		}
	}

	if len(names) > shown {
		names = append(names[:shown], fmt.Sprintf("and %d more", len(names)-shown))
	}

	return strings.Join(names, ", ")
}
