package watch

import (
	"context"
	"maps"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/sets"
	apiwatch "k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/metadata"
	"k8s.io/client-go/tools/cache"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/manifest"
)

// remapEvery is how often a watch is checked for a change of its kind's API version.
const remapEvery = 5 * time.Second

// Kinds runs one watch per kind. Its methods, except Version, must be called from a single goroutine.
type Kinds struct {
	Client metadata.Interface
	Mapper meta.RESTMapper
	// Secrets, if set, replaces Client for the watch of Secrets. Its events must hold only metadata.
	Secrets cache.WatchFuncWithContext
	// Changed is called, concurrently, when an object is edited, deleted or loses its label.
	Changed func(addon string, id manifest.ID)

	running map[schema.GroupVersionResource]*informer
	group   sync.WaitGroup
	// synced holds the kinds whose watch is ready, and mapped is when their API versions were resolved.
	synced sets.Set[schema.GroupKind]
	mapped time.Time
	// stores holds the cache.Store of each running watch, by schema.GroupKind.
	stores sync.Map
}

type informer struct {
	cache.Controller
	store  cache.Store
	kind   schema.GroupKind
	stop   context.CancelFunc
	synced bool
}

// Follow starts and stops watches so that exactly the given kinds are watched. It returns the kinds whose watch
// became ready since the last call. The caller should check their objects, because changes before that point
// were not reported.
func (k *Kinds) Follow(ctx context.Context, kinds sets.Set[schema.GroupKind]) (ready []schema.GroupKind) {
	if kinds.Equal(k.synced) && time.Since(k.mapped) < remapEvery {
		return nil
	}
	k.synced = sets.New[schema.GroupKind]()
	k.mapped = time.Now()
	next := map[schema.GroupVersionResource]*informer{}
	for kind := range kinds {
		mapping, err := k.Mapper.RESTMapping(kind)
		if err != nil {
			continue // not served at the moment; the next call retries
		}
		i := k.running[mapping.Resource]
		if i == nil {
			i = k.start(ctx, kind, k.Client.Resource(mapping.Resource))
		}
		if !i.synced && i.HasSynced() {
			i.synced, ready = true, append(ready, kind)
		}
		if i.synced {
			k.synced.Insert(kind)
		}
		next[mapping.Resource] = i
	}
	for resource, i := range k.running {
		if next[resource] == nil {
			i.stop()
			k.stores.CompareAndDelete(i.kind, i.store)
		}
	}
	k.running = next
	return ready
}

// Version returns the last resourceVersion that a watch has seen of an object, or "".
func (k *Kinds) Version(id manifest.ID) string {
	store, ok := k.stores.Load(id.GroupKind)
	if !ok {
		return ""
	}
	stored, _, _ := store.(cache.Store).GetByKey(cache.NewObjectName(id.Namespace, id.Name).String())
	if o, ok := stored.(metav1.Object); ok {
		return o.GetResourceVersion()
	}
	return ""
}

// Wait blocks until all watches have exited, which they do when Follow's context ends.
func (k *Kinds) Wait() { k.group.Wait() }

func (k *Kinds) start(ctx context.Context, kind schema.GroupKind, resource metadata.ResourceInterface) *informer {
	report := func(object any) {
		if tombstone, ok := object.(cache.DeletedFinalStateUnknown); ok {
			object = tombstone.Obj
		}
		if o, ok := object.(metav1.Object); ok {
			k.Changed(o.GetLabels()[addons.LabelAddon], manifest.ID{GroupKind: kind, Namespace: o.GetNamespace(), Name: o.GetName()})
		}
	}
	watch := resource.Watch
	if kind.String() == "Secret" && k.Secrets != nil {
		watch = k.Secrets
	}
	i := &informer{kind: kind}
	i.store, i.Controller = cache.NewInformerWithOptions(cache.InformerOptions{
		ListerWatcher: &cache.ListWatch{
			ListWithContextFunc: func(ctx context.Context, o metav1.ListOptions) (runtime.Object, error) {
				o.LabelSelector = addons.LabelAddon
				return resource.List(ctx, o)
			},
			WatchFuncWithContext: func(ctx context.Context, o metav1.ListOptions) (apiwatch.Interface, error) {
				o.LabelSelector = addons.LabelAddon
				return watch(ctx, o)
			},
		},
		ObjectType: &metav1.PartialObjectMetadata{},
		Transform:  dropBulk,
		Handler: cache.ResourceEventHandlerFuncs{
			DeleteFunc: report,
			UpdateFunc: func(old, now any) {
				if edited(old.(metav1.Object), now.(metav1.Object)) {
					report(old)
				}
			},
		},
	})
	k.stores.Store(kind, i.store)
	ctx, i.stop = context.WithCancel(ctx)
	k.group.Go(func() { i.RunWithContext(ctx) })
	return i
}

// dropBulk removes the metadata that can be as large as the object itself.
func dropBulk(object any) (any, error) {
	if o, ok := object.(metav1.Object); ok {
		o.SetManagedFields(nil)
		delete(o.GetAnnotations(), corev1.LastAppliedConfigAnnotation)
	}
	return object, nil
}

// edited reports whether an update may have changed more than the object's status, judging by its metadata. For
// kinds without a generation, every write counts.
func edited(old, now metav1.Object) bool {
	if now.GetGeneration() == 0 {
		return old.GetResourceVersion() != now.GetResourceVersion()
	}
	return old.GetUID() != now.GetUID() || old.GetGeneration() != now.GetGeneration() ||
		!maps.Equal(old.GetLabels(), now.GetLabels()) || !maps.Equal(old.GetAnnotations(), now.GetAnnotations())
}
