package client

import (
	"context"
	"fmt"
	"net/http"
	"time"
)

// Freeze is the state of the switch that stops all changes to add-ons.
type Freeze struct {
	Frozen bool      `json:"frozen"`
	Reason string    `json:"reason,omitempty"`
	Who    string    `json:"who,omitempty"`
	Since  time.Time `json:"since,omitzero"`
}

// Frozen returns the state of the freeze.
func (c *Client) Frozen(ctx context.Context) (f Freeze, err error) {
	err = c.doInto(ctx, call{method: http.MethodGet, path: "/v1/freeze"}, &f)
	if err != nil {
		err = fmt.Errorf("read the freeze: %w", err)
	}
	return f, err
}

// Freeze stops every install, upgrade, prune, uninstall and drift correction until Unfreeze.
func (c *Client) Freeze(ctx context.Context, reason string) (f Freeze, err error) {
	err = c.doInto(ctx, call{method: http.MethodPut, path: "/v1/freeze", body: map[string]string{"reason": reason}}, &f)
	if err != nil {
		err = fmt.Errorf("freeze add-ons: %w", err)
	}
	return f, err
}

// Unfreeze ends the freeze. It succeeds if there is none.
func (c *Client) Unfreeze(ctx context.Context) error {
	_, err := c.do(ctx, call{method: http.MethodDelete, path: "/v1/freeze"})
	if err != nil {
		return fmt.Errorf("unfreeze add-ons: %w", err)
	}
	return nil
}
