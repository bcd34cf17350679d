package connect

import (
	"cmp"
	"sync"
	"time"
)

const (
	// A command that exits within launchWindow of its first connection, or before it, may only have launched the crawler.
	launchWindow = time.Second
	// That crawler must connect within launchTimeout, and may then pause for crawlPause.
	launchTimeout = 5 * time.Second
	crawlPause    = time.Minute
)

// use records when clients were connected to the relay. It is safe for concurrent use.
type use struct {
	mu          sync.Mutex
	open        int
	first, last time.Time
}

// add counts a connection that opens, or with -1 one that closes.
func (u *use) add(n int) {
	u.mu.Lock()
	defer u.mu.Unlock()

	u.open += n
	u.last = time.Now()
	u.first = cmp.Or(u.first, u.last)
}

// crawlsInBackground reports whether a command that exited at the given time has left its crawl running, as wget -b
// does. A daemon or a browser that a finished crawl forgot must not keep connect from exiting.
func (u *use) crawlsInBackground(exited time.Time) bool {
	u.mu.Lock()
	defer u.mu.Unlock()

	launcher := u.first.IsZero() || exited.Sub(u.first) < launchWindow
	pausing := u.last.Sub(exited) > launchWindow && time.Since(u.last) < crawlPause

	return launcher && (u.open > 0 || pausing || time.Since(exited) < launchTimeout)
}
