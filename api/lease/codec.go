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
	kindBudget   Kind = 'g'
)

const formatVersion = 1

// keyOf returns the journal key for a name scoped to a client. The length prefix prevents collisions.
func keyOf(client, name string) string { return strconv.Itoa(len(client)) + " " + client + " " + name }

var errTruncated = errors.New("truncated record")

func appendText(b []byte, s string) []byte {
	return append(binary.AppendUvarint(b, uint64(len(s))), s...)
}

func appendNumber(b []byte, n int64) []byte { return binary.AppendVarint(b, n) }

func appendFlag(b []byte, f bool) []byte {
	if f {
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
	// snapshots interns the decoded proxy snapshots by their encoding.
	snapshots map[string]*proxySnapshot
}

func newDecoder(value []byte, known map[string]*proxySnapshot) *decoder {
	f := &decoder{buf: value, snapshots: known}
	if v := f.number(); f.err == nil && v != formatVersion {
		f.err = fmt.Errorf("record format is %d, expected %d; it may have been written by a newer version", v, formatVersion)
	}
	return f
}

func newValue() []byte { return appendNumber(make([]byte, 0, 192), formatVersion) }

func (f *decoder) text() string { return string(f.bytes()) }

func (f *decoder) bytes() []byte {
	n, size := binary.Uvarint(f.buf)
	if f.err != nil || size <= 0 || n > uint64(len(f.buf)) || size+int(n) > len(f.buf) { // #nosec G115 -- lengths
		f.fail()
		return nil
	}
	end := size + int(n) // #nosec G115 -- bounded by the length
	b := f.buf[size:end]
	f.buf = f.buf[end:]
	return b
}

func (f *decoder) number() int64 {
	n, size := binary.Varint(f.buf)
	if f.err != nil || size <= 0 {
		f.fail()
		return 0
	}
	f.buf = f.buf[size:]
	return n
}

// instant reads an engine time, and rejects values that could overflow in arithmetic.
func (f *decoder) instant() instant {
	m := instant(f.number())
	if m < never || m > -never {
		f.fail()
		return 0
	}
	return m
}

// counter reads a non-negative number that fits an int32.
func (f *decoder) counter() int {
	n := f.number()
	if n < 0 || n > math.MaxInt32 {
		f.fail()
		return 0
	}
	return int(n)
}

func (f *decoder) flag() bool {
	if f.err != nil || len(f.buf) == 0 {
		f.fail()
		return false
	}
	set := f.buf[0] == 1
	f.buf = f.buf[1:]
	return set
}

// count reads the length of a list whose elements take at least one byte each.
func (f *decoder) count() int {
	n := f.number()
	if n < 0 || n > int64(len(f.buf)) {
		f.fail()
		return 0
	}
	return int(n)
}

func (f *decoder) texts() []string {
	var texts []string
	for range f.count() {
		texts = append(texts, f.text())
	}
	return texts
}

func (f *decoder) fail() {
	if f.err == nil {
		f.err = errTruncated
	}
	f.buf = nil
}

// end returns the first error, or an error if unread bytes remain.
func (f *decoder) end() error {
	if f.err == nil && len(f.buf) > 0 {
		return fmt.Errorf("record has %d trailing bytes", len(f.buf))
	}
	return f.err
}
