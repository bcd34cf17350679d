package worker_test

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"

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
