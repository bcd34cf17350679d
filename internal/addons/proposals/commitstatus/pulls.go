package commitstatus

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"example.com/fairlead/activities/git"
	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/giturl"
)

// PullRequests calls the pull request API of one repository.
type PullRequests struct {
	Repo *git.Repo
	// Address is the repository's, as git uses it.
	Address string
	// Settings may be nil. The provider is then detected.
	Settings *addons.CommitStatus
}

// PullRequest identifies a pull request. It is zero if none was opened.
type PullRequest struct {
	Provider string `json:"provider,omitempty"`
	Number   int    `json:"number,omitempty"`
	URL      string `json:"url,omitempty"`
}

// Content is what a pull request proposes: to merge the branch Head into Base.
type Content struct{ Head, Base, Title, Description string }

// dialects holds what differs between the hosts: a path, a method, three field names and a permission.
var dialects = map[string]struct{ path, update, head, base, description, permission string }{
	github: {"pulls", http.MethodPatch, "head", "base", "body", `the permission "Pull requests: write"`},
	gitea:  {"pulls", http.MethodPatch, "head", "base", "body", "the scope write:repository and access to pull requests"},
	gitlab: {"merge_requests", http.MethodPut, "source_branch", "target_branch", "description", "the scope api and the role Developer"},
}

var errNotFound = errors.New("HTTP 404")

// pullReply is a pull request as a host returns it. IID and WebURL are GitLab's names.
type pullReply struct {
	State   string `json:"state"`
	Number  int    `json:"number"`
	IID     int    `json:"iid"`
	HTMLURL string `json:"html_url"`
	WebURL  string `json:"web_url"`
}

func (r pullReply) isOpen() bool { return r.State == "open" || r.State == "opened" }

// Publish updates a pull request, or opens one if pr is zero. On an unknown kind of host it does nothing.
func (p PullRequests) Publish(ctx context.Context, pr PullRequest, c Content) (PullRequest, error) {
	if pr.Provider == "" {
		pr.Provider = p.detect(ctx)
	}

	d, known := dialects[pr.Provider]
	if !known {
		return pr, nil
	}

	method := d.update
	fields := map[string]string{"title": c.Title, d.description: c.Description}

	if pr.Number == 0 {
		method = http.MethodPost
		fields[d.head] = c.Head
		fields[d.base] = c.Base
	}

	body, _ := json.Marshal(fields) // strings always encode

	reply, err := p.callPull(ctx, method, pr, body)
	if err != nil {
		return pr, err
	}

	if !reply.isOpen() {
		return pr, errors.New("it was merged or closed meanwhile; repeat the change")
	}

	return PullRequest{pr.Provider, cmp.Or(reply.Number, reply.IID), cmp.Or(reply.HTMLURL, reply.WebURL)}, nil
}

// IsOpen reports whether a pull request is neither merged, closed nor deleted.
func (p PullRequests) IsOpen(ctx context.Context, pr PullRequest) (bool, error) {
	reply, err := p.callPull(ctx, http.MethodGet, pr, nil)
	if errors.Is(err, errNotFound) {
		return false, nil
	}

	return reply.isOpen(), err
}

// detect returns the provider whose API knows the repository, or "". It queries only the repository's own host.
func (p PullRequests) detect(ctx context.Context) string {
	if p.Settings != nil {
		return p.Settings.Provider
	}

	if web := giturl.Web(p.Address); web != nil && web.Host == "github.com" {
		return github
	}

	for _, provider := range []string{gitlab, gitea, github} {
		code, reply, _ := p.call(ctx, provider, http.MethodGet, "", nil)
		found := code == http.StatusOK && bytes.Contains(reply, []byte(`"default_branch"`))
		// GitLab answers this to a token that may only push.
		lacksScope := code == http.StatusForbidden && bytes.Contains(reply, []byte(`"insufficient_scope"`))

		if found || lacksScope {
			return provider
		}
	}

	return ""
}

// callPull never quotes the response in an error, because it could echo the credentials.
func (p PullRequests) callPull(ctx context.Context, method string, pr PullRequest, body []byte) (reply pullReply, err error) {
	d := dialects[pr.Provider]
	// A pull request without a number is addressed by its collection.
	code, text, err := p.call(ctx, pr.Provider, method, strings.TrimSuffix(fmt.Sprint(d.path, "/", pr.Number), "/0"), body)

	switch {
	case err != nil:
	case code/100 == 2:
		err = json.Unmarshal(text, &reply)
	case errors.Is(errorOf(code, text), errLimited):
		err = fmt.Errorf("HTTP %d: the server limits the rate of requests; try again later", code)
	case code == http.StatusNotFound:
		err = fmt.Errorf("%w: the credentials need %s", errNotFound, d.permission)
	case code == http.StatusUnauthorized, code == http.StatusForbidden:
		err = fmt.Errorf("HTTP %d: the credentials need %s", code, d.permission)
	default:
		err = fmt.Errorf("HTTP %d %s; check whether the branch already has a pull request", code, http.StatusText(code))
	}

	return reply, err
}

func (p PullRequests) call(ctx context.Context, provider, method, resource string, body []byte) (int, []byte, error) {
	settings := addons.CommitStatus{Provider: provider, APIURL: cmp.Or(p.Settings, &addons.CommitStatus{}).APIURL}

	to, err := host{CommitStatus: settings, address: p.Address}.resourceURL(resource)
	if err != nil {
		return 0, nil, err
	}

	code, reply, _, err := p.Repo.CallAPI(ctx, method, to, body, provider == gitea)

	return code, reply, err
}
