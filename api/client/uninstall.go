package client

import (
	"context"
	"fmt"
	"net/http"
)

// UninstallPlan lists the existing objects of an add-on, by what an uninstall would do with them.
type UninstallPlan struct {
	Deleted []PlanItem `json:"deleted"`
	// Retained has the reason in each item's Note.
	Retained []PlanItem `json:"retained"`
}

// PlanUninstall returns what an uninstall of the add-on would delete now. It changes nothing.
func (c *Client) PlanUninstall(ctx context.Context, name string) (p UninstallPlan, err error) {
	if err = c.doInto(ctx, call{method: http.MethodGet, path: addonPath(name) + "/uninstall", timeout: objectsTimeout}, &p); err != nil {
		err = fmt.Errorf("plan the uninstall of add-on %s: %w", name, err)
	}
	return p, err
}
