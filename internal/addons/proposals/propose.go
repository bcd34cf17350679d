package proposals

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	addons "example.com/fairlead/api/addons/v1alpha1"
	api "example.com/fairlead/api/client"
	"example.com/fairlead/internal/addons/checkout"
	"example.com/fairlead/internal/addons/git"
	"example.com/fairlead/internal/addons/request"
	"example.com/fairlead/internal/pkg/text"
)

const (
	// defaultBranchPrefix has no slash, because git cannot create fairlead/x beside a branch named fairlead.
	defaultBranchPrefix = "fairlead-"
	// renderTimeout leaves a request the time to open its pull request without a diff. The Refresher then adds it.
	renderTimeout = 25 * time.Second
	// maxTitle is the hosts' limit for a title.
	maxTitle = 255
	// maxTitleAuthor is the most that the author takes of a title.
	maxTitleAuthor = 64
)

// propose commits a change to the branch of t, or to a new branch if t is nil. Its success is a *request.ProposedError,
// except in a dry run, so that no caller can mistake a proposal for a deployed change. verb is what the change would do to base.
func (e *Editor) propose(ctx context.Context, base, t *target, r request.Edit, change func(*target) (edit, error), verb string) (api.Definition, error) {
	result := &request.ProposedError{Joined: t != nil}
	prefix := cmp.Or(base.sync.Spec.BranchPrefix, defaultBranchPrefix)

	if t == nil {
		id := strings.ToLower(rand.Text()[:6])
		t = new(*base)
		t.proposal = &request.StoredProposal{
			Proposal: api.Proposal{Branch: prefix + t.name + "-" + id, Addon: t.name, Verb: base.action(verb), Author: r.Who},
			Key:      request.ProposalPrefix + "id." + id, Origin: request.ProposalOrigin(t.sync), Version: t.version(),
		}
	}

	p := t.proposal
	if p.Author != r.Who {
		return api.Definition{}, fmt.Errorf("%w: %s; merge or close that first", request.ErrRejected, p.Summary())
	}

	done, next, err := e.apply(ctx, t, r, change)
	sameRemoval := t.text == nil && next.text == nil && next.verb == p.Verb && errors.Is(err, request.ErrNotFound)
	// Reading the definition again would not resolve this conflict, so it is not reported as one.
	ignoresProposal := r.Version == base.version() && errors.As(err, new(*request.ConflictError))

	switch {
	case sameRemoval:
	case ignoresProposal:
		return done.Definition, fmt.Errorf("%w: %s already proposes to %s %s; edit that version, or merge or discard it first", request.ErrRejected, p.Place(), p.Verb, t.name)
	case errors.Is(err, git.ErrRefused):
		return done.Definition, fmt.Errorf("%w; to propose a change, the host must accept an unsigned commit on the branches %s*: check the credentials' "+
			"permissions, and set the GitSync's branchPrefix or committerEmail if the host has rules for those", err, prefix)
	case err != nil, r.DryRun:
		return done.Definition, err
	}

	// Store the branch even without a pull request, so that a retry pushes no second one.
	p.Head = cmp.Or(done.Commit, t.tip.Commit)
	err = e.publish(ctx, base, p)

	if err := errors.Join(err, e.annotate(ctx, base.sync, func(g *addons.GitSync) { store(g, p) })); err != nil {
		return done.Definition, fmt.Errorf("%w to %s: the change is on branch %s, but its pull request cannot be saved: %w", request.ErrRejected, base.tip.Branch, p.Branch, err)
	}

	e.Log.InfoContext(ctx, "proposed a definition", "addon", r.Name, "branch", p.Branch, "client", r.Who)

	result.Proposal = p.Proposal
	result.Reach = done.KnownReach()
	result.Others = slices.DeleteFunc(base.proposals(), func(other api.Proposal) bool { return other.Branch == p.Branch })

	return done.Definition, result
}

// publish opens or updates the pull request of a proposal, if the host is of a known kind. It updates p.
func (e *Editor) publish(ctx context.Context, base *target, p *request.StoredProposal) (err error) {
	p.Warning = ""

	if p.Provider == "" {
		p.Provider, err = e.pullRequests(base.sync, base.tip.Repo, "").Detect(ctx)
	}

	// The host may really be of another kind, and then the branch is all that Fairlead can offer.
	if err != nil {
		p.Warning = "no pull request was opened, because the kind of host could not be detected: " + err.Error() + "; on GitHub, GitLab or Gitea, fix that and repeat the change"
	}

	rendering, cancel := context.WithTimeout(ctx, renderTimeout)
	defer cancel()

	// A branch without a pull request needs the merge too, which updates p. A failed merge is part of the report.
	merged, mergeErr := e.merge(rendering, base, p)
	if p.Provider == "" {
		return nil
	}

	report := e.describe(rendering, base, p, merged, mergeErr)
	if p.Number != 0 {
		return e.redescribe(ctx, base, p, report)
	}

	mark := titleMark(base.sync, p.Verb, p)
	authorLength := min(maxTitleAuthor, maxTitle-len(subjectOf(p.Verb, p.Addon, "…")+mark))
	title := subjectOf(p.Verb, p.Addon, text.Head(p.Author, authorLength, "…")) + mark
	content := PullRequestContent{Head: p.Branch, Base: base.tip.Branch, Title: title, Description: report.placeIn("")}

	pr, err := e.pullRequests(base.sync, base.tip.Repo, p.Provider).Create(ctx, content)
	p.Number = pr.Number
	p.URL = pr.URL

	return err
}

// redescribe puts a report into the description of an open pull request.
func (e *Editor) redescribe(ctx context.Context, base *target, p *request.StoredProposal, r report) error {
	// Read the description only now, because a person may have changed it during the render.
	host := e.pullRequests(base.sync, base.tip.Repo, p.Provider)
	pr, err := host.Get(ctx, p.Number)

	switch {
	case err != nil:
		return err
	case !pr.Open:
		return errors.New("it was merged or closed meanwhile; repeat the change")
	case r.isIn(pr.Description):
		return nil
	}

	return host.SetDescription(ctx, p.Number, r.placeIn(pr.Description))
}

// titleMark repeats the uninstall's trailers for a title, which is all that a squash may retain of a pull request.
func titleMark(g *addons.GitSync, verb string, p *request.StoredProposal) string {
	if verb != verbUninstall {
		return ""
	}

	mark := " " + checkout.UninstallMark(p.Addon)
	if p.Deletes != "" {
		mark += checkout.ObjectsMark(g, request.ShortDigest(p.Deletes))
	}

	return mark
}
