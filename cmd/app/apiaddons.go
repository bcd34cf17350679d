package app

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"

	temporalclient "go.temporal.io/sdk/client"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/utils/clock"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/activities/addon"
	addons "example.com/fairlead/api/addons/v1alpha1"
	api "example.com/fairlead/api/client"
	"example.com/fairlead/api/server"
	"example.com/fairlead/internal/addons/plan"
	"example.com/fairlead/internal/addons/request"
	"example.com/fairlead/internal/addons/source"
	"example.com/fairlead/internal/addons/storage"
	"example.com/fairlead/temporal/wire"
)

// servedAddons returns the dependencies of the API's add-on routes, or nil if add-ons are disabled.
func (r *runner) servedAddons(sources *source.Sources, record func(api.Activity)) *server.Addons {
	if !r.manager.managesAddons() {
		return nil
	}
	sets := &addonSets{client: r.live, namespace: r.addons.system, temporal: r.temporal}
	inspector := r.apiInspector(sets)
	// A commit may cause no sync, as when it suspends an add-on, so it needs its own entry in the timeline.
	committed := func(req request.Edit, commit, verb string) {
		record(api.Activity{Action: api.ActionEdit, Kind: "Addon", Name: req.Name, Who: req.Who, Commit: commit, Subject: verb + " " + req.Name})
	}

	edits := r.definitionEditor(sources, inspector)
	edits.Committed = committed

	return &server.Addons{
		Cache:     r.mgr.GetClient(),
		Informers: r.mgr.GetCache(),
		Objects:   r.live,
		Sets:      sets,
		Inspector: inspector,
		Charts:    r.trackCharts(inspector),

		Git:         edits,
		GitBase:     r.addons.gitBaseURL,
		Live:        r.live,
		Namespace:   r.addons.system,
		CatalogFile: r.console.CatalogFile,
	}
}

// cacheAddons warms the Addon cache before the first request. A missing CRD is not an error, because it may be
// installed later.
func (r *runner) cacheAddons(ctx context.Context) error {
	_, err := r.mgr.GetCache().GetInformer(ctx, &addons.Addon{})
	switch {
	case ctx.Err() != nil:
		return nil
	case meta.IsNoMatchError(err):
		r.log.Warn("the Addon CRD is not installed, so the API serves no add-ons; apply deploy/crds")
		return nil
	case err != nil:
		return fmt.Errorf("watch the Addons: %w", err)
	}
	return nil
}

// addonSets gives the HTTP API access to the set store, which holds the add-ons' renders and plans. The store is
// opened again for each request, because it can change after this process has started: its namespace may be
// created later, or its secret key may be restored from a backup.
type addonSets struct {
	client    client.Client
	namespace string
	temporal  temporalclient.Client
}

func (s *addonSets) open(ctx context.Context) (storage.Store, error) {
	store, err := storage.OpenBlobs(ctx, storage.BlobOptions{Client: s.client, Namespace: s.namespace, Clock: clock.RealClock{}, Random: rand.Reader})
	return storage.Store{Blobs: store}, err
}

// Signer implements server.Sets.
func (s *addonSets) Signer(ctx context.Context) (func([]byte) string, error) {
	store, err := s.open(ctx)
	if err != nil {
		return nil, err
	}
	return store.Hash, nil
}

// Plan implements server.Sets.
func (s *addonSets) Plan(ctx context.Context, a *addons.Addon) (api.Plan, error) {
	if a.Status.Sets == nil || a.Status.Sets.Plan == "" {
		return api.Plan{}, api.ErrNoPlan
	}
	store, err := s.open(ctx)
	if err != nil {
		return api.Plan{}, err
	}

	stored, err := store.Plan(ctx, a.Name, storage.Digest(a.Status.Sets.Plan))
	if errors.Is(err, storage.ErrNotFound) {
		err = errors.Join(api.ErrNoPlan, err)
	}
	if err != nil {
		return api.Plan{}, fmt.Errorf("read the plan of add-on %s: %w", a.Name, err)
	}
	return apiPlan(stored), nil
}

// InventoryLost reports whether the list of the add-on's objects is missing or corrupt.
func (s *addonSets) InventoryLost(ctx context.Context, a *addons.Addon) (bool, error) {
	if a.Status.Sets == nil || a.Status.Sets.Inventory == "" {
		return false, nil
	}
	store, err := s.open(ctx)
	if err != nil {
		return false, err
	}

	_, err = store.Inventory(ctx, a.Name, storage.Digest(a.Status.Sets.Inventory))
	if storage.IsLost(err) {
		return true, nil
	}
	return false, err
}

// apiPlan converts a stored plan to its API form, omitting the data that only a sync needs.
func apiPlan(stored storage.Plan) api.Plan {
	out := api.Plan{Hash: stored.Hash, Made: stored.Made, Counts: api.PlanCounts(stored.Counts), Items: make([]api.PlanItem, len(stored.Items))}
	for i := range stored.Items {
		item := &stored.Items[i]
		out.Items[i] = api.PlanItem{
			Object: api.Object(addon.ObjectRefOf(item.ID, item.Version)), Action: string(item.Action), Diff: item.Diff, Immutable: item.Immutable,
			Unverified: item.Unverified, Blocked: item.Blocked, Owner: item.Owner, Note: item.Note, Adopts: item.Adopts, Warning: item.Warnings(),
		}
	}

	for _, h := range wire.PostSyncLast(stored.Hooks, func(h plan.Hook) bool { return h.PostSync }) {
		out.Hooks = append(out.Hooks, apiHook(h))
	}

	for _, f := range stored.Findings {
		out.Findings = append(out.Findings, api.PlanFinding{Kind: string(f.Kind), Message: f.Message})
	}

	return out
}

func apiHook(h plan.Hook) api.PlanHook {
	out := api.PlanHook{Object: api.Object(addon.ObjectRefOf(h.ID, "")), Weight: h.Weight, PostSync: h.PostSync}
	for _, e := range h.Events {
		out.Events = append(out.Events, string(e))
	}
	return out
}
