package lease

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"strconv"
)

// Kinds of journal records. Except for kindTime, each value starts with formatVersion, so that the format can
// evolve.
const (
	kindTime     Kind = 't'
	kindLease    Kind = 'l'
	kindSession  Kind = 's'
	kindCooldown Kind = 'c'
	kindBans     Kind = 'b'
	kindKey      Kind = 'k'
	kindUsage    Kind = 'u'
	// kindBudget is only read and deleted. kindUsage has replaced it.
	kindBudget Kind = 'g'
)

const formatVersion = 1

// keyOf returns the journal key for a name that is unique only within one client. The key starts with the length
// of the client's name, so that two different pairs cannot produce the same key.
func keyOf(client, name string) string { return strconv.Itoa(len(client)) + " " + client + " " + name }

var errTruncated = errors.New("truncated record")

func appendText(b []byte, s string) []byte {
	return append(binary.AppendUvarint(b, uint64(len(s))), s...)
}

func appendNumber(b []byte, n int64) []byte { return binary.AppendVarint(b, n) }

func appendFlag(b []byte, set bool) []byte {
	if set {
		return append(b, 1)
	}
	return append(b, 0)
}

func appendTexts(b []byte, texts []string) []byte {
	b = appendNumber(b, int64(len(texts)))
	for _, t := range texts {
		b = appendText(b, t)
	}
	return b
}

// decoder reads the values that the append functions encode. Its first error is sticky.
type decoder struct {
	buf []byte
	err error
	// snapshots caches the decoded proxy snapshots by their encoding, so that records with identical snapshots
	// share one copy.
	snapshots map[string]*proxySnapshot
}

func newDecoder(value []byte, known map[string]*proxySnapshot) *decoder {
	d := &decoder{buf: value, snapshots: known}
	if v := d.number(); d.err == nil && v != formatVersion {
		d.err = fmt.Errorf("record format is %d, expected %d; it may have been written by a newer version", v, formatVersion)
	}
	return d
}

func newValue() []byte { return appendNumber(make([]byte, 0, 192), formatVersion) }

func (d *decoder) text() string { return string(d.bytes()) }

func (d *decoder) bytes() []byte {
	n, size := binary.Uvarint(d.buf)
	if d.err != nil || size <= 0 || n > uint64(len(d.buf)) || size+int(n) > len(d.buf) { // #nosec G115 -- lengths
		d.fail()
		return nil
	}
	end := size + int(n) // #nosec G115 -- bounded by the length
	b := d.buf[size:end]
	d.buf = d.buf[end:]
	return b
}

func (d *decoder) number() int64 {
	n, size := binary.Varint(d.buf)
	if d.err != nil || size <= 0 {
		d.fail()
		return 0
	}
	d.buf = d.buf[size:]
	return n
}

// instant reads a time on the lease engine's clock, and rejects values that could overflow in arithmetic.
func (d *decoder) instant() instant {
	m := instant(d.number())
	if m < never || m > -never {
		d.fail()
		return 0
	}
	return m
}

// counter reads a non-negative number that fits an int32.
func (d *decoder) counter() int {
	n := d.number()
	if n < 0 || n > math.MaxInt32 {
		d.fail()
		return 0
	}
	return int(n)
}

func (d *decoder) flag() bool {
	if d.err != nil || len(d.buf) == 0 {
		d.fail()
		return false
	}
	set := d.buf[0] == 1
	d.buf = d.buf[1:]
	return set
}

// count reads the length of a list. Each element takes at least one byte, so a length greater than the number of
// remaining bytes is an error.
func (d *decoder) count() int {
	n := d.number()
	if n < 0 || n > int64(len(d.buf)) {
		d.fail()
		return 0
	}
	return int(n)
}

func (d *decoder) texts() []string {
	var texts []string
	for range d.count() {
		texts = append(texts, d.text())
	}
	return texts
}

func (d *decoder) fail() {
	if d.err == nil {
		d.err = errTruncated
	}
	d.buf = nil
}

// end returns the first error, or an error if unread bytes remain.
func (d *decoder) end() error {
	if d.err == nil && len(d.buf) > 0 {
		return fmt.Errorf("record has %d trailing bytes", len(d.buf))
	}
	return d.err
}
