package starter

import (
	"context"
	"sync/atomic"
	"time"

	"go.temporal.io/sdk/temporal"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/util/workqueue"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/manager"
	"sigs.k8s.io/controller-runtime/pkg/source"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/temporal/wire"
)

const (
	// bulkWorkers limits how many bulk members the starter handles at a time. A bulk member is a Proxy that a pool
	// imported from a long proxy list. Handling one means signalling its workflow and waiting for the result.
	bulkWorkers = 4
	// bulkPriority is Temporal's lowest task priority. Servers without task priorities ignore it.
	bulkPriority = 5
	// importGap is the time without a new bulk member after which an import counts as finished.
	importGap = 3 * time.Second
	// importWait limits the wait for an import to finish. workflowWait limits the wait for one member's workflow.
	// Without these limits, an endless import or a stuck workflow could hold up the other members forever.
	importWait   = time.Minute
	workflowWait = 10 * time.Second
	bulkPoll     = 25 * time.Millisecond
)

// bulkLane signals the workflows of bulk members, the External Proxies that a pool imports from a long proxy
// list. It signals only a few at a time, so that Temporal never has a backlog of them. The delay is harmless,
// because a bulk member can be leased before its workflow has run.
type bulkLane struct {
	signaller *Signaller
	cache     client.Reader
	// lastCreated is when a bulk member last appeared, in Unix nanoseconds.
	lastCreated atomic.Int64
}

func (b *bulkLane) kind() kind[*crawl.Proxy] {
	k := proxyKind(b.signaller)
	k.name, k.selects, k.workers, k.changed = "BulkProxy", (*crawl.Proxy).Bulk, bulkWorkers, b.changed
	k.gone = b.gone
	return k
}

// imports returns a source that records when a bulk member was last created. It enqueues nothing.
func (b *bulkLane) imports(mgr manager.Manager) source.TypedSource[key] {
	return source.TypedKind(mgr.GetCache(), &crawl.Proxy{}, handler.TypedFuncs[*crawl.Proxy, key]{
		CreateFunc: func(_ context.Context, e event.TypedCreateEvent[*crawl.Proxy], _ workqueue.TypedRateLimitingInterface[key]) {
			if e.Object.Bulk() && !e.IsInInitialList {
				b.lastCreated.Store(realNow().UnixNano())
			}
		},
	})
}

// changed waits for any import in progress to finish, signals the member's workflow, and then waits until the
// member's status is up to date. The status is up to date when status.observedInputs matches the current Proxy and
// its Secrets.
func (b *bulkLane) changed(ctx context.Context, k key) error {
	await(ctx, importWait, func() bool { return realNow().Sub(time.Unix(0, b.lastCreated.Load())) > importGap })
	workflow := proxyWorkflow(k.proxy())
	workflow.priority = temporal.Priority{PriorityKey: bulkPriority}
	if err := b.signaller.signalWithStart(ctx, workflow, wire.SignalChanged, nil); err != nil {
		return err
	}
	await(ctx, workflowWait, func() bool {
		var p crawl.Proxy
		if b.cache.Get(ctx, k.NamespacedName, &p) != nil || p.UID != k.UID || p.Released() {
			return true
		}
		inputs, err := proxyInputs(ctx, b.cache, &p)
		return err != nil || inputs == p.Status.ObservedInputs
	})
	return nil
}

// gone signals the workflow of a deleted member, and waits up to workflowWait for it to finish.
func (b *bulkLane) gone(ctx context.Context, k key) error {
	if err := b.signaller.Gone(ctx, k.proxy()); err != nil {
		return err
	}
	await(ctx, workflowWait, func() bool {
		running, err := b.signaller.Running(ctx, k.proxy())
		return err != nil || !running
	})
	return nil
}

// await polls until done returns true, timeout passes or ctx is canceled.
func await(ctx context.Context, timeout time.Duration, done func() bool) {
	_ = wait.PollUntilContextTimeout(ctx, bulkPoll, timeout, true, func(context.Context) (bool, error) { return done(), nil })
}
