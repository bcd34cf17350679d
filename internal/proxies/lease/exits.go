package lease

import (
	"cmp"
	"net"
	"strconv"
	"strings"
	"time"

	"github.com/tidwall/btree"
)

const (
	// banMemory is how long a ban is remembered for its address.
	banMemory = 7 * 24 * time.Hour
	// maxExitRecords bounds the records. Those that expire first are evicted: rate limits, and then the oldest bans.
	maxExitRecords = 100_000
	// exitRecordSite is the site name of the kindUsage records that hold an exitRecord; see shareRecord.
	exitRecordSite = "exit address"
)

// exits remembers cooldowns by exit address, because a target bans an address and not a Kubernetes object. If the
// exit address of a proxy is unknown, its identity (see Candidate.identity) stands in for the address.
type exits struct {
	// records is indexed by address and then by target.
	records  map[string]map[string]*exitRecord
	byExpiry *btree.BTreeG[*exitRecord]
	// latestBan is indexed by exitRecord.source.
	latestBan map[string]*exitRecord
	// users holds the proxies that have each address. It is not journaled.
	users map[string]map[*proxy]struct{}
}

// exitRecord is the cooldown of one address for one target. After a ban is lifted, the record remains as history.
// A stored record is immutable.
type exitRecord struct {
	address, target string
	// source is the identity of the proxy on which the latest ban was reported.
	source string
	// bannedAt and since are the time of the latest ban. bannedAt is zero if there were only rate limits.
	bannedAt     time.Time
	since, until instant
	// strikes is 0 once the ban is lifted.
	strikes int
	// setBy is the operator who set until, or "".
	setBy string
}

func newExits() exits {
	earlier := func(a, b *exitRecord) bool {
		return cmp.Or(cmp.Compare(a.expires(), b.expires()), strings.Compare(a.address, b.address), strings.Compare(a.target, b.target)) < 0
	}
	return exits{
		records: map[string]map[string]*exitRecord{}, byExpiry: btree.NewBTreeGOptions(earlier, btree.Options{NoLocks: true}),
		latestBan: map[string]*exitRecord{}, users: map[string]map[*proxy]struct{}{},
	}
}

// identity is the name and endpoint of a proxy. A Proxy that is restored from a backup has a new UID, but the same
// identity. The endpoint alone would not do: a vendor may select the exit address by the login.
func (c Candidate) identity() string {
	return c.Key + " " + c.Scheme + "://" + net.JoinHostPort(c.Host, strconv.Itoa(int(c.Port)))
}

// addressOf returns the address under which the cooldowns of p are remembered from now on.
func (x *exits) addressOf(p *proxy) string {
	switch {
	case p.Rotating:
		return p.identity()
	case p.ExitIP != "" || p.address != "":
		return p.scoped(cmp.Or(p.ExitIP, p.address))
	}
	// A member of a long list is leasable before its status has the exit address, so the records supply a guess.
	if r := x.latestBan[p.identity()]; r != nil {
		return p.scoped(r.address)
	}
	if host := p.scoped(p.Host); x.records[host] != nil {
		return host
	}
	return p.identity()
}

// scoped returns the key of an exit address for c. Whoever edits a Proxy controls its probe's reply and an External
// proxy's host, so only an address that the provider assigned is shared with other namespaces.
func (c Candidate) scoped(address string) string {
	if address == c.identity() {
		return address
	}
	if ip := unscoped(address); c.Managed && (ip == c.Host || ip == c.ProviderExitIP) {
		return ip
	}
	return inNamespaceOf(c.Key, address)
}

// inNamespaceOf returns namespace/ip, for the proxy with the key namespace/name.
func inNamespaceOf(key, address string) string {
	namespace, _, _ := strings.Cut(key, "/")
	return namespace + "/" + unscoped(address)
}

func unscoped(address string) string { return address[strings.LastIndex(address, "/")+1:] }

// addressFor returns the address that p's cooldown for a target belongs to, or "" if p has none. A cooldown for
// AllTargets is an operator's decision about one proxy, so it does not follow the exit address.
func (p *proxy) addressFor(target string) string {
	if target == AllTargets && p.address != "" {
		return p.identity()
	}
	return p.address
}

// assign sets p.address, which may be "".
func (x *exits) assign(p *proxy, address string) {
	deleteNested(x.users, p.address, p)
	p.address = address
	if address != "" {
		setNested(x.users, address, p, struct{}{})
	}
}

// storeExit adds or replaces a record, in memory and in the journal.
func (e *Engine) storeExit(r exitRecord, now instant) {
	e.exits.add(&r)
	e.stageChange(r.change())
	e.expireExits(now)
}

// expireExits deletes the records that have expired or exceed maxExitRecords.
func (e *Engine) expireExits(now instant) {
	for {
		first, ok := e.exits.byExpiry.Min()
		if !ok || first.expires() > now && e.exits.byExpiry.Len() <= maxExitRecords {
			return
		}
		e.deleteExit(first)
	}
}

func (e *Engine) deleteExit(r *exitRecord) {
	e.exits.remove(r)
	e.stageChange(Change{Kind: kindUsage, Key: r.key()})
}

func (x *exits) add(r *exitRecord) {
	if old := x.records[r.address][r.target]; old != nil {
		x.remove(old)
	}
	setNested(x.records, r.address, r.target, r)
	x.byExpiry.Set(r)
	if latest := x.latestBan[r.source]; !r.bannedAt.IsZero() && (latest == nil || r.since >= latest.since) {
		x.latestBan[r.source] = r
	}
}

func (x *exits) remove(r *exitRecord) {
	deleteNested(x.records, r.address, r.target)
	x.byExpiry.Delete(r)
	if x.latestBan[r.source] == r {
		delete(x.latestBan, r.source)
	}
}

func setNested[K comparable, V any](m map[string]map[K]V, outer string, inner K, value V) {
	if m[outer] == nil {
		m[outer] = map[K]V{}
	}
	m[outer][inner] = value
}

func deleteNested[K comparable, V any](m map[string]map[K]V, outer string, inner K) {
	delete(m[outer], inner)
	if len(m[outer]) == 0 {
		delete(m, outer)
	}
}

func (r *exitRecord) expires() instant {
	if r.bannedAt.IsZero() {
		return r.until
	}
	return max(r.until, r.since+banMemory)
}

// pending reports whether r affects leases: its cooldown has not elapsed, or its ban awaits a trial.
func (r *exitRecord) pending(now instant) bool { return r.until > now || r.strikes > 0 }

func (r *exitRecord) key() string { return exitRecordSite + " " + r.address + " " + r.target }

// change encodes r in the place of a usage record's proxy UID. Release 0.4.0 reads that as zero expired grants.
func (r *exitRecord) change() Change {
	source := strings.TrimSuffix(r.source+setBySeparator+r.setBy, setBySeparator)
	b := appendText(appendText(appendText(nil, r.address), r.target), source)
	b = appendNumber(appendNumber(b, r.bannedAt.UnixMilli()), int64(r.since))
	b = appendNumber(appendNumber(b, int64(r.until)), int64(r.strikes))
	v := appendText(appendText(newValue(), exitRecordSite), string(b))
	return Change{Kind: kindUsage, Key: r.key(), Value: appendNumber(appendNumber(v, 0), 0)}
}

func readExitRecord(outer *decoder) *exitRecord {
	d := decoder{buf: outer.bytes()}
	r := &exitRecord{address: d.text(), target: d.text(), source: d.text(), bannedAt: time.UnixMilli(d.number())}
	r.source, r.setBy, _ = strings.Cut(r.source, setBySeparator)
	r.since, r.until, r.strikes = d.instant(), d.instant(), d.counter()
	_, _ = outer.instant(), outer.counter()
	if d.end() != nil {
		outer.fail()
	}
	return r
}
