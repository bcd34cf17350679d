package http1

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"sync"
	"time"
)

var readers = sync.Pool{New: func() any { return bufio.NewReaderSize(nil, 4<<10) }}

// Conn is a buffered connection on which every read and write has a timeout. One goroutine may
// read while another writes.
type Conn struct {
	net.Conn

	reader *bufio.Reader
	idle   time.Duration
	// until is a fixed deadline for reads. If it is zero, reads use the idle timeout instead.
	until time.Time
	// slack is by how much a read may outlast until.
	slack time.Duration
	// watcher, if set, is consulted once a read that may last until the idle timeout has waited for watchAfter.
	watcher    Watcher
	watchAfter time.Duration
	// readBy and writeBy are the deadlines that are set on the connection.
	readBy, writeBy time.Time
}

// Watcher can end a read before the idle timeout.
type Watcher interface {
	// KeepWaiting returns for how long a read that has had no data for the given time continues before the next call. It
	// returns 0 to end the read.
	KeepWaiting(silence time.Duration) time.Duration
}

// NewConn wraps c. The parameter idle is the timeout of each read and write.
func NewConn(c net.Conn, idle time.Duration) *Conn {
	conn := &Conn{Conn: c, idle: idle}
	conn.reader, _ = readers.Get().(*bufio.Reader)
	conn.reader.Reset(source{conn})
	return conn
}

// source reads from a Conn's underlying connection, setting the deadline before each read.
type source struct{ *Conn }

func (s source) Read(p []byte) (int, error) {
	if !s.until.IsZero() {
		return s.readBefore(p, s.until, s.slack)
	}

	if s.watcher == nil {
		return s.readBefore(p, time.Now().Add(s.idle), slackOf(s.idle))
	}

	started := time.Now()

	for wait := s.watchAfter; wait > 0 && time.Since(started) < s.idle; wait = s.watcher.KeepWaiting(time.Since(started)) {
		n, err := s.readBefore(p, time.Now().Add(wait), slackOf(wait))
		if n > 0 || !errors.Is(err, os.ErrDeadlineExceeded) {
			return n, err
		}
	}

	return 0, os.ErrDeadlineExceeded
}

func (s source) readBefore(p []byte, deadline time.Time, slack time.Duration) (int, error) {
	if moved(&s.readBy, deadline, slack) {
		_ = s.SetReadDeadline(s.readBy) // if this fails, the connection is closed and the read fails too
	}
	return s.Conn.Conn.Read(p)
}

func (c *Conn) Read(p []byte) (int, error) { return c.reader.Read(p) }

func (c *Conn) Write(p []byte) (int, error) {
	if moved(&c.writeBy, time.Now().Add(c.idle), slackOf(c.idle)) {
		_ = c.SetWriteDeadline(c.writeBy) // if this fails, the connection is closed and the write fails too
	}
	return c.Conn.Write(p)
}

// slackOf returns by how much a timeout may be exceeded, so that a busy connection rarely has to reset its timers.
func slackOf(timeout time.Duration) time.Duration { return min(timeout/16, time.Second) }

// moved changes a deadline unless it is at most slack after the wanted one, and reports whether it did.
func moved(deadline *time.Time, wanted time.Time, slack time.Duration) bool {
	if late := deadline.Sub(wanted); late >= 0 && late <= slack {
		return false
	}
	*deadline = wanted.Add(slack)
	return true
}

// ReadUntil sets a fixed deadline for all further reads. The zero time restores the idle timeout.
func (c *Conn) ReadUntil(deadline time.Time) { c.until, c.slack = deadline, 0 }

// Await waits up to timeout for the next byte, and returns it without consuming it. The connection remains
// usable after a timeout. Await may clear a deadline that ReadUntil has set.
func (c *Conn) Await(timeout time.Duration) (byte, error) {
	if c.reader.Buffered() == 0 {
		c.until, c.slack = time.Now().Add(timeout), slackOf(timeout)
		defer c.ReadUntil(time.Time{})
	}
	next, err := c.reader.Peek(1)
	if err != nil {
		return 0, err
	}
	return next[0], nil
}

// Peek waits until n bytes have arrived, the buffer is full or the deadline passes, and returns all buffered bytes
// without consuming them. They are valid until the next read.
func (c *Conn) Peek(n int, deadline time.Time) []byte {
	c.until = deadline
	defer c.ReadUntil(time.Time{})
	_, _ = c.reader.Peek(n) // the caller sees a short result, and the next read fails again
	buffered, _ := c.reader.Peek(c.reader.Buffered())
	return buffered
}

// Buffered reports whether a read would return data at once.
func (c *Conn) Buffered() bool { return c.reader.Buffered() > 0 }

// Detach frees the buffer and returns the bytes that were read ahead. Afterwards only the
// underlying connection may be read.
func (c *Conn) Detach() (early []byte) {
	if c.reader == nil {
		return nil
	}
	early, _ = c.reader.Peek(c.reader.Buffered())
	early = bytes.Clone(early)
	c.reader.Reset(nil)
	readers.Put(c.reader)
	c.reader = nil
	return early
}

// Unwrap is like Detach, but returns a connection that starts with the bytes read ahead.
func (c *Conn) Unwrap() net.Conn {
	if early := c.Detach(); len(early) > 0 {
		return &prefixed{c.Conn, early}
	}
	return c.Conn
}

type prefixed struct {
	net.Conn
	prefix []byte
}

func (c *prefixed) Read(p []byte) (int, error) {
	if len(c.prefix) == 0 {
		return c.Conn.Read(p)
	}
	n := copy(p, c.prefix)
	c.prefix = c.prefix[n:]
	return n, nil
}

// ReadRequest reads the head of a request into h, reusing its Fields.
func (c *Conn) ReadRequest(h *Head) error {
	text, err := c.readLines(MaxHead, true)
	if err != nil {
		return err
	}
	return h.parseRequest(text)
}

// ReadResponse reads the head of a response into h, reusing h.Fields. The parameter method is the request's
// method.
func (c *Conn) ReadResponse(h *Head, method string) error {
	text, err := c.readLines(maxResponseHead, true)
	if err != nil {
		return err
	}
	return h.parseResponse(text, method)
}

// readLines reads up to an empty line, and at most limit bytes. If skipEmpty is true, it ignores leading empty lines.
func (c *Conn) readLines(limit int, skipEmpty bool) (string, error) {
	if head := c.bufferedHead(); head != nil && len(head) <= limit {
		_, _ = c.reader.Discard(len(head)) // these bytes are buffered

		return string(head), nil
	}

	var stackBuffer [2048]byte
	text, start := stackBuffer[:0], 0
	for total := 0; ; {
		part, err := c.reader.ReadSlice('\n')
		if total += len(part); total > limit {
			return "", fmt.Errorf("%w: the limit is %d KiB", ErrTooLarge, limit>>10)
		}
		text = append(text, part...)
		switch line := text[start:]; {
		case errors.Is(err, bufio.ErrBufferFull):
		case err != nil:
			return "", unexpected(err)
		case string(line) != "\r\n" && string(line) != "\n":
			start = len(text)
		case start == 0 && skipEmpty:
			text = text[:0]
		default:
			return string(text), nil
		}
	}
}

// bufferedHead returns the buffered lines up to and including the first empty one. It returns nil unless they are an
// ordinary head, which has arrived whole, and has no empty line at its start and none without a carriage return.
func (c *Conn) bufferedHead() []byte {
	const end = "\n\r\n"

	buffered, _ := c.reader.Peek(c.reader.Buffered()) // this reads nothing

	i := bytes.Index(buffered, []byte(end))
	if i < 0 || buffered[0] <= ' ' || bytes.Contains(buffered[:i+1], []byte("\n\n")) {
		return nil
	}

	return buffered[:i+len(end)]
}

func unexpected(err error) error {
	if errors.Is(err, io.EOF) {
		return io.ErrUnexpectedEOF
	}
	return err
}
