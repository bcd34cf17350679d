package server

import (
	"fmt"
	"io"
	"sync"
	"time"
)

// Progress prints start-up messages with the elapsed time.
type Progress struct {
	mu    sync.Mutex
	out   io.Writer
	start time.Time
}

// Print prints one message.
func (p *Progress) Print(message string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	// A closed terminal must not stop the stack.
	_, _ = fmt.Fprintf(p.out, "%5.1fs  %s\n", time.Since(p.start).Seconds(), message)
}

// PrintReady reports that the stack is ready, and prints its banner.
func (p *Progress) PrintReady(text string) {
	p.Print("Fairlead is ready")
	p.mu.Lock()
	defer p.mu.Unlock()
	_, _ = io.WriteString(p.out, text+"\n")
}
