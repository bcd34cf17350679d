package lease

import (
	"maps"
	"slices"
)

// proxySnapshot is an immutable copy of a proxy's description (its Candidate). All leases that are granted between
// two changes of the proxy share one snapshot.
type proxySnapshot struct {
	Candidate

	// encoded is the snapshot's journal encoding.
	encoded []byte
}

// currentSnapshot returns a snapshot of p, which is cached until p changes.
func (p *proxy) currentSnapshot() *proxySnapshot {
	if p.snapshot == nil {
		p.snapshot = &proxySnapshot{p.Candidate, appendText(nil, string(appendCandidate(nil, &p.Candidate)))}
	}
	return p.snapshot
}

// readSnapshot decodes a snapshot. Identical encodings share one value.
func readSnapshot(d *decoder) *proxySnapshot {
	before := d.buf
	body := d.bytes()                             // advances d.buf
	withLength := before[:len(before)-len(d.buf)] // as the journal stores it

	c := decoder{buf: body}
	if s := d.snapshots[string(c.buf)]; s != nil {
		return s
	}
	name := string(c.buf)
	s := &proxySnapshot{Candidate: readCandidate(&c)}
	if c.end() != nil {
		d.fail()
		return s
	}

	s.encoded = withLength
	if d.snapshots != nil {
		d.snapshots[name] = s
	}
	return s
}

// appendCandidate encodes c.Version and the fields of c that a client sees.
func appendCandidate(b []byte, c *Candidate) []byte {
	b = appendText(appendText(b, c.Key), c.UID)
	b = appendText(appendText(appendNumber(b, c.Version), c.Scheme), c.Host)
	b = appendNumber(appendNumber(b, int64(c.Port)), int64(len(c.Attributes)))
	for _, k := range slices.Sorted(maps.Keys(c.Attributes)) {
		b = appendText(appendText(b, k), c.Attributes[k])
	}
	return b
}

func readCandidate(d *decoder) Candidate {
	c := Candidate{Key: d.text(), UID: d.text(), Version: d.number(), Scheme: d.text(), Host: d.text()}
	c.Port = int32(d.number()) // #nosec G115 -- encoded from this type
	if n := d.count(); n > 0 {
		c.Attributes = make(map[string]string, n)
		for range n {
			k := d.text()
			c.Attributes[k] = d.text()
		}
	}
	return c
}
