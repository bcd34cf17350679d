package addon_test

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/activities/addon/watch"
	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/render"
	"example.com/fairlead/internal/addons/source"
	"example.com/fairlead/internal/addons/storage"
	"example.com/fairlead/internal/pkg/testutil/eventually"
	"example.com/fairlead/temporal/wire"
)

func TestOnlyDriftSignalsTheWorkflow(t *testing.T) {
	const service = "{apiVersion: v1, kind: Service, metadata: {name: web, namespace: NS}, spec: {clusterIP: None}}"
	w := newWorld(t, addons.AddonSpec{}, service, configMap("first", "blue"), configMap("second", "blue"))
	w.syncOnce()
	w.status(func(s *addons.AddonStatus) { s.Phase = addons.PhaseSynced })
	var signalled sync.Map
	watcher := &watch.Drift{Cache: w.admin, Live: w.admin, Previewer: w.Previewer, Log: localtest.Quiet()}
	watcher.Signal = func(_ context.Context, d wire.AddonDrift) error {
		if len(d.Objects) == 0 || strings.Contains(fmt.Sprint(d.Objects), "Service") {
			t.Errorf("unexpected signal %v", d)
		}
		for _, o := range d.Objects {
			signalled.Store(o, true)
		}
		return nil
	}
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	running.Go(func() { watcher.Run(t.Context()) })
	for _, name := range []string{"first", "second"} {
		status := fmt.Appendf(nil, `{"status":{"conditions":[{"type":%q,"status":"True","reason":"Test","lastTransitionTime":"2026-01-01T00:00:00Z"}]}}`, name)
		w.must(w.admin.Status().Patch(t.Context(), w.live(service), client.RawPatch(types.MergePatchType, status)))
		w.patch(service, `{"metadata":{"annotations":{"theirs":"`+name+`"}}}`)
		w.patch(configMap(name, "blue"), `{"data":{"color":"red"}}`)
		eventually.Until(t, "the drift is signalled", func() bool {
			_, ok := signalled.Load("ConfigMap " + w.ns + "/" + name)
			return ok
		})
	}
}

// lookupSource is a fake source whose chart reads its ConfigMaps back with lookup. Once rotated is set, it
// reports any change to them as a rotated value.
type lookupSource struct {
	*fakeSource
	rotated atomic.Bool
}

func (s *lookupSource) Render(ctx context.Context, a *addons.Addon, known ...storage.Render) (source.Rendered, error) {
	out, err := s.fakeSource.Render(ctx, a, known...)
	out.Answers = []render.Answer{{Question: render.Question{APIVersion: "v1", Kind: "ConfigMap"}}}
	return out, err
}

func (s *lookupSource) Follow(_ context.Context, _ *addons.Addon, k storage.Render, changed []manifest.ID) (storage.Render, bool, error) {
	return k, len(changed) > 0 && s.rotated.Load(), nil
}

func TestARotationIsSignalledDuringABackoff(t *testing.T) {
	object := configMap("first", "blue")
	w := newWorld(t, addons.AddonSpec{}, object)
	chart, now := &lookupSource{fakeSource: w.source}, time.Now()
	w.Previewer.Sources = chart
	w.Previewer.Now = func() time.Time { return now } // frozen, so that a backoff never expires
	w.syncOnce()
	w.status(func(s *addons.AddonStatus) { s.Phase = addons.PhaseSynced })
	var repairs, rotations atomic.Int32
	watcher := &watch.Drift{Cache: w.admin, Live: w.admin, Previewer: w.Previewer, Log: localtest.Quiet()}
	watcher.Signal = func(_ context.Context, d wire.AddonDrift) error {
		switch {
		case d.Addon != w.ref:
		case chart.rotated.Load():
			rotations.Add(1)
		default:
			repairs.Add(1)
		}
		return nil
	}
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	running.Go(func() { watcher.Run(t.Context()) })
	w.patch(object, `{"data":{"color":"red"}}`)
	eventually.Until(t, "the object backs off", func() bool {
		if repairs.Load() > 5 {
			return true
		}
		watcher.Check(w.ref.Name)
		return false
	})
	chart.rotated.Store(true)
	for i := range int32(2) { // twice, because the last Check above may cause the first signal
		w.patch(object, fmt.Sprintf(`{"data":{"color":"rotated-%d"}}`, i))
		eventually.Until(t, "the rotation is signalled", func() bool { return rotations.Load() > i })
	}
}
