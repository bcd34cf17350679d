package worker_test

import (
	"crypto/rand"
	"strings"
	"sync"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/clock"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/activities/addon/setstore"
	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/pkg/eventually"
)

// lose deletes the Secrets of one kind of set of an add-on, and returns them.
func (w *addonWorld) lose(o *addons.Addon, kind setstore.Kind) []corev1.Secret {
	w.t.Helper()
	var kept corev1.SecretList
	w.must(w.live.List(w.t.Context(), &kept, client.InNamespace(w.system),
		client.MatchingLabels{"sets.rendimiento.ai/addon": o.Name, "sets.rendimiento.ai/kind": string(kind)}))
	if len(kept.Items) == 0 {
		w.t.Errorf("%s has no %s", o.Name, kind)
	}
	for i := range kept.Items {
		w.must(w.live.Delete(w.t.Context(), &kept.Items[i]))
	}
	return kept.Items
}

// failing says whether the status tells an error with these words.
func failing(words string) func(*addons.Addon) bool {
	return func(o *addons.Addon) bool {
		return o.Status.Phase == addons.PhaseError && strings.Contains(o.Status.Message, words)
	}
}

const (
	noted     = `{"metadata":{"annotations":{"rendimiento.ai/note":"looked at"}}}`
	uninstall = `{"metadata":{"annotations":{"rendimiento.ai/uninstall":"true"}}}`
)

func TestSetsThatAreLost(t *testing.T) {
	w := newAddonWorld(t)
	w.run()
	var group sync.WaitGroup
	for _, kind := range []setstore.Kind{setstore.Render, setstore.Plan} { // those of an approved plan are made anew
		r := racer{w, nil, w.create(colored("shop", "blue"), func(o *addons.Addon) { o.Spec.ManualSync = true })}
		group.Go(func() {
			waits := r.sees(r.o, "a plan waits", waiting)
			r.lose(r.o, kind)
			r.patch(r.o, `{"spec":{"approve":"`+waits.Status.Plan.Hash+`"}}`)
			h := r.sees(r.o, "it is Synced without its "+string(kind), synced).Status.History
			if len(h) != 1 || h[0].PlanHash != waits.Status.Plan.Hash || h[0].Who != "somebody" {
				t.Errorf("the history is %+v, want the plan %s", h, waits.Status.Plan.Hash)
			}
		})
	}
	o := w.create(colored("shop", "blue") + job("bye", "pre-delete"))
	group.Go(func() {
		w.sees(o, "it is Synced", synced)
		w.lose(o, setstore.Render)
		w.noticed(o, noted)
		w.uninstall(o)
		w.endJob(o, "bye") // the hook is known again
		w.gone(o)
	})
	group.Wait()
}

// uninstall deletes an add-on and its objects. It signals only after the deletion, because an
// earlier reconcile could repair the damage that the test has set up.
func (w *addonWorld) uninstall(o *addons.Addon) {
	w.t.Helper()
	w.must(w.live.Patch(w.t.Context(), o, merge(uninstall)))
	w.must(w.live.Delete(w.t.Context(), o))
	w.wake(o)
}

// gone waits until an add-on is.
func (w *addonWorld) gone(o *addons.Addon) {
	w.t.Helper()
	eventually.Until(w.t, o.Name+" is gone", func() bool {
		return apierrors.IsNotFound(w.live.Get(w.t.Context(), client.ObjectKeyFromObject(o), &addons.Addon{}))
	})
}

func TestNothingGoesByAnInventoryThatIsLost(t *testing.T) {
	w := newAddonWorld(t)
	w.run()
	o := w.create(colored("shop", "blue"), func(o *addons.Addon) { o.Spec.Prune = true })
	w.sees(o, "it is Synced", synced)
	lost := w.lose(o, setstore.Inventory)
	w.source.set(o.Name, colored("other", "blue"))
	w.wake(o)
	w.sees(o, "it tells what is lost", failing("restore its Secret"))
	w.uninstall(o)
	told := w.sees(o, "it tells what is lost, and how to leave the objects", func(o *addons.Addon) bool {
		return !o.DeletionTimestamp.IsZero() && failing("restore its Secret")(o)
	})
	if strings.Contains(told.Status.Message, "sync the add-on again") || w.configMap(o, "shop").Name == "" {
		t.Errorf("it tells %q, and has %v", told.Status.Message, w.configMap(o, "shop"))
	}
	for i := range lost {
		w.must(w.live.Create(t.Context(), &corev1.Secret{
			ObjectMeta: metav1.ObjectMeta{Namespace: w.system, Name: lost[i].Name, Labels: lost[i].Labels, Annotations: lost[i].Annotations},
			Type:       lost[i].Type, Data: lost[i].Data,
		}))
	}
	w.patch(o, noted)
	w.gone(o)
	if left := w.configMap(o, "shop"); left.Name != "" {
		t.Errorf("%v is left", left)
	}
}

func TestAnUninstallWithoutItsInventoryIsNone(t *testing.T) {
	w := newAddonWorld(t)
	w.run()
	o := w.create(colored("shop", "blue"))
	kept := w.sees(o, "it is Synced", synced).Status.Sets.Inventory
	w.writeStatus(o, func(s *addons.AddonStatus) { s.Sets.Inventory = "" })
	w.uninstall(o)
	w.sees(o, "it tells what is missing", failing("restore status.sets.inventory"))
	w.writeStatus(o, func(s *addons.AddonStatus) { s.Sets.Inventory = kept })
	w.wake(o)
	w.gone(o)
	if left := w.configMap(o, "shop"); left.Name != "" {
		t.Errorf("%v is left", left)
	}
}

// TestAKeyThatIsLost: whoever deleted it is told by the first worker that starts without it,
// and may restore it.
func TestAKeyThatIsLost(t *testing.T) {
	w := newAddonWorld(t)
	o := w.create(colored("shop", "blue"))
	open := func() {
		sets, err := setstore.Open(t.Context(), setstore.Options{Client: w.live, Namespace: w.system, Clock: clock.RealClock{}, Random: rand.Reader})
		w.must(err)
		*w.options.Activities.Store.Store = *sets
	}
	t.Run("before", func(t *testing.T) {
		w := w.with(t)
		w.run()
		w.sees(o, "it is Synced", synced)
	})
	key := &corev1.Secret{}
	w.must(w.live.Get(t.Context(), client.ObjectKey{Namespace: w.system, Name: setstore.KeySecret}, key))
	w.must(w.live.Delete(t.Context(), key.DeepCopy()))
	open()
	t.Run("without", func(t *testing.T) {
		w := w.with(t)
		w.run()
		w.source.set(o.Name, colored("other", "blue"))
		w.wake(o)
		told := w.sees(o, "it tells what is lost", failing("or the key in Secret "+setstore.KeySecret+" changed")).Status.Message
		if strings.Contains(told, "delete secret") || w.configMap(o, "shop").Name == "" {
			t.Errorf("it tells %q", told)
		}
	})
	w.must(w.live.Delete(t.Context(), &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: w.system, Name: setstore.KeySecret}}))
	key.ResourceVersion, key.UID = "", ""
	w.must(w.live.Create(t.Context(), key))
	t.Run("with it again, and without reopening the store", func(t *testing.T) {
		w := w.with(t)
		w.run()
		w.patch(o, noted)
		w.sees(o, "it is Synced", synced)
		if w.configMap(o, "other").Name == "" {
			t.Error("it is not as the source says")
		}
	})
}

// with is the same world for another test.
func (w *addonWorld) with(t *testing.T) *addonWorld {
	out := *w
	out.t = t
	return &out
}
