package legacy

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"example.com/fairlead/temporal/wire"
)

// maxMessage limits the texts in a status, in bytes. The workflow truncates them before it publishes, so that
// the status it reads back equals the one it sent.
const maxMessage = 1000

// status returns the stored status with a new phase and message.
func (s *State) status(c wire.AddonClaim, phase, message string) wire.AddonStatus {
	status := s.Stored
	status.Phase, status.Message, status.NextTry = phase, clip(message), time.Time{}
	status.Hold, status.WaitingFor = wire.AddonHold{}, ""
	status.ObservedGeneration, status.ObservedInputs = c.Generation, c.Inputs
	status.Sync = cloneSync(s.Sync)
	if inventory := s.appliedInventory(); inventory != "" { // record what was applied, even if a later step fails
		status.Sets.Inventory = inventory
		status.Sets.Render = s.Work.Preview.Render
	}
	return status
}

// planned returns the status with the results of the preview. While an approved plan is being executed, the
// status keeps showing that plan instead of the previewed one.
func (s *State) planned(c wire.AddonClaim, phase, message string) wire.AddonStatus {
	p := s.Work.Preview
	status := s.status(c, phase, message)
	status.Revision, status.Version, status.Digest = p.Revision, p.Version, p.Digest
	status.Health = healthOf(p.Health)
	status.EjectRefusal = clip(p.EjectRefusal)
	if p.Held || phase == wire.AddonSyncing {
		status.Definition = cmp.Or(p.Definition, status.Definition)
	}
	switch {
	case p.Rollback.Revision > 0 && phase == wire.AddonSyncing:
		status.Rollback = p.Rollback
	case p.Rollback.Revision == 0 && (!p.Held || phase == wire.AddonSyncing):
		status.Rollback = wire.AddonRollback{}
	}
	if s.stage() == stageApproved {
		return status
	}
	status.PlanHash, status.Counts, status.Sets.Plan = p.PlanHash, p.Counts, p.Plan
	if s.Version >= 4 {
		status.Risk = clip(risks(p))
	}

	if phase == wire.AddonSyncing && !s.publishesApplied() {
		status.Sets.Inventory = cmp.Or(p.Inventory, status.Sets.Inventory)
		status.Sets.Render = cmp.Or(status.Sets.Render, p.Render) // an uninstall reads its hooks from this render
	}
	return status
}

// publishesApplied reports whether the apply's inventory has replaced the preview's in the status. Only the apply's says
// which prunes are postponed.
func (s *State) publishesApplied() bool { return s.Version >= 9 && s.Work.Applied != nil }

// risks joins the reasons why the plan is dangerous.
func risks(p *wire.AddonPreview) string { return strings.Trim(p.Mass+"; "+p.Risk, "; ") }

// synced returns the status of a cluster that matches the source.
func (s *State) synced(c wire.AddonClaim, health wire.AddonHealth, inventory string) wire.AddonStatus {
	p := s.Work.Preview
	objects := p.Counts.Unchanged + p.Counts.Create + p.Counts.Update + p.Counts.Replace
	status := s.status(c, wire.AddonSynced, strings.TrimSuffix(s.syncedMessage(objects)+"; "+p.Warning, "; "))
	if s.Version >= 3 {
		status.Warning = clip(p.Warning)
	}
	status.ReleaseRevision = p.ReleaseRevision
	status.Revision, status.Version, status.Digest = p.Revision, p.Version, p.Digest
	status.Commit = p.Commit
	status.Health = healthOf(health)
	status.PlanHash, status.Sets.Plan, status.Sync = "", "", nil
	status.Rollback, status.Risk = wire.AddonRollback{}, ""
	status.Counts = wire.AddonCounts{Unchanged: objects}
	status.Sets.Render = p.Render
	if inventory != "" {
		status.Sets.Inventory = inventory
	}
	status.Adopted, status.AppliedHash = true, p.Hash
	status.AppliedSyncRequest = max(status.AppliedSyncRequest, c.SyncRequest)
	status.Definition, status.EjectRefusal = cmp.Or(p.Definition, status.Definition), clip(p.EjectRefusal)
	return withTests(status, s.testsOnceSynced(c))
}

// syncedMessage returns the message of the Synced phase. Workflow runs that follow the old version 2 of the logic
// (see Version) keep their original text, because a different text would cause an extra status write and break
// replay.
func (s *State) syncedMessage(objects int32) string {
	switch {
	case s.Version < 3:
		return "as its source says"
	case objects == 1:
		return "1 object matches " + s.Work.Preview.Revision
	}
	return fmt.Sprintf("%d objects match %s", objects, s.Work.Preview.Revision)
}

// suspended returns the status of a suspended add-on. It has no health, because nothing checks the objects.
func (s *State) suspended(c wire.AddonClaim, phase, message string) wire.AddonStatus {
	if s.Version < 3 {
		message = "suspended: nothing but a deletion is acted on"
	}
	status := s.status(c, phase, message)
	if s.Version >= 5 {
		status.Health = wire.AddonHealth{}
	}
	return status
}

func healthOf(h wire.AddonHealth) wire.AddonHealth {
	return wire.AddonHealth{Status: h.Status, Message: clip(h.Message), Pods: h.Pods}
}

// clip replaces control characters with spaces and truncates text to maxMessage bytes, followed by a marker.
func clip(text string) string {
	text = strings.Map(func(r rune) rune {
		if r < ' ' {
			return ' '
		}
		return r
	}, text)
	if len(text) <= maxMessage {
		return text
	}
	return strings.ToValidUTF8(text[:maxMessage], "") + " … (cut)"
}

// wholeSeconds converts t to UTC and truncates it to the precision that the API server stores.
func wholeSeconds(t time.Time) time.Time { return t.UTC().Truncate(time.Second) }
