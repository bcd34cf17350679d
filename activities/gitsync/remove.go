package gitsync

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/checkout"
	"example.com/fairlead/internal/addons/definition"
	"example.com/fairlead/internal/addons/git"
)

// maxRemovalPercent is the share of a GitSync's Addons that one sync may remove without approval. Removing a
// single Addon never needs approval.
const maxRemovalPercent = 30

// removal is the planned deletion of an Addon whose definition was deleted, or no longer selects this cluster.
type removal struct {
	addon  *addons.Addon
	intent intent
	// author is who deleted the definition.
	author string
	// commit brought the removal to the branch. note says what the followed clusters could not vouch for.
	commit, note string
	// listed is the digest of the objects that this cluster's proposal of the uninstall would delete, or "".
	listed string
}

func (r removal) uninstalls() bool { return r.intent == intentUninstall }

func (p *plan) planRemovals() error {
	pending := addons.PendingRemoval{Since: p.sync.Status.Commit}
	if before := p.sync.Status.PendingRemoval; before != nil {
		pending.Since = before.Since
	}
	total, sum := 0, sha256.New()
	for _, name := range slices.Sorted(maps.Keys(p.existing)) {
		if a := p.existing[name]; p.owns(a) && a.DeletionTimestamp.IsZero() {
			total++
			if err := p.planRemoval(a, pending.Since); err != nil {
				return err
			}
		}
	}

	// A held uninstall has passed this check.
	isNew := func(r removal) bool { return p.sync.Status.HeldUninstall(r.addon.Name) == nil }

	for _, r := range p.removals {
		if !isNew(r) {
			continue
		}

		if pending.Addons = append(pending.Addons, r.addon.Name); r.uninstalls() {
			pending.Uninstall = append(pending.Uninstall, r.addon.Name)
		}
		_, _ = fmt.Fprintln(sum, r.addon.UID, r.uninstalls())
	}
	pending.Hash = fmt.Sprintf("%.8x", sum.Sum(nil))
	if len(pending.Addons) > max(1, total*maxRemovalPercent/100) && p.sync.Spec.ApproveRemoval != pending.Hash {
		p.pending = &pending
		p.removals = slices.DeleteFunc(p.removals, isNew)
	}
	return nil
}

// planRemoval plans the removal of an Addon if its definition is no longer in the repository. since is the last
// commit that was synced with no removal pending.
func (p *plan) planRemoval(a *addons.Addon, since string) error {
	file, _ := a.DefinedIn()
	if p.tip.Find(a.Name, file) != nil {
		return nil
	}
	h, err := p.history()
	if err != nil {
		return err
	}
	r := removal{addon: a, author: p.commit.Author}
	var original git.Removal
	for i, file := range append([]string{file}, p.previouslySkipped(a.Name)...) {
		deleted, err := h.Removal(file, p.deselects(file))
		if err != nil {
			return err
		}
		if i == 0 {
			original = deleted
		}
		p.readIntent(&r, h, deleted, since)
	}

	if err := p.recallIntent(&r, original); err != nil {
		return err
	}

	if postponed, err := p.postponeMove(r); postponed || err != nil {
		return err
	}
	switch u, err := p.misplaced(r, original); {
	case err != nil:
		return err
	case u != nil:
		p.retain(u)
	default:
		p.removals = append(p.removals, r)
	}
	return nil
}

// deselects returns a function that reports whether a commit's version of a file selects only other clusters.
func (p *plan) deselects(file string) func(fs.FS) bool {
	return func(files fs.FS) bool {
		return p.tip.Cluster != "" && errors.Is(p.tip.Scope.Read(files, file).Err, definition.ErrNotSelected)
	}
}

// previouslySkipped returns the files that the last sync skipped and attributed to the named Addon. The Addon's
// definition may have moved to one of them before it was deleted.
func (p *plan) previouslySkipped(name string) (files []string) {
	for _, f := range p.sync.Status.Invalid {
		if f.Addon == name {
			files = append(files, f.File)
		}
	}
	return files
}

// readIntent updates r from the commits that deleted a file. Their messages may have the uninstall trailer, a git
// trailer that asks to delete the add-on's objects too.
//
// A commit counts only if it descends from the commit that defined the Addon, or if it reached the branch after
// the commit `since`. Otherwise a force push could bring back an old commit that uninstalled an earlier Addon of
// the same name, and that commit would uninstall the current Addon.
func (p *plan) readIntent(r *removal, h *git.History, deleted git.Removal, since string) {
	_, defined := r.addon.DefinedIn()
	for _, c := range deleted.Commits {
		if h.Reaches(c.Commit, defined) || h.Reaches(p.tip.Commit, since) && !h.Reaches(since, c.Commit) {
			r.intent, r.author = max(r.intent, intentOf(c.Message, r.addon.Name)), c.Author
			r.commit = cmp.Or(r.commit, c.Commit)

			// A merge commit may have only the title's short digest. The proposal's own commit comes after it.
			r.listed = cmp.Or(checkout.ListedObjects(p.sync, r.addon.Name, c.Message), r.listed)
		}
	}
}

// recallIntent restores the request of a held uninstall, whose soak may outlast the history that readIntent needs. The
// request ends if the definition is deleted again, or if a force push removes the commit.
func (p *plan) recallIntent(r *removal, deleted git.Removal) (err error) {
	held := p.sync.Status.HeldUninstall(r.addon.Name)
	if held == nil {
		return nil
	}

	stands := slices.ContainsFunc(deleted.Commits, func(c git.Revision) bool { return c.Commit == held.Commit })
	if len(deleted.Commits) == 0 {
		stands, err = p.fastForward()
	}

	if stands {
		r.intent = intentUninstall
		r.commit = held.Commit
		r.author = held.Author
		r.listed = held.Listed
	}

	return err
}
