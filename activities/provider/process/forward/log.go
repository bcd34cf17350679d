package forward

import (
	"io"
	"sync"
)

const logFull = "the log is full; further messages are dropped until the proxy restarts\n"

// boundedWriter drops output beyond a limit, because a proxy can run for months and its log is never rotated.
type boundedWriter struct {
	mu        sync.Mutex
	to        io.Writer
	remaining int
}

func (w *boundedWriter) Write(p []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.remaining <= 0 {
		return len(p), nil
	}
	if w.remaining -= len(p); w.remaining > 0 {
		return w.to.Write(p)
	}
	if _, err := io.WriteString(w.to, logFull); err != nil {
		return 0, err
	}
	return len(p), nil
}
