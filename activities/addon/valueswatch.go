package addon

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"sync"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/metadata"
	"k8s.io/client-go/metadata/metadatainformer"
	"k8s.io/client-go/tools/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/activities/addon/setstore"
	addons "example.com/fairlead/api/addons/v1alpha1"
)

// ValuesWatcher triggers a reconcile when a Secret or ConfigMap that an Addon refers to changes.
// It reads only metadata. Changes that it misses are found by the next sweep.
type ValuesWatcher struct {
	Metadata metadata.Interface
	// Namespace is the system namespace.
	Namespace string
	// Cache holds the Addons.
	Cache     client.Reader
	Workflows Workflows
	Log       *slog.Logger
}

// Run watches until ctx ends.
func (w *ValuesWatcher) Run(ctx context.Context) {
	var running sync.WaitGroup
	for _, resource := range []string{"secrets", "configmaps"} {
		informer := metadatainformer.NewFilteredMetadataInformer(w.Metadata, corev1.SchemeGroupVersion.WithResource(resource), w.Namespace, 0, nil,
			func(o *metav1.ListOptions) { o.LabelSelector = setstore.NotStored }).Informer()
		// Registration fails only on an informer that has stopped.
		_, _ = informer.AddEventHandler(w.handler(ctx, resource))
		running.Go(func() { informer.RunWithContext(ctx) })
	}
	running.Wait()
}

func (w *ValuesWatcher) handler(ctx context.Context, resource string) cache.ResourceEventHandler {
	changed := func(o any) {
		if name, err := cache.DeletionHandlingObjectToName(o); err == nil {
			w.signal(ctx, resource, name.Name)
		}
	}
	return cache.ResourceEventHandlerDetailedFuncs{
		AddFunc: func(o any, initial bool) {
			if !initial {
				changed(o)
			}
		},
		UpdateFunc: func(old, now any) { // a relist reports every object as updated
			if old.(metav1.Object).GetResourceVersion() != now.(metav1.Object).GetResourceVersion() {
				changed(now)
			}
		},
		DeleteFunc: changed,
	}
}

func (w *ValuesWatcher) signal(ctx context.Context, resource, name string) {
	var all addons.AddonList
	if err := w.Cache.List(ctx, &all, client.UnsafeDisableDeepCopy); err != nil {
		return // the cache is starting or stopping
	}
	for i := range all.Items {
		a := &all.Items[i]
		if !a.DeletionTimestamp.IsZero() || !refersTo(&a.Spec, resource, name) {
			continue
		}
		if err := w.Workflows.AddonMoved(ctx, addonRef(a)); err != nil && ctx.Err() == nil {
			w.Log.WarnContext(ctx, "failed to signal changed values; the next sweep retries", "addon", a.Name, "error", err)
		}
	}
}

// refersTo ignores namespaces: a needless reconcile is harmless.
func refersTo(spec *addons.AddonSpec, resource, name string) bool {
	secret := resource == "secrets"
	if secret && spec.Decryption != nil && spec.Decryption.SecretRef.Name == name {
		return true
	}
	return slices.ContainsFunc(spec.ValuesFrom, func(from addons.ValuesSource) bool {
		return secret == (from.SecretRef != nil) && cmp.Or(from.SecretRef, from.ConfigMapRef).Name == name
	}) || spec.Substitute != nil && slices.ContainsFunc(spec.Substitute.From, func(from addons.VariablesSource) bool {
		return secret == (from.SecretRef != nil) && cmp.Or(from.SecretRef, from.ConfigMapRef).Name == name
	})
}
