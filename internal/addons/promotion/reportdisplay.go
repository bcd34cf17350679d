package promotion

import (
	"cmp"

	"k8s.io/apimachinery/pkg/api/meta"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/attribution"
	"example.com/fairlead/internal/pkg/kube/unreadable"
)

// This file fills the fields of a report that package state reads, and that no hold depends on.

func addGitSyncDisplayFields(out *GitSync, g *addons.GitSync) {
	s := &g.Status
	out.HeldUninstalls = s.HeldUninstalls
	out.Pins = s.Pins
	out.Unselected = s.Unselected
	out.Warning = s.Warning
	out.SkipReasons = map[string]string{}

	for _, f := range s.Invalid {
		out.SkipReasons[f.Addon] = f.Message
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

	// The commit that suspends an add-on is never synced, but has taken effect.
	if commit != nil && (!a.Spec.Suspend || commit.ID != attribution.Suspension(a).ID) {
		out.PendingCommit = commit.ID
	}
}
