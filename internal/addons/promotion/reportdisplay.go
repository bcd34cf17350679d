package promotion

import (
	"cmp"
	"slices"

	"k8s.io/apimachinery/pkg/api/meta"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/attribution"
	"example.com/fairlead/internal/pkg/kube/unreadable"
)

// This file fills the fields of a report that package state reads.

func addGitSyncDisplayFields(out *GitSync, g *addons.GitSync) {
	s := &g.Status
	out.HeldUninstalls = s.HeldUninstalls
	out.Pins = s.Pins
	out.Unselected = s.Unselected
	out.Warning = s.Warning
	out.SkipReasons = map[string]string{}

	for _, f := range s.Invalid {
		if !f.Duplicate {
			out.SkipReasons[f.Addon] = f.Message
		}
	}

	for _, cluster := range g.Spec.Follow {
		out.Follows = append(out.Follows, cluster.Name)
	}

	if s.SyncedAt != nil {
		out.SyncedAt = s.SyncedAt.UTC()
	}

	if s.PendingRemoval != nil {
		out.PendingRemoval = s.PendingRemoval.Addons
	}

	if unreadable.Is(g) {
		out.Error = unreadable.Problem(g)
	} else if s.Incomplete() {
		out.Error = meta.FindStatusCondition(s.Conditions, addons.ConditionReady).Message
	}
}

func addAddonDisplayFields(out *Addon, a *addons.Addon) {
	s := &a.Status
	out.Hold = s.Hold
	out.NewerWaits = a.Annotations[addons.AnnotationNewerWaits]
	out.Outdated = s.ObservedGeneration != a.Generation
	out.Unreadable = unreadable.Is(a)

	if out.Unreadable {
		out.Message = unreadable.Problem(a)
		return
	}

	if s.Phase == addons.PhaseSynced {
		return
	}

	out.Message = attribution.InMessage(a, s.Message)
	commit := attribution.Repos{}.Pending(a)

	if a.RolledBack() {
		out.Message = s.Rollback.Reason
		commit = cmp.Or(attribution.Repos{}.Undone(a), commit)
	}

	if attribution.PlanOutdated(a) {
		out.Pending = ""
		out.PendingVersion = ""
	}

	// A commit that suspends or resumes an add-on has taken effect without a sync, unless it brings other changes too.
	newContent := a.Suspended() && hasNewContent(a)
	onlySuspends := a.Suspended() && commit != nil && commit.ID == attribution.Suspension(a).ID && !newContent

	if commit != nil && !onlySuspends {
		out.PendingCommit = commit.ID
	}

	out.LacksChange = newContent || attribution.RedefinedWhileSuspended(a)
}

// hasNewContent reports whether status.content records other inputs for a's present definition than for its running release.
func hasNewContent(a *addons.Addon) bool {
	s := &a.Status
	if s.Content == nil || s.Content.ObservedGeneration != a.Generation {
		return false
	}

	versions := Versions(s.Content)

	for _, v := range slices.Backward(versions) {
		if v.Hash != "" && v.Hash == s.AppliedHash {
			return !v.Content.Equal(versions[len(versions)-1].Content)
		}
	}

	return false
}
