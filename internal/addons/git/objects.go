package git

import (
	"errors"
	"io"
	"sync"
	"sync/atomic"

	"github.com/go-git/go-git/v5/plumbing"
	"github.com/go-git/go-git/v5/plumbing/cache"
	"github.com/go-git/go-git/v5/plumbing/storer"
)

// objects is an object store that lets all readers of a clone share its pack indexes. Only EncodedObject and
// EncodedObjectSize are safe for concurrent use.
type objects struct {
	storer.EncodedObjectStorer

	mu sync.Mutex
	// recent is the store's own cache of objects.
	recent cache.Object
	// damaged is set once an object that a tree refers to cannot be read.
	damaged atomic.Bool
}

func newObjects(dir string) *objects {
	recent := cache.NewObjectLRU(cache.MiByte)

	return &objects{EncodedObjectStorer: storeWithCache(dir, recent), recent: recent}
}

// EncodedObject returns an object that is fully loaded into memory. go-git returns a large object as a lazy
// reader, which would use the store's shared state after o.mu is released. Loading the whole object is safe,
// because the fetch rejected oversized objects.
func (o *objects) EncodedObject(kind plumbing.ObjectType, id plumbing.Hash) (plumbing.EncodedObject, error) {
	o.mu.Lock()
	defer o.mu.Unlock()

	found, err := o.find(kind, id)
	if _, inMemory := found.(*plumbing.MemoryObject); err != nil || inMemory {
		return found, err
	}
	content, err := found.Reader()
	if err != nil {
		return nil, err
	}
	loaded := &plumbing.MemoryObject{}
	loaded.SetType(found.Type())
	_, err = io.Copy(loaded, content)
	return loaded, errors.Join(err, content.Close())
}

// EncodedObjectSize returns the size of an object. It does not call go-git's EncodedObjectSize, which wastes time
// looking for a loose object first. A clone has only packed objects.
func (o *objects) EncodedObjectSize(id plumbing.Hash) (int64, error) {
	o.mu.Lock()
	defer o.mu.Unlock()

	found, err := o.find(plumbing.AnyObject, id)
	if err != nil {
		o.damaged.Store(true)
		return 0, err
	}
	return found.Size(), nil
}

// find checks the cache first, because go-git opens the pack even for a cached object. The caller must hold o.mu.
func (o *objects) find(kind plumbing.ObjectType, id plumbing.Hash) (plumbing.EncodedObject, error) {
	found, cached := o.recent.Get(id)
	if cached && (kind == plumbing.AnyObject || kind == found.Type()) {
		return found, nil
	}

	return o.EncodedObjectStorer.EncodedObject(kind, id)
}
