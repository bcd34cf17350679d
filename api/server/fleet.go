package server

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"k8s.io/apimachinery/pkg/types"
	toolscache "k8s.io/client-go/tools/cache"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/internal/pkg/access"
	"example.com/fairlead/internal/pkg/recent"
	"example.com/fairlead/internal/proxies/lease"
	"example.com/fairlead/internal/proxies/probe/probestate"
)

// maxFormerPools is the number of deleted proxies whose pool is remembered. It is the largest size of a pool.
const maxFormerPools = 20_000

// Informers is the part of a controller-runtime cache that Watch needs.
type Informers interface {
	GetInformer(ctx context.Context, obj client.Object, opts ...cache.InformerGetOption) (cache.Informer, error)
}

// candidateSink receives every change to a proxy, whether or not the proxy is leasable. Its methods must not
// call back into the fleet, which holds its lock during Put and Remove.
type candidateSink interface {
	Put(lease.Candidate)
	Remove(uid string)
	Synced()
}

// fleet indexes the Proxies from an informer and passes their changes to the elector (leader.Elector), which runs the
// lease engine. The Proxy objects belong to the informer's cache and must not be modified.
type fleet struct {
	elector candidateSink
	// describe converts a Proxy to the lease engine's type.
	describe func(*crawl.Proxy) lease.Candidate

	// mu is held while the elector is updated, so that readers never see a Proxy that is newer than the engine's
	// view. For example, a Proxy is not shown as Draining while the engine still grants leases on it.
	mu     sync.RWMutex
	byUID  map[string]*crawl.Proxy
	byName map[client.ObjectKey]*crawl.Proxy
	synced bool
	// verdicts holds the probe results that the prober publishes in one Secret per pool, keyed by that Secret.
	// Such a result is used for a pool member whose own status has no probe result yet. `awaiting` holds those
	// members as the informer delivered them, without the result applied.
	verdicts map[client.ObjectKey]probestate.Verdicts
	awaiting map[types.UID]*crawl.Proxy
	// formerPools holds the pools of deleted proxies by namespace/name, because their last traffic is reported later.
	formerPools recent.Map[string, string]
	// lost has the namespaces that the cache cannot read, and lastKnown their Proxies before they were withdrawn.
	lost      []string
	lastKnown map[types.UID]*crawl.Proxy

	pools pools
}

func newFleet(d candidateSink) *fleet {
	return &fleet{
		elector: d, describe: candidateOf, byUID: map[string]*crawl.Proxy{}, byName: map[client.ObjectKey]*crawl.Proxy{},
		verdicts: map[client.ObjectKey]probestate.Verdicts{}, awaiting: map[types.UID]*crawl.Proxy{},
		formerPools: recent.Map[string, string]{Limit: maxFormerPools}, lastKnown: map[types.UID]*crawl.Proxy{},
	}
}

// watch registers f with the Proxy informer, and returns once the initial list is processed.
func (f *fleet) watch(ctx context.Context, proxies Informers) error {
	informer, err := proxies.GetInformer(ctx, &crawl.Proxy{})
	if err != nil {
		return err
	}
	registration, err := informer.AddEventHandler(f)
	if err != nil {
		return err
	}
	select {
	case <-registration.HasSyncedChecker().Done():
	case <-ctx.Done():
		return fmt.Errorf("wait for the initial list: %w", ctx.Err())
	}
	f.elector.Synced()
	f.mu.Lock()
	defer f.mu.Unlock()
	f.synced = true
	return nil
}

// OnAdd implements toolscache.ResourceEventHandler.
func (f *fleet) OnAdd(obj any, _ bool) { f.put(obj) }

// OnUpdate implements toolscache.ResourceEventHandler.
func (f *fleet) OnUpdate(_, obj any) { f.put(obj) }

// OnDelete implements toolscache.ResourceEventHandler.
func (f *fleet) OnDelete(obj any) {
	if gone, ok := obj.(toolscache.DeletedFinalStateUnknown); ok {
		obj = gone.Obj
	}
	if p, ok := obj.(*crawl.Proxy); ok {
		f.remove(p)
	}
}

func (f *fleet) put(obj any) {
	p, ok := obj.(*crawl.Proxy)
	if !ok {
		return
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if former := f.byName[client.ObjectKeyFromObject(p)]; former != nil && former.UID != p.UID { // the informer missed the deletion
		f.removeLocked(former)
	}
	f.store(p)
}

// store passes p to the elector and to readers. The caller holds f.mu.
func (f *fleet) store(p *crawl.Proxy) {
	p = f.withdrawnIfLost(f.withVerdict(p))
	if p.DeletionTimestamp.IsZero() {
		f.elector.Put(f.describe(p))
	} else { // the Proxy is being deleted; removing it from the elector ends its leases
		f.elector.Remove(string(p.UID))
	}
	f.byName[client.ObjectKeyFromObject(p)] = p
	f.byUID[string(p.UID)] = p
}

func (f *fleet) remove(p *crawl.Proxy) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.removeLocked(p)
}

// removeLocked removes p from the elector and the indexes. The caller holds f.mu.
func (f *fleet) removeLocked(p *crawl.Proxy) {
	f.elector.Remove(string(p.UID))
	delete(f.byUID, string(p.UID))
	delete(f.awaiting, p.UID)
	delete(f.lastKnown, p.UID)

	if key := client.ObjectKeyFromObject(p); f.byName[key] != nil && f.byName[key].UID == p.UID {
		delete(f.byName, key)
		f.formerPools.Set(key.String(), poolKeyOf(p))
	}
}

// PoolKey returns poolKeyOf the proxy with the key namespace/name, even if it was recently deleted.
func (f *fleet) PoolKey(proxy string) string {
	if p := f.ByKey(proxy); p != nil {
		return poolKeyOf(p)
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	pool, _ := f.formerPools.Get(proxy)

	return cmp.Or(pool, access.NamespaceOf(proxy)+"/")
}

// poolKeyOf returns the namespace/name of p's pool. The name is empty if p is not in a pool.
func poolKeyOf(p *crawl.Proxy) string { return p.Namespace + "/" + p.Spec.Attributes[poolAttribute] }

// hasSynced reports whether the initial list of Proxies has been processed.
func (f *fleet) hasSynced() bool {
	f.mu.RLock()
	defer f.mu.RUnlock()
	return f.synced
}

// Get returns the proxy with the given UID, or nil.
func (f *fleet) Get(uid string) *crawl.Proxy {
	f.mu.RLock()
	defer f.mu.RUnlock()
	return f.byUID[uid]
}

// named returns the proxy with the given namespace and name, or nil.
func (f *fleet) named(namespace, name string) *crawl.Proxy {
	f.mu.RLock()
	defer f.mu.RUnlock()
	return f.byName[client.ObjectKey{Namespace: namespace, Name: name}]
}

// sharingSecret returns the UIDs of p and of the proxies with the same auth Secret, mode and scheme.
func (f *fleet) sharingSecret(p *crawl.Proxy) []string {
	f.mu.RLock()
	defer f.mu.RUnlock()
	uids := []string{string(p.UID)}
	if p.Spec.AuthSecretRef == nil {
		return uids
	}
	for uid, o := range f.byUID {
		if ref := o.Spec.AuthSecretRef; ref != nil && o.UID != p.UID && o.Namespace == p.Namespace &&
			o.Spec.Mode == p.Spec.Mode && o.Scheme() == p.Scheme() && ref.Name == p.Spec.AuthSecretRef.Name {
			uids = append(uids, uid)
		}
	}
	return uids
}

// All returns the proxies in any order.
func (f *fleet) All() []*crawl.Proxy {
	f.mu.RLock()
	defer f.mu.RUnlock()
	return slices.Collect(maps.Values(f.byUID))
}

// inNamespaces returns the proxies that are in the given namespaces. It modifies the slice.
func inNamespaces(namespaces access.Namespaces, proxies []*crawl.Proxy) []*crawl.Proxy {
	return slices.DeleteFunc(proxies, func(p *crawl.Proxy) bool { return !namespaces.Has(p.Namespace) })
}

// sorted returns the proxies sorted by namespace and name.
func (f *fleet) sorted() []*crawl.Proxy {
	return slices.SortedFunc(slices.Values(f.All()), func(a, b *crawl.Proxy) int {
		if c := strings.Compare(a.Namespace, b.Namespace); c != 0 {
			return c
		}
		return strings.Compare(a.Name, b.Name)
	})
}

// PoolOf returns the namespace/name of a proxy's pool, or "", and whether the proxy exists.
func (f *fleet) PoolOf(proxy string) (pool string, known bool) {
	p := f.ByKey(proxy)
	if p == nil || p.Spec.Attributes[poolAttribute] == "" {
		return "", p != nil
	}
	return p.Namespace + "/" + p.Spec.Attributes[poolAttribute], true
}

// ByKey returns the proxy with the given namespace/name key, or nil.
func (f *fleet) ByKey(key string) *crawl.Proxy {
	namespace, name, _ := strings.Cut(key, "/")
	return f.named(namespace, name)
}

// Unavailable returns why p accepts no leases, or "" if it does.
func (*fleet) Unavailable(p *crawl.Proxy) string {
	switch {
	case !serving(p):
		return "unhealthy"
	case !leasable(p):
		return "draining"
	}
	return ""
}
