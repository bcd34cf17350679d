package git

import (
	"context"
	"errors"
	"io/fs"
	"runtime"
	"strings"

	"github.com/go-git/go-git/v5/plumbing"
	"github.com/go-git/go-git/v5/plumbing/object"
)

// Arrival returns the commit that brought a change to the branch: the newest one, starting at tip, whose fingerprint
// differs from that of its first parent. Like git log --first-parent, it stops at a merge. It fails if the change is
// more than about 200 generations old.
func (r *Repo) Arrival(ctx context.Context, tip string, fingerprint func(fs.FS) string) (string, Summary, error) {
	prints := map[plumbing.Hash]string{}
	at := plumbing.NewHash(tip)
	for _, depth := range []int{0, 2, 16, historyDepth} { // the change is usually recent
		h, err := r.history(ctx, tip, depth)
		if err != nil {
			return "", Summary{}, err
		}
		c, found := h.lastChange(ctx, h.commits[at], func(c *object.Commit) string {
			if _, ok := prints[c.TreeHash]; !ok {
				prints[c.TreeHash] = fingerprint(h.filesOf(c))
			}
			return prints[c.TreeHash]
		})
		runtime.KeepAlive(h.files)
		// A fingerprint that was interrupted would look like a change.
		if found || ctx.Err() != nil {
			subject, _, _ := strings.Cut(strings.TrimSpace(c.Message), "\n")
			return c.Hash.String(), Summary{c.Author.Name, strings.TrimSpace(subject), c.Author.When}, ctx.Err()
		}
		at = c.Hash
	}

	return "", Summary{}, errors.New("no recent commit made the change")
}

// FirstParent returns the first parent of a commit, or "" if it has none.
func (r *Repo) FirstParent(ctx context.Context, commit string) (string, error) {
	h, err := r.history(ctx, commit, 0)
	if err != nil || len(h.tip.ParentHashes) == 0 {
		return "", err
	}
	return h.tip.ParentHashes[0].String(), nil
}

// lastChange follows the first parents of c that have its fingerprint. If it reaches a commit whose parent is not in h,
// it returns that commit and false.
func (h *History) lastChange(ctx context.Context, c *object.Commit, fingerprint func(*object.Commit) string) (*object.Commit, bool) {
	for len(c.ParentHashes) > 0 {
		parent := h.commits[c.ParentHashes[0]]
		if parent == nil || ctx.Err() != nil {
			return c, false
		}

		if fingerprint(parent) != fingerprint(c) {
			break
		}

		c = parent
	}

	return c, true
}
