package connect

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"example.com/fairlead/internal/pkg/recent"
)

const (
	optionIntercept  = "intercept"
	opaqueCost       = "each connection stays on one address, and bans go unnoticed"
	interceptAdvice  = ". If it has the gateway's CA or ignores certificate errors, pass --intercept"
	ownServiceAdvice = "add it to NO_PROXY, or name the crawled sites with --site"

	tlsHandshake = 0x16
	recordHeader = 5
	// After its ClientHello, a client sends between minAlert and maxAlert bytes to reject a certificate, and at most
	// maxFinished to complete the handshake and close. A request makes it more.
	minAlert    = 7
	maxAlert    = 50
	maxFinished = 100
	// doubtFor is how long a client may close its tunnels unused. Some first probe a site's protocols.
	doubtFor = 2 * time.Second
)

var (
	// ownRoots matches the programs that contain a TLS library which reads the variables, and do not let it.
	ownRoots = regexp.MustCompile(browsers.String() + `|^(java$|yt-dlp|php|aria2c)`)
	browsers = regexp.MustCompile(`^(chrom|headless_shell|msedge|brave|opera$|electron|firefox|camoufox)`)
	// mappedCode matches the executable files in /proc/PID/maps.
	mappedCode = regexp.MustCompile(`(?m)^\S+ r-xp \S+ \S+ \d+\s+(/.+)$`)
)

// program is what is known about the client of a connection.
type program struct {
	// pid is 0 if connections are not captured.
	pid int
	// name is that of the process when its connection was accepted.
	name string
	// ignoresLogin is true if the client sent no password, although the proxy's URL has one.
	ignoresLogin bool
	// captured is true if the client ignored the proxy.
	captured bool
}

// clientKey identifies the clients that are taken to trust the same certificates.
type clientKey struct {
	name                   string
	ignoresLogin, captured bool
}

// trust decides whose HTTPS is intercepted. A client that does not trust the gateway's CA would get no page, so it gets
// opaque tunnels. It is safe for concurrent use.
type trust struct {
	// opaque and always are the flags --opaque and --intercept.
	opaque, always bool
	// command is the name of the command, which stands for a client that cannot be identified.
	command string
	log     *notices

	mu sync.Mutex
	// accepts has the clients that have sent a request through an intercepted tunnel, or have rejected one.
	accepts map[clientKey]bool
	// rejected is true for the exceptions of clients that accept, and false where they have sent a request. Its key is their
	// name, a space, and a host and port.
	rejected recent.Map[string, bool]
	// doubts holds when a client first closed an intercepted tunnel without an alert or a request.
	doubts map[clientKey]time.Time
	// unused is like doubts, for each host and port that has not been sent a request.
	unused map[string]time.Time
	// mentions records whether a file names a variable that leads to the bundle.
	mentions map[string]bool
}

func newTrust(o *options, args []string, log *notices) *trust {
	t := &trust{opaque: o.opaque, always: o.intercept, log: log}
	t.accepts = map[clientKey]bool{}
	t.rejected.Limit = maxRemembered
	t.doubts = map[clientKey]time.Time{}
	t.unused = map[string]time.Time{}
	t.mentions = map[string]bool{}

	if len(args) > 0 {
		t.command = filepath.Base(args[0])
	}

	return t
}

// defaultOption returns the option of the gateway's user name for a request without TLS.
func (t *trust) defaultOption() string {
	if t.opaque {
		return ""
	}

	return optionIntercept
}

// optionFor returns the option of the gateway's user name for a tunnel of p to a host and port.
func (t *trust) optionFor(p program, authority string) string {
	if t.opaque || t.always {
		return t.defaultOption()
	}

	key := p.key()

	t.mu.Lock()
	defer t.mu.Unlock()

	if rejected, _ := t.rejected.Get(key.name + " " + authority); rejected {
		return ""
	}

	accepts, known := t.accepts[key]
	if accepts || !known && t.readsBundle(p, key.name) {
		return optionIntercept
	}

	t.log.once(kindOpaque, key.name, key.name+" does not read the CA bundle, so its HTTPS is not intercepted: "+opaqueCost+interceptAdvice)

	return ""
}

// readsBundle looks for evidence before p's first handshake. A process can obey only a variable that its code names.
// It requires t.mu.
func (t *trust) readsBundle(p program, name string) bool {
	maps, err := os.ReadFile(fmt.Sprintf("/proc/%d/maps", p.pid))

	switch {
	case err != nil:
		return !p.ignoresLogin && !ownRoots.MatchString(t.command) // browsers ignore the login
	case ownRoots.MatchString(name):
		return false
	}

	return slices.ContainsFunc(mappedCode.FindAllSubmatch(maps, -1), func(match [][]byte) bool {
		path := string(match[1])
		if _, scanned := t.mentions[path]; !scanned {
			t.mentions[path] = mentionsBundle(path)
		}

		return t.mentions[path]
	})
}

func mentionsBundle(path string) bool {
	file, err := os.Open(filepath.Clean(path))
	if err != nil {
		return false
	}

	defer func() { _ = file.Close() }()

	size, _ := file.Seek(0, io.SeekEnd)

	code, err := unix.Mmap(int(file.Fd()), 0, int(size), unix.PROT_READ, unix.MAP_PRIVATE) // #nosec G115 -- a descriptor
	if err != nil {
		return false
	}

	defer func() { _ = unix.Munmap(code) }()

	return slices.ContainsFunc(append([]string{wgetVariable}, bundleVariables...), func(name string) bool { return bytes.Contains(code, []byte(name)) })
}

// handshake watches what a client sends in an intercepted tunnel, to learn whether it accepts the certificate.
type handshake struct {
	io.Writer
	trust     *trust
	key       clientKey
	authority string
	// hello is the size of the ClientHello, or 0 without TLS. sent includes it.
	hello, sent int
}

func (h *handshake) Write(p []byte) (int, error) {
	if h.sent == 0 && len(p) >= recordHeader && p[0] == tlsHandshake {
		h.hello = recordHeader + int(p[3])<<8 + int(p[4])
	}

	undecided := h.hello > 0 && h.sent-h.hello <= maxFinished
	h.sent += len(p)

	if undecided && h.sent-h.hello > maxFinished {
		h.trust.mu.Lock()
		if _, known := h.trust.accepts[h.key]; !known {
			h.trust.accepts[h.key] = true
		}

		h.trust.rejected.Set(h.pair(), h.trust.rejected.Peek(h.pair()))
		delete(h.trust.unused, h.authority)
		h.trust.mu.Unlock()
	}

	return h.Writer.Write(p)
}

// pair returns the key in trust.rejected.
func (h *handshake) pair() string { return h.key.name + " " + h.authority }

// clientClosed concludes a tunnel that the client has ended. Some clients, such as aiohttp, reject a certificate without
// an alert. But a client that has accepted one for this host before has only canceled a request.
func (h *handshake) clientClosed() {
	after := h.sent - h.hello
	alerted := after >= minAlert && after <= maxAlert

	h.trust.mu.Lock()
	defer h.trust.mu.Unlock()

	_, decided := h.trust.rejected.Get(h.pair())
	if h.trust.always || h.hello == 0 || after > maxFinished || decided && !alerted {
		return
	}

	since := cmp.Or(h.trust.unused[h.authority], time.Now())
	if len(h.trust.unused) < maxRemembered {
		h.trust.unused[h.authority] = since
	}

	// Until a client has accepted a certificate, its tunnels to all hosts count together.
	if !h.trust.accepts[h.key] {
		since = cmp.Or(h.trust.doubts[h.key], time.Now())
		h.trust.doubts[h.key] = since
	}

	if !alerted && time.Since(since) < doubtFor {
		return
	}

	// The site's own certificate may be at fault, if the gateway does not intercept that site.
	scope := "its HTTPS"
	subject := h.key.name

	if h.trust.accepts[h.key] {
		scope += " to that host"
		subject = h.pair()
		h.trust.rejected.Set(subject, true)
	} else {
		h.trust.accepts[h.key] = false
	}

	h.trust.log.once(kindOpaque, subject, h.key.name+" rejected the certificate for "+h.authority+", so "+scope+" is no longer intercepted: "+opaqueCost+
		". If that is your own service, "+ownServiceAdvice+". If the crawl lost a request, pass --opaque")
}

// unusedHosts returns each host and port whose intercepted tunnels have all closed before a request.
func (t *trust) unusedHosts() []string {
	t.mu.Lock()
	defer t.mu.Unlock()

	return slices.Sorted(maps.Keys(t.unused))
}

// understandsVariables reports whether p is known to be a client that reads the variables in full.
func (t *trust) understandsVariables(p program) bool {
	t.mu.Lock()
	defer t.mu.Unlock()

	return p.pid != 0 && t.readsBundle(p, p.name)
}

func (p program) key() clientKey {
	return clientKey{name: p.name, ignoresLogin: p.ignoresLogin, captured: p.captured}
}

// nameOf returns the name of a process: that of its script, or else of its executable.
func nameOf(pid int) string {
	name, _ := os.ReadFile(fmt.Sprintf("/proc/%d/comm", pid))
	if len(name) == 0 {
		return "the client"
	}

	return strings.Trim(strconv.Quote(strings.TrimSpace(string(name))), `"`)
}
