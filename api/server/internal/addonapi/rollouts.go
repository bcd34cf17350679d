package addonapi

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/util/cache"
	"k8s.io/utils/clock"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/api/server/internal/httpapi"
	"example.com/fairlead/internal/addons/promotion/rollout"
)

// followedTTL is how long a followed cluster's report is reused. Every open console page polls for it.
const followedTTL = 5 * time.Second

// clusterView is the state of the add-ons in this cluster, whose Name is empty, or in one that it follows.
type clusterView struct {
	Name   string          `json:"name"`
	URL    string          `json:"url,omitempty"`
	Error  string          `json:"error,omitempty"`
	Addons []rollout.Addon `json:"addons"`
}

// rollouts serves the state of add-ons to the clusters that follow this one, and reads that of the followed ones.
type rollouts struct {
	store store
	syncs gitSyncs
	// namespace holds the Secrets with the tokens for followed clusters.
	namespace string
	clock     clock.PassiveClock
	followed  *cache.Expiring
}

// getRollouts serves the clusters that follow this one.
func (h rollouts) getRollouts(w http.ResponseWriter, r *http.Request) error {
	query := r.URL.Query()
	name := query.Get("addon")
	query.Del("addon")
	for key := range query {
		return httpapi.BadRequest("invalid_query", "unknown parameter %q: use addon", key)
	}
	if h.syncs.live == nil {
		return errNoLiveClient
	}
	ctx, cancel := context.WithTimeout(r.Context(), httpapi.KubeReadTimeout)
	defer cancel()
	report, err := rollout.Read(ctx, h.syncs.live, name, h.clock.Now())
	if err == nil {
		httpapi.Respond(w, http.StatusOK, report)
	}
	return err
}

// listClusters lists the followed clusters, and then this one.
func (h rollouts) listClusters(w http.ResponseWriter, r *http.Request) error {
	syncs, err := h.syncs.list(r.Context())
	if err != nil {
		return err
	}
	all, err := h.store.list(r.Context())
	if err != nil {
		return err
	}
	var followed []addons.FollowedCluster
	for _, g := range syncs {
		followed = append(followed, g.Followed()...)
	}
	slices.SortStableFunc(followed, func(a, b addons.FollowedCluster) int {
		return cmp.Or(strings.Compare(a.Name, b.Name), strings.Compare(a.URL, b.URL))
	})
	followed = slices.CompactFunc(followed, func(a, b addons.FollowedCluster) bool { return a.Name == b.Name && a.URL == b.URL })
	views := make([]clusterView, len(followed))
	var group sync.WaitGroup
	for i, cluster := range followed {
		group.Go(func() { views[i] = h.viewOfFollowed(r.Context(), cluster) })
	}
	group.Wait()
	views = append(views, clusterView{Addons: withoutEvidence(rollout.NewReport(syncs, all, h.clock.Now()))})
	httpapi.Respond(w, http.StatusOK, map[string][]clusterView{"clusters": views})
	return nil
}

func (h rollouts) viewOfFollowed(ctx context.Context, cluster addons.FollowedCluster) clusterView {
	key := cluster.Name + " " + cluster.URL
	stored, _ := h.followed.Get(key)
	if view, ok := stored.(clusterView); ok {
		return view
	}
	// The result is shared, so it must not depend on this caller staying connected.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), httpapi.KubeReadTimeout)
	defer cancel()
	report, err := rollout.Remote{Secrets: h.syncs.live, Namespace: h.namespace}.Report(ctx, cluster, "")
	view := clusterView{Name: cluster.Name, URL: cluster.URL, Addons: withoutEvidence(report)}
	if err != nil {
		view.Error = err.Error()
	}
	h.followed.Set(key, view, followedTTL)
	return view
}

// withoutEvidence returns the add-ons of a report without the details that only a hold needs.
func withoutEvidence(report rollout.Report) []rollout.Addon {
	for i := range report.Addons {
		a := &report.Addons[i]
		a.Files = nil
		a.Runs = nil
		a.Content = nil
		a.Rendered = nil
	}
	return httpapi.OrEmpty(report.Addons)
}
