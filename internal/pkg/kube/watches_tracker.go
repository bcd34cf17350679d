package kube

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// This file, with watches_*.go, tracks whether the watches behind a process's object cache deliver.
//
// A namespace from --namespace is lost while Kubernetes forbids one of its watches, as it does once the namespace and
// its Roles are deleted. The objects of a lost namespace are unknown, never absent: the cache syncs without them, no
// handler sees a deletion, and reads of that namespace fail. An outage of the API server loses no namespace.

// WatchCheckInterval is the time between checks, which the counts below assume.
const WatchCheckInterval = 10 * time.Second

const (
	// confirmations is the number of consecutive checks that lose or regain a namespace. One is not enough: an API
	// server that is starting forbids requests until it has loaded the Roles, and handlers lag behind a new watch.
	confirmations = 2
	// maxFailures outlasts an informer's backoff of up to a minute, so that the end of an outage raises no alarm.
	maxFailures = 7
	// maxSilence outlasts the 10 minutes after which an informer renews even an idle watch.
	maxSilence = 66

	requestTimeout = 5 * time.Second
)

// WatchTracker observes the informers of one cache. It is safe for concurrent use.
type WatchTracker struct {
	live     client.Reader
	interval time.Duration
	log      *slog.Logger
	changed  chan struct{}

	// mu also guards the state of each source.
	mu      sync.RWMutex
	sources []*source
	// lost has the denial of each lost namespace. It is replaced, and never modified.
	lost map[string]error
}

// NewWatchTracker returns a WatchTracker, which needs Install and Run. live must bypass the cache.
func NewWatchTracker(live client.Reader, interval time.Duration, log *slog.Logger) *WatchTracker {
	return &WatchTracker{live: live, interval: interval, log: log, changed: make(chan struct{}, 1)}
}

// Run checks the watches until ctx is canceled.
func (t *WatchTracker) Run(ctx context.Context) error {
	wait.UntilWithContext(ctx, t.Check, t.interval)

	return nil
}

// Lost returns the sorted names of the lost namespaces.
func (t *WatchTracker) Lost() []string { return slices.Sorted(maps.Keys(t.denials())) }

// Changed signals to a single receiver that Lost may have changed.
func (t *WatchTracker) Changed() <-chan struct{} { return t.changed }

// Stopped returns the error of a watch that has stopped delivering, unless its namespace is lost.
func (t *WatchTracker) Stopped() error {
	t.mu.RLock()
	defer t.mu.RUnlock()

	for _, s := range t.sources {
		if s.err != nil && s.failures >= maxFailures && s.denial == nil {
			return s.err
		}
	}

	return nil
}

// Check judges each watch once.
func (t *WatchTracker) Check(ctx context.Context) {
	t.mu.RLock()
	sources := t.sources
	t.mu.RUnlock()

	available := sync.OnceValue(func() bool { return t.isAvailable(ctx) })
	for _, s := range sources {
		s.check(ctx, available)
	}
}

// isAvailable reports whether the API server can answer a read. With --cluster-id, the answer may be a denial.
func (t *WatchTracker) isAvailable(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()

	err := t.live.Get(ctx, client.ObjectKey{Name: metav1.NamespaceSystem}, &corev1.Namespace{})

	return err == nil || apierrors.IsForbidden(err)
}

func (t *WatchTracker) denials() map[string]error {
	t.mu.RLock()
	defer t.mu.RUnlock()

	return t.lost
}

// setDenial stores why s is forbidden, or nil, and updates the lost namespaces. The caller holds t.mu.
func (t *WatchTracker) setDenial(s *source, denial error) {
	if denial != nil {
		t.log.Warn("a watched namespace is gone or forbidden; serving the others", "namespace", s.namespace, "error", denial)
	}

	s.denial = denial
	s.contradictions = 0
	t.lost = map[string]error{}

	for _, other := range t.sources {
		if other.denial != nil {
			t.lost[other.namespace] = other.denial
		}
	}

	select {
	case t.changed <- struct{}{}:
	default:
	}
}
