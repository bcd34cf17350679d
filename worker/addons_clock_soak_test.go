//go:build soak

package worker_test

import (
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

// TestSoakClockJumpDoesNotAffectSync moves the worker's clock by days between planning and applying.
func TestSoakClockJumpDoesNotAffectSync(t *testing.T) {
	t.Parallel()
	w := newAddonWorld(t)
	var step atomic.Int64
	now := func() time.Time { return time.Now().Add(time.Duration(step.Load())) }
	w.options.Activities.Now = now
	w.options.Activities.Previewer.Now = now
	var refuse atomic.Bool
	w.before = func(r *http.Request) {
		if refuse.Load() && r.Method != http.MethodGet && r.URL.Query().Get("dryRun") == "" && strings.HasSuffix(r.URL.Path, "/configmaps/shop") {
			r.URL.Path = "/api/v1/namespaces/none/configmaps/shop" // a namespace that does not exist
		}
	}
	w.run()
	r := racer{w, nil, w.create(configMapManifest("shop", "c0"), func(o *addons.Addon) { o.Spec.ManualSync = true })}
	r.await(r.o, "a plan is pending", awaitingApproval)
	for i, day := range []time.Duration{24 * time.Hour, -24 * time.Hour, -48 * time.Hour, 0} {
		color := fmt.Sprintf("c%d", i)
		r.source.set(r.o.Name, configMapManifest("shop", color))
		r.wake(r.o)
		r.await(r.o, "a plan is pending", awaitingApproval)
		step.Store(int64(day))
		r.approve()
		if got := r.configMap(r.o, "shop").Data["color"]; got != color {
			t.Errorf("with the clock off by %s, the color after approval is %q, want %q", day, got, color)
		}
	}
	before := r.configMap(r.o, "shop")
	r.must(r.live.Patch(t.Context(), before, merge(`{"data":{"color":"c2"}}`), client.FieldOwner("somebody")))
	r.wake(r.o)
	pending := r.await(r.o, "the same change is pending again", awaitingApproval)
	refuse.Store(true)
	r.patch(r.o, `{"spec":{"approve":"`+pending.Status.Plan.Hash+`"}}`)
	r.await(r.o, "the sync failed", func(o *addons.Addon) bool { return o.Status.Phase == addons.PhaseError })
	refuse.Store(false)
	step.Store(int64(24 * time.Hour))
	r.patch(r.o, notePatch)
	after := r.await(r.o, "it is Synced under the earlier approval", synced)
	if got := r.configMap(r.o, "shop").Data["color"]; got != "c3" {
		t.Errorf("the color is %q, want c3", got)
	}
	for _, h := range after.Status.History {
		if ago := time.Since(h.At.Time); ago < -time.Minute || ago > time.Hour {
			t.Errorf("a history entry has the time %s", h.At)
		}
	}
}
