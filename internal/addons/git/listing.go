package git

import (
	"context"
	"maps"
	"time"

	"example.com/fairlead/internal/pkg/fetch"
)

// listingTTL is how long a server's references are cached. It is short, because a branch can resolve to its
// previous commit for this long after a push.
const listingTTL = 3 * time.Second

// listing maps the references of a repository to their targets. For an annotated tag, the tag's commit is stored
// under the key refs/tags/NAME^{}.
type listing struct {
	names map[string]string
	// requested is when the server was queried.
	requested time.Time
}

// resolve looks a name up with the precedence of gitrevisions(7). The result's Commit is empty if there is no
// such name.
func (l listing) resolve(name string) Resolved {
	var r Resolved
	tag, branch := "refs/tags/"+name, "refs/heads/"+name
	if l.names[tag] != "" && l.names[branch] != "" {
		r.Warning = "revision " + name + " is both a tag and a branch, and the tag is used; write " + tag + " or " + branch
	}
	for _, full := range []string{name, "refs/" + name, tag, branch} {
		for _, form := range []string{full + "^{}", full} {
			if r.Commit = l.names[form]; r.Commit != "" {
				return r
			}
		}
	}
	return r
}

// resolveName resolves a branch or tag. If the cached listing lacks the name, it queries the server again,
// because the name may have been pushed since.
func (r *Reader) resolveName(ctx context.Context, at location, name string, c *fetch.Credentials) (Resolved, error) {
	if at.url == nil {
		names, err := localNames(at.path)
		return listing{names: names}.resolve(name), classify(err)
	}
	began := r.Now()
	oldest := began.Add(-listingTTL)

	if fetch.NotBefore(ctx).After(oldest) {
		oldest = began
	}

	for _, since := range []time.Time{oldest, began} {
		l, err := r.list(ctx, at, c, since)
		if found := l.resolve(name); found.Commit != "" || err != nil {
			return found, err
		}
	}
	return Resolved{}, nil
}

// list returns the repository's references. It uses a cached listing only if that listing was requested from the
// server at or after the given time.
func (r *Reader) list(ctx context.Context, at location, c *fetch.Credentials, since time.Time) (listing, error) {
	key := r.cacheKey(at)
	for {
		l, err := r.listings.Join(ctx, key, r.Total, func(ctx context.Context) (listing, error) {
			if last := r.cachedListing(key); !last.requested.Before(since) {
				return last, nil
			}
			now := listing{requested: r.Now()}
			var err error
			now.names, err = r.remoteNames(ctx, at, c)
			if err == nil {
				r.cacheListing(key, now)
			}
			return now, classify(err)
		})
		if err != nil || !l.requested.Before(since) {
			return l, err
		}
		// Join shared the result of another caller's request, which was sent before `since`. Try again.
	}
}

func (r *Reader) cachedListing(key string) listing {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.cachedListings[key]
}

// cacheListing stores a listing unless a newer one is cached, and drops the expired listings.
func (r *Reader) cacheListing(key string, now listing) {
	r.mu.Lock()
	defer r.mu.Unlock()
	maps.DeleteFunc(r.cachedListings, func(_ string, l listing) bool { return now.requested.Sub(l.requested) > listingTTL })
	if !now.requested.Before(r.cachedListings[key].requested) {
		r.cachedListings[key] = now
	}
}
