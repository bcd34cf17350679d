//go:build verify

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
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

const chainLength = 3

// testAddonChangeReconcilesItsDependents checks that a change to an add-on triggers a reconcile of its dependents.
// The sweep interval is long, so only the dependency's signal can trigger it.
func testAddonChangeReconcilesItsDependents(t *testing.T) {
	config := localtest.ControlPlane(t)
	live := localtest.Client(t, config)
	limited := serviceAccountConfig(t, live, config)
	server, namespace := localtest.Temporal(t)
	launchComponent(t, "worker", limited, server, namespace, "--only", "addons", "--cache-dir", t.TempDir())
	launchComponent(t, "starter", limited, server, namespace, "--only", "addons", "--leader-elect=false", "--addon-sweep-interval", "1h")
	c := &addonGroup{t: t, live: live, size: chainLength, namespace: localtest.Namespace(t, live, "chain"), dir: t.TempDir()}
	c.commitPage("one")
	for i := chainLength - 1; i >= 0; i-- {
		c.must(live.Create(t.Context(), c.chainLink(i)))
	}
	t.Run("a chain created in reverse order is synced in order", func(t *testing.T) {
		c := c.with(t)
		c.await("all are Synced", func() bool { return c.ready() == chainLength })
		var versions []int
		for i := range chainLength { // each ConfigMap is written once, so the resource versions give the order
			version, err := strconv.Atoi(c.page(i).ResourceVersion)
			c.must(err)
			versions = append(versions, version)
		}
		if !slices.IsSorted(versions) {
			t.Errorf("the objects have the versions %v", versions)
		}
	})
	t.Run("a cycle is reported until it is removed", func(t *testing.T) {
		c := c.with(t)
		c.edit(0, fmt.Sprintf(`{"spec":{"dependsOn":[{"name":%q}]}}`, c.name(chainLength-1)))
		c.await("the cycle is reported", func() bool {
			a := c.addon(0)
			return a.Status.Phase == addons.PhaseError && strings.Contains(a.Status.Message, "has a cycle")
		})
		c.edit(0, `{"spec":{"dependsOn":null}}`)
		c.await("all are Synced", func() bool { return c.ready() == chainLength })
	})
	t.Run("suspending a dependency does not change its dependents", func(t *testing.T) {
		c := c.with(t)
		c.edit(0, `{"spec":{"suspend":true}}`)
		c.await("it is suspended", func() bool { return c.addon(0).Status.Phase == addons.PhaseSuspended })
		c.editWithoutEffect(1, `{"spec":{"prune":true}}`)
		c.edit(0, `{"spec":{"suspend":false}}`)
		c.await("all are Synced", func() bool { return c.ready() == chainLength })
	})
	t.Run("recreating a dependency does not change its dependents", func(t *testing.T) {
		c := c.with(t)
		c.must(live.Delete(t.Context(), c.addon(0)))
		c.await("the dependency is deleted", func() bool { return c.addon(0).Name == "" })
		c.editWithoutEffect(1, `{"spec":{"prune":false}}`)
		c.must(live.Create(t.Context(), c.chainLink(0)))
		c.await("all are Synced and healthy", func() bool { return c.ready() == chainLength })
	})
	// The workers of later tests would otherwise reconcile these Addons.
	for _, a := range c.list() {
		c.must(live.Delete(t.Context(), &a))
	}
	c.await("all are deleted", func() bool { return len(c.list()) == 0 })
}

// editWithoutEffect patches add-on i, and checks that it is Synced again with its ConfigMap unchanged.
func (c *addonGroup) editWithoutEffect(i int, json string) {
	c.t.Helper()
	before := c.page(i)
	c.edit(i, json)
	c.await("the edit is seen", func() bool {
		a := c.addon(i)
		return a.Status.Phase == addons.PhaseSynced && a.Status.ObservedGeneration == a.Generation
	})
	if diff := cmp.Diff(before, c.page(i)); diff != "" {
		c.t.Errorf("the ConfigMap changed (-before +after):\n%s", diff)
	}
}

func (c *addonGroup) with(t *testing.T) *addonGroup {
	out := *c
	out.t = t
	return &out
}

// chainLink returns add-on i with a dependency on add-on i-1.
func (c *addonGroup) chainLink(i int) *addons.Addon {
	a := c.newAddon(i)
	a.Annotations = nil
	if i > 0 {
		a.Spec.DependsOn = []addons.Dependency{{Name: c.name(i - 1)}}
	}
	return a
}

func (c *addonGroup) edit(i int, json string) {
	c.t.Helper()
	c.must(c.live.Patch(c.t.Context(), c.addon(i), client.RawPatch("application/merge-patch+json", []byte(json))))
}

// addon reads add-on i. The name is empty if it does not exist.
func (c *addonGroup) addon(i int) *addons.Addon {
	c.t.Helper()
	a := &addons.Addon{}
	c.must(client.IgnoreNotFound(c.live.Get(c.t.Context(), client.ObjectKey{Name: c.name(i)}, a)))
	return a
}

// page reads the ConfigMap of add-on i. The name is empty if it does not exist.
func (c *addonGroup) page(i int) *corev1.ConfigMap {
	c.t.Helper()
	o := &corev1.ConfigMap{}
	c.must(client.IgnoreNotFound(c.live.Get(c.t.Context(), client.ObjectKey{Namespace: c.namespace, Name: c.name(i)}, o)))
	return o
}

// ready counts the add-ons that are Synced and healthy.
func (c *addonGroup) ready() (n int) {
	c.t.Helper()
	for _, a := range c.list() {
		if a.ReadyForDependents() {
			n++
		}
	}
	return n
}

// await waits for ok, and reports every add-on's status on timeout.
func (c *addonGroup) await(what string, ok func() bool) {
	c.t.Helper()
	eventually.Sees(c.t, what, 3*time.Minute, func() (bool, string) {
		var all []string
		for _, a := range c.list() {
			all = append(all, fmt.Sprintf("%s %s: %s", a.Name, a.Status.Phase, a.Status.Message))
		}
		return ok(), strings.Join(all, "; ")
	})
}
