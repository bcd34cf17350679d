package client

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"strings"
)

// Proposal is a change to a definition that waits on a branch of its own. It is not applied until it is merged.
type Proposal struct {
	Branch string `json:"branch"`
	// URL is the page of the pull request, or empty if Fairlead has opened none.
	URL string `json:"url"`
	// Addon is the add-on to change. Verb is install, update, roll back, resume, remove or uninstall.
	Addon string `json:"addon,omitempty"`
	Verb  string `json:"verb,omitempty"`
	// Author is who requested the change.
	Author string `json:"author,omitempty"`
	// Conflict names the files in which the change conflicts with the GitSync's branch.
	Conflict string `json:"conflict,omitempty"`
	// Warning says why the pull request is missing, or why its description is out of date.
	Warning string `json:"warning,omitempty"`
}

// Place returns the URL of the pull request, or else names the branch.
func (p Proposal) Place() string { return cmp.Or(p.URL, "branch "+p.Branch) }

// Problem describes Conflict and Warning, or returns "" if both are empty.
func (p Proposal) Problem() string {
	if p.Conflict == "" {
		return p.Warning
	}

	return strings.TrimSuffix("it has a merge conflict in "+p.Conflict+": resolve that on its branch, or close it and repeat the change; "+p.Warning, "; ")
}

// Summary describes the proposal in one line.
func (p Proposal) Summary() string {
	return strings.TrimSuffix(fmt.Sprintf("%s proposes to %s %s in %s; %s", cmp.Or(p.Author, "someone"), p.Verb, p.Addon, p.Place(), p.Problem()), "; ")
}

// Proposals returns the open proposals of all GitSyncs, as last checked. They include the installs of new add-ons.
func (c *Client) Proposals(ctx context.Context) (all []Proposal, err error) {
	var list struct {
		GitSyncs []struct{ Proposals []Proposal }
	}

	if err := c.doInto(ctx, call{method: http.MethodGet, path: "/v1/gitsyncs"}, &list); err != nil {
		return nil, fmt.Errorf("list the proposals: %w", err)
	}

	for _, g := range list.GitSyncs {
		all = append(all, g.Proposals...)
	}

	return all, nil
}

// Draft returns the text that an edit starts from: that of the caller's open Proposal, or else the add-on's Definition.
func (c *Client) Draft(ctx context.Context, name string) (d Definition, err error) {
	err = c.doInto(ctx, call{method: http.MethodGet, path: addonPath(name) + "/draft", timeout: gitTimeout}, &d)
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
