package client

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"time"
)

// planTimeout is the timeout for downloading a plan, which can reach 60 MB.
const planTimeout = 2 * time.Minute

func addonPath(name string) string { return "/v1/addons/" + url.PathEscape(name) }

// Addons lists all add-ons, sorted by name.
func (c *Client) Addons(ctx context.Context) ([]Addon, error) {
	var list struct {
		Addons []Addon `json:"addons"`
	}
	if err := c.doInto(ctx, call{method: http.MethodGet, path: "/v1/addons"}, &list); err != nil {
		return nil, fmt.Errorf("list the add-ons: %w", err)
	}

	return list.Addons, nil
}

// Addon returns one add-on.
func (c *Client) Addon(ctx context.Context, name string) (a AddonDetails, err error) {
	if err = c.doInto(ctx, call{method: http.MethodGet, path: addonPath(name)}, &a); err != nil {
		err = fmt.Errorf("get add-on %s: %w", name, err)
	}
	return a, err
}

// Plan returns what the next sync of an add-on would do, or ErrNoPlan.
func (c *Client) Plan(ctx context.Context, name string) (p Plan, err error) {
	if err = c.doInto(ctx, call{method: http.MethodGet, path: addonPath(name) + "/plan", timeout: planTimeout}, &p); err != nil {
		err = fmt.Errorf("read the plan of add-on %s: %w", name, err)
	}
	return p, err
}

// PlanText returns the plan formatted for a terminal.
func (c *Client) PlanText(ctx context.Context, name string) ([]byte, error) {
	r, err := c.do(ctx, call{method: http.MethodGet, path: addonPath(name) + "/plan?format=text", timeout: planTimeout})
	if err != nil {
		return nil, fmt.Errorf("read the plan of add-on %s: %w", name, err)
	}

	return r.body, nil
}

// NoPlan is a plan for Sync that approves nothing. The call only retries a failed add-on that has no plan, or its tests.
const NoPlan = "none"

// Sync approves the plan with the given hash, or the pending plan if the hash is empty. A call that names the
// hash is safe to repeat. If the plan's sync has failed, approving it again retries the sync immediately. An add-on that
// has failed without a plan is retried too, and the result then names no plan.
func (c *Client) Sync(ctx context.Context, name, plan string) (a Approval, err error) {
	body := struct {
		Plan string `json:"plan,omitempty"`
	}{plan}
	if err = c.doInto(ctx, call{method: http.MethodPost, path: addonPath(name) + "/sync", body: body, timeout: writeTimeout}, &a); err != nil {
		err = fmt.Errorf("sync add-on %s: %w", name, err)
	}

	return a, err
}

// DeleteAddon starts deleting an add-on, and its objects too if uninstall is true. For an add-on
// defined in git it commits the removal of the definition.
func (c *Client) DeleteAddon(ctx context.Context, name string, uninstall bool) (r Removal, err error) {
	return c.deleteAddon(ctx, name, "?uninstall="+fmt.Sprint(uninstall))
}

// DeleteAddonEverywhere is like DeleteAddon, but also removes a definition that selects other clusters.
func (c *Client) DeleteAddonEverywhere(ctx context.Context, name string, uninstall bool) (Removal, error) {
	return c.deleteAddon(ctx, name, "?allClusters=true&uninstall="+fmt.Sprint(uninstall))
}

func (c *Client) deleteAddon(ctx context.Context, name, query string) (r Removal, err error) {
	path := addonPath(name) + query
	if err = c.doInto(ctx, call{method: http.MethodDelete, path: path, timeout: gitTimeout}, &r); err != nil {
		err = fmt.Errorf("delete add-on %s: %w", name, err)
	}

	return r, err
}
