package kvm

import (
	"context"
	"encoding/binary"
	"log/slog"
	"runtime"
	"strings"
	"sync"
	"time"
)

// Offsets in the header of a libvirt packet, and the packet types of an RPC.
const (
	offsetType, offsetSerial, offsetStatus = 16, 20, 24
	typeCall, typeReply                    = 0, 1
)

// callLog logs the RPCs of one connection at debug level, without their arguments. It reads the
// packet headers, because go-libvirt has no hook. A nil callLog logs nothing.
type callLog struct {
	log *slog.Logger

	mu sync.Mutex
	// unsent is the remainder of the packet that is being written, in bytes.
	unsent  int
	pending map[uint32]pendingCall
}

type pendingCall struct {
	procedure string
	start     time.Time
}

func newCallLog(host string) *callLog {
	if !slog.Default().Enabled(context.Background(), slog.LevelDebug) {
		return nil
	}
	return &callLog{log: slog.With("host", host), pending: map[uint32]pendingCall{}}
}

// sent must be called with every write to the connection, and records the start of each RPC. go-libvirt flushes
// after each packet, so a header is never split across writes.
func (l *callLog) sent(p []byte) {
	if l == nil {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.unsent <= 0 && len(p) >= minPacket {
		l.unsent = int(binary.BigEndian.Uint32(p))
		if binary.BigEndian.Uint32(p[offsetType:]) == typeCall {
			l.pending[binary.BigEndian.Uint32(p[offsetSerial:])] = pendingCall{procedure(), time.Now()}
		}
	}
	l.unsent -= len(p)
}

// received must be called with the header of every incoming packet, and logs the RPC that a reply completes.
func (l *callLog) received(header []byte) {
	if l == nil || binary.BigEndian.Uint32(header[offsetType:]) != typeReply {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	serial := binary.BigEndian.Uint32(header[offsetSerial:])
	call := l.pending[serial]
	delete(l.pending, serial)
	l.log.Debug("libvirt call", "procedure", call.procedure, "duration", time.Since(call.start), "failed", binary.BigEndian.Uint32(header[offsetStatus:]) != 0)
}

// procedure returns the exported go-libvirt method that is sending a packet. The library does
// not export the names of its procedure numbers.
func procedure() string {
	var callers [32]uintptr
	frames := runtime.CallersFrames(callers[:runtime.Callers(0, callers[:])])
	for {
		frame, more := frames.Next()
		if _, method, ok := strings.Cut(frame.Function, ".(*Libvirt)."); ok && method[0] <= 'Z' {
			return method
		}
		if !more {
			return "unknown"
		}
	}
}
