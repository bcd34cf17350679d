package git

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/go-git/go-git/v5/plumbing"
	"github.com/go-git/go-git/v5/plumbing/object"

	"example.com/fairlead/internal/pkg/fetch"
)

// historyDepth is how many generations of ancestors a History holds in addition to its tip.
const historyDepth = 200

// History is the recent ancestry of a commit. It is not safe for concurrent use.
type History struct {
	files   *tree // this reference keeps the cached clone, which holds the commits, from being evicted
	tip     *object.Commit
	commits map[plumbing.Hash]*object.Commit
}

// Revision is a commit that changed a file.
type Revision struct {
	Commit, Author, Message string
	Time                    time.Time
	// Deleted is true if the commit removed the file. Otherwise Content is the new content.
	Deleted bool
	Content []byte
	// Truncated is true if this commit's parents were not fetched. The commit is then listed because it is the
	// oldest one known, and the real change to the file may be older.
	Truncated bool
}

// Summary describes a commit.
type Summary struct {
	Author, Subject string
	Time            time.Time
}

// Removal describes how a file was deleted from the branch.
type Removal struct {
	// Commits lists the commit that deleted the file and the merges that brought the deletion to the branch,
	// newest first. Each of them lacks the file and has a parent that contains it.
	Commits []Revision

	files  *tree // this reference keeps the cached clone, which holds the commits, from being evicted
	before []*object.Commit
}

// Describe returns the author and the first line of a commit's message.
func (r *Repo) Describe(ctx context.Context, commit string) (Summary, error) {
	h, err := r.history(ctx, commit, 0)
	if err != nil {
		return Summary{}, err
	}
	subject, _, _ := strings.Cut(strings.TrimSpace(h.tip.Message), "\n")
	return Summary{h.tip.Author.Name, strings.TrimSpace(subject), h.tip.Author.When}, nil
}

// IsAncestor reports whether the first commit is the second commit or one of its ancestors, looking back about 200
// generations. It fetches history at increasing depths, because the ancestor is usually recent. It returns false
// if a fetch exceeds a size limit before the ancestor is found.
func (r *Repo) IsAncestor(ctx context.Context, ancestor, commit string) (bool, error) {
	if ancestor == commit || !commitForm.MatchString(ancestor) {
		return ancestor == commit, nil
	}
	for _, depth := range []int{0, 2, 16, historyDepth} {
		h, err := r.history(ctx, commit, depth)
		if errors.As(err, new(*fetch.TooLargeError)) {
			break
		}
		if err != nil {
			return false, err
		}
		for _, c := range h.commits {
			if slices.Contains(c.ParentHashes, plumbing.NewHash(ancestor)) {
				return true, nil
			}
		}
	}
	return false, nil
}

// IsParent reports whether the first commit is a direct parent of the second. It fetches only the second commit,
// without its ancestors.
func (r *Repo) IsParent(ctx context.Context, parent, commit string) (bool, error) {
	h, err := r.history(ctx, commit, 0)
	return err == nil && slices.Contains(h.tip.ParentHashes, plumbing.NewHash(parent)), err
}

// History fetches a commit with up to 200 generations of ancestors.
func (r *Repo) History(ctx context.Context, commit string) (*History, error) {
	return r.history(ctx, commit, historyDepth)
}

func (r *Repo) history(ctx context.Context, commit string, depth int) (*History, error) {
	files, err := r.tree(ctx, commit, depth)
	if err != nil {
		return nil, err
	}
	h := &History{files: files, commits: map[plumbing.Hash]*object.Commit{}}
	generation := []plumbing.Hash{plumbing.NewHash(commit)}
	for range depth + 1 {
		var parents []plumbing.Hash
		for _, id := range generation {
			if h.commits[id] != nil {
				continue
			}
			c, err := object.GetCommit(files.store, id)
			if errors.Is(err, plumbing.ErrObjectNotFound) { // the repository is shallow
				continue
			}
			if err != nil {
				return nil, err
			}
			h.commits[id] = c
			parents = append(parents, c.ParentHashes...)
		}
		generation = parents
	}
	h.tip = h.commits[plumbing.NewHash(commit)]
	return h, nil
}

// Reaches reports whether the second commit is the first commit or one of its ancestors. It considers only the
// commits in h.
func (h *History) Reaches(commit, ancestor string) bool {
	want, seen := plumbing.NewHash(ancestor), map[plumbing.Hash]bool{}
	for queue := []plumbing.Hash{plumbing.NewHash(commit)}; len(queue) > 0; queue = queue[1:] {
		c := h.commits[queue[0]]
		if c == nil || seen[c.Hash] {
			continue
		}
		if c.Hash == want {
			return true
		}
		seen[c.Hash] = true
		queue = append(queue, c.ParentHashes...)
	}
	return false
}

// Log returns up to `limit` commits that changed a file, newest first. At a merge, it follows the parent that the
// file's content came from, as git log does. If the file is older than every commit in h, the oldest commit counts
// as adding it.
func (h *History) Log(file string, limit int) ([]Revision, error) {
	defer runtime.KeepAlive(h.files)
	var log []Revision
	for c := h.tip; c != nil && len(log) < limit; {
		blob, err := blobAt(c, file)
		if err != nil {
			return nil, err
		}
		parent, same, err := h.parentToFollow(c, file, blob)
		if err != nil {
			return nil, err
		}
		if !same {
			r := Revision{Commit: c.Hash.String(), Author: c.Author.Name, Message: c.Message, Time: c.Author.When, Deleted: blob.IsZero()}
			r.Truncated = parent == nil && len(c.ParentHashes) > 0
			if !r.Deleted {
				if r.Content, err = (&entry{tree: h.files, name: file, hash: blob}).read(); err != nil {
					return nil, err
				}
			}
			log = append(log, r)
		}
		c = parent
	}
	return log, nil
}

// Removal finds the commits that deleted a file. The result has no commits if the tip has the file, or if it
// was deleted before the history begins. The file also counts as deleted in the commits for which ignored returns true.
func (h *History) Removal(file string, ignored func(fs.FS) bool) (Removal, error) {
	has := func(c *object.Commit) (bool, error) {
		blob, err := blobAt(c, file)
		return !blob.IsZero() && !ignored(h.filesOf(c)), err
	}

	r := Removal{files: h.files}
	if h.tip == nil {
		return r, nil
	}

	if present, err := has(h.tip); err != nil || present {
		return r, err
	}
	for c := h.tip; c != nil; {
		with, without, err := h.partitionParents(c, has)
		if err != nil {
			return r, err
		}
		if r.before = append(r.before, with...); len(with) > 0 {
			r.Commits = append(r.Commits, Revision{Commit: c.Hash.String(), Author: c.Author.Name, Message: c.Message, Time: c.Author.When, Deleted: true})
		}
		c = without
	}
	return r, nil
}

// Coexisted reports whether the given file existed alongside the removed file, just before the removal.
func (r Removal) Coexisted(other string) bool {
	defer runtime.KeepAlive(r.files)
	return slices.ContainsFunc(r.before, func(c *object.Commit) bool {
		blob, _ := blobAt(c, other) // zero after an error
		return !blob.IsZero()
	})
}

// partitionParents returns the parents of c that have the file, and the first one that does not.
func (h *History) partitionParents(c *object.Commit, has func(*object.Commit) (bool, error)) (with []*object.Commit, without *object.Commit, err error) {
	for _, id := range c.ParentHashes {
		parent := h.commits[id]
		if parent == nil {
			continue
		}

		present, err := has(parent)
		if err != nil {
			return nil, nil, err
		}

		if present {
			with = append(with, parent)
		} else {
			without = cmp.Or(without, parent)
		}
	}
	return with, without, nil
}

// parentToFollow picks the parent of c at which Log continues. `blob` is the file's hash in c. A parent in which
// the file has that hash is preferred; otherwise the first parent is used. `same` is true if c did not change the
// file.
func (h *History) parentToFollow(c *object.Commit, file string, blob plumbing.Hash) (parent *object.Commit, same bool, err error) {
	for _, id := range c.ParentHashes {
		candidate := h.commits[id]
		if candidate == nil {
			continue
		}
		if before, err := blobAt(candidate, file); err != nil || before == blob {
			return candidate, true, err
		}
		if parent == nil {
			parent = candidate
		}
	}
	return parent, parent == nil && blob.IsZero(), nil
}

func (h *History) filesOf(c *object.Commit) fs.FS {
	return &tree{root: c.TreeHash, maxFile: h.files.maxFile, store: h.files.store, lists: map[plumbing.Hash][]fs.DirEntry{}}
}

// blobAt returns the hash of a file in a commit, or the zero hash if there is no such file.
func blobAt(c *object.Commit, file string) (plumbing.Hash, error) {
	root, err := c.Tree()
	if err != nil {
		return plumbing.ZeroHash, err
	}
	e, err := root.FindEntry(file)
	switch {
	case errors.Is(err, object.ErrEntryNotFound), errors.Is(err, object.ErrDirectoryNotFound):
		return plumbing.ZeroHash, nil
	case err != nil:
		return plumbing.ZeroHash, err
	}
	return e.Hash, nil
}
