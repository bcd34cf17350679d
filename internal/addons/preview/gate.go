package preview

import (
	"fmt"
	"slices"

	"example.com/fairlead/internal/addons/harmgate"
	"example.com/fairlead/internal/addons/mask"
	"example.com/fairlead/internal/addons/plan"
	"example.com/fairlead/internal/addons/storage"
)

// maxHarm leaves space in a status message for the hash of the plan to approve, in bytes.
const maxHarm = 640

// gate sets the reasons why the plan needs approval even without manualSync.
func (p *planning) gate(secrets mask.Mask) {
	out := p.out

	var messages []string

	for _, finding := range p.findings() {
		finding.Place = secrets.Leaf(finding.Place)
		finding.Message = secrets.Leaf(finding.Message)
		out.Plan.Findings = append(out.Plan.Findings, finding)
		messages = append(messages, finding.Message)
	}

	out.Harmful = len(messages) > 0
	out.Risk = join(joinLimited(messages, "; ", maxHarm), secrets.Leaf(p.unreadPrune()), secrets.Leaf(p.correction()), downgrade(p.addon, p.before.applied, out))
}

// findings returns the harm that the plan would do, and that nobody has accepted yet.
func (p *planning) findings() (found []harmgate.Finding) {
	out := p.out

	if p.changesNothing() {
		return nil
	}

	for _, item := range out.Plan.Items {
		if item.Action != plan.Keep {
			found = harmgate.Add(found, item.Findings...)
		}

		found = harmgate.Add(found, p.unretainedValues(item)...)

		if item.Approval != "" {
			found = harmgate.Add(found, harmgate.Finding{Kind: harmgate.RemovedCRDField, Place: item.ID.String(), Message: item.ID.String() + ": " + item.Approval})
		}
	}

	for _, message := range nonEmpty([]string{abandonedSecrets(p.before.applied, out), p.revertedSecrets(), p.droppedValues}) {
		found = harmgate.Add(found, harmgate.Finding{Kind: harmgate.LostGeneratedValue, Place: message, Message: message})
	}

	found = harmgate.Add(found, slices.Concat(p.killedHooks, p.rendered.Losses)...)

	// Restoring a release, retrying a sync and correcting drift must not wait for the findings of the inputs.
	if out.Rollback.Revision > 0 || p.isRunning(p.rendered.Render) {
		return found
	}

	return harmgate.Add(found, p.unacceptedFindings()...)
}

func (p *planning) changesNothing() bool {
	return p.out.Plan.Counts.Changes() == 0 && len(p.out.Hooks) == 0
}

// recordUnaccepted sets the findings that remain unaccepted once the render is applied. There are none if the plan lists
// them, because it is then applied only after an approval. An adoption accepts the findings of what already runs, and a
// rollback restores a release with its own record.
func (p *planning) recordUnaccepted() {
	if p.out.Rollback.Revision > 0 {
		return
	}

	var unaccepted []harmgate.Finding

	// A first sync whose chart has every component turned off changes nothing either, but nothing runs that it could adopt.
	adopts := unsynced(p.addon) && slices.ContainsFunc(p.out.Plan.Items, func(item plan.Item) bool { return !item.Shared })
	unlisted := p.changesNothing() || p.isRunning(p.rendered.Render)

	if unlisted && !adopts {
		unaccepted = p.unacceptedFindings()
	}

	if !slices.Equal(unaccepted, p.rendered.Unaccepted) {
		p.rendered.Unaccepted = unaccepted
		p.rendered.Known = -1
		p.out.Render.Unaccepted = unaccepted
	}
}

// unacceptedFindings returns the findings of the render that no release in the cluster has accepted.
func (p *planning) unacceptedFindings() []harmgate.Finding {
	next := p.rendered
	findings := slices.Clone(next.Findings)
	sameDefinition := slices.Contains([]string{"", next.Definition}, p.addon.Status.DefinitionHash)

	for _, running := range p.runningRenders() {
		// A render of 0.12.0 has no record of its findings. If its inputs are unchanged, they are those of next.
		unrecorded := running.Patches == nil && running.PatchUses == nil && running.Content == next.Content && sameDefinition

		findings = slices.DeleteFunc(findings, func(f harmgate.Finding) bool {
			return (unrecorded || f.In(running.Findings)) && !f.In(running.Unaccepted)
		})
	}

	return findings
}

func (p *planning) isRunning(render storage.Render) bool {
	return slices.ContainsFunc(p.runningRenders(), func(r storage.Render) bool { return r.Content == render.Content })
}

// runningRenders returns the applied render, and that of an unfinished sync which has passed the gates.
func (p *planning) runningRenders() []storage.Render {
	s := &p.addon.Status

	return slices.DeleteFunc(append(slices.Clone(p.before.renders), p.before.applied), func(r storage.Render) bool {
		begun := s.Sync != nil && s.Sync.PlanHash != "" && s.Sync.Hash == r.Content

		return r.Content == "" || (r.Content != s.AppliedHash && !begun)
	})
}

// unreadPrune returns a message if the plan prunes an object that may be defined in a file that was not read.
func (p *planning) unreadPrune() string {
	items := p.out.Plan.Items

	i := slices.IndexFunc(items, func(item plan.Item) bool { return item.Action == plan.Prune })
	if i < 0 || p.rendered.Unread == "" {
		return ""
	}

	return fmt.Sprintf("%s would be deleted, but it may be defined in files that are not read: %s", items[i].ID, p.rendered.Unread)
}

// correction returns a message if the plan corrects a value that an earlier version of Fairlead altered.
func (p *planning) correction() string {
	if p.rendered.Correction == "" {
		return ""
	}

	return "an earlier Fairlead version read the values differently, and correcting that changes " + p.rendered.Correction +
		"; before you approve, check that nothing depends on the running value, such as a database that has it as its password"
}
