package lease

import (
	"errors"
	"fmt"
	"time"
)

// Errors for a lease that can no longer be used.
var (
	// ErrUnknown means that the lease never existed, was released, or ended too long ago. It is also returned
	// for a lease that the caller may not access.
	ErrUnknown = errors.New("unknown lease")
	// ErrExpired means that the lease was not renewed within its TTL.
	ErrExpired = errors.New("lease expired")
	// ErrProxyGone means that the lease's proxy was deleted, or lost or changed its address.
	ErrProxyGone = errors.New("the proxy of the lease is gone")
)

// Errors for a request that failed.
var (
	// ErrUnknownProxy means that the proxy is not in the fleet.
	ErrUnknownProxy = errors.New("unknown proxy")
	// ErrUnknownSession means that the client has no session with that name.
	ErrUnknownSession = errors.New("unknown session")
	// ErrKeyReused means that the idempotency key was used for a different request.
	ErrKeyReused = errors.New("the key was used for another request")
	// ErrKeyInUse means that a request with the same idempotency key is still waiting.
	ErrKeyInUse = errors.New("a request with the same key is still waiting")
	// ErrKeyEnded means that a lease that was granted for the idempotency key has ended.
	ErrKeyEnded = errors.New("a lease of the key has ended")
	// ErrTooManyKeys means that the client has reached its limit of stored idempotency keys.
	ErrTooManyKeys = errors.New("too many keys")
	// ErrTooManyTargets means that the lease has reached its limit of reported targets.
	ErrTooManyTargets = errors.New("too many targets reported on one lease")
	// ErrUnavailable means that the engine has stopped, cannot write its journal, or does not know the fleet
	// yet.
	ErrUnavailable = errors.New("leases are not available")
	// ErrFleetUnknown means that Engine.Sync has not yet supplied the list of proxies. An error that wraps it also
	// wraps ErrUnavailable.
	ErrFleetUnknown = errors.New("the fleet is not known yet")
	// ErrStopped means that the engine was closed, for example while the request waited.
	ErrStopped = errors.New("the engine stopped")
)

// NoMatchError explains why no proxy could be leased. Considered is the number of proxies that match the request.
// Each of them is counted in exactly one of the next five fields.
type NoMatchError struct {
	Considered int
	AtCapacity int
	InCooldown int
	Unhealthy  int
	Draining   int
	// Unusable counts the proxies excluded by Engine.SetAside.
	Unusable int
	// RetryAfter is the suggested delay before a retry, or 0 if Considered is 0.
	RetryAfter time.Duration
	// SessionProxy is the Key of the proxy that the request's session is bound to. It is set only if that
	// binding caused the refusal.
	SessionProxy string
}

func (e *NoMatchError) Error() string {
	switch {
	case e.Considered == 0 && e.SessionProxy != "":
		return "the session is bound to " + e.SessionProxy + ", which does not match the selector and schemes"
	case e.Considered == 0:
		return "no proxy matches the selector and schemes"
	case e.SessionProxy != "":
		return "the session is bound to " + e.SessionProxy + ", which is at capacity"
	}
	return fmt.Sprintf("no proxy is available: of %d that match, %d are unhealthy, %d draining, %d at capacity, %d in cooldown, %d unusable",
		e.Considered, e.Unhealthy, e.Draining, e.AtCapacity, e.InCooldown, e.Unusable)
}

// QuotaError means that a limit has been reached.
type QuotaError struct {
	// What names the limited resource, such as "leases", "sessions" or "waiting requests".
	What  string
	Limit int
	// Shared is true if the limit applies to all clients together.
	Shared bool
}

// errTooManySelectors is returned if queuing a request would raise the number of distinct selectors with waiting
// requests above maxWaitedClasses.
var errTooManySelectors = &QuotaError{What: "selectors with waiting requests", Limit: maxWaitedClasses, Shared: true}

func (e *QuotaError) Error() string {
	if e.Shared {
		return fmt.Sprintf("the shared limit of %d %s has been reached", e.Limit, e.What)
	}
	return fmt.Sprintf("the client has reached its limit of %d %s", e.Limit, e.What)
}

// The values of BudgetError.Limit.
const (
	limitPerMinute  = "perMinute"
	limitConcurrent = "maxConcurrent"
	limitSlowdown   = "slowDown"
)

// BudgetError means that a limit of the target allows no grant now.
type BudgetError struct {
	Target string
	// RetryAfter is the time until the budget allows the request, and at least a second. It is a minute if the
	// request is larger than the whole budget.
	RetryAfter time.Duration
	// MaxBatch is set if the request is a batch that is larger than the whole budget. It is the size of the largest
	// batch that can be granted.
	MaxBatch int
	// Limit is "perMinute", "maxConcurrent" or "slowDown". It is empty for the limit per proxy, and for MaxBatch.
	Limit string
	// Pool is set if the limit "slowDown" applies only to that pool. Paused is true if the target has asked for a wait, and
	// false if the limit is a learned rate.
	Pool   string
	Paused bool
	// Asked is the rest of the target's wait when a gateway last reported it, or 0. RetryAfter includes that wait.
	Asked time.Duration
}

func (e *BudgetError) Error() string {
	proxies := "several addresses"
	if e.Pool != "" {
		proxies = "pool " + e.Pool
	}

	switch {
	case e.MaxBatch > 0:
		return fmt.Sprintf("the batch exceeds the budget of target %s: request at most %d at once", e.Target, e.MaxBatch)
	case e.Paused:
		return fmt.Sprintf("target %s asked %s to wait, so leases are paused for %s", e.Target, proxies, e.RetryAfter.Round(time.Second))
	case e.Limit == limitSlowdown:
		return fmt.Sprintf("target %s refused %s, so requests to it are slowed down to the rate that the gateway has learned", e.Target, proxies)
	case e.Limit != "":
		return fmt.Sprintf("target %s is at its %s limit", e.Target, e.Limit)
	}
	return fmt.Sprintf("the budget of target %s is exhausted for the next %s (perProxyPerMinute)", e.Target, e.RetryAfter.Round(time.Second))
}
