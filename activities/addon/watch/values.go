package watch

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/metadata"
	"k8s.io/client-go/metadata/metadatainformer"
	"k8s.io/client-go/tools/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/activities/addon"
	addons "example.com/fairlead/api/addons/v1alpha1"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/internal/addons/account"
	"example.com/fairlead/internal/addons/storage"
)

// valuesSelector is the label selector of the watches. It excludes Secrets that hold no values and can number in
// the thousands: Fairlead's own storage (package storage), Helm's release records and the credentials of proxy
// pools.
const valuesSelector = storage.NotStored + ",owner!=helm,!" + crawl.LabelPool

// Values triggers a reconcile when an add-on's values, variables or decryption key change in a Secret or
// ConfigMap. It reads only metadata. If the watcher misses a change, the next periodic sweep finds it.
type Values struct {
	Metadata metadata.Interface
	// Namespace is Fairlead's system namespace, the default for references without a namespace. If RBAC forbids
	// watching all namespaces, only this one is watched.
	Namespace string
	// Cache holds the Addons.
	Cache     client.Reader
	Workflows addon.Workflows
	Log       *slog.Logger

	// informers holds the watches by resource, once Run has created them.
	informers atomic.Pointer[map[string]cache.SharedIndexInformer]
}

// Run watches until ctx ends.
func (w *Values) Run(ctx context.Context) {
	ctx = account.Unconfined(ctx)
	var running sync.WaitGroup
	informers := map[string]cache.SharedIndexInformer{}
	for _, resource := range []string{"secrets", "configmaps"} {
		gvr := corev1.SchemeGroupVersion.WithResource(resource)
		namespace := metav1.NamespaceAll
		if _, err := w.Metadata.Resource(gvr).List(ctx, metav1.ListOptions{Limit: 1}); apierrors.IsForbidden(err) {
			namespace = w.Namespace
		}
		informer := metadatainformer.NewFilteredMetadataInformer(w.Metadata, gvr, namespace, 0, nil,
			func(o *metav1.ListOptions) { o.LabelSelector = valuesSelector }).Informer()
		// SetTransform and AddEventHandler cannot fail before the informer has started.
		_ = informer.SetTransform(onlyIdentity)
		_, _ = informer.AddEventHandler(w.handler(ctx, resource))
		running.Go(func() { informer.RunWithContext(ctx) })
		informers[resource] = informer
	}
	w.informers.Store(&informers)
	running.Wait()
}

// onlyIdentity is an informer transform that retains only an object's namespace, name and resourceVersion.
// Annotations such as last-applied-configuration can hold a copy of a Secret's data.
func onlyIdentity(object any) (any, error) {
	if o, ok := object.(*metav1.PartialObjectMetadata); ok {
		o.ObjectMeta = metav1.ObjectMeta{Namespace: o.Namespace, Name: o.Name, ResourceVersion: o.ResourceVersion}
	}
	return object, nil
}

func (w *Values) handler(ctx context.Context, resource string) cache.ResourceEventHandler {
	changed := func(o any) {
		if name, err := cache.DeletionHandlingObjectToName(o); err == nil {
			w.signal(ctx, resource == "secrets", name)
		}
	}
	return cache.ResourceEventHandlerDetailedFuncs{
		AddFunc: func(o any, initial bool) {
			if !initial {
				changed(o)
			}
		},
		UpdateFunc: func(old, now any) { // after a relist, this is also called for unchanged objects
			if old.(metav1.Object).GetResourceVersion() != now.(metav1.Object).GetResourceVersion() {
				changed(now)
			}
		},
		DeleteFunc: changed,
	}
}

func (w *Values) signal(ctx context.Context, secret bool, name cache.ObjectName) {
	var all addons.AddonList
	if err := w.Cache.List(ctx, &all, client.UnsafeDisableDeepCopy); err != nil {
		return // the cache is starting or stopping
	}
	for i := range all.Items {
		a := &all.Items[i]
		if !a.DeletionTimestamp.IsZero() || !w.refersTo(&a.Spec, secret, name) {
			continue
		}

		if err := w.Workflows.AddonMoved(ctx, addon.Ref(a)); err != nil && ctx.Err() == nil {
			w.Log.WarnContext(ctx, "failed to signal changed values; the next sweep retries", "addon", a.Name, "error", err)
		}
	}
}

// refersTo reports whether spec names the Secret or ConfigMap in valuesFrom, substitute.from or decryption. It
// ignores references to the credentials of a git or chart repository.
func (w *Values) refersTo(spec *addons.AddonSpec, secret bool, object cache.ObjectName) bool {
	is := func(isSecret bool, namespace, name string) bool {
		return isSecret == secret && object == cache.NewObjectName(cmp.Or(namespace, w.Namespace), name)
	}
	if d := spec.Decryption; d != nil && is(true, d.SecretRef.Namespace, d.SecretRef.Name) {
		return true
	}
	return slices.ContainsFunc(spec.ValuesFrom, func(from addons.ValuesSource) bool {
		ref := cmp.Or(from.SecretRef, from.ConfigMapRef)
		return ref != nil && is(from.SecretRef != nil, ref.Namespace, ref.Name)
	}) || spec.Substitute != nil && slices.ContainsFunc(spec.Substitute.From, func(from addons.VariablesSource) bool {
		ref := cmp.Or(from.SecretRef, from.ConfigMapRef)
		return ref != nil && is(from.SecretRef != nil, ref.Namespace, ref.Name)
	})
}
