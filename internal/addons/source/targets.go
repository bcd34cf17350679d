package source

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/folder"
	"example.com/fairlead/internal/addons/harmgate"
	"example.com/fairlead/internal/addons/storage"
)

// This file finds the patches in kustomizations whose targets have stopped matching.

// checkTargets returns the IDs of the patches that match, for storage.Render.Patches, and a finding for each patch that
// matched in a running render and now matches nothing. Shared components often have patches that never match, so those
// are not reported.
func (s *Sources) checkTargets(status *addons.AddonStatus, selections []folder.Selection, known []storage.Render) (matched []string, findings []harmgate.Finding) {
	var before, unmatchedTexts []string

	for _, k := range known {
		begun := status.Sync != nil && status.Sync.PlanHash != "" && status.Sync.Hash == k.Content
		if begun || k.Content == status.AppliedHash {
			before = append(before, k.Patches...)
		}
	}

	// A base or component may be included several times, so each match of an ID has a number.
	matches := map[string]int{}
	nextMatch := func(id string) string { return fmt.Sprint(id, "#", matches[id]+1) }

	for _, selection := range selections {
		target, text := s.patchIDs(selection)
		if !selection.Matched {
			unmatchedTexts = append(unmatchedTexts, text)

			continue
		}

		matched = append(matched, nextMatch(target), nextMatch(text))
		matches[target]++
		matches[text]++
	}

	for _, selection := range selections {
		target, text := s.patchIDs(selection)
		isMistyped := slices.Contains(before, nextMatch(text)) && matches[target] == 0

		if !selection.Matched && (slices.Contains(before, nextMatch(target)) || isMistyped) {
			findings = harmgate.Add(findings, harmgate.Finding{Kind: harmgate.UnmatchedPatch, Place: nextMatch(target), Message: fmt.Sprintf(
				"%skustomization: the patch with the target %s matches no object, so an object may be deployed without it: correct its target, or remove it",
				selection.Dir, targetOf(selection))})
		}
	}

	// A text that an unmatched patch shares does not identify the matching one.
	return slices.DeleteFunc(matched, func(match string) bool { return slices.Contains(unmatchedTexts, strings.Split(match, "#")[0]) }), findings
}

// patchIDs identifies a patch in two ways, so that it is still recognized after an edit of either its text or its target.
func (s *Sources) patchIDs(selection folder.Selection) (target, text string) {
	return s.Hash(fmt.Appendf(nil, "target %s in %q", targetOf(selection), selection.Dir)),
		s.Hash(fmt.Appendf(nil, "patch %q in %q", selection.Patch, selection.Dir))
}

func targetOf(selection folder.Selection) []byte {
	text, _ := json.Marshal(selection.Target) // a selector holds only strings, so encoding cannot fail

	return text
}
