package server

import (
	"net/netip"
	"sync"
	"time"

	"golang.org/x/time/rate"
	"k8s.io/utils/clock"
	"k8s.io/utils/lru"
)

const (
	// failuresPerMinute is the rate and the burst of failed authentications allowed per address.
	failuresPerMinute = 20
	// maxAddresses limits the number of tracked addresses.
	maxAddresses = 10000
	// networkBits is the prefix length of the smallest IPv6 network assigned to one subscriber.
	networkBits = 64
)

// authFailures rate-limits failed authentications per remote address.
type authFailures struct {
	clock clock.PassiveClock

	mu sync.Mutex
	// limiters maps each netip.Addr that has failed recently to its *rate.Limiter.
	limiters *lru.Cache
}

func newAuthFailures(c clock.PassiveClock) *authFailures {
	return &authFailures{clock: c, limiters: lru.New(maxAddresses)}
}

// record counts a failure. It returns how long remote must wait, or 0 if remote is within the limit.
func (f *authFailures) record(remote string) time.Duration {
	f.mu.Lock()
	defer f.mu.Unlock()

	addr := sourceOf(remote)
	cached, _ := f.limiters.Get(addr)

	limiter, ok := cached.(*rate.Limiter)
	if !ok {
		limiter = rate.NewLimiter(rate.Every(time.Minute/failuresPerMinute), failuresPerMinute)
		f.limiters.Add(addr, limiter)
	}

	now := f.clock.Now()
	r := limiter.ReserveN(now, 1)

	wait := r.DelayFrom(now)
	if wait > 0 {
		r.CancelAt(now)
	}
	return wait
}

// sourceOf returns the rate-limit key for remote: the IPv4 address, or the IPv6 network, because an IPv6 client
// can use any address in its network.
func sourceOf(remote string) netip.Addr {
	a, err := netip.ParseAddrPort(remote)
	if err != nil {
		return netip.Addr{}
	}
	addr := a.Addr().Unmap().WithZone("")
	if !addr.Is6() {
		return addr
	}
	network, err := addr.Prefix(networkBits)
	if err != nil {
		return addr
	}
	return network.Addr()
}
