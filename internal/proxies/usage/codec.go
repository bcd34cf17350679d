package usage

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"maps"
	"math/big"
	"slices"
	"strings"

	"example.com/fairlead/api/client"
	"example.com/fairlead/internal/proxies/lease"
)

// The key of a row's record is its date, pool, client and site, joined by separator. A value is a sequence of
// varints, to which later versions may append.
const (
	separator = "\x00"
	// countedUntilKey is the key of the record that holds Ledger.countedUntil.
	countedUntilKey = "instances"
	// countsOf040 is the number of varints in the records of version 0.4.0.
	countsOf040 = 5
	// A price record has this site and no client. Its value is noCounts and a Price as JSON, which version 0.4.0 reads
	// as an empty row.
	priceSite = "(price)"
	noCounts  = "\x00\x00\x00\x00\x00"
)

func (d *day) recordKey(k Key) string {
	return d.prefix + separator + k.Pool + separator + k.Client + separator + k.Site
}

func (d *day) priceKey(pool string) string { return d.recordKey(Key{Pool: pool, Site: priceSite}) }

// changes returns the unsaved records in key order, which bbolt inserts fastest.
func (l *Ledger) changes() []lease.Change {
	changes := make([]lease.Change, 0, len(l.unsaved))
	for _, key := range slices.Sorted(maps.Keys(l.unsaved)) {
		changes = append(changes, lease.Change{Key: key, Value: l.unsaved[key]})
	}
	return changes
}

func (l *Ledger) load(c lease.Change) error {
	if c.Key == countedUntilKey && decodeNumbers(c.Value, &l.countedUntil) == 1 {
		return nil
	}
	var n client.UsageCounts
	parts := strings.Split(c.Key, separator)
	on, err := parseDate(parts[0])
	decoded := decodeNumbers(c.Value, &n.Requests, &n.Tunnels, &n.BytesSent, &n.BytesReceived, &n.InstanceSeconds, &n.RoundingSeconds, &n.Succeeded, &n.Unsuccessful)
	if err != nil || len(parts) != 4 || decoded < countsOf040 {
		return fmt.Errorf("usage record %q is invalid; it may have been written by a newer version", c.Key)
	}
	if parts[3] == priceSite && strings.HasPrefix(string(c.Value), noCounts+"{") {
		price := &Price{PerGB: new(big.Rat), PerHour: new(big.Rat), PerMonth: new(big.Rat)}
		l.day(on).prices[parts[1]] = price
		return json.Unmarshal(c.Value[len(noCounts):], price)
	}
	l.day(on).count(Key{parts[1], parts[2], parts[3]}, n)
	return nil
}

func encodeCounts(n client.UsageCounts) []byte {
	return encodeNumbers(n.Requests, n.Tunnels, n.BytesSent, n.BytesReceived, n.InstanceSeconds, n.RoundingSeconds, n.Succeeded, n.Unsuccessful)
}

func encodeNumbers(numbers ...int64) (b []byte) {
	for _, n := range numbers {
		b = binary.AppendVarint(b, n)
	}
	return b
}

// decodeNumbers returns how many of the numbers b holds.
func decodeNumbers(b []byte, numbers ...*int64) int {
	for i, n := range numbers {
		value, size := binary.Varint(b)
		if size <= 0 {
			return i
		}
		*n, b = value, b[size:]
	}
	return len(numbers)
}
