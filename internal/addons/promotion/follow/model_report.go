package follow

import (
	"context"
	"maps"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/promotion"
)

// This file builds the report that a Model would serve.

// The commits of a Model's branch. They sort in the order of their history.
const earlierCommit, baseCommit, headCommit = "0000000", "1111111", "2222222"

// modelSoak is much shorter than the time between two releases of a Model.
const modelSoak, modelInterval = "1h", 24 * time.Hour

// modelGitSync names the GitSync of each Model.
const modelGitSync = "main"

var (
	// The change arrives at arrivalTime. By settledTime, every soak has ended.
	arrivalTime = time.Date(2000, time.January, 1, 0, 0, 0, 0, time.UTC)
	settledTime = arrivalTime.Add(modelInterval)
)

// report returns what the cluster reports about a follower's change and its suppliers, at the time c.Now. Unless
// catchingUp is nil, the cluster has had an earlier release, as modelRelease.beforeUpgrade describes.
func (m *Model) report(ctx context.Context, c promotion.Change, catchingUp *modeled) promotion.Report {
	sync := addons.GitSync{Spec: addons.GitSyncSpec{Cluster: m.Cluster}, Status: addons.GitSyncStatus{Commit: headCommit}}
	sync.Name = modelGitSync

	names := []string{c.Addon}
	for _, supplier := range c.Suppliers {
		names = append(names, supplier.Change.Addon)
	}

	var all []addons.Addon

	for _, name := range names {
		a := m.addon(ctx, name)
		answer := m.Predict(ctx, name).Answer
		isApplied := answer == GoesAtOnce || answer == GoesAfterSoak && c.Now.Equal(settledTime)

		var earlier *modelRelease
		if catchingUp != nil && name == c.Addon && a.before != nil {
			earlier = a.before.beforeUpgrade(catchingUp)
		}

		switch {
		case a.after == nil && a.before == nil:
		case a.after == nil && isApplied:
			sync.Status.Unselected = append(sync.Status.Unselected, name)
			sync.Status.Uninstalled = append(sync.Status.Uninstalled, addons.UninstallRecord{Addon: name, FinishedAt: &metav1.Time{Time: arrivalTime}})
		case a.after == nil:
			all = append(all, *recorded(name, addons.PhaseSynced, a.before, a.before))
		case isApplied:
			all = append(all, *recorded(name, addons.PhaseSynced, earlier, a.before, a.after))
		case answer == NeedsApproval && a.Gate.Answer == GoesAtOnce:
			held := recorded(name, addons.PhasePending, earlier, a.before, a.after)
			held.Status.Hold = &addons.Hold{Reason: addons.HoldFollow, Cause: addons.HoldStalled}
			all = append(all, *held)
		default:
			all = append(all, *recorded(name, addons.PhaseOutOfSync, earlier, a.before, a.after))
		}
	}

	return promotion.NewReport([]addons.GitSync{sync}, all, c.Now)
}

// recorded returns an Addon that has run some releases, healthy, apart from those that are nil. The last one came at
// arrivalTime, and has the given phase.
func recorded(name string, phase addons.Phase, releases ...*modelRelease) *addons.Addon {
	a := &addons.Addon{Status: addons.AddonStatus{Content: &addons.ContentHistory{}, Rendered: &addons.ContentHistory{Format: promotion.WholeFormat}}}
	a.Name = name
	a.Labels = map[string]string{addons.LabelGitSync: modelGitSync}

	var running []promotion.Field

	for i, r := range releases {
		if later := len(releases) - 1 - i; r != nil && later > 0 {
			r.record(a, addons.PhaseSynced, running, arrivalTime.Add(-time.Duration(later)*modelInterval))
			running = r.fields
		}
	}

	releases[len(releases)-1].record(a, phase, running, arrivalTime)

	return a
}

// record is the counterpart of Reader.Record, followed by promotion.Advance.
func (r *modelRelease) record(a *addons.Addon, phase addons.Phase, running []promotion.Field, now time.Time) {
	a.Generation++
	a.Spec = *r.Spec
	a.Annotations = map[string]string{addons.AnnotationSource: "@" + r.commit}

	next := a.Status.DeepCopy()
	next.ObservedGeneration = a.Generation
	next.Phase = phase

	if phase == addons.PhaseSynced && next.AppliedHash != r.content {
		next.Adopted = true
		next.AppliedHash = r.content
		next.Sets = &addons.Sets{}
		next.Health = &addons.Health{Status: addons.HealthHealthy}
		next.Releases = append(next.Releases, addons.ReleaseRecord{Hash: r.content, Outcome: addons.OutcomeSucceeded, Tests: addons.TestsPassed})
	}

	appendContent(a, next, r.from, now)
	next.Content.Chart = r.from.Chart
	promotion.AppendFields(next.Rendered, r.fields, running, now)
	next.Rendered.ObservedGeneration = a.Generation
	promotion.RecordPhase(a, next, next.Content)

	_ = promotion.Advance(a, next, func() ([]addons.SuppliedKeys, error) { return r.keys, nil }, now) // only that function could fail
	a.Status = *next
}

// beforeUpgrade returns the release before r, if r came by the upgrade that a follower now gets. For example, r has the
// tag v2, and the follower goes from v1 to v2. The result is then r with the tag v1.
func (r *modelRelease) beforeUpgrade(follower *modeled) *modelRelease {
	earlier := *r
	earlier.commit = earlierCommit
	earlier.content = earlierCommit

	undone := caughtUp(promotion.PublicContent(r.fields), promotion.PublicContent(follower.before.fields), promotion.PublicContent(follower.after.fields))
	earlier.fields = slices.Concat(
		slices.DeleteFunc(slices.Clone(r.fields), func(f promotion.Field) bool { return undone(f.Digest) }),
		slices.DeleteFunc(slices.Clone(follower.before.fields), func(f promotion.Field) bool { return !undone(f.Digest) }),
	)

	running := follower.before.from.Inputs
	undone = caughtUp(sets.KeySet(r.from.Inputs), sets.KeySet(running), sets.KeySet(follower.after.from.Inputs))
	earlier.from.Inputs = maps.Clone(r.from.Inputs)
	maps.DeleteFunc(earlier.from.Inputs, func(d promotion.Digest, _ string) bool { return undone(d) })

	for digest, name := range running {
		if undone(digest) {
			earlier.from.Inputs[digest] = name
		}
	}

	return &earlier
}

// caughtUp returns a test for the digests of each field or input that a follower changes to what theirs has.
func caughtUp(theirs, running, proposed promotion.Content) func(promotion.Digest) bool {
	names := promotion.Differing(running, proposed).Difference(promotion.Differing(theirs, proposed))

	return func(d promotion.Digest) bool { return names.Has(uint32(d >> 32)) }
}
