package server

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"time"

	api "example.com/fairlead/api/client"
)

// inspectTimeout bounds a read of live objects. It is shorter than the API client's timeout, so that the client
// receives an error message instead of timing out.
const inspectTimeout = 30 * time.Second

// Inspector reads the live objects of add-ons, and masks their secrets.
type Inspector interface {
	// Objects returns the health of each object, unhealthy ones first.
	Objects(ctx context.Context, addon string) ([]api.ObjectHealth, error)
	// Object returns the live state of o, or nil if o is not an object of the add-on.
	Object(ctx context.Context, addon string, o api.Object) (*api.LiveObject, error)
}

func listObjects(w http.ResponseWriter, r *http.Request, a *Addons) error {
	if err := noParameters(r.URL.Query(), "GET /v1/addons/{name}/objects"); err != nil {
		return err
	}
	var objects []api.ObjectHealth
	err := a.inspect(w, r, func(ctx context.Context, addon string) (err error) {
		objects, err = a.Inspector.Objects(ctx, addon)
		return err
	})
	if err == nil {
		respond(w, r, http.StatusOK, map[string][]api.ObjectHealth{"objects": orEmpty(objects)})
	}
	return err
}

func getObject(w http.ResponseWriter, r *http.Request, a *Addons) error {
	query := r.URL.Query()
	wanted := api.Object{Namespace: query.Get("namespace"), Name: pathParam(r, "object")}
	wanted.Kind, wanted.Group, _ = strings.Cut(pathParam(r, "kind"), ".")
	query.Del("namespace")
	for key := range query {
		return badRequest("invalid_query", "unknown parameter %q: use namespace", key)
	}
	var live *api.LiveObject
	err := a.inspect(w, r, func(ctx context.Context, addon string) (err error) {
		live, err = a.Inspector.Object(ctx, addon, wanted)
		return err
	})
	switch {
	case err != nil:
		return err
	case live == nil:
		return &httpError{http.StatusNotFound, "unknown_object",
			fmt.Sprintf("add-on %s has no %s %s; see fairlead addon objects %[1]s", pathParam(r, "name"), wanted.Kind, wanted.Name)}
	}
	respond(w, r, http.StatusOK, live)
	return nil
}

// inspect checks that the add-on in the URL path exists, and then calls the read function with a timeout.
func (a *Addons) inspect(w http.ResponseWriter, r *http.Request, read func(ctx context.Context, addon string) error) error {
	addon, err := a.cachedAddon(r)
	if err != nil {
		return err
	}
	if a.Inspector == nil {
		return errNoInspector
	}
	extendDeadline(w, inspectTimeout)
	ctx, cancel := context.WithTimeout(r.Context(), inspectTimeout)
	defer cancel()
	if err := read(ctx, addon.Name); err != nil {
		return &httpError{http.StatusServiceUnavailable, "objects_unavailable", "cannot read the objects of add-on " + addon.Name + ": " + err.Error()}
	}
	return nil
}
