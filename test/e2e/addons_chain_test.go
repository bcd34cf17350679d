package e2e

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/eventually"
)

const chainLength = 5

// TestADependencyWakesWhomItConcerns has no sweep that would.
func TestADependencyWakesWhomItConcerns(t *testing.T) {
	config := localtest.ControlPlane(t)
	live := localtest.Client(t, config)
	limited := ofFairlead(t, live, config)
	server, namespace := localtest.Temporal(t)
	launchPart(t, "worker", limited, server, namespace, "--only", "addons", "--cache-dir", t.TempDir())
	launchPart(t, "starter", limited, server, namespace, "--only", "addons", "--leader-elect=false", "--addon-sweep-interval", "1h")
	c := &workersCrowd{t: t, live: live, size: chainLength, namespace: localtest.Namespace(t, live, "chain"), dir: t.TempDir()}
	c.render("one")
	for i := chainLength - 1; i >= 0; i-- {
		c.must(live.Create(t.Context(), c.link(i)))
	}
	t.Run("a chain that was made in reverse order is synced in order", func(t *testing.T) {
		c := c.with(t)
		c.sees("all are Synced", func() bool { return c.ready() == chainLength })
		var versions []int
		for i := range chainLength { // none is written again
			version, err := strconv.Atoi(c.page(i).ResourceVersion)
			c.must(err)
			versions = append(versions, version)
		}
		if !slices.IsSorted(versions) {
			t.Errorf("the objects have the versions %v", versions)
		}
	})
	t.Run("a circle that an edit makes is told, and its end mends it", func(t *testing.T) {
		c := c.with(t)
		c.edit(0, fmt.Sprintf(`{"spec":{"dependsOn":[{"name":%q}]}}`, c.name(chainLength-1)))
		c.sees("the circle is told", func() bool {
			a := c.addon(0)
			return a.Status.Phase == addons.PhaseError && strings.Contains(a.Status.Message, "has a cycle")
		})
		c.edit(0, `{"spec":{"dependsOn":null}}`)
		c.sees("all are Synced", func() bool { return c.ready() == chainLength })
	})
	t.Run("what depends on one that is not ready stays as it is", func(t *testing.T) {
		c := c.with(t)
		c.edit(0, `{"spec":{"suspend":true}}`)
		c.sees("it is suspended", func() bool { return c.addon(0).Status.Phase == addons.PhaseSuspended })
		c.stays(1, `{"spec":{"prune":true}}`)
		c.edit(0, `{"spec":{"suspend":false}}`)
		c.sees("all are Synced", func() bool { return c.ready() == chainLength })
	})
	t.Run("and on one that goes, and comes again", func(t *testing.T) {
		c := c.with(t)
		c.must(live.Delete(t.Context(), c.addon(0)))
		c.sees("it is gone", func() bool { return c.addon(0).Name == "" })
		c.stays(1, `{"spec":{"prune":false}}`)
		c.must(live.Create(t.Context(), c.link(0)))
		c.sees("all are Synced, and known to work", func() bool { return c.ready() == chainLength })
	})
	// The workers of later tests would otherwise reconcile these Addons.
	for _, a := range c.of() {
		c.must(live.Delete(t.Context(), &a))
	}
	c.sees("all are deleted", func() bool { return len(c.of()) == 0 })
}

// stays edits one, and fails the test unless it is Synced after that, with the same object.
func (c *workersCrowd) stays(i int, json string) {
	c.t.Helper()
	before := c.page(i)
	c.edit(i, json)
	c.sees("the edit is seen", func() bool {
		a := c.addon(i)
		return a.Status.Phase == addons.PhaseSynced && a.Status.ObservedGeneration == a.Generation
	})
	if diff := cmp.Diff(before, c.page(i)); diff != "" {
		c.t.Errorf("its object is another (-before +after):\n%s", diff)
	}
}

func (c *workersCrowd) with(t *testing.T) *workersCrowd {
	out := *c
	out.t = t
	return &out
}

// link is an add-on that depends on the one before it.
func (c *workersCrowd) link(i int) *addons.Addon {
	a := c.one(i)
	a.Annotations = nil
	if i > 0 {
		a.Spec.DependsOn = []addons.Dependency{{Name: c.name(i - 1)}}
	}
	return a
}

func (c *workersCrowd) edit(i int, json string) {
	c.t.Helper()
	c.must(c.live.Patch(c.t.Context(), c.addon(i), client.RawPatch("application/merge-patch+json", []byte(json))))
}

// addon is one as it is now; one without a name if there is none.
func (c *workersCrowd) addon(i int) *addons.Addon {
	c.t.Helper()
	a := &addons.Addon{}
	c.must(client.IgnoreNotFound(c.live.Get(c.t.Context(), client.ObjectKey{Name: c.name(i)}, a)))
	return a
}

// page is the object of one; one without a name if there is none.
func (c *workersCrowd) page(i int) *corev1.ConfigMap {
	c.t.Helper()
	o := &corev1.ConfigMap{}
	c.must(client.IgnoreNotFound(c.live.Get(c.t.Context(), client.ObjectKey{Namespace: c.namespace, Name: c.name(i)}, o)))
	return o
}

// ready is how many are Synced, and work.
func (c *workersCrowd) ready() (n int) {
	c.t.Helper()
	for _, a := range c.of() {
		if a.ReadyForDependents() {
			n++
		}
	}
	return n
}

// sees waits, and tells what the add-ons say.
func (c *workersCrowd) sees(what string, so func() bool) {
	c.t.Helper()
	eventually.Sees(c.t, what, 3*time.Minute, func() (bool, string) {
		var all []string
		for _, a := range c.of() {
			all = append(all, fmt.Sprintf("%s %s: %s", a.Name, a.Status.Phase, a.Status.Message))
		}
		return so(), strings.Join(all, "; ")
	})
}
