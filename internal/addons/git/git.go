package git

import (
	"cmp"
	"context"
	"io/fs"
	"net/http"
	"regexp"
	"sync"
	"time"

	"github.com/bradleyfalzon/ghinstallation/v2"
	"github.com/go-git/go-git/v5/plumbing"
	"github.com/go-git/go-git/v5/plumbing/object"
	"github.com/go-git/go-git/v5/plumbing/storer"
	"k8s.io/utils/lru"

	"example.com/fairlead/internal/pkg/fetch"
)

// Reader fetches commits, transferring only the objects that it has not cached.
//
// A repository is an https:// or ssh:// URL, user@host:path, or an absolute path with or without file://. Plain
// http:// is allowed too, but with credentials only on loopback. A Reader is safe for concurrent use, and
// identical concurrent requests share one fetch.
//
// Every error that its methods return wraps fetch.ErrPermanent or fetch.ErrTemporary, unless it comes from the caller's
// context. Errors from reading the files of a commit, and from Repo.Commit, may wrap neither.
type Reader struct {
	// Dir caches a shallow clone of each remote repository. Readers must not share it. Unrelated files in it are left alone.
	Dir string
	// BaseURL is the URL prefix for repositories that are written as owner/name. If it is empty, they are rejected.
	BaseURL string
	// MaxPack limits the size of a fetched pack in bytes; default 256 MiB.
	MaxPack int64
	// MaxFile limits the size of any file or directory listing in bytes; default 100 MiB.
	MaxFile int64
	// MaxCacheBytes limits the cache in bytes; default 1 GiB. The least recently used clones are evicted first.
	// Clones in use count toward the limit but are never evicted, so the cache can exceed it.
	MaxCacheBytes int64
	// Silence is the idle timeout of a connection, default 1 minute. Total is the timeout of
	// a fetch, default 10 minutes.
	Silence, Total time.Duration
	// HTTP sends the requests; default http.DefaultTransport. It is not used for a repository whose credentials
	// (see Access) include a CA or a client certificate.
	HTTP http.RoundTripper
	// Now is the clock; default time.Now.
	Now func() time.Time

	once     sync.Once
	key      [32]byte
	flights  fetch.Flights[string, *tree]
	listings fetch.Flights[string, listing]
	waits    fetch.RateLimits
	// apiWaits are separate, so that a limit of a host's API delays no fetch.
	apiWaits fetch.RateLimits
	// localCaches has a cache.Object for the path of a local repository.
	localCaches *lru.Cache

	mu             sync.Mutex
	cachedListings map[string]listing
	slots          map[string]*slot
	held           map[string]int
	apps           map[Access]*ghinstallation.Transport
	cleaned        bool
}

var (
	commitForm      = regexp.MustCompile(`^[0-9a-f]{40}$`)
	shortCommitForm = regexp.MustCompile(`^[0-9a-f]{4,39}$`)
)

// Resolve returns the commit of a branch, a tag, a full commit ID, or HEAD if name is empty.
// A server's references are cached for 3 seconds.
func (r *Reader) Resolve(ctx context.Context, repo, name string, c *fetch.Credentials) (commit string, err error) {
	p, err := r.Open(ctx, repo, Access{basic: c.OrNone()})
	if err != nil {
		return "", err
	}
	return p.Resolve(ctx, name)
}

// Files returns the files of a commit. Symbolic links are not followed. The commit is not evicted from the cache
// until the returned file system has been garbage-collected.
func (r *Reader) Files(ctx context.Context, repo, commit string, c *fetch.Credentials) (fs.ReadLinkFS, error) {
	p, err := r.Open(ctx, repo, Access{basic: c.OrNone()})
	if err != nil {
		return nil, err
	}
	return p.Files(ctx, commit)
}

// filesOf returns the files of a commit in store.
func (r *Reader) filesOf(store storer.EncodedObjectStorer, at location, commit string) (*tree, error) {
	found, err := object.GetCommit(store, plumbing.NewHash(commit))
	if err != nil {
		return nil, &NotFoundError{Repo: at.String(), What: "commit " + commit}
	}
	root, err := found.Tree()
	if err != nil {
		return nil, fetch.Permanent("read commit %s of %s: %w", commit, at, err)
	}
	return &tree{store: store, root: root.Hash, maxFile: r.MaxFile, lists: map[plumbing.Hash][]fs.DirEntry{}}, nil
}

func (r *Reader) prepare() {
	r.MaxPack = cmp.Or(r.MaxPack, 256<<20)
	r.MaxFile = cmp.Or(r.MaxFile, 100<<20)
	r.MaxCacheBytes = cmp.Or(r.MaxCacheBytes, 1<<30)
	r.Silence = cmp.Or(r.Silence, time.Minute)
	r.Total = cmp.Or(r.Total, 10*time.Minute)
	if r.HTTP == nil {
		r.HTTP = http.DefaultTransport
	}
	if r.Now == nil {
		r.Now = time.Now
	}
	r.localCaches = lru.New(maxLocalCaches)
	r.key, r.apps = newKey(), map[Access]*ghinstallation.Transport{}
	r.cachedListings, r.slots, r.held = map[string]listing{}, map[string]*slot{}, map[string]int{}
}
