package editor

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/activities/git"
	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/api/kube"
	"example.com/fairlead/internal/addons/giturl"
	"example.com/fairlead/internal/addons/proposals/commitstatus"
	"example.com/fairlead/internal/gitops"
)

const (
	// proposalPrefix and an add-on's name form the annotation that stores its proposal. The annotation is on the GitSync,
	// because a proposed install has no Addon.
	proposalPrefix = "proposal.fairlead.rendimiento.ai/"

	// An add-on's page polls Proposal. It must not use up the host's rate limit, and must load while the host hangs.
	checkInterval = 15 * time.Second
	checkTimeout  = 3 * time.Second

	storeTimeout = 10 * time.Second
)

// proposal is a change that waits on a branch of its own. Fairlead only adds commits to that branch, and never reuses
// its name.
type proposal struct {
	commitstatus.PullRequest
	Branch string `json:"branch"`
	// Verb is that of the latest commit. It is empty until the branch exists.
	Verb string `json:"verb"`
	// Origin is the GitSync's repository and branch, and Version the definition's version there, when the proposal began.
	Origin  string `json:"origin"`
	Version string `json:"version"`
}

// Proposal implements gitops.Editor.
func (e *Editor) Proposal(ctx context.Context, name string) (gitops.Proposal, error) {
	t, err := e.locate(ctx, gitops.Request{Name: name})
	if err != nil {
		return gitops.Proposal{}, err
	}

	last, _ := e.checked.Load(name)
	if at, _ := last.(time.Time); t.stored().Branch != "" && time.Since(at) > checkInterval {
		e.checked.Store(name, time.Now())
		e.check(ctx, t)
	}

	return t.stored().public(), nil
}

// Draft implements gitops.Editor.
func (e *Editor) Draft(ctx context.Context, name string) (gitops.Definition, error) {
	t, err := e.read(ctx, name)
	if err != nil {
		return gitops.Definition{}, err
	}

	// If the proposal cannot be read, the version still keeps an edit from overwriting it.
	if draft, err := e.draft(ctx, t); err == nil && draft != nil && draft.text != nil {
		t = draft
	}

	return t.definitionWith(t.text), t.mustExist()
}

// check deletes the stored proposal if it has ended. After an error, it remains as the last known state.
func (e *Editor) check(ctx context.Context, t *target) {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()

	p := t.stored()
	if p.Number == 0 {
		if t.fetch(ctx, e.Source) == nil {
			_, _ = e.draft(ctx, t)
		}

		return
	}

	// A pull request needs no fetch, which could outlast the timeout in a large repository.
	repo, err := e.Source.OpenRepository(ctx, t.sync)
	if err != nil {
		return
	}

	if open, err := e.pullRequests(t.sync, repo).IsOpen(ctx, p.PullRequest); err == nil && !open {
		e.deleteStored(ctx, t)
	}
}

// draft returns the definition on the branch of the open proposal, or nil if none is open. It deletes a proposal
// that has ended. base must be fetched.
func (e *Editor) draft(ctx context.Context, base *target) (t *target, err error) {
	p := base.stored()
	if p.Branch == "" {
		return nil, nil
	}

	// Without a pull request, the only sign of a merge is that the definition has changed.
	open := p.Version == base.version()
	if p.Number != 0 {
		if open, err = e.pullRequests(base.sync, base.tip.Repo).IsOpen(ctx, p.PullRequest); err != nil {
			return nil, fmt.Errorf("%w: read %s: %w", gitops.ErrRejected, p.URL, err)
		}
	}

	if open {
		t = &target{name: base.name, sync: base.sync.DeepCopy(), syncedFile: base.file, proposal: &p}
		t.sync.Spec.Branch = p.Branch

		if err := t.fetch(ctx, e.Source); !errors.As(err, new(*git.NotFoundError)) {
			return t, err
		}
	}

	e.deleteStored(ctx, base)

	return nil, nil
}

func (e *Editor) deleteStored(ctx context.Context, base *target) {
	// The lock protects a proposal that was stored meanwhile. After an error, the next check deletes this one.
	patch := client.MergeFromWithOptions(base.sync.DeepCopy(), client.MergeFromWithOptimisticLock{})
	delete(base.sync.Annotations, proposalPrefix+base.name)
	_ = e.Client.Patch(ctx, base.sync, patch, kube.FieldOwner)
}

func (e *Editor) store(ctx context.Context, base *target, p *proposal) error {
	// The branch exists by now, so record it even if the caller has disconnected.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), storeTimeout)
	defer cancel()

	value, _ := json.Marshal(p) // strings and numbers always encode
	patch := client.MergeFrom(base.sync.DeepCopy())
	metav1.SetMetaDataAnnotation(&base.sync.ObjectMeta, proposalPrefix+base.name, string(value))

	return e.Client.Patch(ctx, base.sync, patch, kube.FieldOwner)
}

func (e *Editor) pullRequests(g *addons.GitSync, repo *git.Repo) commitstatus.PullRequests {
	return commitstatus.PullRequests{Repo: repo, Address: giturl.Expand(g.Spec.Repo, e.Source.BaseURL), Settings: g.Spec.CommitStatus}
}

// stored returns the add-on's latest proposal, which may have ended, or the zero proposal.
func (t *target) stored() (p proposal) {
	if json.Unmarshal([]byte(t.sync.Annotations[proposalPrefix+t.name]), &p) != nil || p.Origin != originOf(t.sync) {
		return proposal{}
	}

	return p
}

func (p proposal) public() gitops.Proposal { return gitops.Proposal{Branch: p.Branch, URL: p.URL} }

func originOf(g *addons.GitSync) string { return g.Spec.Repo + " " + g.Spec.Branch }
