package addonapi

import (
	"context"
	"net/http"

	api "example.com/fairlead/api/client"
	"example.com/fairlead/api/server/internal/httpapi"
	"example.com/fairlead/internal/addons/request"
)

type fetchResult struct {
	api.Fetched

	Addon Details `json:"addon"`
}

// fetchAddon reads an add-on's definition and source from git, and responds with what that has led to.
func (h views) fetchAddon(w http.ResponseWriter, r *http.Request) error {
	if err := httpapi.OperatorOnly(r, "sync add-ons"); err != nil {
		return err
	}

	name, err := addonName(r)
	if err != nil {
		return err
	}

	httpapi.ExtendDeadline(w, request.FetchTimeout)

	ctx, cancel := context.WithTimeout(r.Context(), request.FetchTimeout+httpapi.KubeWriteTimeout)
	defer cancel()

	found, err := request.Fetch(ctx, h.store.objects, h.store.waiter, name, "")
	if err != nil {
		return refusalOfSync(r, err)
	}

	result := fetchResult{Fetched: api.Fetched{Plan: found.Plan(), Problem: found.Problem}}

	result.Message, err = found.Answer()
	if err != nil {
		result.Message = err.Error()
		result.Stopped = true
	}

	result.Addon, err = h.describe(r.Context(), found.After)
	if err != nil {
		return err
	}

	httpapi.Respond(w, http.StatusOK, result)

	return nil
}
