package addon

import (
	"example.com/fairlead/activities/addon/look"
	addons "example.com/fairlead/api/addons/v1alpha1"
)

// sweepable reports whether the periodic sweep should check the add-on. The sweep skips add-ons that are
// suspended, being deleted, being reconciled or Pending.
func sweepable(a *addons.Addon) bool {
	if !a.DeletionTimestamp.IsZero() || a.Suspended() {
		return false
	}
	switch a.Status.Phase {
	case addons.PhaseSyncing, addons.PhaseUninstalling, // in progress
		addons.PhasePending, "": // the workflow is signalled anyway, on creation or when a dependency changes
		return false
	}
	return true
}

// mayRecover reports whether to retry a failed add-on before its backoff ends. It is called when the add-on's
// source renders without error. It returns true if the failure came before any sync started, or if the rendered
// content differs from the content of the failed sync.
func mayRecover(a *addons.Addon, observed *look.Look) bool {
	return a.Status.Sync == nil || a.Status.Sync.Hash != observed.Render.Content
}

// differs reports whether the observed state differs from the add-on's status.
func differs(a *addons.Addon, observed *look.Look) bool {
	preview := previewOf(observed)
	now := addons.AddonStatus{
		Revision: preview.Revision,
		Resolved: &addons.Resolved{Version: preview.Version, Digest: preview.Digest},
		Plan:     &addons.Plan{Hash: preview.PlanHash},
		Health:   &addons.Health{Status: addons.HealthStatus(preview.Health.Status)},
	}
	now.Fit() // truncate like the stored status
	return summarizeStatus(&a.Status) != summarizeStatus(&now) || contentChanged(&a.Status, preview.Hash) || blockedChanged(a.Status.Phase, observed) ||
		warningChanged(&a.Status, preview.Warning)
}

// statusSummary holds the status fields that can change without a sync.
type statusSummary struct {
	revision, version, digest, plan string
	health                          addons.HealthStatus
}

func summarizeStatus(s *addons.AddonStatus) statusSummary {
	summary := statusSummary{revision: s.Revision}
	if s.Resolved != nil {
		summary.version, summary.digest = s.Resolved.Version, s.Resolved.Digest
	}
	if s.Plan != nil {
		summary.plan = s.Plan.Hash
	}
	if s.Health != nil {
		summary.health = s.Health.Status
	}
	return summary
}

// contentChanged reports whether a Synced add-on renders different content than it last applied. `hash` identifies
// the newly rendered content. Comparing plans is not enough in this phase, because the content can change without
// any object needing a write. In other phases, the plan hash reveals the change.
func contentChanged(s *addons.AddonStatus, hash string) bool {
	return s.Phase == addons.PhaseSynced && s.AppliedHash != hash
}

// warningChanged reports whether a warning appeared on a Synced add-on, or disappeared from it. It ignores
// changes of the warning's text.
func warningChanged(s *addons.AddonStatus, warning string) bool {
	return s.Phase == addons.PhaseSynced && (s.Warning != "") != (warning != "")
}

// blockedChanged reports whether the plan became blocked or unblocked. Comparing plan hashes would miss this: a
// plan can be blocked by who owns an object, and the hash does not cover ownership.
//
// observed.Adopts describes the changes that adopting existing objects would make. Such changes can also cause
// the Blocked phase, so the plan counts as unblocked only if there are none.
func blockedChanged(phase addons.Phase, observed *look.Look) bool {
	if phase == addons.PhaseBlocked {
		return observed.Blocked == "" && observed.Adopts == ""
	}
	return observed.Blocked != ""
}
