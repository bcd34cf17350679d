package bolt

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"

	"example.com/fairlead/internal/proxies/lease"
)

// Each bbolt value holds a sequence of changes. It consists of a version byte, a CRC-32C of the rest, and the
// changes in commit order. A lease.Change is encoded as its Kind, the length of its Key, the Key, the length of
// its Value plus one (0 for a deletion), and the Value. The checksum is needed because bbolt has none for data
// pages.
const (
	valueVersion = 1
	headerSize   = 1 + crc32.Size
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// entry is a lease.Change whose bytes point into bbolt's memory-mapped file. It is valid only during the
// transaction.
type entry struct {
	kind       lease.Kind
	key, value []byte
}

// startValue begins a value, reusing the capacity of b.
func startValue(b []byte) []byte {
	return append(b[:0], valueVersion, 0, 0, 0, 0)
}

// appendChange appends a change to a value begun by startValue.
func appendChange[K string | []byte](b []byte, kind lease.Kind, key K, value []byte) []byte {
	b = append(b, byte(kind))
	b = binary.AppendUvarint(b, uint64(len(key)))
	b = append(b, key...)
	if value == nil {
		return append(b, 0)
	}
	b = binary.AppendUvarint(b, uint64(len(value))+1)
	return append(b, value...)
}

// seal completes a value by writing its checksum.
func seal(b []byte) []byte {
	binary.BigEndian.PutUint32(b[1:], crc32.Checksum(b[headerSize:], castagnoli))
	return b
}

// unseal verifies the version and checksum of a value and returns its encoded changes.
func unseal(value []byte) ([]byte, error) {
	if len(value) < headerSize {
		return nil, errTruncated
	}
	if value[0] != valueVersion {
		return nil, fmt.Errorf("unsupported version %d, expected %d", value[0], valueVersion)
	}
	body := value[headerSize:]
	if sum := crc32.Checksum(body, castagnoli); sum != binary.BigEndian.Uint32(value[1:]) {
		return nil, errors.New("checksum mismatch")
	}
	return body, nil
}

// appendEntries adds the changes of an unsealed value to entries.
func appendEntries(entries []entry, body []byte) ([]entry, error) {
	for len(body) > 0 {
		e := entry{kind: lease.Kind(body[0])}
		n, rest, err := cutLength(body[1:])
		if err != nil || n > uint64(len(rest)) {
			return nil, errTruncated
		}
		e.key, rest = rest[:n:n], rest[n:]
		if n, rest, err = cutLength(rest); err != nil || n > uint64(len(rest))+1 {
			return nil, errTruncated
		}
		if n > 0 {
			e.value, rest = rest[:n-1:n-1], rest[n-1:]
		}
		entries, body = append(entries, e), rest
	}
	return entries, nil
}

func cutLength(b []byte) (n uint64, rest []byte, err error) {
	n, size := binary.Uvarint(b)
	if size <= 0 {
		return 0, nil, errTruncated
	}
	return n, b[size:], nil
}
