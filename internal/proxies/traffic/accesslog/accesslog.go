// Package accesslog writes who used which proxy for which host, as one JSON object per line. It
// has no field for paths, headers or credentials.
package accesslog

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

const (
	// queueSize is how many entries may wait for a slow disk before further ones are dropped.
	queueSize = 8192
	// maxWrite is the buffer size at which lines are flushed. Every write ends at a line break, so several
	// processes can append to one file.
	maxWrite = 64 << 10
)

// Entry is one line.
type Entry struct {
	// Event is "request" or "tunnel" for gateway traffic. For a lease, it is "acquire", "renew", "release" or
	// "report".
	Event string `json:"event"`
	// Start and End are when the use of the proxy began and ended. For "acquire" and "renew", End is when the
	// lease will expire.
	Start Time `json:"start"`
	End   Time `json:"end"`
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

// Time is written in UTC with a fixed width, so that times compare as text.
type Time time.Time

// MarshalText implements encoding.TextMarshaler.
func (t Time) MarshalText() ([]byte, error) {
	return time.Time(t).UTC().AppendFormat(nil, "2006-01-02T15:04:05.000Z"), nil
}

// Log writes entries in the background. It is safe for concurrent use.
type Log struct {
	path          string
	file          *os.File
	log           *slog.Logger
	entries       chan Entry
	stop, stopped chan struct{}
	dropped       atomic.Int64
	warning       rate.Sometimes
}

// Open appends to the file at path, or to standard output if path is "-". A file that is renamed
// or deleted is created again. An empty path returns a nil Log, which only supports Close.
func Open(path string, log *slog.Logger) (*Log, error) {
	if path == "" {
		return nil, nil
	}
	l := &Log{
		path: path, log: log, entries: make(chan Entry, queueSize),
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
func (l *Log) Write(e Entry) {
	select {
	case l.entries <- e:
	default:
		l.dropped.Add(1)
	}
}

// Close writes the queued entries. Call it once.
func (l *Log) Close() {
	if l != nil {
		close(l.stop)
		<-l.stopped
	}
}

func (l *Log) run() {
	defer close(l.stopped)
	var lines bytes.Buffer
	encoder := json.NewEncoder(&lines)
	for {
		select {
		case e := <-l.entries:
			_ = encoder.Encode(&e) // an Entry always encodes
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

func (l *Log) flush(lines *bytes.Buffer) {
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
func (l *Log) reopen() error {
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
