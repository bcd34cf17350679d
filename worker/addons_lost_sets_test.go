package worker_test

import (
	"crypto/rand"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/clock"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/activities/addon/setstore"
	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/testutil/eventually"
)

// deleteSets deletes the Secrets that store an add-on's sets of one kind, and returns them.
func (w *addonWorld) deleteSets(o *addons.Addon, kind setstore.Kind) []corev1.Secret {
	w.t.Helper()
	var stored corev1.SecretList
	w.must(w.live.List(w.t.Context(), &stored, client.InNamespace(w.system),
		client.MatchingLabels{"sets.rendimiento.ai/addon": o.Name, "sets.rendimiento.ai/kind": string(kind)}))
	if len(stored.Items) == 0 {
		w.t.Errorf("%s has no %s", o.Name, kind)
	}
	for i := range stored.Items {
		w.must(w.live.Delete(w.t.Context(), &stored.Items[i]))
	}
	return stored.Items
}

// failing returns a predicate for phase Error with a message that contains text.
func failing(text string) func(*addons.Addon) bool {
	return func(o *addons.Addon) bool {
		return o.Status.Phase == addons.PhaseError && strings.Contains(o.Status.Message, text)
	}
}

const (
	notePatch = `{"metadata":{"annotations":{"rendimiento.ai/note":"looked at"}}}`
	uninstall = `{"metadata":{"annotations":{"rendimiento.ai/uninstall":"true"}}}`
)

// uninstall deletes an add-on and its objects. It signals only after the deletion, because an
// earlier reconcile could repair the damage that the test has set up.
func (w *addonWorld) uninstall(o *addons.Addon) {
	w.t.Helper()
	w.must(w.live.Patch(w.t.Context(), o, merge(uninstall)))
	w.must(w.live.Delete(w.t.Context(), o))
	w.wake(o)
}

// awaitDeleted waits until the Addon no longer exists.
func (w *addonWorld) awaitDeleted(o *addons.Addon) {
	w.t.Helper()
	eventually.Until(w.t, o.Name+" is deleted", func() bool {
		return apierrors.IsNotFound(w.live.Get(w.t.Context(), client.ObjectKeyFromObject(o), &addons.Addon{}))
	})
}

func TestLostInventoryBlocksPruneAndUninstall(t *testing.T) {
	w := newAddonWorld(t)
	w.run()
	o := w.create(configMapManifest("shop", "blue"), func(o *addons.Addon) { o.Spec.Prune = true })
	w.await(o, "it is Synced", synced)
	lost := w.deleteSets(o, setstore.Inventory)
	w.source.set(o.Name, configMapManifest("other", "blue"))
	w.wake(o)
	w.await(o, "it reports the loss", failing("restore its Secret"))
	w.uninstall(o)
	reported := w.await(o, "the uninstall reports the loss", func(o *addons.Addon) bool {
		return !o.DeletionTimestamp.IsZero() && failing("restore its Secret")(o)
	})
	if strings.Contains(reported.Status.Message, "sync the add-on again") || w.configMap(o, "shop").Name == "" {
		t.Errorf("the message is %q, and the ConfigMap is %v", reported.Status.Message, w.configMap(o, "shop"))
	}
	for i := range lost {
		w.must(w.live.Create(t.Context(), &corev1.Secret{
			ObjectMeta: metav1.ObjectMeta{Namespace: w.system, Name: lost[i].Name, Labels: lost[i].Labels, Annotations: lost[i].Annotations},
			Type:       lost[i].Type, Data: lost[i].Data,
		}))
	}
	w.patch(o, notePatch)
	w.awaitDeleted(o)
	if left := w.configMap(o, "shop"); left.Name != "" {
		t.Errorf("%v is left", left)
	}
}

// TestLostSetStoreKey checks that the first worker to start without the key reports the loss, and that restoring
// the key repairs the add-on.
func TestLostSetStoreKey(t *testing.T) {
	w := newAddonWorld(t)
	o := w.create(configMapManifest("shop", "blue"))
	open := func() {
		sets, err := setstore.Open(t.Context(), setstore.Options{Client: w.live, Namespace: w.system, Clock: clock.RealClock{}, Random: rand.Reader})
		w.must(err)
		*w.options.Activities.Store.Store = *sets
	}
	t.Run("before the key is lost", func(t *testing.T) {
		w := w.with(t)
		w.run()
		w.await(o, "it is Synced", synced)
	})
	key := &corev1.Secret{}
	w.must(w.live.Get(t.Context(), client.ObjectKey{Namespace: w.system, Name: setstore.KeySecret}, key))
	w.must(w.live.Delete(t.Context(), key.DeepCopy()))
	open()
	t.Run("without the key", func(t *testing.T) {
		w := w.with(t)
		w.run()
		w.source.set(o.Name, configMapManifest("other", "blue"))
		w.wake(o)
		reported := w.await(o, "it reports the loss", failing("or the key in Secret "+setstore.KeySecret+" changed")).Status.Message
		if strings.Contains(reported, "delete secret") || w.configMap(o, "shop").Name == "" {
			t.Errorf("the message is %q", reported)
		}
	})
	w.must(w.live.Delete(t.Context(), &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: w.system, Name: setstore.KeySecret}}))
	key.ResourceVersion, key.UID = "", ""
	w.must(w.live.Create(t.Context(), key))
	t.Run("with the restored key, without reopening the store", func(t *testing.T) {
		w := w.with(t)
		w.run()
		w.patch(o, notePatch)
		w.await(o, "it is Synced", synced)
		if w.configMap(o, "other").Name == "" {
			t.Error("the new ConfigMap was not applied")
		}
	})
}

// with returns a copy of w for a subtest.
func (w *addonWorld) with(t *testing.T) *addonWorld {
	out := *w
	out.t = t
	return &out
}
