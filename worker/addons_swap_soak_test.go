//go:build soak

package worker_test

import (
	"fmt"
	"testing"

	"k8s.io/apimachinery/pkg/types"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

// ring is a set of add-ons in one namespace. Each has one object that it retains and one, moved-N, that passes
// to the next add-on.
type ring struct {
	*addonWorld

	all  []*addons.Addon
	uids []types.UID
}

func placeWithdrawn(i int) string { return fmt.Sprintf("moved-%d", i) }

func newRing(t *testing.T, n int) *ring {
	t.Helper()
	r := &ring{addonWorld: newAddonWorld(t)}
	r.run()
	for i := range n {
		r.all = append(r.all, r.create(configMapManifest(fmt.Sprintf("own-%d", i), "red")+configMapManifest(placeWithdrawn(i), "red"), func(o *addons.Addon) {
			o.Spec.Prune = true
			if i > 0 {
				o.Spec.Namespace = r.all[0].Name
			}
		}))
	}
	for i, o := range r.all {
		r.await(o, "it is synced", synced)
		r.uids = append(r.uids, r.configMap(r.all[0], placeWithdrawn(i)).UID)
	}
	return r
}

// rotate moves each moved-N object to the next add-on in one commit.
func (r *ring) rotate() {
	texts := map[string]string{}
	for i, o := range r.all {
		texts[o.Name] = configMapManifest(fmt.Sprintf("own-%d", i), "red") + configMapManifest(placeWithdrawn((i+len(r.all)-1)%len(r.all)), "blue")
	}
	r.source.push("c2", texts)
}

func (r *ring) awaitRotation() {
	r.t.Helper()
	for i := range r.all {
		next := r.all[(i+1)%len(r.all)]
		r.await(next, "it has taken the object over", func(o *addons.Addon) bool { return synced(o) && o.Status.Revision == "c2" })
		live := r.configMap(r.all[0], placeWithdrawn(i))
		if live.UID != r.uids[i] || live.Labels[addons.LabelAddon] != next.Name || live.Data["color"] != "blue" {
			r.t.Errorf("%s has uid %s, labels %v, data %v; want uid %s, owner %s, color blue", placeWithdrawn(i), live.UID, live.Labels, live.Data, r.uids[i], next.Name)
		}
	}
}

func TestSoakAddonsSwapObjects(t *testing.T) {
	t.Parallel()
	for _, n := range []int{2, 3} {
		t.Run(fmt.Sprintf("%d add-ons, reconciled in turn", n), func(t *testing.T) {
			r := newRing(t, n)
			r.rotate()
			r.wake(r.all[0])
			r.await(r.all[0], "it is blocked by the last add-on", blocked)
			for _, o := range r.all[1:] {
				r.wake(o)
			}
			r.awaitRotation() // no sweep is needed to unblock the add-ons
		})
	}
	t.Run("the old owner's approval is required", func(t *testing.T) {
		r := newRing(t, 2)
		r.patch(r.all[0], `{"spec":{"manualSync":true}}`)
		r.await(r.all[0], "it is Synced with manualSync", func(o *addons.Addon) bool { return synced(o) && o.Status.ObservedGeneration == o.Generation })
		r.rotate()
		r.wake(r.all[0])
		r.await(r.all[0], "it is blocked by the other add-on", blocked)
		r.wake(r.all[1])
		r.await(r.all[1], "it is blocked by the other add-on", blocked)
		r.wake(r.all[0])
		pending := r.await(r.all[0], "it waits for an approval", awaitingApproval)
		if live := r.configMap(r.all[0], placeWithdrawn(0)); live.Labels[addons.LabelAddon] != r.all[0].Name || live.Data["color"] != "red" {
			t.Errorf("labels %v, data %v before the approval", live.Labels, live.Data)
		}
		r.patch(r.all[0], `{"spec":{"approve":"`+pending.Status.Plan.Hash+`"}}`)
		r.awaitRotation()
	})
}

// TestSoakObjectMovesToStalledAddon moves an object to an add-on that cannot sync yet.
func TestSoakObjectMovesToStalledAddon(t *testing.T) {
	t.Parallel()
	t.Run("suspended", func(t *testing.T) {
		m := newHandover(t)
		m.patch(m.to, `{"spec":{"suspend":true}}`)
		m.await(m.to, "it is suspended", func(o *addons.Addon) bool { return o.Status.Phase == addons.PhaseSuspended })
		m.source.push("c2", m.edits())
		m.awaitRelease()
		m.patch(m.to, `{"spec":{"suspend":false}}`)
		m.awaitTakeover()
	})
	t.Run("failing until the commit fixes it", func(t *testing.T) {
		m := newHandover(t)
		m.source.set(m.to.Name, configMapManifest("other", "red")+"apiVersion: example.com/v1\nkind: Unknown\nmetadata: {name: x, namespace: NS}\n")
		m.wake(m.to)
		m.await(m.to, "it is in error", func(o *addons.Addon) bool { return o.Status.Phase == addons.PhaseError })
		m.source.push("c2", m.edits())
		m.awaitRelease()
		m.patch(m.to, `{"spec":{"allowAdoptChanges":true}}`) // the edit triggers a retry
		m.awaitTakeover()
	})
	t.Run("failing after it was blocked on the object", func(t *testing.T) {
		m := newHandover(t)
		m.source.set(m.to.Name, m.edits()[m.to.Name])
		m.wake(m.to)
		m.await(m.to, "it is blocked by the other add-on", blocked)
		m.source.set(m.to.Name, "{") // cannot be rendered
		m.wake(m.to)
		m.await(m.to, "it is in error", func(o *addons.Addon) bool { return o.Status.Phase == addons.PhaseError })
		m.source.push("c2", map[string]string{m.from.Name: m.edits()[m.from.Name]})
		m.awaitRelease()
		m.source.set(m.to.Name, m.edits()[m.to.Name])
		m.patch(m.to, `{"spec":{"title":"mended"}}`) // the edit triggers a retry
		m.awaitTakeover()
	})
	t.Run("with a plan that waits for a dependency", func(t *testing.T) {
		m := newHandover(t)
		m.source.set(m.to.Name, configMapManifest("other", "blue"))
		m.patch(m.to, `{"spec":{"dependsOn":[{"name":"not-there"}]}}`)
		m.await(m.to, "it is Pending", func(o *addons.Addon) bool { return o.Status.Phase == addons.PhasePending })
		m.source.push("c2", m.edits())
		m.awaitRelease()
		m.patch(m.to, `{"spec":{"dependsOn":null}}`)
		m.awaitTakeover()
	})
}

// awaitRelease waits until the first add-on is synced without the object, and checks that the object was not
// pruned.
func (m *handover) awaitRelease() {
	m.t.Helper()
	m.wake(m.from)
	m.await(m.from, "it is synced to the commit", func(o *addons.Addon) bool { return synced(o) && o.Status.Revision == "c2" })
	m.checkOwner(m.from, "red")
}

func TestSoakAnObjectMovesWhenTheOldOwnerSyncsFirst(t *testing.T) {
	t.Parallel()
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
			o.Spec.Namespace = m.from.Name
			o.Spec.AllowAdoptChanges = true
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
