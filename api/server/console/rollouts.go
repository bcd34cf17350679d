package console

import (
	"context"
	"net/http"
	"time"

	"example.com/fairlead/api/client"
)

// freezeTimeout bounds the read of the freeze. Every page waits for it, even one that works without Kubernetes.
const freezeTimeout = 2 * time.Second

// freezeBanner is the state of the freeze, which every page shows.
type freezeBanner struct {
	client.Freeze
	// Unknown is true if the state cannot be read.
	Unknown bool
	// NoAddons is true if the installation manages only proxies.
	NoAddons bool
	// Stalled explains why changes cannot be carried out now, or is empty.
	Stalled string `json:"-"`
}

func (r *request) freezeBanner() (banner freezeBanner) {
	var health struct{ Stalled string }
	if r.user.Reader() && r.get("/v1/health", &health) == nil {
		banner.Stalled = health.Stalled
	}
	if !r.user.ReadsAll() {
		return banner
	}
	ctx, cancel := context.WithTimeout(r.Context(), freezeTimeout)
	defer cancel()
	bounded := *r
	bounded.Request = r.WithContext(ctx)
	err := bounded.get("/v1/freeze", &banner.Freeze)
	banner.NoAddons = httpErrorOf(err).Code == "no_addons"
	banner.Unknown = err != nil && !banner.NoAddons
	return banner
}

func freeze(r *request) error {
	err := r.call(http.MethodPut, "/v1/freeze", map[string]string{"reason": r.Form.Get("reason")}, nil)
	if err != nil {
		return err
	}
	return r.redirect("/addons")
}

func unfreeze(r *request) error {
	err := r.call(http.MethodDelete, "/v1/freeze", nil, nil)
	if err != nil {
		return err
	}
	return r.redirect("/addons?done=unfrozen")
}
