package traffic

import (
	"bytes"
	"encoding/json"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"
)

// This file writes who used which proxy for which host, as one JSON object per line. It has no field for paths, headers
// or credentials.

const (
	// queueSize is how many entries may wait for a slow disk before further ones are dropped.
	queueSize = 8192
	// maxWrite is the buffer size at which lines are flushed. Every write ends at a line break, so several
	// processes can append to one file.
	maxWrite = 64 << 10
)

// AccessLogEntry is one line.
type AccessLogEntry struct {
	// Event is "request" or "tunnel" for gateway traffic. For a lease, it is "acquire", "renew", "release" or
	// "report".
	Event string `json:"event"`
	// Start and End are when the use of the proxy began and ended. For "acquire" and "renew", End is when the
	// lease will expire.
	Start AccessLogTime `json:"start"`
	End   AccessLogTime `json:"end"`
	// Client is the token's name, or oidc:NAME#ID for a person. Remote is the address that the client connected from.
	// Remote is empty if another API replica forwarded the request.
	Client  string `json:"client"`
	Remote  string `json:"remote,omitempty"`
	Session string `json:"session,omitempty"`
	Lease   string `json:"lease,omitempty"`
	// Proxy is namespace/name, and Address its host:port.
	Proxy   string `json:"proxy"`
	Address string `json:"address"`
	// ExitIP is the address that the proxy's traffic came from in the latest health probe. It is empty for a
	// rotating proxy, whose exit address keeps changing.
	ExitIP        string `json:"exitIP,omitempty"`
	Host          string `json:"host,omitempty"`
	Status        int    `json:"status,omitempty"`
	Result        string `json:"result,omitempty"`
	BytesSent     int64  `json:"bytesSent,omitempty"`
	BytesReceived int64  `json:"bytesReceived,omitempty"`
}

// AccessLogTime is written in UTC with a fixed width, so that times compare as text.
type AccessLogTime time.Time

// MarshalText implements encoding.TextMarshaler.
func (t AccessLogTime) MarshalText() ([]byte, error) {
	return time.Time(t).UTC().AppendFormat(nil, "2006-01-02T15:04:05.000Z"), nil
}

// AccessLog writes entries in the background. It is safe for concurrent use.
type AccessLog struct {
	path          string
	file          *os.File
	log           *slog.Logger
	entries       chan AccessLogEntry
	stop, stopped chan struct{}
	dropped       atomic.Int64
	warning       rate.Sometimes
}

// OpenAccessLog appends to the file at path, or to standard output if path is "-". A file that is renamed
// or deleted is created again. An empty path returns a nil AccessLog, which only supports Close.
func OpenAccessLog(path string, log *slog.Logger) (*AccessLog, error) {
	if path == "" {
		return nil, nil
	}

	l := &AccessLog{
		path: path, log: log, entries: make(chan AccessLogEntry, queueSize),
		stop: make(chan struct{}), stopped: make(chan struct{}), warning: rate.Sometimes{Interval: time.Minute},
	}
	if err := l.reopen(); err != nil {
		return nil, fmt.Errorf("open the access log: %w", err)
	}
	go l.run()
	return l, nil
}

// Write queues an entry and never blocks. If the file cannot keep up, the entry is dropped and a warning is
// logged.
func (l *AccessLog) Write(e AccessLogEntry) {
	select {
	case l.entries <- e:
	default:
		l.dropped.Add(1)
	}
}

// Close writes the queued entries. Call it once.
func (l *AccessLog) Close() {
	if l != nil {
		close(l.stop)
		<-l.stopped
	}
}

func (l *AccessLog) run() {
	defer close(l.stopped)
	var lines bytes.Buffer
	encoder := json.NewEncoder(&lines)
	for {
		select {
		case e := <-l.entries:
			_ = encoder.Encode(&e) // an AccessLogEntry always encodes
			if len(l.entries) == 0 || lines.Len() >= maxWrite {
				l.flush(&lines)
			}
		case <-l.stop:
			for range len(l.entries) {
				_ = encoder.Encode(<-l.entries)
			}
			if l.flush(&lines); l.file != os.Stdout {
				_ = l.file.Close() // flush has reported any failed write
			}
			return
		}
	}
}

func (l *AccessLog) flush(lines *bytes.Buffer) {
	defer lines.Reset()
	err := l.reopen()
	if err == nil {
		_, err = l.file.Write(lines.Bytes())
	}
	if err != nil {
		l.dropped.Add(int64(bytes.Count(lines.Bytes(), []byte{'\n'})))
	}
	if l.dropped.Load() > 0 {
		l.warning.Do(func() {
			l.log.Warn("dropped access log entries: the file is too slow or cannot be written", "entries", l.dropped.Swap(0), "error", err)
		})
	}
}

// reopen opens the file at l.path, unless that is the file that is already open.
func (l *AccessLog) reopen() error {
	if l.path == "-" {
		l.file = os.Stdout
		return nil
	}
	open, _ := l.file.Stat() // on the first call l.file is nil, so `open` is nil and matches no file
	if named, err := os.Stat(l.path); err == nil && os.SameFile(open, named) {
		return nil
	}
	file, err := os.OpenFile(filepath.Clean(l.path), os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o600)
	if err == nil {
		_ = l.file.Close()
		l.file = file
	}
	return err
}
