package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"
)

// gitTimeout is the timeout of requests that make the API server fetch from or push to a git repository.
const gitTimeout = 75 * time.Second

// Definition is the file in git that defines an add-on.
type Definition struct {
	GitSync string `json:"gitSync"`
	File    string `json:"file"`
	// Version identifies the file's content. Pass it in an AddonPut or AddonPatch to make that request fail if the
	// file has changed in the meantime.
	Version string `json:"version"`
	YAML    string `json:"yaml"`
	// Proposal is set by Client.Draft if the text is that of an open proposal, and not of the GitSync's branch.
	Proposal *Proposal `json:"proposal,omitempty"`
	// Reach is set if the definition has the field clusters, and selects this cluster or is the result of a change.
	Reach *Reach `json:"reach,omitempty"`
	// PossibleReach is set instead of Reach if the GitSync names its cluster, but no selector limits the definition.
	PossibleReach *Reach `json:"possibleReach,omitempty"`
}

// KnownReach returns Reach or PossibleReach, whichever is set, or nil.
func (d Definition) KnownReach() *Reach { return cmp.Or(d.Reach, d.PossibleReach) }

// Commit is the result of changing a definition.
type Commit struct {
	Definition
	// Commit is empty after a dry run, or if the definition was already as requested.
	Commit string `json:"commit"`
}

// Revision is an add-on's definition at one commit.
type Revision struct {
	Commit  string    `json:"commit"`
	Author  string    `json:"author"`
	Time    time.Time `json:"time"`
	Subject string    `json:"subject"`
	YAML    string    `json:"yaml"`
	// PullRequestURL is set if the commit has merged a Proposal. Author is then that of the proposal.
	PullRequestURL string `json:"pullRequestURL,omitempty"`
}

// AddonPut creates or replaces a whole definition. Set either YAML or Catalog.
type AddonPut struct {
	YAML    string          `json:"yaml,omitempty"`
	Catalog *CatalogInstall `json:"catalog,omitempty"`
	// Version is the Definition.Version to replace, or empty to create a definition.
	Version string `json:"version,omitempty"`
	// GitSync selects the repository of a new add-on when there are several.
	GitSync string `json:"gitSync,omitempty"`
	// ThisCluster limits a new definition to the cluster of the API, by adding the field clusters.
	ThisCluster bool `json:"thisCluster,omitempty"`
	// AllClusters allows a new definition without the field clusters to reach other clusters. Without it or ThisCluster,
	// that fails with the code other_clusters.
	AllClusters bool `json:"allClusters,omitempty"`
	// DryRun validates the definition and returns it without committing.
	DryRun bool `json:"dryRun,omitempty"`
}

// AddonPatch changes the settings that are not nil.
type AddonPatch struct {
	Suspend *bool `json:"suspend,omitempty"`
	// AllowAdoptChanges applies only to the cluster of the API if the definition has the field clusters.
	AllowAdoptChanges *bool `json:"allowAdoptChanges,omitempty"`
	ManualSync        *bool `json:"manualSync,omitempty"`
	Prune             *bool `json:"prune,omitempty"`
	Adopt             *bool `json:"adopt,omitempty"`
	// Version, if set, must be the definition's current version.
	Version string `json:"version,omitempty"`
}

// ConflictError reports that a definition is not at the expected version. Nothing was committed.
type ConflictError struct {
	// Current is the newer definition. It is zero if the file was deleted or cannot be read.
	Current Definition

	apiErr *Error
}

func (e *ConflictError) Error() string { return e.apiErr.Error() }

// Unwrap returns the API's *Error.
func (e *ConflictError) Unwrap() error { return e.apiErr }

// Definition returns an add-on's definition at the tip of its branch.
func (c *Client) Definition(ctx context.Context, name string) (d Definition, err error) {
	if err = c.doInto(ctx, call{method: http.MethodGet, path: addonPath(name) + "/definition", timeout: gitTimeout}, &d); err != nil {
		err = fmt.Errorf("get the definition of add-on %s: %w", name, err)
	}
	return d, err
}

// TryDefinition is like Definition, but makes a single attempt, which ends after timeout.
func (c *Client) TryDefinition(ctx context.Context, name string, timeout time.Duration) (d Definition, err error) {
	err = c.doInto(ctx, call{method: http.MethodGet, path: addonPath(name) + "/definition", timeout: timeout, once: true}, &d)
	if err != nil {
		err = fmt.Errorf("get the definition of add-on %s: %w", name, err)
	}

	return d, err
}

// Revisions returns the last 20 versions of an add-on's definition, newest first.
func (c *Client) Revisions(ctx context.Context, name string) ([]Revision, error) {
	var list struct {
		Revisions []Revision `json:"revisions"`
	}
	if err := c.doInto(ctx, call{method: http.MethodGet, path: addonPath(name) + "/revisions", timeout: gitTimeout}, &list); err != nil {
		return nil, fmt.Errorf("list the revisions of add-on %s: %w", name, err)
	}
	return list.Revisions, nil
}

// PutAddon commits a new or changed definition. It may return a *ConflictError.
func (c *Client) PutAddon(ctx context.Context, name string, put AddonPut) (Commit, error) {
	return c.commit(ctx, name, call{method: http.MethodPut, path: addonPath(name), body: put})
}

// PatchAddon commits a change of settings, and preserves the rest of the file byte for byte.
func (c *Client) PatchAddon(ctx context.Context, name string, patch AddonPatch) (Commit, error) {
	return c.commit(ctx, name, call{method: http.MethodPatch, path: addonPath(name), body: patch})
}

// RollbackAddon restores the definition as it was at commit, by making a new commit. Revisions lists the
// commits.
func (c *Client) RollbackAddon(ctx context.Context, name, commit string) (Commit, error) {
	return c.commit(ctx, name, call{method: http.MethodPost, path: addonPath(name) + "/rollback", body: map[string]string{"commit": commit}})
}

// RefreshAddon requests an immediate reconcile of an add-on, and reports whether the reconcile updated the
// add-on's status within 10 seconds.
func (c *Client) RefreshAddon(ctx context.Context, name string) (current bool, err error) {
	var result struct {
		Current bool `json:"current"`
	}
	if err = c.doInto(ctx, call{method: http.MethodPost, path: addonPath(name) + "/refresh", timeout: writeTimeout}, &result); err != nil {
		err = fmt.Errorf("refresh add-on %s: %w", name, err)
	}
	return result.Current, err
}

// commit sends a request that changes a definition, and turns a conflict into a *ConflictError. Retries are
// safe, because repeating a change that is already in git commits nothing.
func (c *Client) commit(ctx context.Context, name string, op call) (done Commit, err error) {
	op.timeout = gitTimeout
	err = c.doInto(ctx, op, &done)
	if apiErr := new(Error); errors.As(err, &apiErr) && apiErr.Code == "conflict" {
		current, _ := c.Draft(ctx, name)
		err = &ConflictError{Current: current, apiErr: apiErr}
	}
	if err != nil {
		err = fmt.Errorf("commit add-on %s: %w", name, err)
	}
	return done, err
}
