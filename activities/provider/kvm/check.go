package kvm

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"sync/atomic"

	"github.com/digitalocean/go-libvirt"

	"example.com/fairlead/activities/provider"
)

// pendingCheck is a health check in progress. A host has at most one. Once a caller has timed out waiting for
// the check, abandoned is set and later callers fail without waiting.
type pendingCheck struct {
	abandoned atomic.Bool
	done      chan struct{}
	details   map[string]string
	err       error
}

// Check reports on all hosts concurrently.
func (b *backend) Check(ctx context.Context) []provider.TargetStatus {
	statuses := make([]provider.TargetStatus, len(b.hosts))
	var wg sync.WaitGroup
	for i, h := range b.hosts {
		wg.Go(func() {
			details, err := h.awaitCheck(ctx)
			h.down.Store(err != nil)
			statuses[i] = provider.TargetStatus{Name: h.Name, Place: h.Address, Ready: true, Reason: "Ready", Details: details}
			if err != nil {
				statuses[i] = provider.TargetStatus{Name: h.Name, Place: h.Address, Reason: reason(err), Message: err.Error()}
			}
		})
	}
	wg.Wait()
	return statuses
}

func (h *host) awaitCheck(ctx context.Context) (map[string]string, error) {
	check := h.startCheck(ctx)
	if !check.abandoned.Load() {
		select {
		case <-check.done:
			return check.details, check.err
		case <-ctx.Done():
			check.abandoned.Store(true)
		}
	}
	return nil, &hostError{"Timeout", errors.New("the host did not respond in time")}
}

// startCheck starts a check or joins the one in flight. The check runs without the caller's deadline, so that a
// slow check cannot break other calls to the host. With a deadline, `call` would treat a check that runs well past
// it as hung, and close the host's shared connection.
func (h *host) startCheck(ctx context.Context) *pendingCheck {
	h.checkMu.Lock()
	defer h.checkMu.Unlock()
	if h.check != nil {
		return h.check
	}
	check := &pendingCheck{done: make(chan struct{})}
	h.check = check
	go func() {
		check.details, check.err = call(context.WithoutCancel(ctx), h, (*session).inspect)
		h.checkMu.Lock()
		defer h.checkMu.Unlock()
		h.check = nil
		close(check.done)
	}()
	return check
}

func (s *session) inspect() (map[string]string, error) {
	version, err := s.ConnectGetLibVersion()
	if err != nil {
		return nil, err
	}
	hostname, err := s.ConnectGetHostname()
	if err != nil {
		return nil, err
	}
	pool, err := s.StoragePoolLookupByName(s.host.Pool)
	if err != nil {
		return nil, err
	}
	state, capacity, _, available, err := s.StoragePoolGetInfo(pool)
	if err != nil {
		return nil, err
	}
	if libvirt.StoragePoolState(state) != libvirt.StoragePoolRunning {
		return nil, &hostError{"PoolInactive", fmt.Errorf("storage pool %s is not running", pool.Name)}
	}
	return map[string]string{
		"libvirtVersion":     fmt.Sprintf("%d.%d.%d", version/1e6, version/1e3%1e3, version%1e3),
		"hostname":           hostname,
		"pool":               pool.Name,
		"poolCapacityBytes":  strconv.FormatUint(capacity, 10),
		"poolAvailableBytes": strconv.FormatUint(available, 10),
	}, nil
}

func reason(err error) string {
	named, ok := errors.AsType[*hostError](err)
	switch {
	case ok:
		return named.reason
	case code(err) == libvirt.ErrNoStoragePool:
		return "PoolNotFound"
	case errors.Is(err, context.DeadlineExceeded):
		return "Timeout"
	}
	return "Unreachable"
}
