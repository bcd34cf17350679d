package preview

import (
	"fmt"
	"slices"
	"strings"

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

// findings returns the harm that the plan would do, and that the running release has not done already.
func (p *planning) findings() (found []harmgate.Finding) {
	out := p.out

	// A plan that changes nothing, such as an adoption, only records the findings of its render.
	if out.Plan.Counts.Changes() == 0 && len(out.Hooks) == 0 {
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

	for _, message := range nonEmpty([]string{abandonedSecrets(p.before.applied, out), revertedSecrets(p.before.applied, out), p.droppedValues}) {
		found = harmgate.Add(found, harmgate.Finding{Kind: harmgate.LostGeneratedValue, Place: message, Message: message})
	}

	return harmgate.Add(found, slices.Concat(p.killedHooks, p.rendered.Losses, p.newInputFindings())...)
}

// newInputFindings returns the findings of the render that no release in the cluster has.
func (p *planning) newInputFindings() []harmgate.Finding {
	next := p.rendered.Render
	running := p.runningRenders()

	// Content that has run before has passed this gate. Restoring it, or correcting its drift, must not wait.
	if p.out.Rollback.Revision > 0 || p.isRunning(next) {
		return nil
	}

	return slices.DeleteFunc(slices.Clone(next.Findings), func(f harmgate.Finding) bool {
		accepted := slices.ContainsFunc(running, func(r storage.Render) bool { return f.In(r.Findings) })
		neverMatched := f.Kind == harmgate.UnmatchedPatch && !slices.ContainsFunc(running, func(r storage.Render) bool { return losesPatch(r, next, f) })

		return accepted || neverMatched
	})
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

// losesPatch reports whether a patch that matched in running may match nothing in next. An edit gives a patch another hash,
// so one that is gone counts too: it may be the unmatched one, with a mistyped target.
func losesPatch(running, next storage.Render, unmatched harmgate.Finding) bool {
	// The only record in a render of 0.12.0 is its warning about each patch that matched nothing.
	if running.Patches == nil {
		return !slices.ContainsFunc(running.Warnings, func(warning string) bool { return strings.HasPrefix(unmatched.Message, warning) })
	}

	return slices.ContainsFunc(running.Patches, func(id string) bool { return !slices.Contains(next.Patches, id) })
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
