package leader

import (
	"context"
	"math"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
	"k8s.io/apimachinery/pkg/util/wait"

	"example.com/fairlead/internal/proxies/lease"
)

const (
	// maxConcurrentNotifies and notifyTimeout limit the number and duration of calls to Options.Notify, so that
	// calls do not pile up while their receiver is unavailable.
	maxConcurrentNotifies = 16
	notifyTimeout         = 5 * time.Second
)

// notifyBackoff is the delay after a failed delivery.
var notifyBackoff = wait.Backoff{Duration: 500 * time.Millisecond, Factor: 2, Cap: 30 * time.Second, Steps: math.MaxInt}

// noticeKey identifies a notice by its proxy and its kind; see deliverNotices. Of the pending notices with the
// same key, only the newest is delivered.
type noticeKey struct {
	uid    string
	banned bool
}

// deliverNotices passes the lease engine's notices to d.Notify until ctx is done or the engine stops. A notice
// informs a proxy's workflow that the proxy has reached its limit of ban reports, or is draining and has no leases
// left. Failed deliveries are retried, because the workflow has no other way to learn that the limit was reached.
// Lease requests never wait for a delivery.
func (el *Elector) deliverNotices(ctx context.Context, e *lease.Engine) {
	if el.Notify == nil {
		return
	}

	pending := map[noticeKey]lease.Notice{}
	backoff := notifyBackoff
	lastLogged := ""

	for {
		for _, n := range e.Notices() {
			pending[noticeKey{n.Proxy.UID, n.Banned}] = n
		}
		el.dropRemoved(pending)
		err := el.deliverPending(ctx, pending)
		var again <-chan time.Time
		if err == nil {
			backoff = notifyBackoff
			lastLogged = ""
		} else {
			if err.Error() != lastLogged && ctx.Err() == nil {
				lastLogged = err.Error()
				el.Log.WarnContext(ctx, "cannot signal lease changes to workflows; retrying", "proxies", len(pending), "error", err)
			}

			again = time.After(backoff.Step())
		}
		select {
		case <-ctx.Done():
			return
		case <-e.Done():
			return
		case <-e.Noticed():
		case <-again:
		}
	}
}

// dropRemoved discards the notices of proxies that are no longer in d.fleet, so that `pending` cannot grow without
// limit.
func (el *Elector) dropRemoved(pending map[noticeKey]lease.Notice) {
	el.mu.Lock()
	defer el.mu.Unlock()
	for k := range pending {
		if _, ok := el.fleet[k.uid]; !ok {
			delete(pending, k)
		}
	}
}

// deliverPending sends all pending notices and deletes the delivered ones. It returns the first error.
func (el *Elector) deliverPending(ctx context.Context, pending map[noticeKey]lease.Notice) error {
	var mu sync.Mutex
	var delivered []noticeKey
	var g errgroup.Group
	g.SetLimit(maxConcurrentNotifies)
	for k, n := range pending {
		g.Go(func() error {
			ctx, cancel := context.WithTimeout(ctx, notifyTimeout)
			defer cancel()

			if err := el.Notify(ctx, n); err != nil {
				return err
			}
			mu.Lock()
			defer mu.Unlock()
			delivered = append(delivered, k)
			return nil
		})
	}
	err := g.Wait()
	for _, k := range delivered {
		delete(pending, k)
	}
	return err
}
