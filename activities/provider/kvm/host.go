package kvm

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"math"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/digitalocean/go-libvirt"
	"golang.org/x/sync/semaphore"
	"k8s.io/apimachinery/pkg/util/wait"

	"example.com/fairlead/activities/provider"
)

const (
	// maxCalls limits the concurrent RPCs on a host's pooled connection. It is below libvirtd's default
	// max_client_requests of 5.
	maxCalls = 4
	// abandonGrace is how long an RPC may continue after its caller's context is done. Then the connection is
	// closed. Closing it at once would fail the other calls on a host that is only slow.
	abandonGrace = 30 * time.Second
	// idleTimeout closes connections that are no longer used, such as those of a
	// provider whose settings or keys have changed.
	idleTimeout = 5 * time.Minute
)

// host is a hypervisor and its pooled connection. Hosts share no locks.
type host struct {
	hostSettings
	calls     *semaphore.Weighted
	uploading *semaphore.Weighted
	// defining makes the capacity check and the definition of a domain atomic.
	defining *semaphore.Weighted

	dialing    *semaphore.Weighted // guards the next three fields
	conn       *conn
	keysDigest [sha256.Size]byte
	idle       *time.Timer

	checkMu sync.Mutex
	check   *pendingCheck

	// down is true if the last dial or health check failed. domains is the last known number of proxy domains.
	// Both are used only to rank the hosts when choosing one for a new proxy (see backend.Places).
	down    atomic.Bool
	domains atomic.Int64
}

// session is one caller's use of a connection. It sends one RPC at a time.
type session struct {
	*libvirt.Libvirt
	ctx  context.Context
	host *host
}

func newHost(s hostSettings) *host {
	return &host{
		hostSettings: s, calls: semaphore.NewWeighted(maxCalls),
		uploading: semaphore.NewWeighted(1), defining: semaphore.NewWeighted(1), dialing: semaphore.NewWeighted(1),
	}
}

func (h *host) rank() int64 {
	if h.down.Load() {
		return math.MaxInt64
	}
	return h.domains.Load()
}

// call runs f on the pooled connection and returns as soon as ctx is done. f may
// then still be running, so it must not write to the caller's variables.
func call[T any](ctx context.Context, h *host, f func(*session) (T, error)) (T, error) {
	var zero T
	if err := h.calls.Acquire(ctx, 1); err != nil {
		return zero, fmt.Errorf("wait for other calls to the host: %w", err)
	}
	c, err := h.connect(ctx)
	if err != nil {
		h.calls.Release(1)
		return zero, err
	}
	finished, result := start(c, func() (T, error) { return f(&session{c.libvirt, ctx, h}) })
	context.AfterFunc(finished, func() { h.calls.Release(1) })
	select {
	case <-finished.Done():
		return result()
	case <-ctx.Done():
		hung := time.AfterFunc(abandonGrace, func() { c.close(errors.New("libvirt is not responding")) })
		context.AfterFunc(finished, func() { hung.Stop() })
		return zero, ctx.Err()
	}
}

// do is like call, for a function that returns only an error.
func (h *host) do(ctx context.Context, f func(*session) error) error {
	_, err := call(ctx, h, func(s *session) (struct{}, error) { return struct{}{}, f(s) })
	return err
}

// stream runs f on a connection of its own, because a large upload would stall
// the RPCs that share its connection.
func (h *host) stream(ctx context.Context, f func(*session) error) error {
	c, err := h.dial(ctx)
	if err != nil {
		return err
	}
	defer c.close(errClosed)
	defer context.AfterFunc(ctx, func() { c.close(ctx.Err()) })()
	finished, result := start(c, func() (struct{}, error) { return struct{}{}, f(&session{c.libvirt, ctx, h}) })
	<-finished.Done()
	_, err = result()
	return err
}

// start runs f in a goroutine. The returned context is canceled when f returns or the connection closes. After
// that, the returned function gives the result of f, or the reason why the connection closed. Nothing waits for
// the goroutine to exit, because go-libvirt can deadlock on a broken stream.
func start[T any](c *conn, f func() (T, error)) (finished context.Context, result func() (T, error)) {
	finished, finish := context.WithCancel(c.open)
	var value, zero T
	done := make(chan error, 1)
	go func() {
		defer finish()
		var err error
		value, err = f()
		done <- err
	}()
	return finished, func() (T, error) {
		select {
		case err := <-done:
			return value, err
		default:
			return zero, context.Cause(c.open)
		}
	}
}

// connect returns the pooled connection. It redials if the connection has closed
// or a key file has changed.
func (h *host) connect(ctx context.Context) (*conn, error) {
	if err := h.dialing.Acquire(ctx, 1); err != nil {
		return nil, fmt.Errorf("wait for the connection: %w", err)
	}
	defer h.dialing.Release(1)
	key, _ := os.ReadFile(h.KeyFile) // dial reports unreadable files.
	known, _ := os.ReadFile(h.KnownHostsFile)
	keys := sha256.Sum256(append(key, known...))
	if h.conn != nil && h.conn.open.Err() == nil && h.keysDigest == keys && h.idle.Reset(idleTimeout) {
		return h.conn, nil
	}
	c, err := h.dial(ctx)
	h.down.Store(err != nil)
	if err != nil {
		return nil, err
	}
	h.conn, h.keysDigest, h.idle = c, keys, time.AfterFunc(idleTimeout, func() { c.close(errClosed) })
	return c, nil
}

// steps runs the functions in order until one fails. It starts none after the caller's deadline.
func (s *session) steps(steps ...func() error) error {
	for _, step := range steps {
		if err := provider.Overdue(s.ctx); err != nil {
			return err
		}
		if err := step(); err != nil {
			return err
		}
	}
	return nil
}

// retry repeats f for about three seconds while it fails with a transient libvirt error. The aim is to outlast a
// conflict with another client that uses the same domain or storage pool. libvirt has no specific error code for
// such a conflict, so every transient error is retried.
func (s *session) retry(f func() error) error {
	backoff := wait.Backoff{Duration: 100 * time.Millisecond, Factor: 2, Steps: 5}

	for {
		err := f()
		if code(err) == libvirt.ErrOk || backoff.Steps == 0 || !errors.Is(errorClass(err), provider.ErrTransient) {
			return err
		}
		select {
		case <-s.ctx.Done():
			return err
		case <-time.After(backoff.Step()):
		}
	}
}
