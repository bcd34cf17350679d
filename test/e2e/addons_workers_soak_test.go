//go:build soak

package e2e

import (
	"fmt"
	"os/exec"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"go.temporal.io/api/workflowservice/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/testutil"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

// TestSoakTwoWorkersDoNothingTwice kills a worker while a commit is rolled out. Addons are cluster-scoped, so it is the
// only soak test that may use the shared control plane, and it must not run beside TestComponents.
func TestSoakTwoWorkersDoNothingTwice(t *testing.T) {
	t.Parallel()
	size := testutil.PickSize(6, 20)
	config := localtest.ControlPlane(t)
	live := localtest.Client(t, config)
	limited := serviceAccountConfig(t, live, config)
	c := &addonGroup{t: t, live: live, size: size, namespace: localtest.Namespace(t, live, "crowd"), dir: t.TempDir()}
	server, namespace := localtest.Temporal(t)
	worker := []string{"worker", "--only", "addons", "--cache-dir"}
	dying := launchKillable(t, limited, server, namespace, append(worker, t.TempDir())...)
	launchComponent(t, worker[0], limited, server, namespace, append(worker[1:], t.TempDir())...)
	launchComponent(t, "starter", limited, server, namespace, "--only", "addons", "--addon-sweep-interval", "1s", "--leader-elect=false")
	temporal := localtest.DialTemporal(t, server, namespace)

	c.commitPage("one")
	c.create()
	c.awaitSynced("one", 1)
	c.commitPage("two")
	eventually.Until(t, "the rollout is in progress", func() bool { return c.count("two") > size/4 })
	if err := dying.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	c.awaitSynced("two", 2)
	c.drift()
	c.awaitSynced("two", 3)

	before := c.versions()
	sweeps := func() int64 {
		n, err := temporal.CountWorkflow(t.Context(), &workflowservice.CountWorkflowExecutionsRequest{
			Query: `WorkflowType="AddonSweep" AND ExecutionStatus="Completed"`,
		})
		if err != nil {
			t.Fatal(err)
		}
		return n.Count
	}
	seen := sweeps()
	// A sweep on the killed worker blocks the Schedule until its heartbeat times out after a minute.
	eventually.Within(t, "three more sweeps", 3*time.Minute, func() bool { return sweeps() >= seen+4 }) // one may have been in progress
	if diff := cmp.Diff(before, c.versions()); diff != "" {
		t.Errorf("objects that were in sync were written (-before +after):\n%s", diff)
	}
	c.uninstall()
}

// launchKillable starts a component that the test may kill.
func launchKillable(t *testing.T, config *rest.Config, temporal, namespace string, args ...string) *exec.Cmd {
	t.Helper()
	args = append(args, "--kubeconfig", localtest.Kubeconfig(t, config), "--temporal-address", temporal, "--temporal-namespace", namespace)
	cmd := exec.Command(program, args...) // #nosec G204 -- the program under test
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = cmd.Process.Kill() // already killed, unless the test failed
		_ = cmd.Wait()
	})
	return cmd
}

func (c *addonGroup) create() {
	c.t.Helper()
	for i := range c.size {
		c.must(c.live.Create(c.t.Context(), c.newAddon(i)))
	}
}

// drift edits the live ConfigMap of every add-on in the group.
func (c *addonGroup) drift() {
	c.t.Helper()
	theirs := client.RawPatch("application/merge-patch+json", []byte(`{"data":{"page":"theirs"}}`))
	for i := range c.size {
		o := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: c.namespace, Name: c.name(i)}}
		c.must(c.live.Patch(c.t.Context(), o, theirs))
	}
}

func (c *addonGroup) pages() []corev1.ConfigMap {
	c.t.Helper()
	var all corev1.ConfigMapList
	c.must(c.live.List(c.t.Context(), &all, client.InNamespace(c.namespace), client.HasLabels{addons.LabelAddon}))
	return all.Items
}

// count returns how many ConfigMaps have the given page value.
func (c *addonGroup) count(page string) (n int) {
	c.t.Helper()
	for _, o := range c.pages() {
		if o.Data["page"] == page {
			n++
		}
	}
	return n
}

// awaitSynced waits until every add-on is Ready with the given page value. syncs is the exact number of
// entries, all successful, that each status.history must have.
func (c *addonGroup) awaitSynced(page string, syncs int) {
	c.t.Helper()
	eventually.Sees(c.t, "all have page "+page, 3*time.Minute, func() (bool, string) {
		ready := 0
		for _, a := range c.list() {
			if a.Status.Ready() && len(a.Status.History) >= syncs {
				ready++
			}
		}
		updated := c.count(page)
		return ready == c.size && updated == c.size, fmt.Sprintf("%d are ready, %d have it", ready, updated)
	})
	for _, a := range c.list() {
		for _, h := range a.Status.History {
			if h.Outcome != addons.OutcomeSucceeded || len(a.Status.History) != syncs {
				c.t.Errorf("page %s of %s: %d syncs in the history, want %d: %s %s", page, a.Name, len(a.Status.History), syncs, h.Outcome, h.Message)
			}
		}
	}
}

// versions returns the resourceVersion of every ConfigMap and Addon.
func (c *addonGroup) versions() map[string]string {
	c.t.Helper()
	out := map[string]string{}
	for _, o := range c.pages() {
		out["ConfigMap "+o.Name] = o.ResourceVersion
	}
	for _, a := range c.list() {
		out["Addon "+a.Name] = a.ResourceVersion
	}
	return out
}

func (c *addonGroup) uninstall() {
	c.t.Helper()
	for _, a := range c.list() {
		c.must(c.live.Delete(c.t.Context(), &a))
	}
	eventually.Sees(c.t, "all are uninstalled", 3*time.Minute, func() (bool, string) {
		return len(c.list()) == 0 && len(c.pages()) == 0, fmt.Sprintf("%d add-ons, %d objects", len(c.list()), len(c.pages()))
	})
}
