package console_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"testing"

	api "example.com/fairlead/api/client"
	"example.com/fairlead/api/server"
)

// changingPlanner answers with each of its lists in turn, and then repeats the last. A list names the Secrets to
// delete, and nil stands for an unavailable worker.
type changingPlanner struct {
	server.Inspector

	lists [][]string
}

func (p *changingPlanner) PlanUninstall(context.Context, string) ([]api.PlanItem, error) {
	names := p.lists[0]
	if len(p.lists) > 1 {
		p.lists = p.lists[1:]
	}

	if names == nil {
		return nil, errors.New("the worker is unavailable")
	}

	items := []api.PlanItem{{Object: api.Object{Kind: "Namespace", Name: "shop"}, Action: "keep"}}
	for _, name := range names {
		items = append(items, api.PlanItem{Object: api.Object{Kind: "Secret", Namespace: "shop", Name: name}, Action: "prune"})
	}

	return items, nil
}

func newUninstallSite(t *testing.T, lists ...[]string) *commitSite {
	return newInspectedSite(t, "clusters: [staging]\n", &changingPlanner{lists: lists})
}

func numbered(count int) (names []string) {
	for n := range count {
		names = append(names, fmt.Sprint("s", n))
	}

	return names
}

func TestAnUninstallDeletesNoMoreThanItsPreviewListed(t *testing.T) {
	for name, test := range map[string]struct {
		shown, now []string
		status     int
	}{
		"the same":              {[]string{"a", "b"}, []string{"b", "a"}, http.StatusAccepted},
		"fewer":                 {[]string{"a", "b"}, []string{"b"}, http.StatusAccepted},
		"more":                  {[]string{"a"}, []string{"a", "b"}, http.StatusConflict},
		"another":               {[]string{"a"}, []string{"b"}, http.StatusConflict},
		"more than nothing":     {[]string{}, []string{"a"}, http.StatusConflict},
		"unknown":               {[]string{"a"}, nil, http.StatusServiceUnavailable},
		"more than a long list": {numbered(2000), numbered(2001), http.StatusConflict},
		"a long list":           {numbered(2000), numbered(2000), http.StatusAccepted},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			var (
				shown   struct{ Digest string }
				refusal struct {
					Plan struct{ Deleted []api.PlanItem }
				}
			)

			s := newUninstallSite(t, test.shown, test.now)
			check(t, json.Unmarshal([]byte(s.request(http.MethodGet, "/v1/addons/web/uninstall", "")), &shown))

			// An ingress refuses a request line of 8 KB.
			if n := len(shown.Digest); n == 0 || n > 4000 {
				t.Errorf("the digest has %d bytes, want 1 to 4000", n)
			}

			status, body := s.send(http.MethodDelete, "/v1/addons/web?uninstall=true&digest="+shown.Digest, "")
			if status != test.status || s.hasCommitted() != (status == http.StatusAccepted) {
				t.Fatalf("status %d, committed: %t, want status %d: %.300s", status, s.hasCommitted(), test.status, body)
			}

			check(t, json.Unmarshal([]byte(body), &refusal))

			if got := len(refusal.Plan.Deleted); status == http.StatusConflict && got != len(test.now) {
				t.Errorf("the refusal lists %d objects, want %d", got, len(test.now))
			}
		})
	}
}

func TestADigestIsNeverIgnored(t *testing.T) {
	s := newUninstallSite(t, []string{"a"})

	for query, want := range map[string]int{"digest=x": http.StatusBadRequest, "uninstall=true&digest=": http.StatusConflict} {
		if status, body := s.send(http.MethodDelete, "/v1/addons/web?"+query, ""); status != want || s.hasCommitted() {
			t.Errorf("?%s: status %d, want %d and no commit: %s", query, status, want, body)
		}
	}
}

func TestTheRemovePageShowsWhatWasAddedAndAsksAgain(t *testing.T) {
	s := newUninstallSite(t, []string{"a"}, []string{"a", "db"})
	submit := func(page string) string {
		digest := regexp.MustCompile(`name="digest" value="(.*?)"|$`).FindStringSubmatch(page)[1]
		_, next := s.send(http.MethodPost, "/addons/web/remove", "confirm=web&digest="+digest)

		return next
	}

	page := submit(s.request(http.MethodGet, "/addons/web/remove", ""))
	if s.hasCommitted() || !strings.Contains(page, "also delete Secret shop/db") || !strings.Contains(page, "<b>Secret</b> shop/db") {
		t.Fatalf("committed: %t, want a refusal with the new list:\n%s", s.hasCommitted(), page)
	}

	if page = submit(page); !s.hasCommitted() {
		t.Errorf("the new list is refused too:\n%s", page)
	}
}

func TestTheUninstallCommandSendsTheListThatItPrinted(t *testing.T) {
	s := newUninstallSite(t, []string{"a"}, []string{"a", "db"})

	_, err := s.atTerminal("uninstall web", "y\n")
	if s.hasCommitted() || !strings.Contains(fmt.Sprint(err), "also delete Secret shop/db") {
		t.Errorf("committed: %t, error = %v, want a refusal that names the Secret", s.hasCommitted(), err)
	}
}

func TestAnUninstallWithoutAPreviewNeedsNoWorker(t *testing.T) {
	s := newUninstallSite(t, nil)
	if _, page := s.send(http.MethodPost, "/addons/web/remove", "confirm=web"); !s.hasCommitted() {
		t.Errorf("want a commit:\n%s", page)
	}
}
