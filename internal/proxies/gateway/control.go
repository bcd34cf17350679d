package gateway

import (
	"context"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"time"

	"example.com/fairlead/internal/proxies/gateway/http1"
	"example.com/fairlead/internal/proxies/gateway/retry"
	"example.com/fairlead/internal/proxies/pacing"
)

// A control repeats a GET that the site has just served, through an address that has just refused another page. If the
// site serves it again, the refusal concerned that other page.

const (
	// maxControls applies to each site.
	maxControls = 8
	// maxControlHead bounds the size of a stored request.
	maxControlHead = 4 << 10
	// A stored request is replaced once it is renewControl old, and is not repeated after controlFor.
	renewControl = 5 * time.Second
	controlFor   = 5 * time.Minute
)

var (
	privateDirective = regexp.MustCompile(`(?i)private|no-store`)
	// plainField matches the request headers that are known to hold no credential.
	plainField = regexp.MustCompile(`(?i)^((accept|proxy-|sec-|if-|fairlead-).*|host|user-agent|from|referer|origin|connection|keep-alive|` +
		`cache-control|pragma|priority|te|dnt|upgrade-insecure-requests|content-type|content-length|x-requested-with)$`)
)

// scope identifies the requests to a host that can be compared with each other.
type scope struct {
	selection, authority string
	secure               bool
}

// control is a request that was served in a directory. It does not change once it is stored.
type control struct {
	scope     scope
	directory uint32
	served    time.Time
	// request is nil if it must not be repeated.
	request *http1.Head
	target  target
}

func (x *exchange) scope() scope {
	return scope{x.login.selection.Key(), x.target.authority, x.target.secure}
}

// recordControl stores the request of a served response. It requires the site's lock.
func (x *exchange) recordControl(r *response, now time.Time) {
	all := x.site.controls
	own := x.ownControl()

	if own >= 0 && all[own].request != nil && now.Sub(all[own].served) < renewControl {
		return
	}

	c := control{scope: x.scope(), directory: x.held.Directory, served: now}

	switch {
	case x.isReplayable(r):
		c.request = new(x.request)
		c.request.Fields = slices.Clone(x.request.Fields)
		c.target = x.target
	case own >= 0:
		return
	default: // the authority is part of the whole head, which may be large
		c.scope.authority = strings.Clone(c.scope.authority)
	}

	if own >= 0 || len(all) == maxControls {
		all = slices.Delete(all, max(own, 0), max(own, 0)+1)
	}

	x.site.controls = append(all, new(c))
}

// ownControl returns the index of the control in the request's directory, or -1. It requires the site's lock.
func (x *exchange) ownControl() int {
	return slices.IndexFunc(x.site.controls, func(c *control) bool { return c.directory == x.held.Directory && c.scope == x.scope() })
}

// isReplayable reports whether repeating the request of r is harmless, and would reach the site.
func (x *exchange) isReplayable(r *response) bool {
	if r.head.Status != http.StatusOK || x.request.Size > maxControlHead {
		return false
	}

	return x.facts.AnonymousRead && !isCached(&r.head) && !isPrivate(&r.head)
}

// isAnonymousRead reports whether the request is a GET or HEAD without a query or credentials. Any other GET may advance
// a cursor, or act for an account.
func (x *exchange) isAnonymousRead() bool {
	safe := x.held.Reads && x.request.Length == 0 && !x.upgrade && !strings.ContainsAny(x.target.path, "?;")
	anonymous := x.held.Key == 0 && x.held.Cookie == 0 && !x.facts.Pinned && !x.target.hasUserInfo

	return safe && anonymous && !slices.ContainsFunc(x.request.Fields, mayHoldCredential)
}

func mayHoldCredential(f http1.Field) bool {
	return !slices.ContainsFunc(commonFields, f.Is) && !plainField.MatchString(f.Name)
}

// isPrivate reports whether a response is meant for one client, or for one time.
func isPrivate(h *http1.Head) bool {
	return slices.ContainsFunc(h.Fields, func(f http1.Field) bool {
		return f.Is("Set-Cookie") || f.Is("Cache-Control") && privateDirective.MatchString(f.Value)
	})
}

// usableControl returns the request to compare the client's with, or nil. An anonymous control says nothing about a
// key. Nor does one from another directory about a directory that has been served, which may have its own limit.
func (x *exchange) usableControl() *control {
	if x.facts.Pinned || x.rules.NoReplay || x.held.Key != 0 {
		return nil
	}

	s := x.lockSite()
	defer s.mu.Unlock()

	all := s.controls
	if own := x.ownControl(); own >= 0 {
		all = all[own : own+1]
	}

	for _, c := range slices.Backward(all) {
		if c.request != nil && c.scope == x.scope() && time.Since(c.served) < controlFor {
			return c
		}
	}

	return nil
}

// sendControl sends r.control through the proxy that has refused r, and returns the verdict on the client's request.
func (x *exchange) sendControl(ctx context.Context, r *response) pacing.Verdict {
	// An exchange takes its request from the connection.
	request := x.request
	x.request = *r.control.request

	defer func() { x.request = request }()

	test := new(exchange)
	test.reset(x.peer, r.control.target)
	test.facts.Control = true
	test.facts.Arrived = x.facts.Arrived
	test.waited = time.Since(x.facts.Arrived)
	test.inquiry = x.inquiry
	test.describe()
	test.sections = x.sections // it tests the request's own lanes
	test.held.FirstSent = x.held.FirstSent
	test.verdict = pacing.Verdict{Action: pacing.Retry, Inquiry: x.inquiry}
	defer test.cleanUp(ctx)

	on := test.slotRequest()
	on.Waited = test.waited

	if on.Session == "" || r.detour {
		on.Session = ""
		on = on.On(r.Proxy.UID)
	}

	a, err := test.acquire(ctx, on)
	if err != nil {
		return test.verdict
	}

	only := test.newResponse(a)
	test.update(only)
	test.send(ctx, only, true)
	_ = test.run(ctx)

	return test.verdict
}

// endControl applies the response to a control.
func (x *exchange) endControl(ctx context.Context, r *response, o pacing.Outcome) {
	if !o.Refused() {
		x.recordServed(r)
	}

	o.Wait = x.credibleWait(o)
	x.verdict = x.observe(ctx, r, pacing.Attempt{Outcome: o})
	x.end(r, retry.Served)
	r.body.Peek(maxSetAside, setAsideWait) // lets the connection be reused
}
