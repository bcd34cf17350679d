// Package slots hands out the capacity of proxies to the gateway's requests.
//
// A slot is a lease that carries one request or tunnel at a time, so maxLeases and quotas bound concurrency
// across all gateway replicas. The broker follows the API's feed of proxies and cooldowns, selects a proxy
// locally, and reuses an idle slot on it. If there is no such slot, the broker sends the API an order, which is
// a request for a new slot.
//
// Two kinds of request never reuse a slot, and always need their own order. One is a request to a host that has
// a budget or is slowed down (see limits.go). The other is a trial, which tests a proxy after a ban.
package slots

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"k8s.io/utils/clock"

	"example.com/fairlead/internal/pkg/recent"
	"example.com/fairlead/internal/pkg/traffic"
)

const (
	// maxRemembered bounds each table that has an entry per host or session.
	maxRemembered = 1 << 13
	// outagePause is how long the broker considers the API unavailable after a failed call. During that time, it
	// reuses its existing slots where it can, instead of ordering new ones.
	outagePause = time.Second
)

// Options configure a Broker.
type Options struct {
	APIURL string
	// Wait is how long a request may wait for a slot.
	Wait time.Duration
	// TTL is how long the slots of a crashed gateway hold capacity.
	TTL time.Duration
	// Clock measures the age of slots.
	Clock clock.PassiveClock
	// Waiting counts the requests that wait for a slot.
	Waiting interface{ Add(float64) }
	// Traffic, if set, is sent to the API in the background.
	Traffic *traffic.Meter
	Log     *slog.Logger
}

// Broker acquires slots from the API and assigns them to requests. It is safe for concurrent use.
type Broker struct {
	options Options
	api     *api
	// ctx is canceled to stop the background goroutines. Those that request a slot from the API are tracked in
	// b.orders, and all others in b.tasks.
	ctx           context.Context
	tasks, orders sync.WaitGroup

	// mu also guards the mutable fields of every account, proxy, slot and waiter.
	mu       sync.Mutex
	stopping bool
	accounts map[string]*account
	fleet    fleet
	// feeds has an entry for each distinct set of namespaces among the accounts.
	feeds    []*feed
	bindings recent.Map[bindingKey, *binding]
	// moves holds the reasons of the session moves that no response has reported yet.
	moves recent.Map[bindingKey, string]
	// unanswered holds, by host, the failures that await proof; see Unanswered.
	unanswered recent.Map[string, []*Slot]
	// sites, badPages and servedBy hold the evidence for slowdowns.
	sites    recent.Map[siteKey, *site]
	badPages recent.Map[pageKey, bool]
	servedBy recent.Map[addressKey, bool]
	waiters  []*waiter
	// tunnels holds the slots that carry a tunnel.
	tunnels map[*Slot]struct{}
	// parked holds the open tunnels that gave up their slot while idle (see Hold), by proxy UID.
	parked map[string]map[*Hold]struct{}
	// slotsToFree is how many slots the broker should release, so that the lease requests that are queued at the
	// API can be granted.
	slotsToFree int
	outageUntil time.Time
	// poolTurn rotates the pools that test a refusing target.
	poolTurn int
}

// New returns a Broker. It does not contact the API.
func New(o Options) (*Broker, error) {
	a, err := newAPI(o.APIURL, o.Traffic != nil)
	return &Broker{
		options: o, api: a, accounts: map[string]*account{}, fleet: newFleet(), tunnels: map[*Slot]struct{}{},
		parked:   map[string]map[*Hold]struct{}{},
		bindings: recent.Map[bindingKey, *binding]{Limit: maxRemembered},
		sites:    recent.Map[siteKey, *site]{Limit: maxRemembered}, badPages: recent.Map[pageKey, bool]{Limit: maxBadPages},
		moves: recent.Map[bindingKey, string]{Limit: maxRemembered}, unanswered: recent.Map[string, []*Slot]{Limit: maxRemembered},
		servedBy: recent.Map[addressKey, bool]{Limit: maxRemembered},
	}, err
}

// Start starts the broker's background tasks. The returned function stops them and releases every slot. Call it
// after all requests have returned their slots with Put.
func (b *Broker) Start(ctx context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	b.ctx = ctx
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

// refusal converts the error of an API call to a Refusal. If err is not already a Refusal, the API is
// considered to be in an outage for the next outagePause. The caller must hold b.mu.
func (b *Broker) refusal(err error) *Refusal {
	if r, ok := errors.AsType[*Refusal](err); ok {
		return r
	}
	if !b.outage() && !b.stopping {
		b.options.Log.Warn("the lease API is unavailable", "error", err)
	}
	b.outageUntil = time.Now().Add(outagePause)
	return errUnavailable
}

func (b *Broker) outage() bool { return !b.outageUntil.IsZero() && time.Now().Before(b.outageUntil) }

// sleep reports whether d elapsed before ctx was canceled.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}
