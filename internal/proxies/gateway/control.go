package gateway

import (
	"cmp"
	"context"
	"net/http"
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
	// minControlGap spares most requests of a fast crawl the work.
	minControlGap = 100 * time.Millisecond
)

// controls holds a served request for each token, selection of proxies and origin. It is safe for concurrent use.
type controls struct {
	mu     sync.Mutex
	latest recent.Map[controlKey, *control]
}

// controlKey has a section for the control of that section, and none for that of the whole origin.
type controlKey struct {
	token, selection, authority string
	secure                      bool
	section                     [2]uint32
}

type control struct {
	request http1.Head
	target  target
	served  time.Time
}

func (x *exchange) originKey() controlKey {
	return controlKey{token: x.login.token, selection: x.login.selection.Key(), authority: x.target.authority, secure: x.target.secure}
}

// controlKeys returns the keys of the request's controls. One of its own section is better, because a limit may spare others.
func (x *exchange) controlKeys() [2]controlKey {
	origin := x.originKey()
	own := origin

	// A page at the top level is not worth a section.
	if s := x.sections(); s[0] != 0 || s[2] != 0 || strings.Contains(x.target.path, "?") {
		own.section = [2]uint32{s[0], s[1]}
	}

	return [2]controlKey{own, origin}
}

// recordControl stores the request of a served response, if repeating it is harmless and would reach the site.
func (x *exchange) recordControl(r *response) {
	safe := (x.request.Method == http.MethodGet || x.request.Method == http.MethodHead) && x.request.Length == 0

	if !safe || r.head.Status != http.StatusOK || isCached(&r.head) || x.upgrade || x.tiedToAddress() {
		return
	}

	if x.request.Size > maxControlHead || x.controls.find(x.originKey(), minControlGap) != nil {
		return
	}

	keys := x.controlKeys()
	if x.controls.find(keys[0], renewControl) != nil {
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

// find returns a stored request that was served within the given time, or nil.
func (all *controls) find(key controlKey, within time.Duration) *control {
	all.mu.Lock()
	defer all.mu.Unlock()

	if c, _ := all.latest.Get(key); c != nil && time.Since(c.served) < within {
		return c
	}

	return nil
}

// usableControl returns the request to compare the client's with, or nil. A request's credentials must not reach the site
// from the address of a session, which may be signed in as someone else.
func (x *exchange) usableControl() *control {
	keys := x.controlKeys()

	c := cmp.Or(x.controls.find(keys[0], controlFor), x.controls.find(keys[1], controlFor))
	if c == nil || x.pinned || x.login.session != "" && slices.ContainsFunc(c.request.Fields, isCredential) {
		return nil
	}

	return c
}

// sendControl sends c through the proxy that has refused r, and returns the verdict on the client's request.
func (x *exchange) sendControl(ctx context.Context, c *control, r *response) classify.Verdict {
	// An exchange takes its request from the connection.
	request := x.request
	x.request = c.request

	defer func() { x.request = request }()

	test := &exchange{failover: failover{peer: x.peer, target: c.target, control: true, waited: x.waited}, inquiry: x.inquiry, firstSent: x.firstSent}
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
