package lease

import (
	"container/list"
	"math"
	"slices"
	"time"
)

const (
	// Per-client limits on the leases stored under idempotency keys, on sessions, and on ended leases.
	maxKeyedLeases = 100_000
	maxSessions    = 100_000
	maxEnded       = 100_000
	// keyRetention is how long an idempotency key is retained after its last lease has ended.
	keyRetention = 10 * time.Minute
	// grantHalfLife is the half-life of a grant's weight in client.grantScore.
	grantHalfLife = 30 * time.Second
)

// client is the state of one requester, identified by the name of its token.
type client struct {
	// active counts the client's active leases, and claimed counts the leases that its waiting requests ask
	// for.
	active, claimed int
	waiting         int
	sessions        int
	keys            map[string]*keyedGrant
	// keyedLeases counts the leases stored under the client's idempotency keys, including the leases that its
	// waiting requests ask for.
	keyedLeases int
	// ended lists the client's ended leases that still accept reports, oldest first.
	ended list.List
	// grantScore is used for fair queuing: a client with a lower score is served first. It is log2 of a weighted
	// count of the client's grants, in which recent grants weigh more. Instead of old grants losing weight, new
	// grants gain it: a grant at engine time t weighs 2^(t/grantHalfLife). The score therefore changes only on a
	// grant, and the scores of different clients can be compared at any time.
	grantScore float64
	// sidelined holds the proxies that the client recently reported as unreachable.
	sidelined map[*proxy]*sideline
}

func (e *Engine) client(name string) *client {
	c := e.clients[name]
	if c == nil {
		c = &client{keys: map[string]*keyedGrant{}, grantScore: math.Inf(-1), sidelined: map[*proxy]*sideline{}}
		e.clients[name] = c
	}
	return c
}

func (c *client) countGrant(now instant) {
	halfLives := float64(now) / float64(grantHalfLife)
	c.grantScore = halfLives + math.Log2(1+math.Exp2(c.grantScore-halfLives))
}

// uncountGrant reverts countGrant.
func (c *client) uncountGrant(at instant) {
	halfLives := float64(at) / float64(grantHalfLife)
	c.grantScore += math.Log2(max(0, 1-math.Exp2(halfLives-c.grantScore)))
}

// remainingQuota returns how many more leases q allows, or a *QuotaError if that is fewer than n.
func (c *client) remainingQuota(q Quota, n int) (int, error) {
	if q.Leases <= 0 {
		return math.MaxInt, nil
	}
	remaining := q.Leases - c.active - c.claimed
	if remaining < n {
		return 0, &QuotaError{What: "leases", Limit: q.Leases}
	}
	return remaining, nil
}

// keyedGrant is the stored result of a request with an idempotency key.
type keyedGrant struct {
	client, key string
	fingerprint string
	// waiting is the number of leases requested while the request is queued, and 0 once it is granted.
	waiting int
	// replayed is set once a retry has received this result. From then on, Engine.Undo, which reverts a grant that
	// could not be delivered, leaves this grant in place.
	replayed bool
	records  []*record
	moved    string
	// forgetAt is when the key expires. It is set once the last lease under the key has ended.
	forgetAt instant
	alarm    alarm
}

// replay returns the grant of an earlier request with the same idempotency key, or nil if there was none.
// It refuses a grant of which any lease has ended, because another client may hold that proxy by now.
func (e *Engine) replay(c *client, req *Request) (*Grant, error) {
	k := c.keys[req.Key]
	switch {
	case k == nil && c.keyedLeases+max(req.Count, 1) > maxKeyedLeases:
		return nil, ErrTooManyKeys
	case k == nil:
		return nil, nil
	case k.fingerprint != req.Fingerprint:
		return nil, ErrKeyReused
	case k.waiting > 0:
		return nil, ErrKeyInUse
	case slices.ContainsFunc(k.records, func(r *record) bool { return r.ended != nil }):
		return nil, ErrKeyEnded
	}
	k.replayed = true
	g := &Grant{Moved: k.moved, Repeated: true}
	for _, r := range k.records {
		l := e.leaseView(r)

		// The journal does not store this fact, and it may have changed since the grant.
		if p := e.fleet.proxies[r.proxy.UID]; p != nil {
			l.Proxy.RevealsClient = p.RevealsClient
		}

		g.Leases = append(g.Leases, l)
	}
	return g, nil
}

// storeKeyedGrant stores the result of a request under its idempotency key, if it has one.
func (e *Engine) storeKeyedGrant(req *Request, records []*record, moved string) {
	if req.Key == "" {
		return
	}
	k := &keyedGrant{client: req.Client, key: req.Key, fingerprint: req.Fingerprint, records: records, moved: moved}
	k.alarm.handler = k
	e.client(req.Client).addKey(k)
	e.stageChange(k.change())
}

// keyLeaseEnded schedules the expiry of r's idempotency key if r was the key's last active lease.
func (e *Engine) keyLeaseEnded(r *record, now instant) {
	k := e.client(r.client).keys[r.key]
	if r.key == "" || k == nil {
		return
	}
	for _, o := range k.records {
		if o != r && o.ended == nil && e.leases[o.id] == o {
			return
		}
	}
	k.forgetAt = now + keyRetention
	e.schedule(&k.alarm, k.forgetAt)
	e.stageChange(k.change())
}

func (k *keyedGrant) fire(e *Engine, _ instant) { e.forgetKey(k) }

func (e *Engine) forgetKey(k *keyedGrant) {
	e.unschedule(&k.alarm)
	e.client(k.client).dropKey(k)
	e.stageChange(Change{Kind: kindKey, Key: keyOf(k.client, k.key)})
}

// addKey stores k, replacing any entry with the same key.
func (c *client) addKey(k *keyedGrant) {
	if former := c.keys[k.key]; former != nil {
		c.dropKey(former)
	}
	c.keys[k.key] = k
	c.keyedLeases += len(k.records) + k.waiting
}

func (c *client) dropKey(k *keyedGrant) {
	delete(c.keys, k.key)
	c.keyedLeases -= len(k.records) + k.waiting
}

func (k *keyedGrant) change() Change {
	b := appendText(appendText(newValue(), k.client), k.key)
	b = appendText(appendText(b, k.fingerprint), k.moved)
	b = appendNumber(appendNumber(b, int64(k.forgetAt)), int64(len(k.records)))
	for _, r := range k.records {
		b = r.append(appendText(b, r.id))
	}
	return Change{Kind: kindKey, Key: keyOf(k.client, k.key), Value: b}
}

func readKeyedGrant(d *decoder) *keyedGrant {
	k := &keyedGrant{client: d.text(), key: d.text(), fingerprint: d.text(), moved: d.text(), forgetAt: d.instant()}
	k.alarm.handler = k
	for range d.count() {
		id := d.text()
		k.records = append(k.records, readRecord(id, d))
	}
	if len(k.records) == 0 {
		d.fail()
	}
	return k
}
