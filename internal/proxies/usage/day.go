package usage

import (
	"cmp"
	"slices"

	"example.com/fairlead/api/client"
)

const (
	// maxSites limits the rows of a day that name a site. Beyond it, all but keptSites of them are added to the
	// client.OtherSites row of their pool and client.
	maxSites  = 2000
	keptSites = maxSites / 2
	// maxCount caps every count, so that no sum overflows whatever a gateway reports.
	maxCount = 1 << 60
)

// day holds the totals of one date.
type day struct {
	// prefix starts the keys of the day's records. unsaved is Ledger.unsaved.
	prefix  string
	unsaved map[string][]byte

	rows map[Key]*row
	// prices holds the last price that each pool had on this day.
	prices map[string]*Price
	// bytes sums the rows by pool and by client, for limits.
	bytes map[Key]int64
	// sites counts the rows that name a site. floor is the highest rank among those that trim has removed.
	sites int
	floor int64
}

type row struct {
	client.UsageCounts

	// missed is the most bytes that the site may have had before this row was created. Ranking by them too, as in
	// the Space-Saving algorithm, lets a site that becomes busy late in a broad crawl overtake the earlier ones.
	missed int64
}

func (r *row) rank() int64 { return r.Bytes() + r.missed }

func (k Key) namesSite() bool { return k.Site != "" && k.Site != client.OtherSites }

func (d *day) add(key Key, c client.UsageCounts) {
	r := d.count(key, c)
	d.unsaved[d.recordKey(key)] = encodeCounts(r.UsageCounts)
}

// count is add without the write.
func (d *day) count(key Key, c client.UsageCounts) *row {
	r := d.rows[key]
	if r == nil {
		r = &row{missed: d.floor}
		d.rows[key] = r
		if key.namesSite() {
			d.sites++
		}
	}
	before := r.Bytes()
	r.UsageCounts = sum(r.UsageCounts, c)
	d.addBytes(key, r.Bytes()-before)
	return r
}

func (d *day) remove(key Key) {
	d.addBytes(key, -d.rows[key].Bytes())
	delete(d.rows, key)
	if key.namesSite() {
		d.sites--
	}
	d.unsaved[d.recordKey(key)] = nil
}

func (d *day) addBytes(key Key, n int64) {
	for _, owner := range []Key{{Pool: key.Pool}, {Client: key.Client}} {
		d.bytes[owner] = plus(d.bytes[owner], n)
	}
}

// trim enforces maxSites. The totals of pools and clients do not change.
func (d *day) trim() {
	if d.sites <= maxSites {
		return
	}
	type ranked struct {
		key  Key
		rank int64
	}
	var sites []ranked
	for key, r := range d.rows {
		if key.namesSite() {
			sites = append(sites, ranked{key, r.rank()})
		}
	}
	slices.SortFunc(sites, func(a, b ranked) int { return cmp.Compare(b.rank, a.rank) })
	d.floor = max(d.floor, sites[keptSites].rank)
	for _, s := range sites[keptSites:] {
		counts := d.rows[s.key].UsageCounts
		d.remove(s.key)
		d.add(Key{s.key.Pool, s.key.Client, client.OtherSites}, counts)
	}
}

func sum(a, b client.UsageCounts) client.UsageCounts {
	return client.UsageCounts{
		Requests: plus(a.Requests, b.Requests), Tunnels: plus(a.Tunnels, b.Tunnels),
		BytesSent: plus(a.BytesSent, b.BytesSent), BytesReceived: plus(a.BytesReceived, b.BytesReceived),
		InstanceSeconds: plus(a.InstanceSeconds, b.InstanceSeconds), RoundingSeconds: plus(a.RoundingSeconds, b.RoundingSeconds),
		Succeeded: plus(a.Succeeded, b.Succeeded), Unsuccessful: plus(a.Unsuccessful, b.Unsuccessful),
	}
}

func plus(a, b int64) int64 { return min(a+min(b, maxCount), maxCount) }
