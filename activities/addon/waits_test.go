package addon_test

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	"example.com/fairlead/activities/addon"
	"example.com/fairlead/activities/addon/watch"
	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/addons/preview"
	"example.com/fairlead/internal/addons/promotion"
	"example.com/fairlead/internal/pkg/kube"
)

// The statuses in this test never change, and their messages match no hold.
func TestWatchWaitsSignalsByFieldsAndIgnoresStatusMessages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		must := func(err error) {
			t.Helper()
			if err != nil {
				t.Fatal(err)
			}
		}
		scheme, err := kube.Scheme()
		must(err)
		// The bubble's clock starts at midnight UTC.
		opens := metav1.NewTime(time.Now().Add(22 * time.Hour))
		nightly := syncedAddon("nightly", func(a *addons.Addon) {
			a.Finalizers = nil
			a.Spec.Windows = []addons.Window{{Cron: "0 22 * * *", Duration: "1h"}}
			a.Status.Hold = &addons.Hold{Reason: addons.HoldWindow, Message: "other words", Until: &opens}
		})
		cluster := fake.NewClientBuilder().WithScheme(scheme).WithObjects(nightly).Build()
		freeze := promotion.FreezeSwitch{Client: cluster, Namespace: "system"}
		setFreeze := func(reason string) {
			_, err := freeze.Set(t.Context(), reason, "ann")
			must(err)
		}
		w := &fakeWorkflows{}
		a := &addon.Activities{
			Client: cluster, System: "system", Workflows: w, Log: localtest.Quiet(), Now: time.Now,
			Previewer: &preview.Previewer{Directory: &preview.Directory{Cache: cluster}},
		}
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		go watch.Waits(ctx, a)
		// Each wait ends between two checks.
		time.Sleep(time.Second / 2)
		wantSignals := func(when string, want ...string) {
			t.Helper()
			time.Sleep(100 * time.Second)
			if got := w.drain(); !slices.Equal(got, want) {
				t.Errorf("%s: signals = %v, want %v", when, got, want)
			}
		}

		wantSignals("while the status shows the window's opening")
		setFreeze("incident")
		wantSignals("while the status does not show the freeze", "nightly", "nightly")

		must(cluster.Delete(ctx, nightly))
		must(cluster.Create(ctx, syncedAddon("frozen", func(a *addons.Addon) {
			a.Status.Hold = &addons.Hold{Reason: addons.HoldFreeze, Message: "other words"}
		})))
		wantSignals("when a freeze is first seen", "frozen")
		wantSignals("while the freeze is unchanged")

		w.setFailure(errors.New("no connection to Temporal"))
		setFreeze("another incident")
		wantSignals("during an outage")
		w.setFailure(nil)
		wantSignals("after the freeze's reason changed in an outage", "frozen")

		_, err = freeze.Clear(ctx)
		must(err)
		wantSignals("after the freeze", "frozen", "frozen")
	})
}

func (w *fakeWorkflows) setFailure(err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.fail = err
}
