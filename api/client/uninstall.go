package client

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
)

// UninstallPlan lists the existing objects of an add-on, by what an uninstall would do with them.
type UninstallPlan struct {
	Deleted []PlanItem `json:"deleted"`
	// Retained has the reason in each item's Note.
	Retained []PlanItem `json:"retained"`
	// Digest identifies Deleted, for Client.Uninstall.
	Digest string `json:"digest,omitempty"`
}

// PlanUninstall returns what an uninstall of the add-on would delete now. It changes nothing.
func (c *Client) PlanUninstall(ctx context.Context, name string) (p UninstallPlan, err error) {
	if err = c.doInto(ctx, call{method: http.MethodGet, path: addonPath(name) + "/uninstall", timeout: objectsTimeout}, &p); err != nil {
		err = fmt.Errorf("plan the uninstall of add-on %s: %w", name, err)
	}
	return p, err
}

// Uninstall starts to delete an add-on and its objects. It fails with the code other_objects if that would delete more
// than the plan with this digest lists. allClusters is as for DeleteAddonEverywhere.
func (c *Client) Uninstall(ctx context.Context, name, digest string, allClusters bool) (Removal, error) {
	return c.deleteAddon(ctx, name, fmt.Sprintf("?allClusters=%t&uninstall=true&digest=%s", allClusters, url.QueryEscape(digest)))
}
