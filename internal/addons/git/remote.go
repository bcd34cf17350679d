package git

import (
	"context"
	"errors"
	"io"
	"math"
	"net/http"
	"strings"

	gogit "github.com/go-git/go-git/v5"
	"github.com/go-git/go-git/v5/plumbing"
	"github.com/go-git/go-git/v5/plumbing/protocol/packp"
	"github.com/go-git/go-git/v5/plumbing/protocol/packp/capability"
	"github.com/go-git/go-git/v5/plumbing/protocol/packp/sideband"
	"github.com/go-git/go-git/v5/plumbing/transport"

	"example.com/fairlead/internal/pkg/fetch"
)

func (r *Reader) remoteNames(ctx context.Context, at location, c *fetch.Credentials) (map[string]string, error) {
	s, err := r.connect(ctx, at, c, transport.UploadPackServiceName)
	if err != nil {
		return nil, err
	}
	defer s.close()
	return namesOf(s.refs), nil
}

func namesOf(refs *packp.AdvRefs) map[string]string {
	names := map[string]string{}
	for name, hash := range refs.References {
		names[name] = hash.String()
	}
	for name, hash := range refs.Peeled {
		names[name+"^{}"] = hash.String()
	}
	if refs.Head != nil {
		names["HEAD"] = refs.Head.String()
	}
	return names
}

func localNames(path string) (map[string]string, error) {
	repo, err := openLocal(path)
	if err != nil {
		return nil, err
	}
	all, err := repo.References()
	if err != nil {
		return nil, err
	}
	names := map[string]string{}
	err = all.ForEach(func(ref *plumbing.Reference) error {
		at, err := repo.Reference(ref.Name(), true)
		if errors.Is(err, plumbing.ErrReferenceNotFound) { // such as HEAD on an unborn branch
			return nil
		}
		if err != nil {
			return err
		}
		commit, err := peeled(repo, at.Hash())
		if commit != "" {
			names[ref.Name().String()] = commit
		}
		return err
	})
	return names, err
}

// peeled follows annotated tags to a commit. It returns "" if they point to another kind of object.
func peeled(repo *gogit.Repository, hash plumbing.Hash) (string, error) {
	for {
		tag, err := repo.TagObject(hash)
		if err == nil {
			hash = tag.Target
			continue
		}
		if !errors.Is(err, plumbing.ErrObjectNotFound) {
			return "", err
		}
		if _, err := repo.CommitObject(hash); errors.Is(err, plumbing.ErrObjectNotFound) {
			return "", nil
		} else if err != nil {
			return "", err
		}
		return hash.String(), nil
	}
}

// openLocal opens a local repository, which may be a linked working tree.
func openLocal(path string) (*gogit.Repository, error) {
	return gogit.PlainOpenWithOptions(path, &gogit.PlainOpenOptions{EnableDotGitCommonDir: true})
}

// negotiationError marks a failed incremental fetch that may succeed as a full fetch.
type negotiationError struct{ error }

func (e negotiationError) Unwrap() error { return e.error }

// fetchInto fetches the requested objects that are missing from the given clone. It writes them as a pack into dir,
// which must be empty.
func (r *Reader) fetchInto(ctx context.Context, dir string, base *clone, at location, want request, c *fetch.Credentials) error {
	s, err := r.connect(ctx, at, c, transport.UploadPackServiceName)
	if err != nil {
		return err
	}
	defer s.close()
	req, err := uploadRequest(s.refs, base, want)
	if err != nil {
		return err
	}
	if len(req.Wants) == 0 || req.IsEmpty() {
		return &NotFoundError{Repo: at.String(), What: "commit " + want.commit.String()}
	}
	reply, err := s.upload(ctx, req)
	if err == nil {
		defer func() { _ = reply.Close() }()
		err = r.receivePack(ctx, dir, base, demux(reply, req.Capabilities, nil))
	}

	if err != nil && len(req.Haves) > 0 && !errors.As(err, new(*fetch.TooLargeError)) {
		return negotiationError{err}
	}
	return err
}

// uploadRequest builds the request for a shallow fetch that adds to an existing clone. Some servers serve a commit
// by its ID only if a branch or tag points to it. If the wanted commit cannot be requested for that reason,
// uploadRequest requests the full history of all branches and tags instead.
func uploadRequest(refs *packp.AdvRefs, base *clone, want request) (*packp.UploadPackRequest, error) {
	req := packp.NewUploadPackRequestFromCapabilities(refs.Capabilities)
	req.Wants, req.Depth = []plumbing.Hash{want.commit}, packp.DepthCommits(1+want.ancestors)
	req.Haves, req.Shallows = base.frontier()
	if !servesCommit(refs, want.commit) {
		req.Wants, req.Depth = allTips(refs), packp.DepthCommits(0)
		if len(req.Shallows) > 0 {
			req.Depth = packp.DepthCommits(math.MaxInt32) // the depth that git fetch --unshallow sends
		}
	}
	if refs.Capabilities.Supports(capability.Shallow) {
		return req, req.Capabilities.Set(capability.Shallow)
	}
	if req.Depth = packp.DepthCommits(0); len(req.Shallows) > 0 {
		req.Haves, req.Shallows = nil, nil
	}
	return req, nil
}

// servesCommit reports whether a server accepts a request for the commit alone.
func servesCommit(refs *packp.AdvRefs, want plumbing.Hash) bool {
	for _, name := range []capability.Capability{"allow-reachable-sha1-in-want", "allow-any-sha1-in-want"} {
		if refs.Capabilities.Supports(name) {
			return true
		}
	}
	for _, at := range allTips(refs) {
		if at == want {
			return true
		}
	}
	return false
}

func allTips(refs *packp.AdvRefs) []plumbing.Hash {
	var all []plumbing.Hash
	for name, hash := range refs.References {
		if strings.HasPrefix(name, "refs/heads/") || strings.HasPrefix(name, "refs/tags/") {
			all = append(all, hash)
		}
	}
	for _, hash := range refs.Peeled {
		all = append(all, hash)
	}
	return all
}

// demux extracts the data channel of a multiplexed reply. The server's messages are written to progress, unless
// that is nil.
func demux(r io.Reader, caps *capability.List, progress sideband.Progress) io.Reader {
	var d *sideband.Demuxer
	switch {
	case caps.Supports(capability.Sideband64k):
		d = sideband.NewDemuxer(sideband.Sideband64k, r)
	case caps.Supports(capability.Sideband):
		d = sideband.NewDemuxer(sideband.Sideband, r)
	default:
		return r
	}
	d.Progress = progress
	return d
}

// Size limits for reference listings and error responses. Unlike packs, go-git reads these into memory.
const (
	maxListingBytes = 64 << 20
	maxErrorBody    = 64 << 10
)

// limitedTransport limits the size of error responses and reference listings.
type limitedTransport struct{ http.RoundTripper }

func (b limitedTransport) RoundTrip(req *http.Request) (*http.Response, error) {
	resp, err := b.RoundTripper.RoundTrip(req)
	if err != nil {
		return nil, err
	}
	switch {
	case resp.StatusCode != http.StatusOK:
		resp.Body = &limitedBody{resp.Body, maxErrorBody}
	case req.Method == http.MethodGet:
		resp.Body = &limitedBody{resp.Body, maxListingBytes}
	}
	return resp, nil
}

// limitedBody fails when a response exceeds its limit.
type limitedBody struct {
	io.ReadCloser

	left int64
}

func (p *limitedBody) Read(b []byte) (int, error) {
	n, err := p.ReadCloser.Read(b)
	if p.left -= int64(n); p.left < 0 {
		return 0, fetch.Permanent("the git server's response is too long")
	}
	return n, err
}
