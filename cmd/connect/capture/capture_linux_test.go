package capture

import (
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/sys/unix"
)

const envCrawler = "CAPTURE_TEST_CRAWLER"

// byAddress decides by the last byte of a loopback address.
type byAddress struct{ t *testing.T }

func (byAddress) Decide(call Call) Action {
	return map[byte]Action{2: Redirect, 3: Refuse}[call.To.Addr().As16()[15]]
}

func (p byAddress) Failed(call Call, err error) { p.t.Errorf("%s: %v", call.To, err) }

func TestMain(m *testing.M) {
	if os.Getenv(envCrawler) != "" {
		crawl(os.Getenv(envCrawler))

		return
	}

	os.Exit(m.Run())
}

// crawl prints the outcome of each kind of call.
func crawl(listener string) {
	for _, address := range []string{listener, "127.0.0.2:443", "127.0.0.3:443"} {
		conn, err := net.Dial("tcp", address)
		if err != nil {
			_, _ = fmt.Fprintln(os.Stdout, err)

			continue
		}

		_, _ = io.Copy(os.Stdout, conn)
	}

	// A blocking IPv6 socket, as Java's.
	socket, _ := unix.Socket(unix.AF_INET6, unix.SOCK_STREAM, 0)
	if unix.Connect(socket, &unix.SockaddrInet6{Addr: netip.MustParseAddr("127.0.0.2").As16(), Port: 80}) == nil {
		_, _ = io.Copy(os.Stdout, os.NewFile(uintptr(socket), "socket"))
	}

	socket, _ = unix.Socket(unix.AF_INET, unix.SOCK_DGRAM, 0)
	for _, last := range []byte{1, 3} {
		to := &unix.SockaddrInet4{Addr: [4]byte{127, 0, 0, last}, Port: int(netip.MustParseAddrPort(listener).Port())}
		_, _ = fmt.Fprintln(os.Stdout, unix.Sendto(socket, []byte("x"), 0, to), unix.Sendmsg(socket, []byte("x"), nil, to, 0))
	}
}

func TestCallsFollowThePolicy(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}

	defer func() { _ = l.Close() }()

	c := &Capture{Listener: netip.MustParseAddrPort(l.Addr().String()), Policy: byAddress{t}}

	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			origin, ok := c.Origin(netip.MustParseAddrPort(conn.RemoteAddr().String()))
			_, _ = fmt.Fprintln(conn, origin.To, ok)
			_ = conn.Close()
		}
	}()

	var out strings.Builder

	// The crawler is an orphan, which cat outlives.
	child := exec.CommandContext(t.Context(), "sh", "-c", `("$0" &) | cat`, os.Args[0])
	child.Env = append(os.Environ(), envCrawler+"="+l.Addr().String())
	child.Stdout = &out

	if err := c.Start(child); err != nil {
		t.Fatal(err)
	}

	defer c.Stop(func() bool { return false })

	if err := child.Wait(); err != nil {
		t.Error(err)
	}

	want := `invalid AddrPort false
127.0.0.2:443 true
dial tcp 127.0.0.3:443: connect: permission denied
127.0.0.2:80 true
<nil> <nil>
permission denied permission denied
`
	if diff := cmp.Diff(want, out.String()); diff != "" {
		t.Errorf("outcomes (-want +got):\n%s", diff)
	}
}
