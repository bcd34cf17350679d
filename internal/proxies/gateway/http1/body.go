package http1

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"strconv"
	"sync"
	"time"
)

const (
	bufferSize = 32 << 10
	// chunkHeader is the space reserved for a chunk's size line: four hexadecimal digits and CRLF.
	chunkHeader = 6
	minRead     = 512
)

var buffers = sync.Pool{New: func() any { return new([bufferSize]byte) }}

// Body reads the decoded body of one message. A truncated body yields an error other than io.EOF. The exception is
// a body that has no declared length and ends when the connection closes (UntilClose). For such a body, a normal
// close always yields io.EOF.
type Body struct {
	// Trailer holds the fields after the last chunk.
	Trailer []Field

	conn   *Conn
	length int64
	coding string
	// left is what remains of the body, or of the current chunk.
	left    int64
	inChunk bool
	// strict is true for a request, whose chunks must follow RFC 9112 exactly.
	strict bool
	// peeked holds the bytes that Peek has read and Read has not.
	peeked []byte
	err    error
}

// Body returns the body that follows h on c.
func (c *Conn) Body(h *Head) Body {
	b := Body{conn: c, length: h.Length, coding: h.Coding, left: max(h.Length, 0), strict: h.Method != ""}
	switch h.Length {
	case 0:
		b.err = io.EOF
	case UntilClose:
		b.left = math.MaxInt64
	}
	return b
}

// Complete reports whether the whole body has been read from the connection.
func (b *Body) Complete() bool { return errors.Is(b.err, io.EOF) }

// Broken reports whether reading the body has failed.
func (b *Body) Broken() bool { return b.err != nil && !errors.Is(b.err, io.EOF) }

// TimedOut reports whether reading the body has failed because no data arrived.
func (b *Body) TimedOut() bool { return errors.Is(b.err, os.ErrDeadlineExceeded) }

// CheckBuffered returns the error in the chunks that arrived together with the head, if there is one. It consumes
// nothing.
func (b *Body) CheckBuffered() error {
	if b.length == Chunked && b.conn.Buffered() {
		b.Peek(bufferSize, 0)
	}
	if b.Complete() {
		return nil
	}
	return b.err
}

// Watch makes Send consult w whenever it has waited the given time for data. If w gives up, Send fails as after the idle
// timeout.
func (b *Body) Watch(w Watcher, after time.Duration) {
	// The connection of a complete body may already carry another message.
	if b.err == nil {
		b.conn.watcher = w
		b.conn.watchAfter = after
	}
}

// Peek returns up to limit bytes of the body without consuming them. It stops waiting for more data after the
// given duration.
func (b *Body) Peek(limit int, within time.Duration) []byte {
	for deadline := time.Now().Add(within); b.err == nil && len(b.peeked) < limit; {
		if _, err := b.conn.Await(time.Until(deadline)); errors.Is(err, os.ErrDeadlineExceeded) {
			break
		} else if err != nil && !errors.Is(err, io.EOF) { // store the error, because the kernel reports a reset only once
			b.err = err
			break
		}
		if len(b.peeked) == cap(b.peeked) {
			b.peeked = append(make([]byte, 0, min(limit, max(4<<10, 4*len(b.peeked)))), b.peeked...)
		}
		b.peeked = b.peeked[:len(b.peeked)+b.read(b.peeked[len(b.peeked):cap(b.peeked)])]
	}
	return b.peeked
}

func (b *Body) Read(p []byte) (n int, err error) {
	if len(b.peeked) == 0 {
		n = b.read(p)
	} else if n = copy(p, b.peeked); n < len(b.peeked) {
		b.peeked = b.peeked[n:]
		return n, nil
	}
	b.peeked = nil
	return n, b.err
}

// read fills p with the data that is available, blocking only until there is some. It stores any error in
// b.err.
func (b *Body) read(p []byte) (n int) {
	for b.err == nil && n < len(p) && (n == 0 || b.ready()) {
		if b.left == 0 {
			b.err = b.nextChunk()
			continue
		}
		m, err := b.conn.Read(p[n : int64(n)+min(int64(len(p)-n), b.left)])
		n, b.left = n+m, b.left-int64(m)
		switch {
		case b.left == 0 && b.length != Chunked:
			b.err = io.EOF
		case b.left == 0 && b.conn.Buffered():
			b.err = b.endChunk()
		case b.length == UntilClose:
			b.err = err
		default:
			b.err = unexpected(err)
		}
	}
	return n
}

// endChunk consumes the CRLF after a chunk's data. If the CRLF stayed in the buffer, Conn.Await would mistake it
// for more data.
func (b *Body) endChunk() error {
	b.inChunk = false
	end, err := b.chunkLine()
	if err == nil && len(end) > 0 {
		return fmt.Errorf("%w: a chunk exceeds its size", ErrMalformed)
	}
	return err
}

// chunkLine reads a line of the chunk framing, and returns it without its end.
func (b *Body) chunkLine() ([]byte, error) {
	line, err := b.conn.reader.ReadSlice('\n')
	switch {
	case errors.Is(err, bufio.ErrBufferFull):
		return nil, fmt.Errorf("%w: a line between chunks is too long", ErrMalformed)
	case err != nil:
		return nil, unexpected(err)
	case !b.strict:
		return bytes.TrimSpace(line), nil
	}
	line, ok := bytes.CutSuffix(line, []byte("\r\n"))
	if !ok || bytes.IndexByte(line, '\r') >= 0 {
		return nil, fmt.Errorf("%w: a line between chunks must end with CRLF", ErrMalformed)
	}
	return line, nil
}

// ready reports whether reading can continue without waiting.
func (b *Body) ready() bool {
	if b.left > 0 {
		return b.conn.Buffered()
	}
	buffered, _ := b.conn.reader.Peek(b.conn.reader.Buffered())
	return bytes.IndexByte(buffered, '\n') >= 0
}

// nextChunk reads up to the data of the next chunk. It returns io.EOF after the last one.
func (b *Body) nextChunk() error {
	if b.inChunk {
		if err := b.endChunk(); err != nil {
			return err
		}
	}
	line, err := b.chunkLine()
	if err != nil {
		return err
	}
	digits, _, _ := bytes.Cut(line, []byte(";"))
	size, err := strconv.ParseUint(string(bytes.TrimRight(digits, " \t")), 16, 63)
	if err != nil {
		return fmt.Errorf("%w: invalid chunk size", ErrMalformed)
	}
	if b.left, b.inChunk = int64(size), true; size > 0 { // #nosec G115 -- size was parsed as 63 bits, so it fits
		return nil
	}
	text, err := b.conn.readLines(MaxHead, false)
	if err != nil {
		return err
	}
	var trailer Head
	if err := trailer.parseFields(text, b.strict); err != nil {
		return err
	}
	b.Trailer = trailer.Fields
	return io.EOF
}

// Send writes head (the start line and header fields) to dst and streams b after it, in chunks if chunked is true.
// It undoes a transfer coding such as gzip, and calls progress with the size of each piece of the body. After an error,
// the message on dst is incomplete.
func (b *Body) Send(dst io.Writer, head []byte, chunked bool, progress func(int)) error {
	buffer, _ := buffers.Get().(*[bufferSize]byte)
	defer buffers.Put(buffer)

	if b.err == nil {
		defer func() { b.conn.watcher = nil }()
	}

	out := buffer[:0]
	var source io.Reader = b
	if b.coding != "" {
		source = &decoder{coding: b.coding, body: bufio.NewReader(b)}
	}
	// Send the head in the same write as the body only if body data is ready, so that the head is not delayed.
	if len(head) < bufferSize-minRead && (b.err != nil || len(b.peeked) > 0 || b.conn.Buffered()) {
		out = append(out, head...)
	} else if _, err := dst.Write(head); err != nil {
		return err
	}
	for {
		var readErr error
		out, readErr = b.appendPiece(out, source, chunked, progress)
		if _, err := dst.Write(out); err != nil || errors.Is(readErr, io.EOF) {
			return err
		}
		if out = buffer[:0]; readErr != nil {
			return readErr
		}
	}
}

// appendPiece reads the next piece of the body into the free capacity of out, with chunk framing if chunked is
// true.
func (b *Body) appendPiece(out []byte, source io.Reader, chunked bool, progress func(int)) ([]byte, error) {
	if !chunked {
		n, err := source.Read(out[len(out):cap(out)])
		progress(n)
		return out[:len(out)+n], err
	}
	data := out[len(out)+chunkHeader : cap(out)-len("\r\n0\r\n\r\n")]
	n, err := source.Read(data)
	if progress(n); n > 0 {
		out = append(strconv.AppendInt(out, int64(n), 16), "\r\n"...)
		out = append(append(out, data[:n]...), "\r\n"...)
	}
	if errors.Is(err, io.EOF) {
		out = append(out, "0\r\n"...)
		for _, f := range b.Trailer {
			out = AppendField(out, f.Name, f.Value)
		}
		out = append(out, "\r\n"...)
	}
	return out, err
}
