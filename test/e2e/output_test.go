package e2e

import (
	"bytes"
	"strings"
	"sync"
	"testing"
	"time"

	"example.com/fairlead/internal/pkg/testutil/eventually"
)

// output collects a program's output. It is safe for concurrent use.
type output struct {
	mu    sync.Mutex
	text  bytes.Buffer
	once  sync.Once
	ready chan struct{} // closed once `fairlead dev` has printed the last line of its banner
}

func (o *output) Write(p []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	n, err := o.text.Write(p)
	if bytes.Contains(o.text.Bytes(), []byte("Ctrl-C")) {
		o.once.Do(func() { close(o.ready) })
	}
	return n, err
}

func (o *output) String() string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.text.String()
}

// await waits until the output contains words.
func (o *output) await(t *testing.T, words string) {
	t.Helper()
	eventually.Sees(t, "the output contains: "+words, time.Minute, func() (bool, string) {
		text := o.String()
		return strings.Contains(text, words), text
	})
}
