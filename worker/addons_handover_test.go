package worker_test

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

// handover is two add-ons in one namespace. The tests move the ConfigMap "moved" from the first to the second.
type handover struct {
	*addonWorld

	from, to *addons.Addon
	uid      types.UID
}

func newHandover(t *testing.T, change ...func(*addonWorld)) *handover {
	t.Helper()
	m := &handover{addonWorld: newAddonWorld(t)}
	for _, f := range change {
		f(m.addonWorld)
	}
	m.run()
	prune := func(o *addons.Addon) { o.Spec.Prune = true }
	m.from = m.create(configMapManifest("own", "red")+configMapManifest("moved", "red"), prune)
	m.to = m.create(configMapManifest("other", "red"), prune, func(o *addons.Addon) { o.Spec.Namespace = m.from.Name })
	m.await(m.from, "it is synced", synced)
	m.await(m.to, "it is synced", synced)
	m.awaitIdle(m.from)
	m.uid = m.configMap(m.from, "moved").UID
	return m
}

// edits returns the sources of both add-ons after the move.
func (m *handover) edits() map[string]string {
	return map[string]string{m.from.Name: configMapManifest("own", "red"), m.to.Name: configMapManifest("other", "red") + configMapManifest("moved", "blue")}
}

// awaitTakeover waits until the second add-on owns the object and has updated it in place.
func (m *handover) awaitTakeover() {
	m.t.Helper()
	m.await(m.to, "it has taken the object over", func(o *addons.Addon) bool {
		return synced(o) && o.Status.ObjectsTotal == 2
	})
	m.checkOwner(m.to, "blue")
}

func (m *handover) checkOwner(o *addons.Addon, color string) {
	m.t.Helper()
	live := m.configMap(m.from, "moved")
	if live.UID != m.uid || live.Labels[addons.LabelAddon] != o.Name || live.Data["color"] != color {
		m.t.Errorf("uid %s, labels %v, data %v; want uid %s, owner %s, color %s", live.UID, live.Labels, live.Data, m.uid, o.Name, color)
	}
}

func blocked(o *addons.Addon) bool { return o.Status.Phase == addons.PhaseBlocked }

func TestAnObjectMovesToAnotherAddon(t *testing.T) {
	t.Parallel()
	t.Run("the new owner reconciles first", func(t *testing.T) {
		m := newHandover(t)
		m.source.set(m.to.Name, m.edits()[m.to.Name])
		m.wake(m.to)
		o := m.await(m.to, "it is blocked by the other add-on", blocked)
		if !strings.Contains(o.Status.Message, "it belongs to the add-on "+m.from.Name) {
			t.Errorf("its message is %q", o.Status.Message)
		}
		m.source.set(m.from.Name, m.edits()[m.from.Name])
		m.wake(m.from)
		m.awaitTakeover() // no sweep is needed to unblock the new owner
		if after := m.await(m.from, "it is synced", synced); after.Status.Plan.Prune != 0 {
			t.Errorf("it plans %+v", after.Status.Plan)
		}
	})
	t.Run("in one commit, and the old owner reconciles first", func(t *testing.T) {
		m := newHandover(t)
		m.source.push("c2", m.edits())
		m.wake(m.from)
		m.await(m.from, "it is synced to the commit", func(o *addons.Addon) bool { return synced(o) && o.Status.Revision == "c2" })
		m.checkOwner(m.from, "red")
		m.wake(m.to)
		m.awaitTakeover()
	})
	t.Run("the new owner depends on the old owner", func(t *testing.T) {
		m := newHandover(t)
		to := m.create(configMapManifest("moved", "blue"), func(o *addons.Addon) {
			o.Spec.Namespace, o.Spec.AllowAdoptChanges = m.from.Name, true
			o.Spec.DependsOn = []addons.Dependency{{Name: m.from.Name}, {Name: "not-there-yet"}}
		})
		m.await(to, "it is Pending", func(o *addons.Addon) bool { return o.Status.Phase == addons.PhasePending })
		m.source.set(m.from.Name, configMapManifest("own", "red"))
		m.wake(m.from)
		m.await(m.from, "it is synced without the object", func(o *addons.Addon) bool { return synced(o) && o.Status.Plan.Unchanged == 1 })
		m.checkOwner(m.from, "red")
		m.patch(to, `{"spec":{"dependsOn":[{"name":"`+m.from.Name+`"}]}}`)
		m.await(to, "it has taken the object over", synced)
		m.checkOwner(to, "blue")
	})
}

// staleCache lists the Addons in snapshot while that is set.
type staleCache struct {
	client.Reader

	snapshot atomic.Pointer[addons.AddonList]
}

func (b *staleCache) List(ctx context.Context, list client.ObjectList, options ...client.ListOption) error {
	if snapshot := b.snapshot.Load(); snapshot != nil {
		snapshot.DeepCopyInto(list.(*addons.AddonList))
		return nil
	}
	return b.Reader.List(ctx, list, options...)
}

// TestLabelAloneDoesNotTransferOwnership uses an object that a user created and labelled. The add-on in the label
// never owned it, so taking it over is an adoption.
func TestLabelAloneDoesNotTransferOwnership(t *testing.T) {
	t.Parallel()
	m := newHandover(t)
	o := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: m.from.Name, Name: "precious", Labels: map[string]string{addons.LabelAddon: m.from.Name}}}
	o.Data = map[string]string{"color": "red"}
	m.must(m.live.Create(t.Context(), o))
	m.source.set(m.to.Name, configMapManifest("other", "red")+configMapManifest("precious", "blue"))
	m.wake(m.to)
	now := m.await(m.to, "the adoption is blocked", blocked)
	if live := m.configMap(m.from, "precious"); live.Data["color"] != "red" || !strings.Contains(now.Status.Message, "allowAdoptChanges") {
		t.Errorf("%q; the object has %v", now.Status.Message, live.Data)
	}
}
