package harmgate

import (
	"fmt"
	"slices"

	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/mask"
)

// This file decides which of the patches that match nothing are findings.

// PatchUse records one use of a patch. A base or component has one for each time that it is included, and a patch with
// several documents has one for each document. It may contain secrets.
type PatchUse struct {
	// List names the list that has the patch: spec.patches, or the folder of a kustomization.
	List string `json:"list"`
	// Text is the patch, or the name of its file.
	Text string `json:"text,omitempty"`
	// Target describes what the patch selects. If HasTarget is false, that is the object that the patch itself names.
	Target    string `json:"target"`
	HasTarget bool   `json:"hasTarget,omitempty"`
	// Matched has the objects that the patch matched, under their final names.
	Matched []manifest.ID `json:"matched,omitempty"`
	// Warning is set if the patch matched nothing.
	Warning string `json:"warning,omitempty"`
	// Verdict is set if that is a finding.
	Verdict Verdict `json:"verdict,omitzero"`
}

// Verdict says why a patch that matches nothing is a finding. The patch retains it until it matches again, so that the
// finding remains accepted, or unaccepted, in later releases.
type Verdict struct {
	Reason string `json:"reason"`
	// Place is the Place of the finding.
	Place string `json:"place"`
}

// Patched holds the uses of patches in a render, and the objects and hooks that resulted.
type Patched struct {
	Uses    []PatchUse
	Objects []manifest.ID
}

// ReasonNoTarget is the Verdict.Reason of a new patch that has no target. kustomize refuses such a patch.
const ReasonNoTarget = "it names an object that is not rendered"

// JudgePatches returns the uses of next with their verdicts. running is zero for a first install.
func JudgePatches(running, next Patched) []PatchUse {
	uses := slices.Clone(next.Uses)
	predecessors, removed := pairUses(running.Uses, uses)

	for i, use := range uses {
		before := predecessors[i]
		retargeted := before.Target != use.Target

		// After an edit of both its text and its target, a patch has no predecessor, and looks like a removal and an addition.
		if before.Target == "" {
			before = replacedIn(use.List, removed)
		}

		switch {
		case use.matches():
		case retargeted && !use.HasTarget:
			uses[i].Flag(ReasonNoTarget, nil)
		case retargeted && before.matches():
			uses[i].Flag("it replaces a patch that matched", before.Matched)
		case slices.ContainsFunc(next.Objects, before.hasMatched):
			uses[i].Flag("it used to match an object that is still rendered", before.Matched)
		case addsKindOf(before.Matched, running.Objects, next.Objects):
			uses[i].Flag("it used to match, and the plan adds an object of that kind", before.Matched)
		default:
			uses[i].Verdict = before.Verdict
		}
	}

	return uses
}

// Flag makes the use a finding. lost has the objects that the patch used to match, which distinguish it from its other uses.
func (u *PatchUse) Flag(reason string, lost []manifest.ID) {
	u.Verdict = Verdict{Reason: reason, Place: fmt.Sprint(u.List, " ", u.Target, " ", lost)}
}

// PatchFindings returns the findings of the uses that have a verdict.
func PatchFindings(uses []PatchUse) (findings []Finding) {
	for _, use := range uses {
		if use.Verdict != (Verdict{}) {
			message := use.Warning + ", so an object may be deployed without it (" + use.Verdict.Reason + "): correct its target, or remove it"
			findings = Add(findings, Finding{Kind: UnmatchedPatch, Place: use.Verdict.Place, Message: message})
		}
	}

	return findings
}

// samePatch has the tests by which a running use is recognized in the next render, the most certain first. None depends
// on the position in a list.
var samePatch = []func(old, use PatchUse) bool{
	// The uses of a component that is included twice differ only in what they match.
	func(old, use PatchUse) bool { return old.List == use.List && old.isSame(use) && old.hasOutcomeOf(use) },
	func(old, use PatchUse) bool { return old.List == use.List && old.isSame(use) },
	// The patch was moved, or its folder was renamed.
	PatchUse.isSame,
	// The target of a matching patch was edited, correctly or not.
	func(old, use PatchUse) bool { return old.sharesText(use) && old.matches() && use.matches() },
	func(old, use PatchUse) bool { return old.sharesText(use) && old.matches() },
	// The text was edited.
	func(old, use PatchUse) bool { return old.sharesTarget(use) && old.hasOutcomeOf(use) },
	PatchUse.sharesTarget,
	// The target of an unmatched patch was edited.
	PatchUse.sharesText,
	// Both were edited, and the patch still matches the same object.
	func(old, use PatchUse) bool { return old.List == use.List && use.matches() && old.hasOutcomeOf(use) },
}

// pairUses returns the running use that each of next continues, which is zero for a new one, and the running uses that remain.
func pairUses(running, next []PatchUse) (predecessors, removed []PatchUse) {
	predecessors = make([]PatchUse, len(next))
	removed = slices.Clone(running)

	for _, same := range samePatch {
		for i, use := range next {
			if predecessors[i].Target != "" {
				continue
			}

			if j := slices.IndexFunc(removed, func(old PatchUse) bool { return same(old, use) }); j >= 0 {
				predecessors[i] = removed[j]
				removed = slices.Delete(removed, j, j+1)
			}
		}
	}

	return predecessors, removed
}

// replacedIn returns the removed use that a new one in list may replace: one that matched, or else one with a verdict.
func replacedIn(list string, removed []PatchUse) (replaced PatchUse) {
	for _, old := range removed {
		if old.List == list && old.matches() {
			return old
		}

		if old.List == list && old.Verdict != (Verdict{}) {
			replaced = old
		}
	}

	return replaced
}

func (u PatchUse) matches() bool { return len(u.Matched) > 0 }

func (u PatchUse) isSame(other PatchUse) bool {
	return u.Text == other.Text && u.Target == other.Target
}

func (u PatchUse) sharesText(other PatchUse) bool {
	return u.List == other.List && u.Text == other.Text
}

func (u PatchUse) sharesTarget(other PatchUse) bool {
	return u.List == other.List && u.Target == other.Target
}

// hasOutcomeOf reports whether both uses matched a common object, or both matched nothing.
func (u PatchUse) hasOutcomeOf(other PatchUse) bool {
	return (!u.matches() && !other.matches()) || slices.ContainsFunc(other.Matched, u.hasMatched)
}

func (u PatchUse) hasMatched(id manifest.ID) bool { return hasObject(u.Matched, id) }

// addsKindOf reports whether next has an object that running lacks, and that has the kind of one in matched.
func addsKindOf(matched, running, next []manifest.ID) bool {
	return slices.ContainsFunc(next, func(id manifest.ID) bool {
		return slices.ContainsFunc(matched, func(m manifest.ID) bool { return m.GroupKind == id.GroupKind }) && !hasObject(running, id)
	})
}

// hasObject reports whether ids has the object id, or another version of it from the same generator. An object of a
// kustomization may get or lose its namespace after the build, so an empty namespace equals any other.
func hasObject(ids []manifest.ID, id manifest.ID) bool {
	return slices.ContainsFunc(ids, func(other manifest.ID) bool {
		sameNamespace := other.Namespace == id.Namespace || other.Namespace == "" || id.Namespace == ""

		return other.GroupKind == id.GroupKind && sameNamespace && withoutHash(other) == withoutHash(id)
	})
}

// withoutHash returns the name of an object without the suffix that a kustomization's generator appends.
func withoutHash(id manifest.ID) string {
	if id.Kind != "ConfigMap" && id.Kind != "Secret" {
		return id.Name
	}

	return mask.GeneratedSuffix.ReplaceAllString(id.Name, "")
}
