package lease

import (
	"maps"
	"slices"
)

// proxySnapshot is an immutable copy of a Candidate, shared by the leases granted while it was current.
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
func readSnapshot(f *decoder) *proxySnapshot {
	all := f.buf
	c := decoder{buf: f.bytes()}
	if l := f.snapshots[string(c.buf)]; l != nil {
		return l
	}
	name := string(c.buf)
	l := &proxySnapshot{Candidate: readCandidate(&c)}
	if c.end() != nil {
		f.fail()
		return l
	}
	l.encoded = all[:len(all)-len(f.buf)]
	if f.snapshots != nil {
		f.snapshots[name] = l
	}
	return l
}

// appendCandidate encodes the fields of c that a client sees, and their version.
func appendCandidate(b []byte, c *Candidate) []byte {
	b = appendText(appendText(b, c.Key), c.UID)
	b = appendText(appendText(appendNumber(b, c.Version), c.Scheme), c.Host)
	b = appendNumber(appendNumber(b, int64(c.Port)), int64(len(c.Attributes)))
	for _, k := range slices.Sorted(maps.Keys(c.Attributes)) {
		b = appendText(appendText(b, k), c.Attributes[k])
	}
	return b
}

func readCandidate(f *decoder) Candidate {
	c := Candidate{Key: f.text(), UID: f.text(), Version: f.number(), Scheme: f.text(), Host: f.text()}
	c.Port = int32(f.number()) // #nosec G115 -- encoded from this type
	if n := f.count(); n > 0 {
		c.Attributes = make(map[string]string, n)
		for range n {
			k := f.text()
			c.Attributes[k] = f.text()
		}
	}
	return c
}
