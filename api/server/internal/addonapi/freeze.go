package addonapi

import (
	"cmp"
	"context"
	"log/slog"
	"net/http"
	"strings"

	"sigs.k8s.io/controller-runtime/pkg/client"

	api "example.com/fairlead/api/client"
	"example.com/fairlead/api/server/internal/httpapi"
	"example.com/fairlead/internal/addons/promotion"
)

// maxFreezeReason limits the reason of a freeze, in bytes. It appears in the status of every waiting add-on.
const maxFreezeReason = 400

var errNoLiveClient = httpapi.NewError(http.StatusServiceUnavailable, CodeNoAddons, "this API server has no uncached Kubernetes client")

type freezeRequest struct {
	Reason string `json:"reason"`
}

// freezes serves the switch that holds all add-ons. client may be nil.
type freezes struct {
	client    client.Client
	namespace string
	record    func(api.Activity)
	log       *slog.Logger
}

// withFreezeSwitch calls use with a timeout, and responds with the state that it returns.
func (h freezes) withFreezeSwitch(w http.ResponseWriter, r *http.Request, use func(context.Context, promotion.FreezeSwitch) (api.Freeze, error)) error {
	if h.client == nil {
		return errNoLiveClient
	}
	ctx, cancel := context.WithTimeout(r.Context(), httpapi.KubeWriteTimeout)
	defer cancel()

	state, err := use(ctx, promotion.FreezeSwitch{Client: h.client, Namespace: h.namespace})
	if err == nil {
		httpapi.Respond(w, http.StatusOK, state)
	}
	return err
}

func (h freezes) getFreeze(w http.ResponseWriter, r *http.Request) error {
	return h.withFreezeSwitch(w, r, func(ctx context.Context, s promotion.FreezeSwitch) (api.Freeze, error) { return s.Get(ctx) })
}

func (h freezes) freeze(w http.ResponseWriter, r *http.Request) error {
	var body freezeRequest
	err := cmp.Or(httpapi.OperatorOnly(r, "freeze add-ons"), httpapi.Decode(r, &body))
	if err != nil {
		return err
	}
	reason := strings.Join(strings.Fields(body.Reason), " ")
	if reason == "" || len(reason) > maxFreezeReason {
		return httpapi.BadRequest("invalid_request", "reason is required, and must be at most %d bytes", maxFreezeReason)
	}

	return h.withFreezeSwitch(w, r, func(ctx context.Context, freeze promotion.FreezeSwitch) (api.Freeze, error) {
		state, err := freeze.Set(ctx, reason, httpapi.CallerOf(r).Name)
		if err == nil {
			h.recordFreeze(r, "froze all add-ons: "+reason)
		}
		return state, err
	})
}

func (h freezes) unfreeze(w http.ResponseWriter, r *http.Request) error {
	err := httpapi.OperatorOnly(r, "unfreeze add-ons")
	if err != nil {
		return err
	}

	return h.withFreezeSwitch(w, r, func(ctx context.Context, freeze promotion.FreezeSwitch) (api.Freeze, error) {
		ended, err := freeze.Clear(ctx)
		if ended {
			h.recordFreeze(r, "ended the freeze")
		}
		return api.Freeze{}, err
	})
}

// recordFreeze logs a change, and adds it to the timeline.
func (h freezes) recordFreeze(r *http.Request, message string) {
	who := httpapi.CallerOf(r).Name
	h.log.InfoContext(r.Context(), "the freeze changed", "change", message, "client", who)
	h.record(api.Activity{Action: api.ActionFreeze, Kind: "Cluster", Name: "add-ons", Who: who, Message: message})
}
