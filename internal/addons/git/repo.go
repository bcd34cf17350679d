package git

import (
	"cmp"
	"context"
	"fmt"
	"io/fs"
	"strings"

	"github.com/go-git/go-git/v5/plumbing"
	"github.com/go-git/go-git/v5/plumbing/transport"

	"example.com/fairlead/internal/addons/git/giturl"
	"example.com/fairlead/internal/pkg/fetch"
)

// Repo is a repository together with its credentials. Open a new one for each reconcile,
// because a GitHub App token expires.
type Repo struct {
	reader      *Reader
	location    location
	credentials *fetch.Credentials
}

// Tip is a branch and its newest commit.
type Tip struct{ Branch, Commit string }

// Resolved is the commit that a revision stands for.
type Resolved struct {
	Commit string
	// Warning is a message for the user if the revision is ambiguous.
	Warning string
}

// Open validates the location of a repository. If `access` holds the key of a GitHub App, Open also obtains a
// token for that app.
func (r *Reader) Open(ctx context.Context, repo string, access Access) (*Repo, error) {
	r.once.Do(r.prepare)
	c := access.basic
	if access.app.key != "" {
		token, err := r.appToken(ctx, access)
		if err != nil {
			return nil, err
		}
		c = fetch.Credentials{Token: token}
	}
	at, err := parse(giturl.Expand(repo, r.BaseURL), &c)
	if err != nil {
		return nil, err
	}
	if c.Token != "" && at.url != nil && strings.EqualFold(at.url.Hostname(), "bitbucket.org") {
		c.Username = cmp.Or(c.Username, "x-token-auth") // the user name that Bitbucket requires with an access token
	}
	at.access = access
	return &Repo{r, at, &c}, nil
}

// Resolve returns the commit of a branch, a tag or a full commit ID. An empty name means HEAD.
func (r *Repo) Resolve(ctx context.Context, name string) (string, error) {
	found, err := r.Lookup(ctx, name)
	return found.Commit, err
}

// Lookup is like Resolve, but also returns a warning if the name is ambiguous.
func (r *Repo) Lookup(ctx context.Context, name string) (Resolved, error) {
	id := strings.ToLower(name)
	if commitForm.MatchString(id) {
		return Resolved{Commit: id}, nil
	}
	name = cmp.Or(name, "HEAD")
	found, err := r.reader.resolveName(ctx, r.location, name, r.credentials)
	switch {
	case err != nil:
		return Resolved{}, fmt.Errorf("list the branches of %s: %w", r.location, err)
	case found.Commit != "":
		return found, nil
	case shortCommitForm.MatchString(id):
		// The name looks like an abbreviated commit ID. Those are not supported: servers do not expand them, and
		// an abbreviation can become ambiguous later.
		name += "; to select a commit, give all 40 digits of its ID (git rev-parse " + name + ")"
	}
	return Resolved{}, &NotFoundError{Repo: r.location.String(), What: "branch or tag " + name}
}

// Files returns the files of a commit. See Reader.Files for details.
func (r *Repo) Files(ctx context.Context, commit string) (fs.ReadLinkFS, error) {
	files, err := r.tree(ctx, commit, 0)
	if err != nil {
		return nil, err
	}
	return files, nil
}

// Tip returns the current tip of a branch, bypassing the cache. An empty name means the
// default branch.
func (r *Repo) Tip(ctx context.Context, branch string) (Tip, error) {
	names, head, err := r.references(ctx)
	if err != nil {
		return Tip{}, fmt.Errorf("list the branches of %s: %w", r.location, classify(err))
	}
	if branch == "" {
		branch = head.String()
	}
	if branch = strings.TrimPrefix(branch, "refs/heads/"); branch == "" {
		return Tip{}, &NotFoundError{Repo: r.location.String(), What: "default branch; name a branch"}
	}
	commit := names["refs/heads/"+branch]
	if commit == "" {
		return Tip{}, &NotFoundError{Repo: r.location.String(), What: "branch " + branch}
	}
	return Tip{branch, commit}, nil
}

// references returns the commit of each reference, and the target of HEAD if it has one.
func (r *Repo) references(ctx context.Context) (names map[string]string, head plumbing.ReferenceName, err error) {
	if r.location.url == nil {
		store, err := localStore(r.location.path)
		if err != nil {
			return nil, "", err
		}
		if ref, err := store.Reference(plumbing.HEAD); err == nil {
			head = ref.Target()
		}
		names, err = localNames(r.location.path)
		return names, head, err
	}
	requested := r.reader.Now()
	s, err := r.reader.connect(ctx, r.location, r.credentials, transport.UploadPackServiceName)
	if err != nil {
		return nil, "", err
	}
	defer s.close()
	if all, err := s.refs.AllReferences(); err == nil && all[plumbing.HEAD] != nil {
		head = all[plumbing.HEAD].Target()
	}
	// Update the cached listing that Resolve uses. A caller that sees a new commit here may trigger the reconcile
	// of an Addon. That reconcile must not resolve the branch to the previous commit from an older listing.
	names = namesOf(s.refs)
	r.reader.cacheListing(r.reader.cacheKey(r.location), listing{names, requested})
	return names, head, nil
}

// tree returns the files of a commit. `ancestors` is how many generations of parent commits to fetch with it.
// Those commits can be read from the result's git object store.
func (r *Repo) tree(ctx context.Context, commit string, ancestors int) (*tree, error) {
	at := r.location
	if !commitForm.MatchString(commit) {
		return nil, fetch.Permanent("read %s: %q is not a full commit ID of 40 hexadecimal digits", at, commit)
	}
	if at.url == nil {
		return r.reader.localTree(at, commit)
	}
	files, err := r.reader.fetchTree(ctx, at, request{plumbing.NewHash(commit), ancestors}, r.credentials)
	if err != nil {
		return nil, fmt.Errorf("fetch commit %s of %s: %w", commit, at, err)
	}
	return files, nil
}
