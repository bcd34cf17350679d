package request

import (
	"context"
	"errors"

	api "example.com/fairlead/api/client"
)

// This file is the contract between the HTTP API and the code that commits definitions. A definition is the YAML file
// in git that describes one add-on.

// Editor reads and changes definitions in git. Each change is at most one commit. If the branch requires a pull
// request, the change is proposed, and the error is a *ProposedError.
type Editor interface {
	Definition(ctx context.Context, name string) (api.Definition, error)
	// InstallReach returns the clusters that a new definition without the field clusters may reach. It is nil if the
	// GitSync names no cluster.
	InstallReach(ctx context.Context, gitSync string) (*api.Reach, error)
	// Proposal returns one of the add-on's open proposals, preferably the requester's, or the zero Proposal. It may be
	// some seconds out of date.
	Proposal(ctx context.Context, r Edit) (api.Proposal, error)
	// Draft returns the definition in the requester's proposed edit or in a proposed install, or else the same as Definition.
	Draft(ctx context.Context, r Edit) (api.Definition, error)
	// Revisions returns recent versions of a definition, newest first.
	Revisions(ctx context.Context, name string) ([]api.Revision, error)
	// Put creates a definition if r.Version is empty, and replaces it otherwise. If r.Version is empty and the
	// definition already exists with a different text, the error is a *ConflictError.
	Put(ctx context.Context, r Edit, text string) (Commit, error)
	Patch(ctx context.Context, r Edit, flags Flags) (Commit, error)
	// Rollback restores the text that the definition had at one of the commits that Revisions returns. The
	// commit ID may be abbreviated to seven or more digits.
	Rollback(ctx context.Context, r Edit, commit string) (Commit, error)
	Remove(ctx context.Context, r Edit, uninstall bool) (Commit, error)
}

// Error classes of an Editor, besides *ConflictError.
var (
	ErrNotFound  = errors.New("definition not found")
	ErrNotInGit  = errors.New("not managed in git")
	ErrNoGitSync = errors.New("no GitSync")
	ErrInvalid   = errors.New("invalid definition")
	ErrDuplicate = errors.New("duplicate definition")
	ErrRejected  = errors.New("nothing was committed")
	// ErrOtherClusters refuses an install or a removal without Edit.AllClusters.
	ErrOtherClusters = errors.New("other clusters")
	ErrGit           = errors.New("git request failed")
)

// Edit identifies the definition to change and the requester.
type Edit struct {
	Name, Who string
	// GitSync names the GitSync object whose repository receives a new add-on. It may be empty if only one GitSync
	// exists.
	GitSync string
	// Version, if set, must be the definition's current version.
	Version string
	// DryRun validates the change without committing it.
	DryRun bool
	// Direct makes the change fail instead of being proposed.
	Direct bool
	// AllClusters allows the install or removal of a definition that other clusters may get too.
	AllClusters bool
	// ThisCluster makes Put limit the definition to the GitSync's cluster.
	ThisCluster bool
}

// Flags are the settings that Patch changes. A nil field leaves its setting unchanged.
type Flags struct {
	Suspend           *bool `json:"suspend"`
	AllowAdoptChanges *bool `json:"allowAdoptChanges"`
	ManualSync        *bool `json:"manualSync"`
	Prune             *bool `json:"prune"`
	Adopt             *bool `json:"adopt"`
}

// WithReach returns d with r in the field that it belongs in. r may be nil.
func WithReach(d api.Definition, r *api.Reach) api.Definition {
	if r != nil && r.Possible {
		d.PossibleReach = r
	} else {
		d.Reach = r
	}

	return d
}

// Commit is the result of a change.
type Commit struct {
	api.Definition
	// Commit is empty after a dry run, or if the definition was already as requested.
	Commit string `json:"commit"`
}

// ConflictError reports that a definition is not at the version the caller expected.
type ConflictError struct{ Current api.Definition }

func (e *ConflictError) Error() string {
	if e.Current.Version == "" {
		return e.Current.File + " was deleted from git"
	}
	return e.Current.File + " is at version " + e.Current.Version + " in git; review that text and retry with its version"
}
