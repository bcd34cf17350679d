package git

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"runtime"
	"slices"
	"sort"
	"strings"

	"github.com/go-git/go-git/v5/plumbing"
	"github.com/go-git/go-git/v5/plumbing/filemode"
	"github.com/go-git/go-git/v5/plumbing/object"
	"github.com/go-git/go-git/v5/plumbing/storer"
	"github.com/go-git/go-git/v5/storage/memory"

	"example.com/fairlead/internal/pkg/fetch"
)

// Errors of Commit. After ErrRejected, the branch does not contain the change.
//
// After ErrMoved, read the branch again before retrying, because it may already contain the change. That happens
// if the push succeeded, its response was lost, and someone pushed another commit on top.
var (
	ErrMoved    = errors.New("the branch has moved")
	ErrRejected = errors.New("push rejected")
)

// ErrRefused is the ErrRejected of a server's rule or hook, such as branch protection. Another branch may accept the commit.
var ErrRefused = fmt.Errorf("%w", ErrRejected)

const committerEmail = "fairlead@localhost"

// Change is the content of one commit.
type Change struct {
	// Files maps paths to their new content. Nil content deletes the file.
	Files map[string][]byte
	// Author is a name or an email address.
	Author  string
	Message string
	// Email is the committer's address, and the author's if Author is a name. The default is fairlead@localhost.
	Email string
	// NewBranch, if set, is created for the commit, and the branch of the tip is left unchanged.
	NewBranch string
}

// Commit adds a commit on top of tip and returns its ID. It never overwrites other commits:
// if the branch is no longer at tip, it returns ErrMoved.
func (r *Repo) Commit(ctx context.Context, tip Tip, change Change) (string, error) {
	base, err := r.tree(ctx, tip.Commit, 0)
	if err != nil {
		return "", err
	}
	defer runtime.KeepAlive(base)
	b := builder{base: base.store, added: memory.NewStorage()}
	root, err := b.tree(base.root, change.Files)
	if err != nil {
		return "", err
	}
	now := r.reader.Now()
	email := cmp.Or(change.Email, committerEmail)

	author := object.Signature{Name: change.Author, Email: email, When: now}
	if strings.Contains(change.Author, "@") && !strings.Contains(change.Author, " ") { // a name may quote an address
		author.Email = change.Author
	}
	commit, err := b.add(&object.Commit{
		Author: author, Committer: object.Signature{Name: "Fairlead", Email: email, When: now},
		Message: change.Message, TreeHash: root, ParentHashes: []plumbing.Hash{plumbing.NewHash(tip.Commit)},
	})
	if err != nil {
		return "", err
	}

	if change.NewBranch != "" {
		tip = Tip{Branch: change.NewBranch}
	}

	if err := r.push(ctx, tip, commit, b.added); err != nil {
		return "", fmt.Errorf("push to branch %s of %s: %w", tip.Branch, r.location, err)
	}
	return commit.String(), nil
}

// builder creates the objects of a commit without a working tree.
type builder struct {
	base  storer.EncodedObjectStorer
	added *memory.Storage
}

// tree applies file changes to an existing git tree, and returns the hash of the new tree. `old` is the hash of
// the existing tree, or zero for a directory that does not exist yet.
func (b builder) tree(old plumbing.Hash, files map[string][]byte) (plumbing.Hash, error) {
	var entries []object.TreeEntry
	if !old.IsZero() {
		t, err := object.GetTree(b.base, old)
		if err != nil {
			return old, err
		}
		entries = t.Entries
	}
	children := map[string]map[string][]byte{}
	for file, content := range files {
		name, rest, _ := strings.Cut(file, "/")
		if !fs.ValidPath(file) || strings.EqualFold(name, ".git") {
			return old, fetch.Permanent("invalid path %q", file)
		}
		if children[name] == nil {
			children[name] = map[string][]byte{}
		}
		children[name][rest] = content
	}
	for name, below := range children {
		e := object.TreeEntry{Name: name}
		if i := slices.IndexFunc(entries, func(e object.TreeEntry) bool { return e.Name == name }); i >= 0 {
			e = entries[i]
			entries = slices.Delete(entries, i, i+1)
		}
		if err := b.update(&e, below); err != nil {
			return old, err
		}
		if !e.Hash.IsZero() {
			entries = append(entries, e)
		}
	}
	sort.Sort(object.TreeEntrySorter(entries))
	return b.add(&object.Tree{Entries: entries})
}

// update applies changes to the tree entry e. `below` maps paths, relative to e, to their new content. The empty
// path is e itself.
func (b builder) update(e *object.TreeEntry, below map[string][]byte) (err error) {
	content, isFile := below[""]
	mode := filemode.Dir
	if isFile {
		mode = filemode.Regular
	}
	if e.Hash.IsZero() {
		e.Mode = mode
	}
	switch {
	case e.Mode != mode && (!isFile || e.Mode != filemode.Executable):
		return fetch.Permanent("cannot write %s: it exists as a link, a submodule or another file type", e.Name)
	case !isFile:
		e.Hash, err = b.tree(e.Hash, below)
	case content == nil:
		e.Hash = plumbing.ZeroHash
	default:
		blob := &plumbing.MemoryObject{}
		blob.SetType(plumbing.BlobObject)
		_, _ = blob.Write(content) // writing to memory cannot fail
		e.Hash, err = b.added.SetEncodedObject(blob)
	}
	return err
}

func (b builder) add(o object.Object) (plumbing.Hash, error) {
	encoded := &plumbing.MemoryObject{}
	if err := o.Encode(encoded); err != nil {
		return plumbing.ZeroHash, err
	}
	return b.added.SetEncodedObject(encoded)
}
