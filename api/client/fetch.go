package client

import (
	"context"
	"fmt"
	"net/http"
)

// Fetched is what an add-on has found in git.
type Fetched struct {
	Addon AddonDetails `json:"addon"`
	// Plan is the hash of the plan that an approval would apply, or empty.
	Plan string `json:"plan,omitempty"`
	// Problem says why the add-on may not match git, or is empty.
	Problem string `json:"problem,omitempty"`
	// Message is the result in a sentence. Stopped is true if a person must act on it, as by approving Plan.
	Message string `json:"message"`
	Stopped bool   `json:"stopped,omitempty"`
}

// Fetch has an add-on read its definition and its source past every cache, and waits up to a minute for the result. An
// automatic add-on applies what it finds, and a failed one is retried. Fetch approves nothing. It needs the operator scope.
func (c *Client) Fetch(ctx context.Context, name string) (Fetched, error) {
	var found Fetched

	if err := c.doInto(ctx, call{method: http.MethodPost, path: addonPath(name) + "/fetch", timeout: gitTimeout}, &found); err != nil {
		return found, fmt.Errorf("sync add-on %s: %w", name, err)
	}

	return found, nil
}
