package slots

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"k8s.io/utils/clock"

	"example.com/fairlead/internal/pkg/expiry"
	"example.com/fairlead/internal/pkg/recent"
	"example.com/fairlead/internal/proxies/pacing/shares"
	"example.com/fairlead/internal/proxies/reservation"
	"example.com/fairlead/internal/proxies/traffic"
)

const (
	// maxRemembered bounds each table that has an entry per host or session.
	maxRemembered = 1 << 13
	// maxVerifying limits the concurrent calls that verify unknown tokens.
	maxVerifying = 16
)

// Options configure a Broker.
type Options struct {
	APIURL string
	// Transport, if set, carries the calls to the API.
	Transport http.RoundTripper
	// Wait is how long a request waits for a slot while nothing can serve it, and TurnWait how long it waits in all.
	Wait, TurnWait time.Duration
	// Forget is called for each site that an operator has cleared.
	Forget func(shares.SiteID)
	// RulesChanged, if set, gets the rules of every pattern after each snapshot. It runs with the broker locked, and must not
	// change the map.
	RulesChanged func(map[string]reservation.Rules)
	// TTL is how long a slot is valid without a renewal. Grace extends that, so that the broker can serve for that
	// long without the API. The slots of a crashed gateway hold capacity for both together.
	TTL, Grace time.Duration
	// Clock is the only source of the time. Timers merely wake the broker, or end a wait.
	Clock clock.PassiveClock
	// Waiting counts the requests that wait for a slot.
	Waiting interface{ Add(float64) }
	// Traffic, if set, is sent to the API in the background.
	Traffic *traffic.Meter
	// Certificates, if set, are reported with each heartbeat, so that the API can warn of their expiry.
	Certificates func() []expiry.Certificate
	Log          *slog.Logger
}

// Broker acquires slots from the API and assigns them to requests. It is safe for concurrent use.
type Broker struct {
	options Options
	clock   clock.PassiveClock
	api     *api
	// ctx is canceled to stop the background goroutines. Those that request a slot from the API are tracked in
	// b.orders, and all others in b.tasks.
	ctx           context.Context
	tasks, orders sync.WaitGroup
	// verifying is a semaphore, and beatNow triggers a heartbeat.
	verifying, beatNow chan struct{}

	// mu also guards the mutable fields of every account, proxy, slot and waiter.
	mu       sync.Mutex
	stopping bool
	// endingTunnels is set by EndTunnels.
	endingTunnels atomic.Bool
	// exitBy is set by Drain.
	exitBy   time.Time
	accounts map[string]*account
	fleet    fleet
	// feeds has an entry for each distinct set of namespaces among the accounts.
	feeds    []*feed
	sessions sessions
	waiters  []*waiter
	// unusedWaiter saves an allocation for each request that need not wait.
	unusedWaiter *waiter
	tunnels      tunnels
	// slotsToFree is how many slots the broker should release, so that the lease requests that are queued at the
	// API can be granted.
	slotsToFree int
	share       shares.Spender
	throttles   recent.Map[shares.SiteID, *throttle]
	// runServed holds when each run last got a slot.
	runServed recent.Map[string, time.Time]
	link      link
	deferred  []deferredReport
	// Until noPacerUntil, the gateway does not call the API's pacer.
	noPacerUntil time.Time
}

// New returns a Broker. It does not contact the API.
func New(o Options) (*Broker, error) {
	a, err := newAPI(o)
	b := &Broker{
		options: o, clock: o.Clock, api: a, accounts: map[string]*account{}, fleet: newFleet(),
		verifying: make(chan struct{}, maxVerifying), beatNow: make(chan struct{}, 1),
		tunnels: tunnels{held: map[*Slot]struct{}{}, parked: map[string]map[*Hold]struct{}{}, wait: o.Wait},
	}
	b.sessions.bindings.Limit = maxRemembered
	b.sessions.moves.Limit = maxRemembered
	b.throttles.Limit = maxRemembered
	b.runServed.Limit = maxRuns
	return b, err
}

// Start starts the broker's background tasks. The returned function stops them and releases every slot. Call it
// after all requests have returned their slots with Put. listener is the address that the gateway has bound.
func (b *Broker) Start(ctx context.Context, listener net.Addr) (stop func()) {
	b.api.gateway = placeOf(listener) + "/" + rand.Text()
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	b.ctx = ctx
	b.tasks.Go(b.sendHeartbeats)
	if b.options.Traffic != nil {
		b.tasks.Go(b.sendTraffic)
	}
	return func() {
		b.mu.Lock()
		b.stopping = true
		b.mu.Unlock()
		deadline := time.AfterFunc(2*time.Second, cancel)
		// Let the orders in flight finish first. If an order is canceled after the API has granted its lease, the
		// broker cannot release that lease.
		b.orders.Wait()
		deadline.Stop()
		cancel()
		b.tasks.Wait()
		b.api.client.CloseIdleConnections()
	}
}

// Drain announces that the process exits within d. If it is killed meanwhile, the API frees its leases and its share
// after d instead of the grace period.
func (b *Broker) Drain(d time.Duration) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.exitBy = b.clock.Now().Add(d)
	notify(b.beatNow)
}

// EndTunnels makes every tunnel end between two requests, as it does on a draining proxy.
func (b *Broker) EndTunnels() { b.endingTunnels.Store(true) }

// placeOf identifies a listener among all machines and network namespaces, so that the API can detect that a restarted
// gateway's predecessor is gone. Without Linux's /proc, the result is random.
func placeOf(listener net.Addr) string {
	boot, bootErr := os.ReadFile("/proc/sys/kernel/random/boot_id")
	namespace, namespaceErr := os.Readlink("/proc/self/ns/net")
	// The kernel reuses the numbers of namespaces, and clones of a virtual machine can share a boot ID.
	host, hostErr := os.Hostname()
	if cmp.Or(bootErr, namespaceErr, hostErr) != nil {
		return rand.Text()
	}
	sum := sha256.Sum256(fmt.Appendln(boot, namespace, host, listener))
	return hex.EncodeToString(sum[:12])
}

// sleep reports whether d elapsed before ctx was canceled.
func sleep(ctx context.Context, d time.Duration) bool {
	// In a synctest bubble, timers that have already expired can crash the race detector of Go 1.26.
	if d <= 0 {
		return ctx.Err() == nil
	}

	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}
