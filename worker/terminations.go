package worker

import (
	"context"
	"maps"
	"sync"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/activities/provider"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/internal/proxies/probe/probestate"
	"example.com/fairlead/internal/proxies/ref"
	"example.com/fairlead/temporal/wire"
)

const (
	reasonTerminating = "Terminating"
	// rewatchAfter is the pause before a watch is restarted.
	rewatchAfter = time.Second
	// forbiddenPause is added if a permission is missing.
	forbiddenPause = time.Minute
)

// terminations withdraws the proxies whose instance someone else is deleting, as in a node drain. Such an instance
// can still pass its probes.
type terminations struct {
	ProbeOptions

	// running belongs to Probe.
	running *sync.WaitGroup
	// warned has the names of the providers that may not watch.
	warned sync.Map

	mu sync.Mutex
	// results take the place of the probes' results.
	results map[wire.ProxyRef]probestate.Result
}

// run watches the current providers until ctx is canceled.
func (t *terminations) run(ctx context.Context) {
	changed := t.Providers.Changed()

	for ctx.Err() == nil {
		watching, stop := context.WithCancel(ctx)

		for _, name := range t.Providers.Names() {
			backend, _ := t.Providers.Get(name) // nil if it was just removed
			if watcher, ok := provider.As[provider.TerminationWatcher](backend); ok {
				t.running.Go(func() { t.watch(watching, name, watcher) })
			}
		}

		select {
		case <-ctx.Done():
		case <-changed:
		}

		stop()
	}
}

func (t *terminations) watch(ctx context.Context, name string, watcher provider.TerminationWatcher) {
	wait.UntilWithContext(ctx, func(ctx context.Context) {
		// The provider's health reports an unavailable backend.
		err := watcher.WatchTerminations(ctx, func(e provider.InstanceEvent) { t.handle(ctx, e) })
		if !apierrors.IsForbidden(err) {
			return
		}

		if _, warned := t.warned.LoadOrStore(name, true); !warned {
			t.Log.Warn("an evicted proxy is leased until a probe or sweep notices; grant the worker watch on pods", "provider", name, "error", err)
		}

		select {
		case <-ctx.Done():
		case <-time.After(forbiddenPause):
		}
	}, rewatchAfter)
}

func (t *terminations) handle(ctx context.Context, e provider.InstanceEvent) {
	key := wire.ProxyRef{Namespace: e.Namespace, Name: e.Name, UID: e.UID}

	proxy := t.inService(ctx, key)
	if proxy == nil || proxy.Status.Current().Place != e.Place {
		return
	}

	result := terminatingResult(proxy)

	t.mu.Lock()
	defer t.mu.Unlock()

	switch {
	case !e.Terminating:
		delete(t.results, key) // a successor has the same name
	case t.results[key] != result:
		t.results[key] = result
		t.running.Go(func() { t.withdraw(ctx, proxy, result) })
	}
}

// withdraw stops new leases, and then has the workflow replace the instance. It ignores errors, because syncOverrides
// repeats the first step, and the sweep the second.
func (t *terminations) withdraw(ctx context.Context, proxy *crawl.Proxy, result probestate.Result) {
	ctx, cancel := context.WithTimeout(ctx, probeWriteTimeout)
	defer cancel()

	_ = probestate.SetOverride(ctx, t.Kubernetes, proxy, &result)
	_ = t.Observed(ctx, ref.Of(proxy))
}

// resultOf returns the result for a proxy whose instance is terminating.
func (t *terminations) resultOf(proxy *crawl.Proxy) (probestate.Result, bool) {
	t.mu.Lock()
	defer t.mu.Unlock()

	result, ok := t.results[ref.Of(proxy)]

	return result, ok
}

// prune forgets the instances that their workflows have taken out of service.
func (t *terminations) prune(ctx context.Context) {
	t.mu.Lock()
	defer t.mu.Unlock()

	maps.DeleteFunc(t.results, func(key wire.ProxyRef, result probestate.Result) bool {
		proxy := t.inService(ctx, key)

		return proxy == nil || terminatingResult(proxy) != result
	})
}

// inService returns the Proxy if its instance has an address, and Fairlead itself is not deleting that instance.
func (t *terminations) inService(ctx context.Context, key wire.ProxyRef) *crawl.Proxy {
	proxy := &crawl.Proxy{}
	if t.Cache.Get(ctx, client.ObjectKey{Namespace: key.Namespace, Name: key.Name}, proxy) != nil || ref.Of(proxy) != key {
		return nil
	}

	// The workflow clears the address before it deletes an instance.
	if proxy.Status.Current() == nil || proxy.Status.IP == "" {
		return nil
	}

	return proxy
}

func terminatingResult(proxy *crawl.Proxy) probestate.Result {
	return probestate.Result{
		Incarnation: proxy.Status.Current().Incarnation, Host: proxy.Status.IP, Port: proxy.Status.Port,
		Reason: reasonTerminating, Message: "the pod was evicted or deleted",
	}
}
