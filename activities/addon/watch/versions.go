package watch

import (
	"context"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/tools/cache"

	"example.com/fairlead/activities/addon"
	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/temporal/wire"
)

// This file answers the activities' questions from the watches.

// Version implements addon.ValuesWatch.
func (w *Values) Version(resource, name string) (version string, known bool) {
	if w.informers.Load() == nil {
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

// Version implements addon.ObjectWatch.
func (w *Drift) Version(id manifest.ID) string {
	if w.kinds.Load() == nil {
		return ""
	}

	return w.kinds.Load().Version(id)
}

// RememberHealth caches the outcome of a health check for as long as polls are frequent.
func (w *Drift) RememberHealth(k addon.HealthKey) {
	if w.kinds.Load() != nil && k != (addon.HealthKey{}) {
		w.health.Set(k, nil, addon.MessageDelay)
	}
}

// RemembersHealth implements addon.ObjectWatch.
func (w *Drift) RemembersHealth(k addon.HealthKey) bool {
	if w.kinds.Load() == nil {
		return false
	}

	_, found := w.health.Get(k)

	return found
}

// SignalHealth implements addon.ObjectWatch.
func (w *Drift) SignalHealth(ctx context.Context, ref wire.AddonRef) error {
	return w.Signal(ctx, wire.AddonDrift{Addon: ref, Health: true})
}
