package server

import (
	"context"
	"errors"
	"net/http"
	"slices"

	api "example.com/fairlead/api/client"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/api/server/internal/httpapi"
	"example.com/fairlead/internal/pkg/access"
	"example.com/fairlead/internal/status/timeline"
)

// +kubebuilder:rbac:namespace=fairlead-system,groups="",resources=configmaps,verbs=get;list;create;update

// ActivityStore holds the timeline entries that are not in an Addon's status.
type ActivityStore interface {
	// Entries returns the entries, newest first. If it returns an error, it also returns the entries that it
	// could read.
	Entries(ctx context.Context) ([]*api.Activity, error)
}

// listActivity serves the timeline. If the Addons or the store cannot be read, the response is partial and has
// a warning.
func (s *server) listActivity(w http.ResponseWriter, r *http.Request) {
	if err := httpapi.ReaderOnly(r, "view activity"); err != nil {
		s.fail(w, r, err)
		return
	}
	filter, err := timeline.ParseFilter(r.URL.Query(), s.Clock.Now())
	if err != nil {
		httpapi.RespondError(w, r, http.StatusBadRequest, "invalid_query", err.Error())
		return
	}
	ctx, cancel := context.WithTimeout(r.Context(), httpapi.KubeReadTimeout)
	defer cancel()
	all, err := s.addons.RecentSyncs(ctx)
	if s.Activity != nil {
		stored, storeErr := s.Activity.Entries(ctx)
		all, err = append(all, stored...), errors.Join(err, storeErr)
	}

	if namespaces := httpapi.CallerOf(r).Namespaces(access.ScopeRead); namespaces != nil {
		// Only proxies and pools have a namespace. Notifications describe the installation's receivers.
		all = slices.DeleteFunc(all, func(e *api.Activity) bool { return !namespaces.Has(e.Namespace) || e.Action == api.ActionNotification })
		if err != nil {
			err = errors.New("part of it cannot be read")
		}
	}
	page := filter.Page(all)
	s.addons.LinkCommits(ctx, page.Entries)

	for i, e := range page.Entries {
		page.Entries[i].WorkflowURL = s.TemporalUI.Workflow(e.Workflow, e.RunID)
	}

	if err != nil {
		page.Warning = "the timeline is incomplete: " + err.Error()
	}
	httpapi.Respond(w, http.StatusOK, page)
}

// record adds an entry to the timeline. The API writes to the timeline in no other way.
func (s *server) record(e api.Activity) {
	if s.RecordActivity != nil {
		s.RecordActivity(e)
	}
}

// recordCooldown adds the caller's change of cooldowns to the timeline. It concerns the proxy in the URL path, if any.
func (s *server) recordCooldown(r *http.Request, message string) {
	e := api.Activity{Action: api.ActionCooldown, Kind: "Cluster", Name: "proxies", Who: httpapi.CallerOf(r).Name, Message: message}
	if p := s.fleet.named(httpapi.PathParam(r, "namespace"), httpapi.PathParam(r, "name")); p != nil {
		e.Kind, e.Namespace, e.Name, e.Pool = "Proxy", p.Namespace, p.Name, p.Labels[crawl.LabelPool]
	}
	s.record(e)
}
