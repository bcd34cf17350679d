package gateway

import "example.com/fairlead/internal/proxies/gateway/http1"

// A client's connection reuses its buffers only up to these sizes, which hold the heads of ordinary sites.
const (
	maxReusedBytes  = 16 << 10
	maxReusedFields = 128
)

// forgetHeads releases the last request and response before the connection becomes idle. A site decides their size,
// through its headers, cookies and links, and a parsed head can take megabytes.
func (p *peer) forgetHeads() {
	p.request = http1.Head{Fields: emptied(p.request.Fields)}
	p.response = emptied(p.response)

	if cap(p.scratch) > maxReusedBytes {
		p.scratch = nil
	}
}

// emptied returns fields for reuse, or nil if there are too many.
func emptied(fields []http1.Field) []http1.Field {
	if cap(fields) > maxReusedFields {
		return nil
	}

	// Each field is a substring of its head, so even one beyond the length would retain a whole head.
	clear(fields[:cap(fields)])

	return fields[:0]
}
