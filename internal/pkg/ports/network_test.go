//go:build node

package ports_test

import (
	"net"
	"os"
	"runtime"
	"testing"

	"golang.org/x/sys/unix"

	"example.com/fairlead/internal/pkg/ports"
)

func TestNodeFindUsesThreadNamespace(t *testing.T) {
	inOwnNetwork(t, func() {
		l, err := net.Listen("tcp", "0.0.0.0:0")
		if err != nil {
			t.Error(err)
			return
		}
		defer func() { _ = l.Close() }()

		if who, err := ports.FindHolder(l.Addr().String()); err != nil || who == nil || who.PID != os.Getpid() {
			t.Errorf("find in a network of its own gave %+v, %v", who, err)
		}
	})
}

// inOwnNetwork calls f in a new network namespace, on a thread that exits afterwards. It avoids the main
// thread, which cannot exit.
func inOwnNetwork(t *testing.T, f func()) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		runtime.LockOSThread()
		if unix.Gettid() == unix.Getpid() {
			defer runtime.UnlockOSThread()
			inOwnNetwork(t, f)
			return
		}
		if err := unix.Unshare(unix.CLONE_NEWNET); err != nil {
			t.Error(err)
			return
		}
		f()
	}()
	<-done
}
