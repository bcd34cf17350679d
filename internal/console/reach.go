package console

import (
	"context"
	"net/http"
	"net/url"
	"strings"
	"time"

	"example.com/fairlead/api/client"
	"example.com/fairlead/internal/pkg/messages/text"
)

// This file names the clusters of a commit, before and after it.

const (
	// An add-on's page polls. It must not fetch from git each time, and must load while the git host hangs.
	reachCacheTime = 30 * time.Second
	reachTimeout   = 3 * time.Second

	// A cookie takes the reach of a commit to the page that confirms the commit.
	reachCookie  = "fairlead_reach_"
	reachSeconds = 20
	maxReach     = 1000
)

// reachAt returns the reach that a path of the API reports for a GitSync. It is nil if the GitSync names no cluster, or if
// git cannot be read in time. The result is cached for all users, so the caller must have read g as this one.
func (r *request) reachAt(path string, g gitSync) *client.Reach {
	if g.Spec.Cluster == "" {
		return nil
	}

	key := strings.Join([]string{path, g.UID, g.Status.ObservedInputs, g.Status.Commit}, " ")
	cached, found := r.console.reaches.Get(key)
	reach, _ := cached.(*client.Reach)

	if !found {
		// The browser's disconnect must not store a failure for the others.
		ctx, cancel := context.WithTimeout(context.WithoutCancel(r.Context()), reachTimeout)
		defer cancel()

		limited := *r
		limited.Request = r.WithContext(ctx)

		var d client.Definition

		_ = limited.get(path, &d) // the page then says what it knows without git
		reach = d.KnownReach()
		r.console.reaches.Set(key, reach, reachCacheTime)
	}

	return reach
}

// showCommitted redirects to the path in next, where the page shows the result and the reach. result is a commit, or a key of
// notices. reach may be nil.
func (r *request) showCommitted(next, result string, reach *client.Reach) error {
	// A crafted link could put its own text into a query, but not into a cookie.
	if reach != nil && (commitID.MatchString(result) || reach.Overridden) {
		http.SetCookie(r.w, &http.Cookie{ // #nosec G124 -- it is not secret, and the console may be served over plain HTTP
			Name: reachCookie + result, Value: url.QueryEscape(text.Head(reach.SummaryOf("The change"), maxReach, "…")),
			Path: next, MaxAge: reachSeconds, HttpOnly: true, SameSite: http.SameSiteStrictMode,
		})
	}

	return r.redirect(next + "?done=" + result)
}

// reachNotice returns a sentence about the clusters that a commit has reached, or "".
func (r *request) reachNotice(done string) string {
	cookie, err := r.Cookie(reachCookie + done)
	if err != nil {
		return ""
	}

	summary, _ := url.QueryUnescape(cookie.Value) // showCommitted has escaped it

	return " " + summary + "."
}
