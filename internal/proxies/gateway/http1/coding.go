package http1

import (
	"bufio"
	"compress/flate"
	"compress/gzip"
	"compress/zlib"
	"errors"
	"io"
)

// decoder undoes a response's transfer coding. That coding applies to one connection, and few clients know any
// except chunked.
type decoder struct {
	coding  string
	body    *bufio.Reader
	decoded io.Reader
}

func (d *decoder) Read(p []byte) (n int, err error) {
	if d.decoded == nil {
		if d.decoded, err = d.open(); err != nil {
			return 0, err
		}
	}
	n, err = d.decoded.Read(p)
	if errors.Is(err, io.EOF) { // Read the last chunk and the trailer too.
		if _, rest := d.body.WriteTo(io.Discard); rest != nil {
			return n, rest
		}
	}
	return n, err
}

// open chooses the format by the body's first bytes, because servers mislabel it.
func (d *decoder) open() (io.Reader, error) {
	start, err := d.body.Peek(2)
	switch {
	case err != nil:
		return d.body, nil // Body returns the error again.
	case start[0] == 0x1f && start[1] == 0x8b:
		return gzip.NewReader(d.body)
	case d.coding != "deflate":
		return d.body, nil
	case start[0]&0x0f == 8 && (int(start[0])<<8|int(start[1]))%31 == 0: // the header of RFC 1950
		return zlib.NewReader(d.body)
	}
	return flate.NewReader(d.body), nil
}
