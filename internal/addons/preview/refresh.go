package preview

import (
	"context"
	"time"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/pkg/fetch"
)

// refresh is the value of an Addon's refresh annotation, and the time at which this process first saw it.
type refresh struct {
	value string
	seen  time.Time
}

// PastCaches returns a context in which a reads nothing from its source that was cached before its last refresh.
func (pv *Previewer) PastCaches(ctx context.Context, a *addons.Addon) context.Context {
	value := a.Annotations[addons.AnnotationRefresh]
	if value == "" {
		return ctx
	}

	stored, _ := pv.refreshes.Load(a.Name)

	last, _ := stored.(refresh)
	if last.value != value {
		last = refresh{value, time.Now()}
		pv.refreshes.Store(a.Name, last)
	}

	return fetch.WithNotBefore(ctx, last.seen)
}
