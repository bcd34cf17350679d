package git

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"regexp"
	"strings"

	"github.com/go-git/go-git/v5/plumbing/protocol/packp"
	"github.com/go-git/go-git/v5/plumbing/transport"
	githttp "github.com/go-git/go-git/v5/plumbing/transport/http"

	"example.com/fairlead/internal/pkg/fetch"
)

func init() {
	// go-git disables the multi_ack and thin-pack capabilities by default. Enable them: Azure DevOps rejects
	// clients without multi_ack, and without thin-pack, git sends a shallow client the whole tree of each
	// commit.
	transport.UnsupportedCapabilities = nil
}

// session is a connection to a server's upload-pack or receive-pack service. Call upload only for the former,
// and receive only for the latter.
type session struct {
	refs    *packp.AdvRefs
	upload  func(context.Context, *packp.UploadPackRequest) (*packp.UploadPackResponse, error)
	receive func(context.Context, *packp.ReferenceUpdateRequest) (*packp.ReportStatus, error)
	close   func()
}

// connect starts a service on the server and reads its advertised references.
func (r *Reader) connect(ctx context.Context, at location, c *fetch.Credentials, service string) (s *session, err error) {
	if at.url.Scheme == schemeSSH {
		return r.connectSSH(ctx, at, service)
	}
	for _, auth := range authMethods(c.OrNone()) {
		s, err = r.connectHTTP(ctx, at, auth, service)

		// A 403 means that the server knows the token and refuses it. Gitea up to 1.26.1 would accept a read-only
		// token's push in the next scheme.
		if !errors.Is(err, transport.ErrAuthenticationRequired) {
			break
		}
	}
	return s, err
}

// authMethods lists the ways to present c, in the order to try them. GitHub and GitLab take a
// token only as a Basic password; some other servers take it only as a Bearer token.
func authMethods(c fetch.Credentials) []transport.AuthMethod {
	switch {
	case c.Token != "":
		return []transport.AuthMethod{
			&githttp.BasicAuth{Username: cmp.Or(c.Username, "x-access-token"), Password: c.Token},
			&githttp.TokenAuth{Token: c.Token},
		}
	case c.Username+c.Password != "":
		return []transport.AuthMethod{&githttp.BasicAuth{Username: c.Username, Password: c.Password}}
	}
	return []transport.AuthMethod{nil}
}

func (r *Reader) connectHTTP(ctx context.Context, at location, auth transport.AuthMethod, service string) (*session, error) {
	endpoint, err := transport.NewEndpoint(strings.TrimRight(at.url.String(), "/")) // git http-backend rejects a path with a double slash
	if err != nil {
		return nil, err
	}
	base, err := r.transport(at.access.tls)
	if err != nil {
		return nil, err
	}
	base = fetch.RateLimitTransport{Next: signInTransport{base}, Waits: &r.waits, Login: at.access.basic.Header() + at.access.app.key, Now: r.Now}
	h := &http.Client{Transport: fetch.Listener{Transport: limitedTransport{base}, Silence: r.Silence}}
	client := githttp.NewClientWithOptions(h, &githttp.ClientOptions{})
	if service == transport.ReceivePackServiceName {
		s, err := client.NewReceivePackSession(endpoint, auth)
		if err != nil {
			return nil, err
		}
		refs, err := s.AdvertisedReferencesContext(ctx)
		return &session{refs: refs, receive: s.ReceivePack, close: func() { _ = s.Close() }}, withoutResponse(err, auth)
	}
	s, err := client.NewUploadPackSession(endpoint, auth)
	if err != nil {
		return nil, err
	}
	refs, err := s.AdvertisedReferencesContext(ctx)
	upload := func(ctx context.Context, req *packp.UploadPackRequest) (*packp.UploadPackResponse, error) {
		resp, err := s.UploadPack(ctx, req)
		return resp, withoutResponse(err, auth)
	}
	return &session{refs: refs, upload: upload, close: func() { _ = s.Close() }}, withoutResponse(err, auth)
}

// signInTransport turns a sign-in page into the 401 that it stands for. Azure DevOps answers missing or expired
// credentials with a redirect to that page, or with the page itself and the status 203.
type signInTransport struct{ next http.RoundTripper }

var signInPath = regexp.MustCompile(`(?i)/(_signin|sign_in|login|authorize)/?$`)

func (t signInTransport) RoundTrip(req *http.Request) (*http.Response, error) {
	resp, err := t.next.RoundTrip(req)
	if err != nil {
		return nil, err
	}
	target, err := resp.Location()
	isPage := resp.StatusCode == http.StatusNonAuthoritativeInfo && strings.HasPrefix(resp.Header.Get("Content-Type"), "text/html")
	if isPage || err == nil && signInPath.MatchString(target.Path) {
		resp.StatusCode = http.StatusUnauthorized
	}
	return resp, nil
}
