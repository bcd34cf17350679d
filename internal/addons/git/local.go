package git

import (
	"fmt"

	"github.com/go-git/go-git/v5/plumbing"
	"github.com/go-git/go-git/v5/plumbing/cache"
	"github.com/go-git/go-git/v5/plumbing/storer"
)

// maxLocalCaches bounds the local repositories whose recent objects are in memory.
const maxLocalCaches = 8

// localTree returns the files of a commit in a local repository. It opens the repository each time, because git may
// have added packs.
func (r *Reader) localTree(at location, commit string) (*tree, error) {
	store, err := localStore(at.path)
	if err != nil {
		return nil, fmt.Errorf("open repository %s: %w", at, classify(err))
	}

	cached, _ := r.localCaches.Get(at.path)

	recent, found := cached.(cache.Object)
	if !found {
		recent = cache.NewObjectLRU(cache.MiByte)
		r.localCaches.Add(at.path, recent)
	}

	return r.filesOf(recentFirst{store, recent}, at, commit)
}

// recentFirst is a store that reads a recent object from memory. go-git opens a loose object's file even if it has cached
// the object, and a search through history reads the same few hundred for each add-on.
type recentFirst struct {
	storer.EncodedObjectStorer

	recent cache.Object
}

// EncodedObject implements storer.EncodedObjectStorer.
func (s recentFirst) EncodedObject(kind plumbing.ObjectType, id plumbing.Hash) (plumbing.EncodedObject, error) {
	if o, found := s.recent.Get(id); found && o.Type() == kind {
		return o, nil
	}

	o, err := s.EncodedObjectStorer.EncodedObject(kind, id)

	// Any other object reads from the store that returned it.
	if _, inMemory := o.(*plumbing.MemoryObject); inMemory && err == nil {
		s.recent.Put(o)
	}

	return o, err
}

// EncodedObjectSize implements storer.EncodedObjectStorer.
func (s recentFirst) EncodedObjectSize(id plumbing.Hash) (int64, error) {
	if o, found := s.recent.Get(id); found {
		return o.Size(), nil
	}

	return s.EncodedObjectStorer.EncodedObjectSize(id)
}
