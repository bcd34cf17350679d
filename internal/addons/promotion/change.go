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
	// File is the path of its definition. RenamedFrom is the path before the last rename, if there was one.
	File, RenamedFrom string
	// Chart is the chart's name and version, or the artifact's revision. It is empty for a source in git.
	Chart string
	// ArtifactRepo is source.oci.repo, or empty.
	ArtifactRepo string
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

	// Installs is true if the add-on has no release yet.
	Installs bool
	// Inputs is the proposed content. Running is the content that it would replace, which RunningAt is the last to have.
	// Running is nil for an install, and for an add-on with too many inputs to record.
	Inputs    Inputs
	Running   Content
	RunningAt Point
	// Rendered is nil if the change cannot be rendered.
	Rendered *Rendering
	// SameSource is true if the add-on already runs these inputs, so that the change comes from something else, such as
	// a ConfigMap with values.
	SameSource bool

	// ConfigMaps are those that the add-on reads values or variables from. Keys has what it would read from them, and
	// RunningKeys what its running release has read.
	ConfigMaps        []types.NamespacedName
	Keys, RunningKeys []addons.SuppliedKeys
	// Suppliers has the add-ons from git that deploy some of them.
	Suppliers []Supplier

	// Earlier is true if the change is not that of Tip, the branch's newest commit. Newest may then be the tip's change.
	Earlier bool
	Tip     string
	Newest  *Rendering
	// Seen is this cluster's own content history, and Now is its clock. HeldFor is how long a change has been waiting.
	Seen    []Version
	Now     time.Time
	HeldFor time.Duration
	// Rejections has the values that this cluster has seen each followed cluster reject.
	Rejections Rejections
}

// Supplier is an add-on from git that deploys a ConfigMap which a change reads.
type Supplier struct {
	// Change has only its name and the commits of its definition.
	Change Change
	Git    Git
	// Pending is true if it has a change that needs no person.
	Pending bool
}

// Point identifies a version of an add-on in git. Chart is the revision that a version range or source.oci resolved to.
type Point struct{ Commit, SourceCommit, Chart string }

// Span is a change in git. From is zero for an install.
type Span struct{ From, To Point }

// Edits compares what two clusters got from git.
type Edits struct {
	// Changed names the inputs that have changed in either cluster, and Unshared those for which their texts now differ.
	Changed, Unshared []string
	// SameChart is true if both now have the same chart, or none.
	SameChart bool
}

// Git answers the questions about repositories that a verdict depends on.
type Git interface {
	// Shares reports whether the other cluster's GitSync reads, or is going to read, the change's commit.
	Shares(ctx context.Context, theirs GitSync, commit string) (bool, error)
	// IsAncestor reports whether a commit of the GitSync's repository is another commit or a recent ancestor of it.
	IsAncestor(ctx context.Context, ancestor, commit string) (bool, error)
	// SharesRepository reports whether the other cluster's GitSync reads any branch of this one's repository.
	SharesRepository(theirs GitSync) bool
	// SharesSource reports whether the other cluster's add-on reads the repository of source.git. theirs may be nil.
	SharesSource(theirs *addons.AddonSpec) bool
	// Tip returns the newest commit of the branch that the other cluster's GitSync reads. It returns "" if that branch
	// is in another repository.
	Tip(ctx context.Context, theirs GitSync) (string, error)
	// SourcesCurrent reports whether the change, and the other cluster at the given commit, both have the newest files
	// of their source.git.
	SourcesCurrent(ctx context.Context, theirs *addons.AddonSpec, commit string) (bool, error)
	// Gives reports whether the point at which the other cluster ran a release gives this one the same inputs as ours.
	Gives(ctx context.Context, theirs *Addon, at, ours Point) (bool, error)
	// Edits compares a change of this cluster with one of the other. The result is nil if git cannot show them.
	Edits(ctx context.Context, theirs *Addon, g GitSync, ourSpan, theirSpan Span) (*Edits, error)
	// Selects reports whether this cluster's definition in a commit also selects the other cluster.
	Selects(ctx context.Context, theirs GitSync, commit string) (bool, error)
}

// Span returns the change in git.
func (c Change) Span() Span {
	return Span{From: c.RunningAt, To: Point{Commit: c.FirstCommit, SourceCommit: c.SourceCommit, Chart: c.Chart}}
}

// describe names the change in a message.
func (c Change) describe() string {
	commit := cmp.Or(c.ChangedBy, c.FirstCommit)

	switch {
	case c.SameSource && len(c.ConfigMaps) > 0:
		return c.describeConfigMaps()
	case c.SourceCommit != "" && !c.Pinned:
		return fmt.Sprintf("commit %.7s with source commit %.7s", commit, c.SourceCommit)
	case artifactOf(c.Chart) != "":
		const omittedDigits = 64 - 7

		return fmt.Sprintf("commit %.7s with artifact %s", commit, c.Chart[:max(len(c.Chart)-omittedDigits, 0)])
	}

	return fmt.Sprintf("commit %.7s", commit)
}

// describeRejected names what has failed, if no record of the followed cluster does. Of several pending commits, any may
// have brought the failed value.
func (c Change) describeRejected() string {
	for _, v := range slices.Backward(c.Seen) {
		if v.Content.Equal(c.Running) {
			break
		}

		if !v.Content.Equal(sets.KeySet(c.Inputs)) {
			return "a part of this change"
		}
	}

	return c.describe()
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

// ChangesKeys reports whether a ConfigMap key has changed since the running release read it.
func (c Change) ChangesKeys() bool {
	return len(changedKeys(c.RunningKeys, c.Keys)) > 0
}
