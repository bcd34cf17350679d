package legacy

import (
	"cmp"

	"example.com/fairlead/temporal/wire"
)

// stage is how far the sync of the previewed content has advanced. Stages are ordered.
//
// The content is the rendered source. The plan is the list of changes that make the cluster match the content, so
// the plan can change while the content stays the same. The gates are the checks in stopsOfPlan that a plan must
// pass before it is applied.
type stage int

const (
	// stageNone: no sync of this content has passed the gates.
	stageNone stage = iota
	// stageOutdated: a sync of this content began, but the plan has changed since. The new plan
	// must pass the gates. Hooks that succeeded are not repeated.
	stageOutdated
	// stageUnpublished: the plan passed the gates, but the status does not yet record the plan and its inventory.
	// The inventory lists the objects that the add-on owns, plus those that the plan will create. No object may be
	// written until the status records both the plan and the inventory.
	stageUnpublished
	// stageRunning: an automatic sync is executing the previewed plan.
	stageRunning
	// stageApproved: the sync is executing a plan that a user approved. Later previews do not replace that
	// plan.
	stageApproved
)

// stage returns the stage of the current sync. s.Work.Preview must not be nil.
func (s *State) stage() stage {
	p, sync := s.Work.Preview, s.Sync
	if !matchesPreview(sync, p) {
		return stageNone
	}
	stored := s.Stored.Sync
	published := stored != nil && stored.ID == sync.ID && stored.PlanHash == sync.PlanHash
	switch {
	case published && sync.Approver != (wire.Approver{}) && s.Stored.Sets.Plan != s.LostPlan:
		return stageApproved
	case sync.PlanHash != s.planHash():
		return stageOutdated
	case published && (s.publishesApplied() || covers(s.Stored.Sets, p)):
		return stageRunning
	}
	return stageUnpublished
}

// matchesPreview reports whether the given sync is for the content of p and has passed the gates. A sync has a
// PlanHash only after it has passed them.
func matchesPreview(sync *wire.AddonSync, p *wire.AddonPreview) bool {
	return sync != nil && sync.Lifecycle != wire.LifecycleDelete && sync.PlanHash != "" &&
		sync.Hash == p.Hash && sync.RollbackTo == p.Rollback.Revision
}

// covers reports whether the status's digests (`sets`) already refer to the plan and inventory of p. A preview
// that writes nothing and is not a rollback needs neither, so it always counts as covered.
func covers(sets wire.AddonSets, p *wire.AddonPreview) bool {
	return p.Writes == 0 && p.Rollback.Revision == 0 || sets.Plan == p.Plan && (p.Inventory == "" || sets.Inventory == p.Inventory)
}

// planHash returns the hash of the previewed plan. A plan with nothing to do has no hash, so the hash of the
// rendered content is returned instead.
func (s *State) planHash() string { return cmp.Or(s.Work.Preview.PlanHash, s.Work.Preview.Hash) }
