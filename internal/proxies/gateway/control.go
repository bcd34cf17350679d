package gateway

import (
	"context"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"example.com/fairlead/internal/proxies/classify"
	"example.com/fairlead/internal/proxies/gateway/http1"
	"example.com/fairlead/internal/proxies/recent"
)

// A control repeats a GET that the site has just served, through an address that has just refused another page. If the
// site serves it again, the refusal concerned that other page.

const (
	maxControls = 1 << 13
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

// controls holds a served request for each token, selection of proxies and origin. It is safe for concurrent use.
type controls struct {
	mu     sync.Mutex
	latest recent.Map[controlKey, *control]
}

// controlKey has a directory for the control of that directory, and none for that of the whole origin.
type controlKey struct {
	token, selection, authority string
	secure                      bool
	directory                   uint32
}

type control struct {
	request http1.Head
	target  target
	served  time.Time
}

func (x *exchange) originKey() controlKey {
	return controlKey{token: x.login.token, selection: x.login.selection.Key(), authority: x.target.authority, secure: x.target.secure}
}

// controlKeys returns the keys of the request's controls. One of its own directory is better, because a limit may spare others.
func (x *exchange) controlKeys() [2]controlKey {
	origin := x.originKey()
	own := origin
	own.directory = x.held.Directory

	return [2]controlKey{own, origin}
}

// recordControl stores the request of a served response, if repeating it is harmless and would reach the site.
func (x *exchange) recordControl(r *response) {
	// Even a GET has effects if it advances a cursor, or acts for an account.
	safe := x.held.Reads && x.request.Length == 0 && !x.upgrade && !strings.ContainsAny(x.target.path, "?;")
	anonymous := x.held.Key == 0 && x.held.Cookie == 0 && !x.pinned

	if !safe || !anonymous || r.head.Status != http.StatusOK || x.rules.NoReplay {
		return
	}

	keys := x.controlKeys()
	if x.controls.find(keys[0], renewControl) != nil || x.request.Size > maxControlHead || isCached(&r.head) || isPrivate(&r.head) {
		return
	}

	if slices.ContainsFunc(x.request.Fields, func(f http1.Field) bool { return !plainField.MatchString(f.Name) }) {
		return
	}

	c := &control{request: x.request, target: x.target, served: time.Now()}
	c.request.Fields = slices.Clone(x.request.Fields)

	x.controls.mu.Lock()
	defer x.controls.mu.Unlock()

	for _, key := range keys {
		x.controls.latest.Set(key, c)
	}
}

// isPrivate reports whether a response is meant for one client, or for one time.
func isPrivate(h *http1.Head) bool {
	return slices.ContainsFunc(h.Fields, func(f http1.Field) bool {
		return f.Is("Set-Cookie") || f.Is("Cache-Control") && privateDirective.MatchString(f.Value)
	})
}

// find returns a stored request that was served within the given time, or nil.
func (all *controls) find(key controlKey, within time.Duration) *control {
	all.mu.Lock()
	defer all.mu.Unlock()

	if c, _ := all.latest.Get(key); c != nil && time.Since(c.served) < within {
		return c
	}

	return nil
}

// usableControl returns the request to compare the client's with, or nil. An anonymous control says nothing about a
// key. Nor does one from another directory about a directory that has been served, which may have its own limit.
func (x *exchange) usableControl() *control {
	if x.pinned || x.rules.NoReplay || x.held.Key != 0 {
		return nil
	}

	keys := x.controlKeys()
	if _, served := x.served(); served {
		return x.controls.find(keys[0], controlFor)
	}

	return x.controls.find(keys[1], controlFor)
}

// sendControl sends c through the proxy that has refused r, and returns the verdict on the client's request.
func (x *exchange) sendControl(ctx context.Context, c *control, r *response) classify.Verdict {
	// An exchange takes its request from the connection.
	request := x.request
	x.request = c.request

	defer func() { x.request = request }()

	test := &exchange{failover: failover{peer: x.peer, target: c.target, control: true, waited: time.Since(x.arrived)}, inquiry: x.inquiry}
	test.describe()
	test.sections = x.sections // it tests the request's own lanes
	test.held.FirstSent = x.held.FirstSent
	test.verdict = classify.Verdict{Action: classify.Retry, Inquiry: x.inquiry}
	defer test.cleanUp(ctx)

	on := test.slotRequest()
	if on.Session == "" || r.detour {
		on.Session = ""
		on = on.On(r.Proxy.UID)
	}

	a, err := test.acquire(ctx, on)
	if err != nil {
		return test.verdict
	}

	// A control has a single attempt.
	test.attempts = maxAttempts
	test.send(ctx, test.newResponse(a), true)
	_ = test.run(ctx)

	return test.verdict
}
