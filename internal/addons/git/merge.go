package git

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"runtime"
	"slices"

	"github.com/aymanbagabas/go-udiff"
	"github.com/go-git/go-git/v5/plumbing"
	"github.com/go-git/go-git/v5/plumbing/filemode"
	"github.com/go-git/go-git/v5/plumbing/object"
	"github.com/go-git/go-git/v5/plumbing/storer"
	"github.com/go-git/go-git/v5/storage/memory"

	"example.com/fairlead/internal/pkg/fetch"
	"example.com/fairlead/internal/pkg/linediff"
)

// Merged is the result of a merge.
type Merged struct {
	// FS holds the merged files. It is nil if there are conflicts.
	FS fs.FS
	// Changed lists the files that the merge changes, and Conflicts those that it cannot merge.
	Changed, Conflicts []string
}

// Merge merges the commit `from` into the commit `into`, in memory. Unlike git, it detects no renames, so a file that
// one side renames and the other changes is a conflict.
func (r *Repo) Merge(ctx context.Context, into, from string) (m Merged, err error) {
	ours, theirs, ancestor, err := r.mergeBase(ctx, into, from)
	if err != nil {
		return m, err
	}
	defer runtime.KeepAlive(theirs)

	changes, err := changesBetween(ctx, ancestor, theirs.tip)
	if err != nil {
		return m, err
	}

	files := map[string][]byte{}

	for _, c := range changes {
		name := cmp.Or(c.To.Name, c.From.Name)
		merged, err := mergeFile(ours, theirs, name, c)

		switch {
		case errors.Is(err, errUnchanged):
		case errors.Is(err, errConflict):
			m.Conflicts = append(m.Conflicts, name)
		case err != nil:
			return Merged{}, err
		default:
			files[name] = merged
			m.Changed = append(m.Changed, name)
		}
	}

	if m.Conflicts != nil {
		return m, nil
	}

	b := builder{base: ours.files.store, added: memory.NewStorage()}
	root, err := b.tree(ours.files.root, files)
	m.FS = &tree{root: root, maxFile: ours.files.maxFile, store: overlay{b.base, b.added, ours.files}, lists: map[plumbing.Hash][]fs.DirEntry{}}

	return m, err
}

var (
	errUnchanged = errors.New("unchanged")
	errConflict  = errors.New("conflict")
)

// mergeBase returns the histories of two commits, and their latest common ancestor as a commit of the second.
func (r *Repo) mergeBase(ctx context.Context, into, from string) (ours, theirs *History, ancestor *object.Commit, err error) {
	for _, depth := range []int{1, 16, historyDepth} { // the ancestor is usually recent
		ours, err = r.history(ctx, into, depth)
		if err == nil {
			theirs, err = r.history(ctx, from, depth)
		}

		if err != nil {
			return nil, nil, nil, err
		}

		for id, c := range theirs.commits {
			if ours.commits[id] != nil && (ancestor == nil || theirs.Reaches(id.String(), ancestor.Hash.String())) {
				ancestor = c
			}
		}

		if ancestor != nil {
			return ours, theirs, ancestor, nil
		}
	}

	return nil, nil, nil, fetch.Permanent("the branches have no common ancestor within %d commits", historyDepth)
}

func changesBetween(ctx context.Context, from, to *object.Commit) (object.Changes, error) {
	before, beforeErr := from.Tree()
	after, afterErr := to.Tree()

	if err := errors.Join(beforeErr, afterErr); err != nil {
		return nil, err
	}

	return object.DiffTreeContext(ctx, before, after)
}

// mergeFile returns a file of ours after the change c of theirs, or nil if the file is deleted.
func mergeFile(ours, theirs *History, name string, c *object.Change) ([]byte, error) {
	was := c.From.TreeEntry.Hash
	wanted := c.To.TreeEntry.Hash
	current, err := blobAt(ours.tip, name)

	switch mode := c.To.TreeEntry.Mode; {
	case err != nil:
		return nil, err
	case current == wanted:
		return nil, errUnchanged
	case mode == filemode.Symlink, mode == filemode.Submodule:
		return nil, fetch.Permanent("cannot merge %s: it is a link or a submodule", name)
	case current == was && wanted.IsZero():
		return nil, nil
	case current == was:
		return (&entry{tree: theirs.files, name: name, hash: wanted}).read()
	case was.IsZero(), wanted.IsZero(), current.IsZero():
		return nil, errConflict
	}

	base, baseErr := (&entry{tree: theirs.files, name: name, hash: was}).read()
	their, theirErr := (&entry{tree: theirs.files, name: name, hash: wanted}).read()
	our, ourErr := (&entry{tree: ours.files, name: name, hash: current}).read()

	if err := errors.Join(baseErr, theirErr, ourErr); err != nil {
		return nil, err
	}

	return mergeLines(string(base), string(our), string(their))
}

// mergeLines applies both sides' edits of base. As in git, different edits conflict if they overlap or are adjacent,
// which udiff.Merge would allow.
func mergeLines(base, ours, theirs string) ([]byte, error) {
	edits := slices.Concat(linediff.Edits(base, ours), linediff.Edits(base, theirs))
	udiff.SortEdits(edits)
	edits = slices.Compact(edits)

	for i := 1; i < len(edits); i++ {
		if edits[i].Start <= edits[i-1].End {
			return nil, errConflict
		}
	}

	merged, err := udiff.Apply(base, edits)

	return []byte(merged), err
}

// overlay adds the objects of a merge to a store.
type overlay struct {
	storer.EncodedObjectStorer

	added *memory.Storage
	// files keeps the cached clone, which holds the store, from being evicted.
	files *tree
}

func (o overlay) EncodedObject(kind plumbing.ObjectType, id plumbing.Hash) (plumbing.EncodedObject, error) {
	return o.storeOf(id).EncodedObject(kind, id)
}

func (o overlay) EncodedObjectSize(id plumbing.Hash) (int64, error) {
	return o.storeOf(id).EncodedObjectSize(id)
}

func (o overlay) storeOf(id plumbing.Hash) storer.EncodedObjectStorer {
	if o.added.Objects[id] != nil {
		return o.added
	}

	return o.EncodedObjectStorer
}
