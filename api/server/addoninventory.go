package server

import (
	"context"
	"net/http"
	"slices"

	"golang.org/x/sync/errgroup"

	addons "example.com/fairlead/api/addons/v1alpha1"
	api "example.com/fairlead/api/client"
	"example.com/fairlead/internal/outdated"
)

// parallelRenders bounds how many stored renders one request has in memory.
const parallelRenders = 4

// imageLister is an optional extension of Inspector.
type imageLister interface {
	Images(ctx context.Context, addon string) ([]api.Image, error)
}

var errNoInspector = &httpError{http.StatusServiceUnavailable, "objects_unavailable", "this API server cannot read the objects of add-ons"}

func listChartVersions(w http.ResponseWriter, r *http.Request, a *Addons) error {
	if err := noParameters(r.URL.Query(), "GET /v1/chart-versions"); err != nil {
		return err
	}
	if a.Charts == nil {
		return errNoInspector
	}
	all, err := a.list(r.Context())
	if err != nil {
		return err
	}
	extendDeadline(w, outdated.Timeout)
	respond(w, r, http.StatusOK, map[string][]api.ChartVersions{"charts": orEmpty(a.Charts.Check(r.Context(), all))})
	return nil
}

func listImages(w http.ResponseWriter, r *http.Request, a *Addons) error {
	all, err := a.selected(r)
	if err != nil {
		return err
	}
	lister, ok := a.Inspector.(imageLister)
	if !ok {
		return errNoInspector
	}
	extendDeadline(w, inspectTimeout)
	ctx, cancel := context.WithTimeout(r.Context(), inspectTimeout)
	defer cancel()
	out := make([]api.AddonImages, len(all))
	var group errgroup.Group
	group.SetLimit(parallelRenders)
	for i := range all {
		group.Go(func() error {
			images, err := lister.Images(ctx, all[i].Name)
			out[i] = api.AddonImages{Addon: all[i].Name, Images: orEmpty(images)}
			if err != nil {
				out[i].Error = err.Error()
			}
			return nil
		})
	}
	_ = group.Wait() // failures are in out
	respond(w, r, http.StatusOK, map[string][]api.AddonImages{"addons": out})
	return nil
}

// selected returns the Addon that the query parameter addon names, or else all of them.
func (a *Addons) selected(r *http.Request) ([]addons.Addon, error) {
	query := r.URL.Query()
	for key, values := range query {
		if key != "addon" || len(values) > 1 {
			return nil, badRequest("invalid_query", "unknown or repeated parameter %q: use addon, once", key)
		}
	}
	all, err := a.list(r.Context())
	if err != nil || !query.Has("addon") {
		return all, err
	}
	name := query.Get("addon")
	i := slices.IndexFunc(all, func(one addons.Addon) bool { return one.Name == name })
	if i < 0 {
		return nil, &httpError{http.StatusNotFound, "unknown_addon", "add-on " + name + " not found; see fairlead addon list or GET /v1/addons"}
	}
	return all[i : i+1], nil
}

// newerVersion returns the newest version of the add-on's chart that is already known, if it is not running yet.
func (a *Addons) newerVersion(addon *addons.Addon) string {
	if a.Charts == nil {
		return ""
	}
	return a.Charts.Newer(addon)
}
