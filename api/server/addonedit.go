package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/go-chi/chi/v5"

	"example.com/fairlead/internal/gitops"
	"example.com/fairlead/internal/pkg/catalog"
)

const (
	// gitTimeout bounds the fetch and push of one request.
	gitTimeout = time.Minute
	// maxDefinitionBody limits the body of every PUT request. It allows for a definition (an add-on's YAML in git)
	// of 1 MiB, plus the overhead of escaping it as a JSON string.
	maxDefinitionBody = 2 << 20
)

type putRequest struct {
	YAML    string           `json:"yaml"`
	Catalog *catalog.Install `json:"catalog"`
	Version string           `json:"version"`
	GitSync string           `json:"gitSync"`
	DryRun  bool             `json:"dryRun"`
}

type patchRequest struct {
	gitops.Flags
	Version string `json:"version"`
}

type rollbackRequest struct {
	Commit  string `json:"commit"`
	Version string `json:"version"`
}

// gitRoutes registers the authenticated routes for definitions, GitSyncs and the catalog.
func (s *server) gitRoutes(r chi.Router) {
	r.Get("/v1/catalog", s.withAddons(getCatalog))
	r.Get("/v1/gitsyncs", s.withAddons(listGitSyncs))
	r.Post("/v1/gitsyncs/{name}/sync", s.withAddons(s.syncGit))
	r.Put("/v1/addons/{name}", s.withAddons(withGitRequest(putAddon)))
	r.Patch("/v1/addons/{name}", s.withAddons(withGitRequest(patchAddon)))
	r.Post("/v1/addons/{name}/rollback", s.withAddons(withGitRequest(rollbackAddon)))
	r.Get("/v1/addons/{name}/definition", s.withAddons(withGitRequest(getDefinition)))
	r.Get("/v1/addons/{name}/revisions", s.withAddons(withGitRequest(getRevisions)))
}

// bodyLimit returns the largest request body that a route accepts, in bytes.
func bodyLimit(r *http.Request) int64 {
	switch {
	case strings.HasPrefix(r.URL.Path, "/v1/webhooks/"):
		return maxWebhookBody
	case r.Method == http.MethodPut:
		return maxDefinitionBody
	}
	return maxBody
}

// withGitRequest adapts a handler that reads or commits the definition named in the path.
func withGitRequest[T any](h func(*http.Request, *Addons, gitops.Request) (T, error)) addonHandler {
	return func(w http.ResponseWriter, r *http.Request, a *Addons) error {
		err := noParameters(r.URL.Query(), "this route")
		if r.Method != http.MethodGet && r.Method != http.MethodHead {
			err = cmp.Or(operatorOnly(r, "change add-ons"), err)
		}
		name, nameErr := addonName(r)
		switch {
		case err != nil:
			return err
		case nameErr != nil:
			return fmt.Errorf("%w: the name must consist of lowercase letters, digits and dashes", gitops.ErrInvalid)
		case a.Git == nil:
			return gitops.ErrNoGitSync
		}
		extendDeadline(w, gitTimeout)
		ctx, cancel := context.WithTimeout(r.Context(), gitTimeout)
		defer cancel()
		result, err := h(r.WithContext(ctx), a, gitops.Request{Name: name, Who: callerOf(r).name})
		if err == nil {
			respond(w, r, http.StatusOK, result)
		}
		return err
	}
}

func getDefinition(r *http.Request, a *Addons, req gitops.Request) (gitops.Definition, error) {
	return a.Git.Definition(r.Context(), req.Name)
}

func getRevisions(r *http.Request, a *Addons, req gitops.Request) (map[string][]gitops.Revision, error) {
	revisions, err := a.Git.Revisions(r.Context(), req.Name)
	return map[string][]gitops.Revision{"revisions": orEmpty(revisions)}, err
}

func putAddon(r *http.Request, a *Addons, req gitops.Request) (done gitops.Commit, err error) {
	var body putRequest
	if err := decode(r, &body); err != nil {
		return done, err
	}
	if (body.YAML == "") == (body.Catalog == nil) {
		return done, badRequest("invalid_body", "set exactly one of yaml and catalog")
	}
	if body.Catalog != nil {
		entries, err := a.catalog()
		if err != nil {
			return done, err
		}
		entry := catalog.Find(entries, body.Catalog.ID)
		if entry == nil {
			return done, fmt.Errorf("%w: the catalog has no entry %q", gitops.ErrInvalid, body.Catalog.ID)
		}
		if body.YAML, err = entry.Definition(req.Name, *body.Catalog); err != nil {
			return done, fmt.Errorf("%w: %w", gitops.ErrInvalid, err)
		}
	}
	req.Version, req.GitSync, req.DryRun = body.Version, body.GitSync, body.DryRun
	return a.Git.Put(r.Context(), req, body.YAML)
}

func patchAddon(r *http.Request, a *Addons, req gitops.Request) (gitops.Commit, error) {
	var body patchRequest
	if err := decode(r, &body); err != nil {
		return gitops.Commit{}, err
	}
	if body.Flags == (gitops.Flags{}) {
		return gitops.Commit{}, badRequest("invalid_body", "set at least one of suspend, allowAdoptChanges, manualSync, prune and adopt; "+
			"version only guards against concurrent edits, so use PUT to change the chart version")
	}
	req.Version = body.Version
	return a.Git.Patch(r.Context(), req, body.Flags)
}

func rollbackAddon(r *http.Request, a *Addons, req gitops.Request) (gitops.Commit, error) {
	var body rollbackRequest
	if err := decode(r, &body); err != nil {
		return gitops.Commit{}, err
	}
	req.Version = body.Version
	return a.Git.Rollback(r.Context(), req, body.Commit)
}

func getCatalog(w http.ResponseWriter, r *http.Request, a *Addons) error {
	entries, err := a.catalog()
	if err == nil {
		respond(w, r, http.StatusOK, map[string][]catalog.Entry{"entries": entries})
	}
	return err
}

func (a *Addons) catalog() ([]catalog.Entry, error) {
	entries, err := catalog.Load(a.CatalogFile)
	if err != nil {
		return nil, &httpError{http.StatusInternalServerError, "invalid_catalog", err.Error()}
	}
	return entries, nil
}

// respondGitError writes the response for an error of the gitops package. It returns false, and writes nothing,
// for any other error.
func respondGitError(w http.ResponseWriter, r *http.Request, err error) bool {
	if conflict := new(gitops.ConflictError); errors.As(err, &conflict) {
		respond(w, r, http.StatusConflict, struct {
			problem
			Current gitops.Definition `json:"current"`
		}{problem{Error: "conflict", Message: err.Error(), RequestID: requestID(r.Context())}, conflict.Current})
		return true
	}
	for _, class := range []struct {
		err    error
		status int
		code   string
	}{
		{gitops.ErrNotFound, http.StatusNotFound, "unknown_definition"},
		{gitops.ErrNotInGit, http.StatusConflict, "not_in_git"},
		{gitops.ErrNoGitSync, http.StatusConflict, "no_gitsync"},
		{gitops.ErrDuplicate, http.StatusConflict, "duplicate_definition"},
		{gitops.ErrInvalid, http.StatusUnprocessableEntity, "invalid_definition"},
		// A rejected push is not reported as 502, because clients retry a 502 and the git server would reject
		// the push again.
		{gitops.ErrRejected, http.StatusFailedDependency, "push_rejected"},
		{gitops.ErrGit, http.StatusBadGateway, "git_unavailable"},
	} {
		if errors.Is(err, class.err) {
			// If the message starts with the words of the error code, remove them. Clients already print the code.
			respondError(w, r, class.status, class.code, strings.TrimPrefix(err.Error(), strings.ReplaceAll(class.code, "_", " ")+": "))
			return true
		}
	}
	return false
}
