package addoncli

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/api/client"
	"example.com/fairlead/internal/addons/promotion"
)

// This file chooses the clusters that a rollback of several leaves out, because they never got the change that it undoes.

// releaseFacts is what a release records that is comparable between clusters. Its number, hash and render are not.
type releaseFacts struct {
	// Each field is zero if it is not recorded.
	commit string
	// inputs are the definition and its files, and rendered the fields of the objects.
	inputs, rendered promotion.Content
}

// position is where the add-on stands in one cluster. It is zero if the cluster lacks the add-on, or has failed.
type position struct {
	cluster string
	// revision is the release to which the cluster returns, or 0 if it has none.
	revision int
	// The rollback leads from one release to another. If rolledBack is set, it has already started.
	from, to   releaseFacts
	rolledBack bool
}

// chooseSkipped maps each cluster that must stay as it is to a cluster that returns to what it runs. It fails if two
// clusters would skip each other, because either may then have the bad change.
func chooseSkipped(name string, all []position) (map[string]string, error) {
	skipped := map[string]string{}
	disputed := map[string]bool{}

	for _, p := range all {
		for _, other := range all {
			if p.runsTargetOf(other) {
				skipped[p.cluster] = other.cluster
				disputed[p.cluster] = disputed[p.cluster] || other.runsTargetOf(p)
			}
		}
	}

	if !slices.ContainsFunc(all, func(p position) bool { return disputed[p.cluster] }) {
		return skipped, nil
	}

	refusal := "nothing was rolled back, because two clusters each run what the other would return to; roll back those that have the bad change:"

	for _, p := range all {
		if mayReturn := disputed[p.cluster] || skipped[p.cluster] == ""; mayReturn && p.revision > 0 && !p.rolledBack {
			refusal += fmt.Sprintf("\n  fairlead %s addon rollback %s %d", contextFlag(p.cluster), name, p.revision)
		}
	}

	return nil, errors.New(refusal)
}

// runsTargetOf reports whether p runs the inputs to which the other cluster returns.
func (p position) runsTargetOf(other position) bool {
	if p.rolledBack || other.revision == 0 {
		return false
	}

	// A commit is the same in all clusters, even if it gives each of them other values.
	undoesCommit := other.from.commit != "" && other.to.commit != "" && other.from.commit != other.to.commit
	if undoesCommit && slices.Contains([]string{other.from.commit, other.to.commit}, p.from.commit) {
		return p.from.commit == other.to.commit
	}

	if undone := differing(other.from.inputs, other.to.inputs); len(undone) > 0 {
		return agreeOn(undone, p.from.inputs, other.to.inputs)
	}

	// A change to a referenced ConfigMap shows only in the rendered fields.
	return agreeOn(differing(other.from.rendered, other.to.rendered), p.from.rendered, other.to.rendered)
}

// differing is promotion.Differing, but is empty if either content is not recorded.
func differing(a, b promotion.Content) promotion.Names {
	if a == nil || b == nil {
		return nil
	}

	return promotion.Differing(a, b)
}

// agreeOn reports whether a cluster runs the target's value for all that a rollback changes. Overrides make the rest differ.
func agreeOn(undone promotion.Names, running, target promotion.Content) bool {
	return len(undone) > 0 && running != nil && len(differing(running, target).Intersection(undone)) == 0
}

// positionOf reads the position of a cluster from its add-on.
func positionOf(cluster string, a client.AddonDetails) position {
	target, _ := previousRelease(a)

	// The release that the rollback undoes is the newest, apart from the rollback's own. A sync has none until it ends.
	var undone client.AddonRelease

	for _, r := range a.Releases {
		isRollback := a.Rollback != nil && r.Hash == target.Hash
		isOutdated := a.Rollback == nil && a.Sync != nil

		if !isRollback && !isOutdated {
			undone = r
		}
	}

	p := position{cluster: cluster, revision: target.Number, rolledBack: a.Rollback != nil}
	p.from.commit = undone.Commit
	p.to.commit = target.Commit
	p.from.inputs, p.to.inputs = contentsOf(a.Content, undone, target)
	p.from.rendered, p.to.rendered = contentsOf(a.Rendered, undone, target)

	return p
}

// contentsOf returns what an addons.ContentHistory has recorded for two releases, or nil.
func contentsOf(recorded json.RawMessage, undone, target client.AddonRelease) (from, to promotion.Content) {
	var history addons.ContentHistory

	_ = json.Unmarshal(recorded, &history) // the API of the previous release sends none

	for _, v := range slices.Backward(promotion.Versions(&history)) {
		switch {
		case v.Hash != "" && v.Hash == undone.Hash:
			from = v.Content
		case from == nil && v.Attempted: // an unfinished or failed sync has recorded no hash
			from = v.Content
		}

		if v.Hash != "" && v.Hash == target.Hash {
			to = v.Content
		}
	}

	return from, to
}
