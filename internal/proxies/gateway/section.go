package gateway

import (
	"crypto/sha256"
	"encoding/binary"
	"hash/crc32"
	"strings"

	"example.com/fairlead/internal/proxies/gateway/http1"
	"example.com/fairlead/internal/proxies/pacing"
)

// sectionsOf returns the parts of a host that a limit may single out, and that a request belongs to.
func sectionsOf(request *http1.Head, target string) (hashes pacing.Sections) {
	for _, field := range request.Fields {
		switch {
		case !isCredential(field):
		case field.Is("Cookie"):
			hashes[pacing.SectionCookie] ^= crc32.ChecksumIEEE([]byte(field.Value))
		default:
			// A finding shows the start of this hash, which the key's owner can compute.
			sum := sha256.Sum256([]byte(field.Value))
			hashes[pacing.SectionKey] += binary.BigEndian.Uint32(sum[:])
		}
	}

	path := []byte(endpointOf(target))
	end := 0

	// A short path repeats at the deeper levels.
	for level := pacing.SectionPath; level < pacing.SectionCookie; level++ {
		end = min(end+1, len(path))
		for end < len(path) && path[end] != '/' {
			end++
		}

		hashes[level] = crc32.ChecksumIEEE(path[:end])
	}

	return hashes
}

// endpointOf returns a request's path without a last segment that names a single page, such as 17 or summer-sale.
func endpointOf(target string) string {
	path, _, hasQuery := strings.Cut(target, "?")
	last := strings.LastIndexByte(path, '/') + 1

	if strings.ContainsAny(path[last:], "0123456789") || !hasQuery && strings.ContainsAny(path[last:], "-.%") {
		return path[:last]
	}

	return path
}
