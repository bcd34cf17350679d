package starter

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"go.temporal.io/sdk/temporal"
	"k8s.io/client-go/util/workqueue"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/manager"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
	"sigs.k8s.io/controller-runtime/pkg/source"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/internal/proxies/probe/probestate"
	"example.com/fairlead/temporal/wire"
	"example.com/fairlead/workflows/pool"
)

// +kubebuilder:rbac:groups=crawl.example.com,resources=proxypools,verbs=get;list;watch

const (
	// poolDebounce coalesces the events of a pool's members into one signal.
	poolDebounce = 500 * time.Millisecond
	// debouncePerMember extends poolDebounce for a large pool, because each reconcile reads every member.
	debouncePerMember = 500 * time.Microsecond
	// poolCheckInterval is how often the starter checks that a pool's workflow is running.
	poolCheckInterval = time.Minute
)

// AddPools watches ProxyPools, their member Proxies and the Secrets that hold their proxy lists. The ProxyPool CRD
// must be installed.
func AddPools(mgr manager.Manager, s *Signaller) error {
	w := &poolWatch{signaller: s, watch: &watch[*crawl.ProxyPool]{kind: poolKind(s), reader: mgr.GetClient(), sent: map[key]sent{}, now: realNow}}
	c, err := newController(mgr, w.kind, w)
	if err != nil {
		return fmt.Errorf("watch ProxyPools: %w", err)
	}
	return errors.Join(
		c.Watch(source.TypedKind(mgr.GetCache(), &crawl.ProxyPool{}, events[*crawl.ProxyPool]())),
		c.Watch(source.TypedKind[client.Object](mgr.GetCache(), &crawl.Proxy{}, w.dependents())),
		c.Watch(source.TypedKind[client.Object](mgr.GetCache(), SecretMetadata(), w.dependents())),
	)
}

type poolWatch struct {
	*watch[*crawl.ProxyPool]
	signaller *Signaller
}

// Reconcile signals the pool's workflow if the pool's status is out of date. It also restarts a terminated
// workflow, because without one the pool would neither refresh its proxy list nor finish draining its members.
func (w *poolWatch) Reconcile(ctx context.Context, k key) (reconcile.Result, error) {
	result, err := w.watch.Reconcile(ctx, k)
	var p crawl.ProxyPool
	if err != nil || !result.IsZero() || w.reader.Get(ctx, k.NamespacedName, &p) != nil || p.UID != k.UID || p.Released() {
		return result, err
	}
	running, err := w.signaller.running(ctx, poolWorkflow(k))
	if err == nil && !running {
		err = w.changed(ctx, k)
	}
	if err != nil {
		return reconcile.Result{}, err
	}
	return reconcile.Result{RequeueAfter: poolCheckInterval}, nil
}

// dependents returns an event handler that enqueues the pool that a changed Proxy belongs to, and the pools
// that read their proxy list from a changed Secret.
func (w *poolWatch) dependents() handler.TypedEventHandler[client.Object, key] {
	type queue = workqueue.TypedRateLimitingInterface[key]
	enqueue := func(ctx context.Context, o client.Object, q queue) {
		var list crawl.ProxyPoolList
		// Listing from the cache fails only while the manager stops, or for a lost namespace, whose pools are being retried.
		_ = w.reader.List(ctx, &list, client.InNamespace(o.GetNamespace()), client.UnsafeDisableDeepCopy)
		for i := range list.Items {
			switch p := &list.Items[i]; {
			case p.ListSecretName() == o.GetName():
				q.AddAfter(keyOf(p), poolDebounce)
			case p.Name == o.GetLabels()[crawl.LabelPool]:
				q.AddAfter(keyOf(p), poolDebounce+time.Duration(p.Status.Replicas)*debouncePerMember)
			}
		}
	}
	return handler.TypedFuncs[client.Object, key]{
		CreateFunc: func(ctx context.Context, e event.CreateEvent, q queue) { enqueue(ctx, e.Object, q) },
		UpdateFunc: func(ctx context.Context, e event.UpdateEvent, q queue) { enqueue(ctx, e.ObjectOld, q) },
		DeleteFunc: func(ctx context.Context, e event.DeleteEvent, q queue) { enqueue(ctx, e.Object, q) },
	}
}

func poolKind(s *Signaller) kind[*crawl.ProxyPool] {
	return kind[*crawl.ProxyPool]{
		resend:    30 * time.Second,
		name:      "ProxyPool",
		newObject: func() *crawl.ProxyPool { return &crawl.ProxyPool{} },
		inputs:    poolInputs,
		observed:  func(p *crawl.ProxyPool) string { return p.Status.ObservedInputs },
		changed: func(ctx context.Context, k key) error {
			return s.signalWithStart(ctx, poolWorkflow(k), wire.SignalChanged, nil)
		},
		gone: func(ctx context.Context, k key) error {
			return s.signalIfRunning(ctx, poolWorkflow(k), wire.SignalChanged)
		},

		lacksFinalizer: func(p *crawl.ProxyPool) bool { return !slices.Contains(p.Finalizers, crawl.PoolFinalizer) },
	}
}

func poolInputs(ctx context.Context, cache client.Reader, p *crawl.ProxyPool) (string, error) {
	names := []string{probestate.VerdictsName(p.Name)}
	if name := p.ListSecretName(); name != "" && p.DeletionTimestamp.IsZero() {
		names = []string{name, names[0]}
	}
	var versions string
	for _, name := range names {
		secret := SecretMetadata()
		if err := cache.Get(ctx, client.ObjectKey{Namespace: p.Namespace, Name: name}, secret); client.IgnoreNotFound(err) != nil {
			return "", fmt.Errorf("read the version of Secret %s/%s: %w", p.Namespace, name, err)
		}
		versions += secret.ResourceVersion
	}
	var members crawl.ProxyList
	err := cache.List(ctx, &members, client.InNamespace(p.Namespace), client.MatchingLabels{crawl.LabelPool: p.Name}, client.UnsafeDisableDeepCopy)
	if err != nil {
		return "", fmt.Errorf("list the members of ProxyPool %s/%s: %w", p.Namespace, p.Name, err)
	}
	return p.Inputs(versions, members.Items), nil
}

func poolWorkflow(k key) workflowSpec {
	ref := wire.PoolRef{Namespace: k.Namespace, Name: k.Name, UID: string(k.UID)}
	return workflowSpec{
		id: wire.PoolID(ref), title: "ProxyPool " + ref.String(), workflow: wire.WorkflowPool, queue: wire.QueuePools,
		attributes: []temporal.SearchAttributeUpdate{wire.KeyKubeNamespace.ValueSet(ref.Namespace), wire.KeyKubeName.ValueSet(ref.Name)},
		input:      pool.Input{Pool: ref},
	}
}
