package editor

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strings"
	"time"

	"example.com/fairlead/activities/git"
	"example.com/fairlead/api/addons/definition"
	"example.com/fairlead/internal/addons/checker"
	"example.com/fairlead/internal/addons/proposals/commitstatus"
	"example.com/fairlead/internal/gitops"
	"example.com/fairlead/internal/gitops/checkout"
)

const (
	// branchPrefix has no slash, because git cannot create fairlead/x beside a branch named fairlead.
	branchPrefix = "fairlead-"
	// renderTimeout leaves a request the time to open its pull request without a diff.
	renderTimeout = 25 * time.Second
)

// propose commits a change to the branch of t, or to a new branch if t is nil. Its success is a *gitops.ProposedError,
// except in a dry run. verb is what the change would do to base.
func (e *Editor) propose(ctx context.Context, base, t *target, r gitops.Request, change func(*target) (edit, error), verb string) (gitops.Definition, error) {
	if t == nil {
		t = new(*base)
		t.proposal = &proposal{Branch: branchPrefix + t.name + "-" + strings.ToLower(rand.Text()[:6]), Origin: originOf(t.sync), Version: t.version()}
	}

	p := t.proposal
	done, next, err := e.apply(ctx, t, r, change)
	removed := t.text == nil && errors.Is(err, gitops.ErrNotFound)
	// Reading the definition again would not resolve this conflict, so it is not reported as one.
	ignoresProposal := r.Version == base.version() && errors.As(err, new(*gitops.ConflictError))

	switch {
	case removed && verb == p.Verb: // the same removal again
	case removed, ignoresProposal:
		return done.Definition, fmt.Errorf("%w: %s already proposes to %s %s; edit that version, or merge or discard it first", gitops.ErrRejected, p.public(), p.Verb, t.name)
	case errors.Is(err, git.ErrRefused):
		return done.Definition, fmt.Errorf("%w; to propose a change, the credentials need permission to push to the branches %s*", err, branchPrefix)
	case err != nil, r.DryRun:
		return done.Definition, err
	case base.text == nil:
		p.Verb = verbInstall
	default:
		p.Verb = next.verb
	}

	// Store the branch even without a pull request, so that a retry pushes no second one.
	p.PullRequest, err = e.pullRequests(base.sync, base.tip.Repo).Publish(ctx, p.PullRequest, e.content(ctx, base, p, next.text))
	if err := errors.Join(err, e.store(ctx, base, p)); err != nil {
		return done.Definition, fmt.Errorf("%w to %s: the change is on branch %s, but its pull request cannot be saved: %w", gitops.ErrRejected, base.tip.Branch, p.Branch, err)
	}

	e.Log.InfoContext(ctx, "proposed a definition", "addon", r.Name, "branch", p.Branch, "client", r.Who)

	return done.Definition, &gitops.ProposedError{Proposal: p.public()}
}

// content returns the pull request that gives the definition a new text.
func (e *Editor) content(ctx context.Context, base *target, p *proposal, text []byte) commitstatus.Content {
	ctx, cancel := context.WithTimeout(ctx, renderTimeout)
	defer cancel()

	return commitstatus.Content{
		Head: p.Branch, Base: base.tip.Branch,
		Title:       "addons: " + p.Verb + " " + base.name + titleMark(p.Verb, base.name),
		Description: checker.Describe(ctx, &e.Renderer, base.tip.Branch, e.renderable(ctx, base, base.text), e.renderable(ctx, base, text)),
	}
}

// renderable parses a definition. If its source is in the GitSync's repository, it also fetches that, because the
// checker has no credentials.
func (e *Editor) renderable(ctx context.Context, base *target, text []byte) checker.Version {
	if text == nil {
		return checker.Version{}
	}

	file := &checkout.File{Path: base.file, Name: base.name, Err: e.validate(base, text)}
	v := checker.Version{File: file}

	if file.Err != nil {
		return v
	}

	file.Definition, _ = definition.Parse(base.file, text) // validated above
	own := base.sync.Spec.Repo

	from := file.Definition.Spec.Source.Git
	if from == nil || !e.Source.SameRepository(cmp.Or(from.Repo, own), own) {
		return v
	}

	if from.Repo == "" {
		from.Revision = cmp.Or(from.Revision, base.tip.Commit)
	}

	commit, err := base.tip.Repo.Resolve(ctx, from.Revision)
	if err == nil {
		v.Repository, err = base.tip.Repo.Files(ctx, commit)
	}

	file.Err = err
	from.Repo = ""
	from.Revision = ""

	return v
}

// titleMark repeats the uninstall trailer for a title, which is all that a squash may retain of a pull request.
func titleMark(verb, name string) string {
	if verb != verbUninstall {
		return ""
	}

	return " " + checkout.UninstallMark(name)
}
