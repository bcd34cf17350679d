package storage

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"k8s.io/apimachinery/pkg/util/cache"
	"k8s.io/utils/clock"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// This file, with blobs_*.go, stores content-addressed blobs, called sets, in Secrets. A set is an add-on's render,
// plan or inventory, which is too large or too sensitive for a status or a workflow history. Each set is split into one
// or more chunks, and each chunk is one Secret.

// +kubebuilder:rbac:namespace=fairlead-system,groups="",resources=secrets,verbs=get;list;create;patch;delete

// Errors that the store returns.
var (
	// ErrNotFound means that a set was never completely stored, or was evicted.
	ErrNotFound = errors.New("stored set not found")
	// ErrDamaged means that a set was stored completely, but now lacks a chunk, cannot be decoded, or does not
	// match its digest.
	ErrDamaged = errors.New("the stored set is damaged")
	// ErrTooLarge means that a set exceeds the size limit.
	ErrTooLarge = errors.New("the set is too large")
)

// IsLost reports whether err means that a set is missing or damaged, so that a retry cannot help.
func IsLost(err error) bool { return errors.Is(err, ErrNotFound) || errors.Is(err, ErrDamaged) }

// Kind is the type of a set's content.
type Kind string

// The kinds of sets.
const (
	KindRender    Kind = "render"
	KindInventory Kind = "inventory"
	KindPlan      Kind = "plan"
)

// Digest identifies a set. It is a keyed hash, so it reveals nothing about the secrets in the set.
type Digest string

// BlobOptions configures a Blobs.
type BlobOptions struct {
	// Client uses Fairlead's own identity, not the add-on service account. It must be uncached: an informer
	// would hold every set in memory, and a Get could miss a preceding Put.
	Client client.Client
	// Namespace holds the Secrets.
	Namespace string
	Clock     clock.PassiveClock
	// Random is used to generate the secret key with which digests are computed, if the namespace has no key yet.
	Random io.Reader
	// CacheFor is how long a set that this process stored is read from memory. Only sets that fit in one Secret
	// are cached. Zero disables the cache.
	CacheFor time.Duration
}

// Blobs stores sets in Secrets. It is safe for concurrent use, also by several processes.
type Blobs struct {
	BlobOptions

	sizes sizes
	// keys holds the secret keys for digests and hashes. They are replaced when the store finds that its key Secret
	// was restored from a backup.
	keys *atomic.Pointer[keys]
	// keyVersion is the result of KeyVersion.
	keyVersion *atomic.Pointer[string]
	// recent caches the single-chunk sets that this process stored within CacheFor.
	recent *cache.Expiring
	// gzipWriters pools *gzip.Writer values: each takes over a megabyte, while most sets take a few kilobytes.
	gzipWriters *sync.Pool
	// lastWrite is the resourceVersion of the chunk that this process last wrote.
	lastWrite *atomic.Pointer[string]
}

// OpenBlobs returns a Blobs that uses the namespace's key, which it generates on first use.
func OpenBlobs(ctx context.Context, o BlobOptions) (*Blobs, error) {
	key, err := ensureKey(ctx, o)
	if err != nil {
		return nil, fmt.Errorf("open the store of add-on sets: %w", err)
	}
	derived, err := derive(key)
	if err != nil {
		return nil, fmt.Errorf("open the store of add-on sets: %w", err)
	}
	s := &Blobs{
		BlobOptions: o,
		sizes:       sizes{chunk: chunkBytes, keep: keepBytes, plain: MaxBytes},
		keys:        &atomic.Pointer[keys]{},
		keyVersion:  &atomic.Pointer[string]{},
		recent:      cache.NewExpiring(),
		gzipWriters: &sync.Pool{},
		lastWrite:   &atomic.Pointer[string]{},
	}
	s.keys.Store(derived)
	return s, nil
}
