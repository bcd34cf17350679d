package client

import (
	"context"
	"errors"
	"fmt"
	"net/http"
)

// Proposal is a change to a definition that waits on a branch of its own. It is not applied until it is merged.
type Proposal struct {
	Branch string `json:"branch"`
	// URL is the page of the pull request, or empty if Fairlead has opened none.
	URL string `json:"url"`
}

// Draft returns the text that an edit starts from: that of the add-on's open Proposal, or else its Definition.
func (c *Client) Draft(ctx context.Context, name string) (d Definition, err error) {
	err = c.doInto(ctx, call{method: http.MethodGet, path: addonPath(name) + "/draft", timeout: gitTimeout}, &d)
	if apiErr, ok := errors.AsType[*Error](err); ok && apiErr.Status == http.StatusNotFound {
		return c.Definition(ctx, name) // an older API lacks the route
	}

	if err != nil {
		err = fmt.Errorf("get the definition of add-on %s: %w", name, err)
	}

	return d, err
}

// SuspendAddon commits the setting suspend. Unlike PatchAddon, it does not retry while git is unavailable, so that
// the caller can turn to PauseAddon.
func (c *Client) SuspendAddon(ctx context.Context, name string) (Commit, error) {
	return c.commit(ctx, name, call{method: http.MethodPatch, path: addonPath(name), body: AddonPatch{Suspend: new(true)}, final: errGitUnavailable})
}

// PauseAddon starts or ends a pause of an add-on in this cluster only, without a commit.
func (c *Client) PauseAddon(ctx context.Context, name string, paused bool) (a Addon, err error) {
	method := http.MethodDelete
	if paused {
		method = http.MethodPut
	}

	if err = c.doInto(ctx, call{method: method, path: addonPath(name) + "/pause", timeout: writeTimeout}, &a); err != nil {
		err = fmt.Errorf("change the pause of add-on %s: %w", name, err)
	}

	return a, err
}
