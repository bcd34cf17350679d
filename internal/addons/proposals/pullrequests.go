package proposals

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/git"
	"example.com/fairlead/internal/addons/git/giturl"
)

// GitLab's API can take over half a minute to see a branch that was just pushed.
const branchRetryInterval = time.Second

const (
	// eventsPerPage is GitHub's maximum.
	eventsPerPage = 100
	// maxEventPages bounds the requests to a host that ignores the page number.
	maxEventPages = 30
)

// PullRequests calls the pull request API of one repository.
type PullRequests struct {
	Repo *git.Repo
	// Address is the repository's, as git uses it.
	Address string
	// Settings may be nil.
	Settings *addons.CommitStatus
	// Provider is the result of Detect.
	Provider string
}

// PullRequest is the state of a pull request on its host.
type PullRequest struct {
	Number           int
	URL, Description string
	// Open is false if it is merged, closed or deleted.
	Open bool
	// Merged lists the commits that its merge has brought to the branch, as far as the host names them.
	Merged []string

	isMerged bool
}

// PullRequestContent is what a pull request proposes: to merge the branch Head into Base.
type PullRequestContent struct{ Head, Base, Title, Description string }

// dialects holds what differs between the hosts: a path, a method, three field names and a permission.
var dialects = map[string]struct{ path, update, head, base, description, permission string }{
	github: {"pulls", http.MethodPatch, "head", "base", "body", `the permission "Pull requests: write"`},
	gitea:  {"pulls", http.MethodPatch, "head", "base", "body", "the scope write:repository and access to pull requests"},
	gitlab: {"merge_requests", http.MethodPut, "source_branch", "target_branch", "description", "the scope api and the role Developer"},
}

var (
	errNotFound      = errors.New("HTTP 404")
	errUnknownBranch = errors.New("HTTP 400: the host does not see the branch yet; repeat the change")
)

// pullReply is a pull request as a host returns it.
type pullReply struct {
	State       string `json:"state"`
	Number      int    `json:"number"`
	HTMLURL     string `json:"html_url"`
	Body        string `json:"body"`
	Merged      bool   `json:"merged"`
	MergeCommit string `json:"merge_commit_sha"`

	// These are GitLab's names.
	IID          int    `json:"iid"`
	WebURL       string `json:"web_url"`
	Description  string `json:"description"`
	SquashCommit string `json:"squash_commit_sha"`
	HeadCommit   string `json:"sha"`
}

// issueEvent is an event of a GitHub pull request.
type issueEvent struct {
	Event  string `json:"event"`
	Commit string `json:"commit_id"`
}

func (e issueEvent) isMerge() bool { return e.Event == "merged" }

// Create opens a pull request. It waits until the host sees the branch, or until ctx is done.
func (p PullRequests) Create(ctx context.Context, c PullRequestContent) (PullRequest, error) {
	d := dialects[p.Provider]

	for {
		pr, err := p.callPull(ctx, http.MethodPost, 0, map[string]string{"title": c.Title, d.description: c.Description, d.head: c.Head, d.base: c.Base})
		if !errors.Is(err, errUnknownBranch) {
			return pr, err
		}

		select {
		case <-ctx.Done():
			return pr, err
		case <-time.After(branchRetryInterval):
		}
	}
}

// Get reads a pull request. One that was deleted is not an error.
func (p PullRequests) Get(ctx context.Context, number int) (PullRequest, error) {
	pr, err := p.callPull(ctx, http.MethodGet, number, nil)
	if errors.Is(err, errNotFound) {
		return PullRequest{}, nil
	}

	// From version 2026-03-10, GitHub's API omits merge_commit_sha.
	lacksCommit := pr.isMerged && len(pr.Merged) == 0
	if err == nil && lacksCommit && p.Provider == github {
		pr.Merged, err = p.mergedByEvents(ctx, number)
	}

	return pr, err
}

// mergedByEvents returns the commit that the "merged" event of a GitHub pull request names, if there is one.
func (p PullRequests) mergedByEvents(ctx context.Context, number int) ([]string, error) {
	for page := 1; page <= maxEventPages; page++ {
		code, text, err := p.call(ctx, http.MethodGet, fmt.Sprintf("issues/%d/events?per_page=%d&page=%d", number, eventsPerPage, page), nil)
		if err == nil && code != http.StatusOK {
			err = unexpectedStatus(code)
		}

		var events []issueEvent

		if err := cmp.Or(err, json.Unmarshal(text, &events)); err != nil {
			return nil, fmt.Errorf("list the events of the merged pull request: %w", err)
		}

		if i := slices.IndexFunc(events, issueEvent.isMerge); i >= 0 {
			return strings.Fields(events[i].Commit), nil
		}

		if len(events) < eventsPerPage {
			break
		}
	}

	return nil, nil
}

// SetDescription replaces the description of a pull request. Nothing replaces its title, in which a reviewer may have put
// it on hold.
func (p PullRequests) SetDescription(ctx context.Context, number int, text string) error {
	d := dialects[p.Provider]
	_, err := p.callPull(ctx, d.update, number, map[string]string{d.description: text})

	return err
}

// Detect returns the provider whose API knows the repository. It returns "" if none does, with an error if a failed
// request may be the cause. It queries only the repository's own host.
func (p PullRequests) Detect(ctx context.Context) (_ string, failure error) {
	switch web := giturl.Web(p.Address); {
	case p.Settings != nil:
		return p.Settings.Provider, nil
	case web == nil:
		return "", nil
	case web.Host == "github.com":
		return github, nil
	}

	for _, p.Provider = range []string{gitlab, gitea, github} {
		code, reply, err := p.call(ctx, http.MethodGet, "", nil)
		found := code == http.StatusOK && bytes.Contains(reply, []byte(`"default_branch"`))
		// GitLab answers this to a token that may only push.
		lacksScope := code == http.StatusForbidden && bytes.Contains(reply, []byte(`"insufficient_scope"`))
		// Hosts answer an unknown path with 404, with a page, or with a redirect to their sign-in page.
		lacksAPI := code == http.StatusNotFound || code == http.StatusOK || code == http.StatusFound || code == http.StatusSeeOther

		switch {
		case found, lacksScope:
			return p.Provider, nil
		case err != nil:
			failure = err
		case !lacksAPI:
			failure = fmt.Errorf("HTTP %d %s", code, http.StatusText(code))
		}
	}

	return "", failure
}

// callPull never quotes the response in an error, because it could echo the credentials.
func (p PullRequests) callPull(ctx context.Context, method string, number int, fields map[string]string) (PullRequest, error) {
	var (
		body  []byte
		reply pullReply
	)

	if fields != nil {
		body, _ = json.Marshal(fields) // strings always encode
	}

	d := dialects[p.Provider]
	// A pull request without a number is addressed by its collection.
	code, text, err := p.call(ctx, method, strings.TrimSuffix(fmt.Sprint(d.path, "/", number), "/0"), body)

	switch {
	case err != nil:
	case code/100 == 2:
		err = json.Unmarshal(text, &reply)
	case code == http.StatusBadRequest && bytes.Contains(text, []byte("source_branch")) && bytes.Contains(text, []byte("does not exist")):
		err = errUnknownBranch
	case errors.Is(errorOf(code, text), errLimited):
		err = fmt.Errorf("HTTP %d: the server limits the rate of requests; try again later", code)
	case code == http.StatusNotFound:
		err = fmt.Errorf("%w: the credentials need %s", errNotFound, d.permission)
	case code == http.StatusUnauthorized, code == http.StatusForbidden:
		err = fmt.Errorf("HTTP %d: the credentials need %s", code, d.permission)
	case number == 0 && (code == http.StatusConflict || code == http.StatusUnprocessableEntity):
		err = fmt.Errorf("HTTP %d %s; check whether the branch already has a pull request", code, http.StatusText(code))
	default:
		err = unexpectedStatus(code)
	}

	return reply.pullRequest(), err
}

func (r pullReply) pullRequest() PullRequest {
	pr := PullRequest{
		Number: cmp.Or(r.Number, r.IID), URL: cmp.Or(r.HTMLURL, r.WebURL), Description: cmp.Or(r.Body, r.Description),
		Open: r.State == "open" || r.State == "opened", isMerged: r.Merged || r.State == "merged",
	}
	if pr.isMerged {
		// GitLab's fast-forward merge creates no commit unless it squashes.
		created := strings.TrimSpace(r.MergeCommit + " " + r.SquashCommit)
		pr.Merged = strings.Fields(cmp.Or(created, r.HeadCommit))
	}

	return pr
}

func (p PullRequests) call(ctx context.Context, method, resource string, body []byte) (int, []byte, error) {
	settings := addons.CommitStatus{Provider: p.Provider, APIURL: cmp.Or(p.Settings, &addons.CommitStatus{}).APIURL}

	resource, query, _ := strings.Cut(resource, "?")

	to, err := host{CommitStatus: settings, address: p.Address}.resourceURL(resource)
	if err != nil {
		return 0, nil, err
	}

	to.RawQuery = cmp.Or(query, to.RawQuery)

	code, reply, _, err := p.Repo.CallAPI(ctx, method, to, body, p.Provider == gitea)

	return code, reply, err
}
