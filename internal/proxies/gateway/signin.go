package gateway

import (
	"hash/maphash"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"example.com/fairlead/internal/pkg/recent"
	"example.com/fairlead/internal/proxies/attributes"
	"example.com/fairlead/internal/proxies/gateway/retry"
	"example.com/fairlead/internal/proxies/traffic"
)

// Many sites accept a login only from the address that signed in. A client without a session therefore prefers the address
// of its sign-in, for as long as that costs it nothing. A session that is signed in is more reluctant to move.

const (
	maxSignIns = 1 << 14
	// signInIdle is how long a sign-in is remembered without a request. A later crawl from the same machine rotates again.
	signInIdle = 30 * time.Minute
)

// signIns remembers who has signed in to which host, by their hashes. It is safe for concurrent use.
type signIns struct {
	// any spares requests the lookup until there is a sign-in.
	any atomic.Bool

	mu     sync.Mutex
	latest recent.Map[uint64, signInRecord]
}

type signInRecord struct {
	address exitAddress
	used    time.Time
}

// exitAddress is the UID of a proxy and, if that is rotating, the session ID that selects its exit.
type exitAddress struct{ proxy, exit string }

// signInKey identifies the requests that may share a login.
type signInKey struct {
	clientKey

	selection, session, host string
}

// findSignIn records whether the request signs in, and makes it prefer the address of its client's sign-in.
func (x *exchange) findSignIn() {
	if x.request.Method == http.MethodPost {
		body := x.body
		if x.stream != nil { // what has arrived with the head
			body = x.stream.Peek(maxReplay, 0)
		}

		x.signsIn = hasPassword(x.request.Get("Content-Type"), body)
	}

	switch {
	case x.facts.Credentials:
		x.storeSignIn(exitAddress{})
	case !x.facts.Session && !x.facts.Pinned:
		x.signedInAt, _ = x.loadSignIn()
		x.facts.Prefer = x.signedInAt.proxy
	}
}

// exitFor returns the session ID that a request without a session must send to the rotating proxy of a, or "" for any.
func (x *exchange) exitFor(a attempt) string {
	switch {
	case !a.Proxy.Rotating || x.facts.Session || x.facts.Pinned:
		return ""
	case a.preferred && x.signedInAt.exit != "":
		return x.signedInAt.exit
	case x.signsIn:
		return attributes.RandomSessionID()
	default:
		return ""
	}
}

// recordSignIn remembers the address of a sign-in that the site has accepted.
func (x *exchange) recordSignIn(r *response) {
	if x.signsIn && r.result == traffic.OK && !x.facts.Pinned {
		x.storeSignIn(exitAddress{proxy: r.Proxy.UID, exit: r.exit})
	}
}

// rotateIfFailed lets the client's requests rotate again if the attempt r, which has ended, was refused or has failed on
// the address of the sign-in.
func (x *exchange) rotateIfFailed(r *response) {
	// These attempts are repeated on the same proxy.
	if !r.preferred || r.state.Result == retry.VendorFull || r.state.Result == retry.OutdatedLogin {
		return
	}

	refused := r.state.Result == retry.Refused || r.result == traffic.Banned || r.result == traffic.RateLimited
	if refused || r.result == traffic.Failed || r.outcome.Failed {
		x.forgetSignIn()
	}
}

// forgetSignIn ends the preference that the request has, unless a later sign-in has replaced it.
func (f *failover) forgetSignIn() {
	if f.signedInAt == (exitAddress{}) {
		return
	}

	key := f.signInKey()

	f.signIns.mu.Lock()
	if current, _ := f.signIns.latest.Get(key); current.address == f.signedInAt {
		f.signIns.latest.Set(key, signInRecord{})
	}
	f.signIns.mu.Unlock()

	f.signedInAt = exitAddress{}

	// The run may not have counted the sign-in yet, because that happens after its response.
	f.crawl.countHost(f.target.host, RunHost{})
	f.crawl.updateSite(f.target.host, func(s *traffic.SiteCounts) { s.LeftSignIn = true })
}

// loadSignIn reports whether the request's client or session has signed in to its host, and from which address.
func (f *failover) loadSignIn() (_ exitAddress, ok bool) {
	if !f.signIns.any.Load() {
		return exitAddress{}, false
	}

	key := f.signInKey()

	f.signIns.mu.Lock()
	defer f.signIns.mu.Unlock()

	record, _ := f.signIns.latest.Get(key)
	if time.Since(record.used) > signInIdle {
		return exitAddress{}, false
	}

	record.used = time.Now()
	f.signIns.latest.Set(key, record)

	return record.address, true
}

func (f *failover) storeSignIn(address exitAddress) {
	key := f.signInKey()

	f.signIns.mu.Lock()
	defer f.signIns.mu.Unlock()

	f.signIns.latest.Set(key, signInRecord{address: address, used: time.Now()})
	f.signIns.any.Store(true)
}

func (f *failover) signInKey() uint64 {
	key := signInKey{session: f.login.session, host: f.target.host}
	key.token = f.login.token

	if key.session == "" {
		key.clientKey = f.clientKey()
		key.selection = f.login.selection.Key()
	}

	// A run identifies its crawler, which may vary its user agent.
	if key.run != "" {
		key.agent = ""
	}

	return maphash.Comparable(f.holding.seed, key)
}
