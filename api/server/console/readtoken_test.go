package console_test

import (
	"html"
	"net/http"
	"regexp"
	"strings"
	"testing"
)

// invitation matches the label of a link that promises a change, even if its page opens for a reader.
var invitation = regexp.MustCompile(`(?i)^(add|approve|change|create|delete|edit|exclude|fix|import|install|limit|remove|restore|revoke|roll back)( |…|$)`)

var (
	postedForm = regexp.MustCompile(`(?s)<form[^>]* method="post".*?</form>`)
	control    = regexp.MustCompile(`<(button|input|select|textarea)\b[^>]*>`)
	harmless   = regexp.MustCompile(`type="hidden"| readonly|id="(theme|logout)"`)
	localLink  = regexp.MustCompile(`(?s)<a [^>]*href="(/[^"#]*)[^>]*>(.*?)</a>`)
)

// addonStates are the states in which an add-on's page has other actions.
var addonStates = []string{
	`"phase": "OutOfSync", "waitingFor": "Approval", "plan": {"hash": "a"}, "rollbackRequest": 1`,
	`"phase": "OutOfSync", "plan": {"hash": "a"}, "rollback": {"revision": 1}`,
	`"phase": "Pending", "plan": {"hash": "a"}, "rejected": "it failed in staging"`,
	`"phase": "Blocked", "plan": {"hash": "a"}`,
	`"phase": "Error", "nextTry": "2026-01-01T00:00:00Z"`,
	`"phase": "Error"`,
	`"phase": "Suspended", "suspended": true, "pausedBy": "olga"`,
}

func TestNoPageOffersAReadTokenAChange(t *testing.T) {
	s := newSharedSite(t)
	s.leaseOfTeamA()

	get := func(path string) (int, string) {
		got := s.send("read", true, route{pattern: "GET " + path}, "")
		return got.Code, got.Body.String()
	}

	// TestEveryRouteHasARow ensures that these are all pages.
	for _, r := range consoleRoutes {
		if path, isPage := strings.CutPrefix(r.pattern, "GET "); isPage && path != "/login" {
			checkOffers(t, get, path)
		}
	}
}

// The shared site has no git and no worker, and its add-on has only one state.
func TestNoStateOfAnAddonOffersAReadTokenAChange(t *testing.T) {
	replies := map[string]string{
		"/v1/addons/web/plan":      `{"hash": "a"}`,
		"/v1/addons/web/revisions": `{"revisions": [{"commit": "c", "yaml": "name: web"}]}`,
		"/v1/freeze":               `{"frozen": true}`,
		"/v1/gitsyncs":             `{"gitSyncs": [{"name": "main", "status": {"unselected": ["shop"], "pendingRemoval": {"hash": "a"}}}]}`,
	}
	s := stubbedSite(t, newSharedSite(t).cluster, replies)

	get := func(path string) (int, string) {
		got := s.do("read", "GET "+path)
		return got.Code, got.Body.String()
	}

	for _, state := range addonStates {
		replies["/v1/addons/web"] = `{"name": "web", "definition": "addons/web.yaml@c", "spec": {"adopt": true, "source": {"helm": {}}},
			"releases": [{"number": 1, "outcome": "Succeeded"}, {"number": 2, "outcome": "Succeeded", "tests": "Failed"}], ` + state + `}`

		checkOffers(t, get, "/addons/web")
	}

	for _, path := range []string{"/", "/addons", "/git", "/addons/web/edit", "/addons/web/revisions", "/addons/web/diff", "/addons/web/objects/Service/web"} {
		if status, page := get(path); status != http.StatusOK {
			t.Errorf("%s: status %d:\n%s", path, status, page)
		}

		checkOffers(t, get, path)
	}
}

// checkOffers fails if a page has a form that posts and can be used, a link to a forbidden page, or an invitation.
func checkOffers(t *testing.T, get func(path string) (status int, body string), path string) {
	t.Helper()

	_, page := get(path)

	for _, form := range postedForm.FindAllString(page, -1) {
		for _, tag := range control.FindAllString(form, -1) {
			if !harmless.MatchString(tag) {
				t.Errorf("%s offers a form with %s", path, tag)
			}
		}
	}

	for _, link := range localLink.FindAllStringSubmatch(page, -1) {
		if status, _ := get(html.UnescapeString(link[1])); status == http.StatusForbidden || invitation.MatchString(link[2]) {
			t.Errorf("%s offers the link %s", path, link[0])
		}
	}
}
