package client

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
)

// Reach lists clusters of a clusters file.
type Reach struct {
	// Clusters are those that a Definition selects, or those in which a Commit changes the add-on.
	Clusters []string `json:"clusters"`
	// Here is this cluster's name.
	Here string `json:"here"`
	// Overridden is true if an override keeps this cluster from getting a part of a Commit's edit.
	Overridden bool `json:"overridden,omitempty"`
	// Possible is true if the definition lacks the field clusters, or if the clusters file is unusable. A change then reaches
	// every cluster that reads the definition's folder and branch, which is known only for this one.
	Possible bool `json:"possible,omitempty"`
}

// Others returns the clusters besides this one. r may be nil.
func (r *Reach) Others() []string {
	if r == nil {
		return nil
	}

	return slices.DeleteFunc(slices.Clone(r.Clusters), func(name string) bool { return name == r.Here })
}

// Summary describes the reach of a commit. It is empty if r is nil.
func (r *Reach) Summary() string { return r.SummaryOf("the change") }

// SummaryOf is like Summary, with the given subject of the sentence.
func (r *Reach) SummaryOf(subject string) string {
	if r == nil {
		return ""
	}

	summary := subject + " reaches "

	switch others := r.Others(); {
	case len(r.Clusters) == 0:
		summary += "no cluster"
	case !r.Possible:
		summary += strings.Join(r.Clusters, ", ")
	case len(others) == 0:
		summary += r.Here + ", and any other cluster that reads this add-on's file"
	default:
		summary += r.Here + ", and may reach " + strings.Join(others, ", ")
	}

	if r.Overridden {
		summary += "; an override hides it, or a part of it, in " + r.Here
	}

	return summary
}

// RemovalRefusal explains why a definition is not removed without the consent for all clusters. It is empty if the
// removal can reach no other cluster. r may be nil.
func (r *Reach) RemovalRefusal(file string) string {
	others := r.Others()
	if len(others) == 0 {
		return ""
	}

	reaches := "also selects"
	selector := ""

	if r.Possible {
		reaches = "has no field clusters, so it may also reach"
		selector = "`clusters: all` and "
	}

	return fmt.Sprintf("%s %s %s; pass --all-clusters (allClusters=true in the API) to remove it from every cluster. "+
		"To remove it only here, add %s`exceptClusters: [%s]` to the definition; that commit uninstalls the objects only if it has the trailer Fairlead-Uninstall",
		file, reaches, strings.Join(others, ", "), selector, r.Here)
}

// GitSyncClusters is the part of the response to GET /v1/gitsyncs that concerns other clusters.
type GitSyncClusters struct {
	GitSyncs []struct {
		Spec struct {
			Cluster       string
			Follow, Peers []struct{}
		}
	}
}

// IsSingle reports whether no GitSync names its cluster, or another one.
func (l GitSyncClusters) IsSingle() bool {
	for _, g := range l.GitSyncs {
		if g.Spec.Cluster != "" || len(g.Spec.Follow)+len(g.Spec.Peers) > 0 {
			return false
		}
	}

	return true
}

// IsSingleCluster is GitSyncClusters.IsSingle for the installation. It is false if the GitSyncs cannot be listed.
func (c *Client) IsSingleCluster(ctx context.Context) bool {
	var list GitSyncClusters

	return c.doInto(ctx, call{method: http.MethodGet, path: "/v1/gitsyncs"}, &list) == nil && list.IsSingle()
}
