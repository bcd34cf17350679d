package addon

import (
	"context"
	"crypto/sha256"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/tools/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/health"
	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/storage"
	"example.com/fairlead/internal/pkg/kube/unreadable"
	"example.com/fairlead/temporal/wire"
)

// This file saves requests whose answer the worker's watches already have. A watch can lag, so each use says what
// makes a stale answer harmless.

// cached returns the Addon from the worker's cache, or nil if it is missing or unreadable.
func (a *Activities) cached(ctx context.Context, ref wire.AddonRef) *addons.Addon {
	o := &addons.Addon{}
	err := a.Previewer.Directory.Cache.Get(ctx, client.ObjectKey{Name: ref.Name}, o)
	if err != nil || string(o.UID) != ref.UID || unreadable.Is(o) {
		return nil
	}
	return o
}

// getToClaim is get, but adds the finalizer to a new Addon from the cache. That patch has an optimistic lock, and
// returns the current Addon.
func (a *Activities) getToClaim(ctx context.Context, ref wire.AddonRef) (o *addons.Addon, found bool, err error) {
	if o := a.cached(ctx, ref); o != nil && len(o.Finalizers) == 0 {
		if err := a.addFinalizer(ctx, o); !apierrors.IsConflict(err) && !apierrors.IsNotFound(err) {
			return o, true, err
		}
	}

	return a.get(ctx, ref)
}

// version returns the resourceVersion of one of the "secrets" or "configmaps" in the system namespace, or "" if there
// is no such object. known is false if w is nil or its watch is not ready.
func (w *ValuesWatcher) version(resource, name string) (version string, known bool) {
	if w == nil || w.informers.Load() == nil {
		return "", false
	}
	informer := (*w.informers.Load())[resource]
	known = informer.HasSynced()
	stored, _, _ := informer.GetStore().GetByKey(cache.NewObjectName(w.Namespace, name).String())
	if o, ok := stored.(metav1.Object); ok {
		version = o.GetResourceVersion()
	}
	return version, known
}

// healthKey says that an add-on's objects had a health status at certain resourceVersions. The zero value says
// nothing.
type healthKey [sha256.Size]byte

// healthKeyOf covers the objects that preview.Previewer.Progress reads. It returns the zero value if a version is unknown.
func healthKeyOf(o *addons.Addon, inventory storage.Inventory, state wire.AddonHealth, version func(manifest.ID) string) healthKey {
	text := fmt.Appendln(nil, o.UID, o.Generation, state.Status, state.Advisory)
	for _, owned := range inventory {
		if health.Static(owned.ID.GroupKind) && len(o.Spec.HealthChecks) == 0 {
			continue
		}
		v := version(owned.ID)
		if v == "" {
			return healthKey{}
		}

		// No watch reports that a change has stopped being fresh, so the key does.
		text = fmt.Appendln(text, owned.ID, v, health.IsFreshChange(owned.Changed))
	}
	return sha256.Sum256(text)
}

// version returns the resourceVersion of an add-on's object, or "" if w is nil or does not know the object.
func (w *DriftWatcher) version(id manifest.ID) string {
	if w == nil || w.kinds.Load() == nil {
		return ""
	}
	return w.kinds.Load().Version(id)
}

// rememberHealth stores the outcome of a health check for as long as polls are frequent.
func (w *DriftWatcher) rememberHealth(k healthKey) {
	if w != nil && w.kinds.Load() != nil && k != (healthKey{}) {
		w.health.Set(k, nil, messageDelay)
	}
}

func (w *DriftWatcher) remembersHealth(k healthKey) bool {
	if w == nil || w.kinds.Load() == nil {
		return false
	}
	_, found := w.health.Get(k)
	return found
}
