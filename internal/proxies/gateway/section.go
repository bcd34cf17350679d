package gateway

import (
	"hash/crc32"
	"strings"

	"example.com/fairlead/internal/proxies/wait"
)

// sections returns the hashes of the parts of a host that a limit may single out, and that the request belongs to. They
// are its API key, and the first levels of its path.
func (f *failover) sections() (hashes wait.Sections) {
	if f.opaque {
		return hashes
	}

	// Cookies are left out, because they change from one request to the next.
	for _, field := range f.request.Fields {
		if !field.Is("Cookie") && isCredential(field) {
			hashes[0] = crc32.Update(hashes[0], crc32.IEEETable, []byte(field.Value))
		}
	}

	path, _, _ := strings.Cut(f.target.path, "?")

	for level, end := 1, 0; level < len(hashes) && end < len(path); level++ {
		length := strings.IndexByte(path[end+1:], '/')
		if length < 0 {
			length = len(path) - end - 1
		}

		end += 1 + length
		hashes[level] = crc32.ChecksumIEEE([]byte(path[:end]))
	}

	return hashes
}
