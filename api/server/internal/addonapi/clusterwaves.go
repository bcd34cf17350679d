package addonapi

import (
	"slices"

	api "example.com/fairlead/api/client"
)

// numberWaves sets each view's wave: 1 if it follows none of the others, or else one more than the latest that it follows.
func numberWaves(views []clusterView) {
	type relation struct{ follower, followed int }

	var relations []relation

	for i := range views {
		for j := range views {
			if i != j && views[i].followsCluster(&views[j]) {
				relations = append(relations, relation{i, j})
			}
		}
	}

	// A peer that does not say whom it follows comes last, unless a cluster follows it.
	waves := make([]int, len(views))

	for i, view := range views {
		isFollowed := slices.ContainsFunc(relations, func(r relation) bool { return r.followed == i })
		if view.Role == api.ClusterPeer && !view.reportsFollows && !isFollowed {
			waves[i] = len(views)
		}
	}

	// No chain is longer than the list. The limit ends the growth in a cycle.
	for range views {
		for _, r := range relations {
			waves[r.follower] = min(max(waves[r.follower], waves[r.followed]+1), len(views)-1)
		}
	}

	distinct := slices.Compact(slices.Sorted(slices.Values(waves)))
	for i, wave := range waves {
		views[i].Wave = slices.Index(distinct, wave) + 1
	}
}

// followsCluster reports whether v follows the other cluster. Each GitSync chooses the names of those that it follows, so
// any name by which the other is known counts.
func (v *clusterView) followsCluster(other *clusterView) bool {
	return slices.ContainsFunc(v.follows, func(name string) bool {
		return name == other.Name || name == other.ClusterName || slices.Contains(other.entries, name)
	})
}
