package promotion

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

// Change identifies what a cluster is about to apply.
type Change struct {
	Addon string
	// File is the path of its definition.
	File string
	// Chart is the chart's name and version, or empty for a source in git.
	Chart string
	// FirstCommit and LastCommit bound the commits of the GitSync's branch that have the pending definition.
	FirstCommit, LastCommit string
	// ChangedBy is the commit that made the change, if that is known. FirstCommit may be a later one of the same push.
	ChangedBy string
	// SourceCommit is the commit of source.git, if there is one. Pinned is true if the GitSync chose that commit,
	// so that the source changes only together with the definition.
	SourceCommit string
	Pinned       bool
	// Branch is the branch of the GitSync.
	Branch string

	// Inputs is the proposed content. Running is the content that it would replace.
	Inputs  Inputs
	Running Content
	// RunningCommit and RunningSourceCommit are the last commits that are known to have the running content, or empty.
	RunningCommit, RunningSourceCommit string
	// Rendered is nil if the change cannot be rendered.
	Rendered *Rendering
	// SameSource is true if the add-on already runs this chart and these commits, so that the change comes from
	// something else, such as a ConfigMap with values.
	SameSource bool
	// ConfigMaps are those that the add-on reads values or variables from. Suppliers deploy some of them.
	ConfigMaps []types.NamespacedName
	Suppliers  []Supplier
	// Newer has the content of the later commits, if the change is not at the tip of the branch.
	Newer []Content
	// Newest is then the change that the tip would make, if it can be rendered.
	Newest *Rendering
	// Chosen is true if the GitSync chose this commit instead of the tip, so the followed clusters have read it.
	Chosen bool
	// Seen is this cluster's own content history, and Now is its clock.
	Seen []Version
	Now  time.Time
	// Rejections has the edits that this cluster has seen each followed cluster reject.
	Rejections Rejections
	// Unsoaked has the chart versions that each followed cluster got from a range, and was not seen to soak.
	Unsoaked Rejections
}

// sources returns the change of the inputs, in the form of a change of fields.
func (c Change) sources() Rendering {
	field := func(d Digest) Field {
		f := Field{Digest: d, Kind: PlainField, Name: c.Inputs[d]}
		if strings.HasPrefix(f.Name, ChartInput) {
			f.Kind = VersionField
		} else if d == d.Narrowed() {
			f.Kind = CredentialField
		}
		return f
	}
	out := Rendering{Seen: c.Seen}
	for d := range c.Running {
		out.Running = append(out.Running, field(d))
	}
	for d := range c.Inputs {
		out.Proposed = append(out.Proposed, field(d))
	}
	return out
}

// inputsNamed returns the proposed inputs whose names have a prefix.
func (c Change) inputsNamed(prefix string) Content {
	inputs := Content{}

	for digest, name := range c.Inputs {
		if strings.HasPrefix(name, prefix) {
			inputs.Insert(digest)
		}
	}

	return inputs
}

// version names the chart or image of an edit whose kind is VersionField.
func (c Change) version(e edit) string {
	if strings.HasPrefix(e.Name, ChartInput) {
		return c.Chart
	}
	return e.Name
}

// describe names the change in a message about one of its edits.
func (c Change) describe(e edit) string {
	commit := cmp.Or(c.ChangedBy, c.FirstCommit)
	switch {
	case c.SameSource && len(c.ConfigMaps) > 0:
		return c.describeConfigMaps()
	case strings.HasPrefix(e.Name, ChartInput):
		return c.Chart
	case c.SourceCommit != "" && !c.Pinned:
		return fmt.Sprintf("commit %.7s with source commit %.7s", commit, c.SourceCommit)
	}
	return fmt.Sprintf("commit %.7s", commit)
}

// describeConfigMaps names a change that no commit of the add-on's own files has made.
func (c Change) describeConfigMaps() string {
	var names []string
	for _, key := range c.ConfigMaps {
		names = append(names, key.String())
	}

	return "a change to ConfigMap " + strings.Join(names, " or ")
}

// age returns for how long this cluster's latest versions have all satisfied is.
func (c Change) age(is func(Content) bool) (age time.Duration) {
	for _, v := range slices.Backward(c.Seen) {
		if !is(v.Content) {
			break
		}
		age = c.Now.Sub(v.At.Time)
	}
	return age
}

// Git answers the questions about repositories that a verdict depends on.
type Git interface {
	// Shares reports whether the other cluster's GitSync reads, or is going to read, the change's commit.
	Shares(ctx context.Context, theirs GitSync, commit string) (bool, error)
	// IsAncestor reports whether a commit of the GitSync's repository is another commit or a recent ancestor of it.
	IsAncestor(ctx context.Context, ancestor, commit string) (bool, error)
	// SharesSource reports whether the other cluster's add-on reads the repository of source.git.
	SharesSource(theirs *addons.AddonSpec) bool
	// CoversSource reports whether running the other cluster's files at a commit tests the change's source.
	CoversSource(ctx context.Context, theirs *addons.AddonSpec, commit string) (bool, error)
	// Tip returns the newest commit of the branch that the other cluster's GitSync reads. It returns "" if that branch
	// is in another repository.
	Tip(ctx context.Context, theirs GitSync) (string, error)
	// SourcesCurrent reports whether the change, and the other cluster at the given commit, both have the newest files
	// of their source.git.
	SourcesCurrent(ctx context.Context, theirs *addons.AddonSpec, commit string) (bool, error)
	// HasClusters reports whether the definition of a change has the field clusters.
	HasClusters(ctx context.Context, c Change) (bool, error)
	// Timeline resolves the commits of a change for this cluster, and for the other cluster's placements. subject is the
	// index of the change's own add-on among them. The result is nil if git no longer has the change's commit.
	Timeline(ctx context.Context, c Change, theirs []Placement, subject int) (*Timeline, error)
}

// Verdict is the state of a change in one followed cluster.
type Verdict struct {
	// Waits says what the change waits for. It is empty if the change may go ahead.
	Waits string
	// Cause is set if the wait needs attention.
	Cause addons.HoldCause
	// Until is when the wait is expected to end, or zero.
	Until time.Time
	// Note says what could not be compared, for a change that goes ahead.
	Note string
	// Running is true if the change goes ahead because of the release that the cluster is running now.
	Running bool
	// Rejected has the edits that the cluster rejects, for Change.Rejections. It is nil if they could not be judged.
	Rejected Content
}

// Judge decides whether a followed cluster has run a change.
type Judge struct {
	Cluster string
	Report  Report
	Soak    time.Duration
	Git     Git
	// ApproveUntested makes a change wait if it would go ahead with a note.
	ApproveUntested bool
}

// NewJudge returns the judge for one of the clusters that sync follows.
func NewJudge(sync *addons.GitSync, cluster string, report Report, git Git) Judge {
	return Judge{Cluster: cluster, Report: report, Soak: sync.SoakTime(), Git: git, ApproveUntested: sync.Spec.ApproveUntested}
}

// Verdict judges a change.
func (j Judge) Verdict(ctx context.Context, c Change) (Verdict, error) {
	v, err := j.compare(ctx, c)
	v = j.askIfUntested(v)

	// This note asks for no approval, because many charts have a resource without a status, such as a ServiceMonitor.
	if theirs := j.Report.Find(c.Addon); v.Waits == "" && theirs != nil && theirs.Assumed != "" {
		v.Note = strings.TrimPrefix(fmt.Sprintf("%s; in %s, %.200s", v.Note, j.Cluster, theirs.Assumed), "; ")
	}

	return v, err
}

// askIfUntested applies ApproveUntested to a verdict.
func (j Judge) askIfUntested(v Verdict) Verdict {
	if j.ApproveUntested && v.Waits == "" && v.Note != "" {
		return Verdict{Waits: "waiting for approval: " + v.Note, Cause: addons.HoldUntested, Rejected: v.Rejected}
	}

	return v
}

// compare has three steps: it gathers the evidence for each edit, applies the rules that object, and words the verdict.
func (j Judge) compare(ctx context.Context, c Change) (Verdict, error) {
	theirs := j.Report.Find(c.Addon)

	// Only a render shows a change through a ConfigMap, and an add-on that is being installed again has none yet.
	switch hidden := theirs != nil && c.SameSource && !theirs.HasRendered(); {
	case hidden && len(c.Rejections[j.Cluster]) > 0:
		return j.verdictOn(c, theirs, []finding{{edit: edit{Field: Field{Name: "its values"}}, standing: rejectedEarlier}}), nil
	case hidden:
		return Verdict{}, nil
	case theirs != nil && !theirs.HasContent():
		return j.byCommits(ctx, c, theirs)
	}

	evidence, err := j.gather(ctx, c, theirs)
	if err != nil {
		return Verdict{Waits: "git is unavailable"}, err
	}

	findings, rejected := evidence.object()
	d := evidence.word(findings)

	v, err := j.confirm(ctx, c, theirs, d)
	v.Rejected = rejected

	return v, err
}

// confirm returns the verdict of a decision, unless the other cluster has yet to read or apply something that may change it.
func (j Judge) confirm(ctx context.Context, c Change, theirs *Addon, d decision) (Verdict, error) {
	switch {
	case theirs == nil:
		return j.confirmUndefined(ctx, c, d.Verdict)
	case d.Cause == addons.HoldStalled:
		return j.confirmStall(ctx, c, theirs, d.Verdict)
	}

	if d.Waits != "" || d.final || c.Chosen {
		return d.Verdict, nil
	}
	if slices.Contains(j.Report.gitSyncOf(theirs).Skipped, c.Addon) {
		return Verdict{Waits: fmt.Sprintf("%s skips its invalid definition of %s", j.Cluster, c.Addon)}, nil
	}
	read, err := j.hasRead(ctx, c, theirs)
	if !read || err != nil {
		return Verdict{Waits: fmt.Sprintf("%s may not have read %s yet", j.Cluster, c.describe(edit{}))}, err
	}

	if v, err := j.awaitSuppliers(ctx, c); v.Waits != "" {
		return v, err
	}

	return d.Verdict, nil
}

// confirmUndefined completes the verdict on an add-on that the other cluster does not have.
func (j Judge) confirmUndefined(ctx context.Context, c Change, objection Verdict) (Verdict, error) {
	if objection.Cause == addons.HoldRejected || objection.Waits == "" && c.SameSource {
		return objection, nil
	}

	v, err := j.undefined(ctx, c)
	if v.Waits != "" || objection.Waits == "" {
		return v, err
	}

	objection.Waits = "waiting for approval: " + objection.Waits

	return objection, nil
}

// confirmStall asks for approval, unless the other cluster has yet to read or apply something that may end the wait.
func (j Judge) confirmStall(ctx context.Context, c Change, theirs *Addon, v Verdict) (Verdict, error) {
	busy := theirs.Phase == addons.PhasePending || theirs.Phase == addons.PhaseSyncing
	if busy || c.Chosen || len(c.Newer) > 0 {
		return Verdict{Waits: v.Waits}, nil
	}

	read, err := j.hasRead(ctx, c, theirs)
	if !read || err != nil {
		return Verdict{Waits: v.Waits}, err
	}

	if suppliers, err := j.awaitSuppliers(ctx, c); suppliers.Waits != "" && suppliers.Cause == "" {
		return Verdict{Waits: v.Waits}, err
	}

	v.Waits = "waiting for approval: " + v.Waits

	return v, nil
}

// hasRead reports whether the other cluster's content history would show the change if that cluster had it too.
func (j Judge) hasRead(ctx context.Context, c Change, theirs *Addon) (bool, error) {
	g := j.Report.gitSyncOf(theirs)
	if !theirs.Content.Current || theirs.rendersLater() || g.Failing {
		return false, nil
	}
	if c.SourceCommit != "" && theirs.Files != nil && j.Git.SharesSource(theirs.Files) {
		current, err := j.Git.SourcesCurrent(ctx, theirs.Files, theirs.Content.SourceCommit)
		if !current || err != nil {
			return false, err
		}
	}
	if g.Name == "" || g.Commit == c.FirstCommit {
		return true, nil
	}
	return j.hasSynced(ctx, c, g)
}

// hasSynced reports whether the other cluster's GitSync has read its branch since the change was pushed.
func (j Judge) hasSynced(ctx context.Context, c Change, g GitSync) (bool, error) {
	tip, err := j.Git.Tip(ctx, g)
	switch {
	case err != nil:
		return false, err
	case tip == "":
		// The same change may have been pushed to the other repository at the same time.
		proposed := append([]Content{sets.KeySet(c.Inputs)}, c.Newer...)
		return c.age(func(seen Content) bool { return slices.ContainsFunc(proposed, seen.Equal) }) >= g.lag(), nil
	case g.Branch != c.Branch || tip == c.LastCommit && tip == g.Commit:
		return g.Commit == tip, nil
	}
	return j.overlaps(ctx, c, g.Commit, g.Commit)
}

// overlaps reports whether one of the commits from first to last has the pending definition. The other cluster
// has then run a commit at which this cluster would apply exactly this change.
func (j Judge) overlaps(ctx context.Context, c Change, first, last string) (bool, error) {
	if first == "" {
		return false, nil
	}
	var err error
	notAfter := func(a, b string) (is bool) {
		if a != b && err == nil {
			is, err = j.Git.IsAncestor(ctx, a, b)
		}
		return a == b || is
	}
	// An earlier commit never counts. Nor does one that this cluster has not read: it may repair this very change.
	reached := notAfter(c.FirstCommit, last) || notAfter(c.FirstCommit, first)
	// IsAncestor does not find a commit that is hundreds of commits old, so also infer the order of first from last.
	overlaps := reached && (notAfter(first, c.LastCommit) || notAfter(last, c.LastCommit) && !notAfter(last, first))
	return overlaps && err == nil, err
}

// withCause adds the state of the other cluster's add-on to a wait.
func (j Judge) withCause(v Verdict, theirs *Addon) Verdict {
	switch {
	case theirs.RolledBack:
		v.Waits += ", and has rolled back"
	case theirs.Tests == addons.TestsFailed:
		v.Waits += ", and its tests failed"
	case theirs.Phase == addons.PhaseError, theirs.Phase == addons.PhaseBlocked, theirs.Phase == addons.PhaseSuspended:
		v.Waits += fmt.Sprintf(", and its phase is %s", theirs.Phase)
	case theirs.Phase == addons.PhaseSynced && theirs.Health != addons.HealthHealthy:
		v.Waits += ", and is not healthy"
	case theirs.Phase != addons.PhaseSyncing && theirs.WaitingFor != "":
		v.Waits += fmt.Sprintf(", and is waiting itself (%.20s)", theirs.WaitingFor)
		if theirs.Until != nil {
			v.Until = theirs.Until.Add(j.Soak)
		}
	}
	return v
}

// undefined judges an add-on that the other cluster does not have. That cluster may only be behind, or unable to
// read the definition.
func (j Judge) undefined(ctx context.Context, c Change) (Verdict, error) {
	waits := func(why string) Verdict {
		return Verdict{Waits: fmt.Sprintf("%s may define %s: %s", j.Cluster, c.Addon, why)}
	}
	if len(j.Report.GitSyncs) == 0 {
		return waits("it has no GitSync yet"), nil
	}
	for _, g := range j.Report.GitSyncs {
		if g.Failing || g.Commit == "" {
			return waits("its GitSync " + g.Name + " has not synced"), nil
		}
		if slices.Contains(g.Skipped, c.Addon) || slices.Contains(g.Skipped, "") {
			return waits("its GitSync " + g.Name + " skipped an invalid definition"), nil
		}
		shared, err := j.Git.Shares(ctx, g, c.FirstCommit)
		synced := !shared
		if shared {
			synced, err = j.overlaps(ctx, c, g.Commit, g.Commit)
		}
		if !synced || err != nil {
			return waits(fmt.Sprintf("it has not synced commit %.7s yet", c.FirstCommit)), err
		}
	}
	return Verdict{Note: j.Cluster + " does not define " + c.Addon}, nil
}
