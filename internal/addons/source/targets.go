package source

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/folder"
	"example.com/fairlead/internal/addons/harmgate"
	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/storage"
	"example.com/fairlead/internal/pkg/text"
)

// This file gathers what the patches of a render and of the running release have matched, for harmgate.JudgePatches.

// judgePatches returns storage.Render.PatchUses for r, which was made from p or reused.
func (s *Sources) judgePatches(a *addons.Addon, p *pipelineOutput, r storage.Render, known []storage.Render) []harmgate.PatchUse {
	// A kustomization is built every time, but the spec's patches are not applied to a reused chart again.
	uses := append([]harmgate.PatchUse{}, p.folder.PatchUses...)

	for _, use := range r.PatchUses {
		if use.List == folder.SpecPatches {
			use.Verdict = harmgate.Verdict{}
			uses = append(uses, use)
		}
	}

	r.PatchUses = uses

	running := runningRender(&a.Status, r.Content, known)
	if running.Content == "" || running.PatchUses != nil {
		return harmgate.JudgePatches(patchedOf(running), patchedOf(r))
	}

	s.flagSpecPatches(running, r, a.Spec.Patches)
	s.flagKustomizePatches(running, uses)

	return uses
}

// runningRender returns the render that one with the given content follows: that of an unfinished sync which has passed the
// gates, unless the content returns to the applied one. It is zero if nothing runs, or if no render is known.
func runningRender(status *addons.AddonStatus, content string, known []storage.Render) storage.Render {
	wanted := []string{status.AppliedHash}
	if sync := status.Sync; sync != nil && sync.PlanHash != "" && content != status.AppliedHash {
		wanted = []string{sync.Hash, status.AppliedHash}
	}

	for _, hash := range wanted {
		for _, k := range slices.Backward(known) { // a planned render comes first, and may have the same content
			if k.Content == hash {
				return k
			}
		}
	}

	// During a failed rollback, only the render that waits may be known. It has been judged against the running one.
	if status.Adopted && len(known) > 0 {
		return known[len(known)-1]
	}

	return storage.Render{}
}

func patchedOf(r storage.Render) harmgate.Patched {
	out := harmgate.Patched{Uses: r.PatchUses}
	for _, o := range objectsAndHooks(r.Set) {
		out.Objects = append(out.Objects, o.ID())
	}

	return out
}

// unmatchedWarnings returns one warning for each patch that has matched nothing in one of its uses.
func unmatchedWarnings(uses []harmgate.PatchUse) (warnings []string) {
	for _, use := range uses {
		if use.Warning != "" && !slices.Contains(warnings, use.Warning) {
			warnings = append(warnings, use.Warning)
		}
	}

	return warnings
}

// warnOfKustomizePatches limits its warning, because a shared component may have many patches that match nothing.
func (p *pipeline) warnOfKustomizePatches() {
	if warnings := unmatchedWarnings(p.folder.PatchUses); len(warnings) > 0 {
		p.warn("%s", text.Head(strings.Join(warnings, "; "), maxWarning/2, "…"))
	}
}

// renameMatched gives the objects that the kustomization's patches have matched their names after substitution.
func (p *pipeline) renameMatched() {
	renamed := map[manifest.ID]manifest.ID{}
	for i, o := range p.unsubstituted {
		renamed[o.ID()] = p.folder.Objects[i].ID()
	}

	for _, use := range p.folder.PatchUses {
		for i, id := range use.Matched {
			if now, ok := renamed[id]; ok {
				use.Matched[i] = now
			}
		}
	}
}

// recoverPatchUses returns what the spec's patches match in k, a reused render of 0.13.0 or earlier. It returns nil if
// k lacks the chart's output.
func (r *rendering) recoverPatchUses(ctx context.Context, k storage.Render) []harmgate.PatchUse {
	output, exact, err := r.outputOf(k)
	if err != nil || !exact || r.finish(ctx, &k, output) != nil {
		return nil
	}

	_, uses := r.patchedWithTests(ctx, k)

	return uses
}

// reasonUnknown is the reason of a verdict against a render of 0.13.0 or earlier, which does not name the objects that
// its patches matched. Such a render runs after a rollback, or if its source had changed before the upgrade.
const reasonUnknown = "it may have matched in the running release"

// flagSpecPatches sets the verdicts of spec.patches in next, by the hashes in running.Patches.
func (s *Sources) flagSpecPatches(running, next storage.Render, patches []addons.Patch) {
	// An edit gives a patch another hash, so any matching patch that is gone may be the unmatched one.
	gone := slices.DeleteFunc(slices.Clone(running.Patches), func(id string) bool { return strings.Contains(id, "#") })
	isNew := map[string]bool{}

	for i, patch := range patches {
		encoded, _ := json.Marshal(patch) // a patch holds only strings, so encoding cannot fail
		old := harmgate.Finding{Kind: harmgate.UnmatchedPatch, Place: s.Hash(encoded)}
		warning := folder.Unmatched(i)

		// The only record in a render of 0.12.0 is its warning.
		wasUnmatched := old.In(running.Findings) || (running.Patches == nil && slices.Contains(running.Warnings, warning))
		isNew[warning] = !wasUnmatched

		if !slices.Contains(unmatchedWarnings(next.PatchUses), warning) {
			gone = slices.DeleteFunc(gone, func(id string) bool { return id == old.Place })
		}
	}

	for i, use := range next.PatchUses {
		switch {
		case !isNew[use.Warning]:
		case !use.HasTarget:
			next.PatchUses[i].Flag(harmgate.ReasonNoTarget, nil)
		case running.Patches == nil, len(gone) > 0:
			next.PatchUses[i].Flag(reasonUnknown, nil)
		}
	}
}

// flagKustomizePatches sets the verdicts of the kustomizations' patches. For each use that matched, running.Patches has
// a hash of the target and one of the text, each followed by # and a count.
func (s *Sources) flagKustomizePatches(running storage.Render, uses []harmgate.PatchUse) {
	hashes := func(use harmgate.PatchUse) (target, text string) {
		return s.Hash(fmt.Appendf(nil, "target %s in %q", use.Target, use.List)), s.Hash(fmt.Appendf(nil, "patch %q in %q", use.Text, use.List))
	}
	matches := map[string]int{}
	hadMore := func(hash string) bool {
		return slices.Contains(running.Patches, fmt.Sprint(hash, "#", matches[hash]+1))
	}

	for _, use := range uses {
		if target, text := hashes(use); use.HasTarget && len(use.Matched) > 0 {
			matches[target]++
			matches[text]++
		}
	}

	for i, use := range uses {
		target, text := hashes(use)
		isMistyped := hadMore(text) && matches[target] == 0

		if len(use.Matched) == 0 && (hadMore(target) || isMistyped) {
			uses[i].Flag(reasonUnknown, nil)
		}
	}
}
