package git

import (
	"cmp"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/go-git/go-git/v5/plumbing"
	"github.com/go-git/go-git/v5/plumbing/object"
)

const (
	// maxPacks bounds the cost of looking up an object. Each fetch adds one pack.
	maxPacks = 500
	// maxHaves bounds the "have" list of a fetch, which tells the server which commits the clone already has.
	maxHaves = 64
)

// request is a commit, and how many generations of its ancestors are required with it.
type request struct {
	commit    plumbing.Hash
	ancestors int
}

// clone is an immutable snapshot of a shallow, bare repository in the cache. Packs are only ever
// added to its directory, so older snapshots stay readable. Each commit has its whole tree.
type clone struct {
	dir     string
	objects *objects
	commits map[plumbing.Hash]commitNode
	// files describes the packs and their indexes at the time they were verified, so that the intact method can
	// detect later changes.
	files []fs.FileInfo
	// lastFetched is the last request that was fetched. It counts as satisfied even if ancestors are missing,
	// because a server whose own history is shallow has no more to send.
	lastFetched request
}

type commitNode struct {
	parents []plumbing.Hash
	time    int64
}

// openClone verifies and opens a clone that an earlier process fetched.
func openClone(dir string) (*clone, error) {
	c := &clone{dir: dir, objects: newObjects(dir), commits: map[plumbing.Hash]commitNode{}}
	if err := c.listFiles(); err != nil {
		return nil, err
	}
	if len(c.files) == 0 || len(c.files)%2 != 0 {
		return nil, errors.New("a pack or its index is missing")
	}
	for _, f := range c.files {
		if err := verifyChecksum(filepath.Join(dir, packDir, f.Name())); err != nil {
			return nil, err
		}
	}
	return c, c.readCommits(dir)
}

// withPack moves a newly fetched pack into the clone's directory, and returns the new snapshot. `incoming` is the
// path of the temporary repository that received the fetch. That repository has no pack if the server sent no
// objects.
func (c *clone) withPack(incoming string, fetched request) (*clone, error) {
	next := &clone{dir: c.dir, objects: newObjects(c.dir), commits: map[plumbing.Hash]commitNode{}, lastFetched: fetched}
	maps.Copy(next.commits, c.commits)
	from, to := filepath.Join(incoming, packDir), filepath.Join(c.dir, packDir)
	entries, err := os.ReadDir(from)
	if err := errors.Join(err, next.readCommits(incoming), os.MkdirAll(to, 0o700)); err != nil {
		return nil, err
	}
	// ReadDir returns the .idx file before the .pack file. The order matters: concurrent readers expect every
	// pack that they see to have an index.
	for _, e := range entries {
		if err := os.Rename(filepath.Join(from, e.Name()), filepath.Join(to, e.Name())); err != nil {
			return nil, err
		}
	}
	return next, next.listFiles()
}

func (c *clone) listFiles() error {
	entries, err := os.ReadDir(filepath.Join(c.dir, packDir))
	for _, e := range entries {
		info, err := e.Info()
		if err != nil {
			return err
		}
		c.files = append(c.files, info)
	}
	return err
}

// readCommits adds the commits of the repository at dir to the graph.
func (c *clone) readCommits(dir string) error {
	s := store(dir)
	all, err := s.IterEncodedObjects(plumbing.CommitObject)
	if err != nil {
		return err
	}
	defer all.Close()
	return object.NewCommitIter(s, all).ForEach(func(commit *object.Commit) error {
		c.commits[commit.Hash] = commitNode{commit.ParentHashes, commit.Committer.When.Unix()}
		return nil
	})
}

func (c *clone) isEmpty() bool { return len(c.commits) == 0 }

// has reports whether the clone can answer a request without a fetch.
func (c *clone) has(want request) bool {
	if _, found := c.commits[want.commit]; !found || want == c.lastFetched {
		return found
	}
	seen, generation := map[plumbing.Hash]bool{}, []plumbing.Hash{want.commit}
	for range want.ancestors + 1 {
		var parents []plumbing.Hash
		for _, id := range generation {
			node, found := c.commits[id]
			if !found {
				return false
			}
			if !seen[id] {
				seen[id], parents = true, append(parents, node.parents...)
			}
		}
		generation = parents
	}
	return true
}

// intact reports whether no file has changed or disappeared, and no read has failed.
func (c *clone) intact() bool {
	return !c.objects.damaged.Load() && !slices.ContainsFunc(c.files, func(was fs.FileInfo) bool {
		is, err := os.Stat(filepath.Join(c.dir, packDir, was.Name()))
		return err != nil || is.Size() != was.Size() || !is.ModTime().Equal(was.ModTime())
	})
}

// outgrown reports whether the clone has so many packs or bytes that a fresh clone should replace it. Packs are
// never pruned, so deleting the whole clone is the only way to free obsolete objects.
//
// The size limit is the cache's capacity or twice the clone's largest pack, whichever is greater. With the
// capacity alone, a repository that is larger than the cache would be cloned again on every fetch.
func (c *clone) outgrown(capacity int64) bool {
	var total, largest int64
	for _, f := range c.files {
		total, largest = total+f.Size(), max(largest, f.Size())
	}
	return len(c.files) >= 2*maxPacks || total > max(capacity, 2*largest)
}

// frontier returns the two lists that a fetch sends to the server. The "have" list holds the clone's newest head
// commits. The "shallow" list holds the commits that have a parent which is missing from the clone.
func (c *clone) frontier() (heads, shallow []plumbing.Hash) {
	missing := func(id plumbing.Hash) bool {
		_, found := c.commits[id]
		return !found
	}
	reachable := map[plumbing.Hash]bool{}
	for id, node := range c.commits {
		if slices.ContainsFunc(node.parents, missing) {
			shallow = append(shallow, id)
			continue
		}
		for _, parent := range node.parents {
			reachable[parent] = true
		}
	}
	heads = slices.DeleteFunc(slices.Collect(maps.Keys(c.commits)), func(id plumbing.Hash) bool { return reachable[id] })
	slices.SortFunc(heads, func(a, b plumbing.Hash) int { return cmp.Compare(c.commits[b].time, c.commits[a].time) })
	return heads[:min(len(heads), maxHaves)], shallow
}
