package server

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/go-chi/chi/v5"
	"k8s.io/apimachinery/pkg/util/cache"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/pkg/rollout"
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

func (s *server) rolloutRoutes(r chi.Router) {
	followed := cache.NewExpiring()
	r.Get("/v1/rollouts", s.withAddons(s.getRollouts))
	r.Get("/v1/clusters", s.withAddons(func(w http.ResponseWriter, r *http.Request, a *Addons) error {
		return s.listClusters(w, r, a, followed)
	}))
	r.Get("/v1/freeze", s.withAddons(getFreeze))
	r.Put("/v1/freeze", s.withAddons(s.freeze))
	r.Delete("/v1/freeze", s.withAddons(s.unfreeze))
}

// getRollouts serves the clusters that follow this one.
func (s *server) getRollouts(w http.ResponseWriter, r *http.Request, a *Addons) error {
	query := r.URL.Query()
	name := query.Get("addon")
	query.Del("addon")
	for key := range query {
		return badRequest("invalid_query", "unknown parameter %q: use addon", key)
	}
	if a.Live == nil {
		return errNoLiveClient
	}
	ctx, cancel := context.WithTimeout(r.Context(), addonReadTimeout)
	defer cancel()
	report, err := rollout.Read(ctx, a.Live, name, s.Clock.Now())
	if err == nil {
		respond(w, r, http.StatusOK, report)
	}
	return err
}

// listClusters lists the followed clusters, and then this one.
func (s *server) listClusters(w http.ResponseWriter, r *http.Request, a *Addons, cached *cache.Expiring) error {
	syncs, err := a.gitSyncs(r.Context())
	if err != nil {
		return err
	}
	all, err := a.list(r.Context())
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
		group.Go(func() { views[i] = a.viewOfFollowed(r.Context(), cluster, cached) })
	}
	group.Wait()
	views = append(views, clusterView{Addons: withoutEvidence(rollout.NewReport(syncs, all, s.Clock.Now()))})
	respond(w, r, http.StatusOK, map[string][]clusterView{"clusters": views})
	return nil
}

func (a *Addons) viewOfFollowed(ctx context.Context, cluster addons.FollowedCluster, cached *cache.Expiring) clusterView {
	key := cluster.Name + " " + cluster.URL
	stored, _ := cached.Get(key)
	if view, ok := stored.(clusterView); ok {
		return view
	}
	// The result is shared, so it must not depend on this caller staying connected.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), addonReadTimeout)
	defer cancel()
	report, err := rollout.Remote{Secrets: a.Live, Namespace: a.Namespace}.Report(ctx, cluster, "")
	view := clusterView{Name: cluster.Name, URL: cluster.URL, Addons: withoutEvidence(report)}
	if err != nil {
		view.Error = err.Error()
	}
	cached.Set(key, view, followedTTL)
	return view
}

// withoutEvidence returns the add-ons of a report without the details that only a hold needs.
func withoutEvidence(report rollout.Report) []rollout.Addon {
	for i := range report.Addons {
		report.Addons[i].Files, report.Addons[i].Runs = nil, nil
	}
	return orEmpty(report.Addons)
}
