package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"go.temporal.io/api/workflowservice/v1"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/eventually"
)

// No other parallel test may use the shared control plane, because Addons are cluster-scoped.
func TestTwoWorkersDoNothingTwice(t *testing.T) {
	t.Parallel()
	killOneOfTwoWorkers(t, 6)
}

// killOneOfTwoWorkers kills a worker while a commit is rolled out to size add-ons.
func killOneOfTwoWorkers(t *testing.T, size int) {
	config := localtest.ControlPlane(t)
	live := localtest.Client(t, config)
	limited := ofFairlead(t, live, config)
	c := &workersCrowd{t: t, live: live, size: size, namespace: localtest.Namespace(t, live, "crowd"), dir: t.TempDir()}
	server, namespace := localtest.Temporal(t)
	worker := []string{"worker", "--only", "addons", "--cache-dir"}
	dying := mortal(t, limited, server, namespace, append(worker, t.TempDir())...)
	launchPart(t, worker[0], limited, server, namespace, append(worker[1:], t.TempDir())...)
	launchPart(t, "starter", limited, server, namespace, "--only", "addons", "--addon-sweep-interval", "1s", "--leader-elect=false")
	temporal := localtest.DialTemporal(t, server, namespace)

	c.render("one")
	c.create()
	c.become("one", 1)
	c.render("two")
	eventually.Until(t, "the change is under way", func() bool { return c.count("two") > size/4 })
	if err := dying.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	c.become("two", 2)
	c.drift()
	c.become("two", 3)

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
	eventually.Within(t, "three more sweeps", 3*time.Minute, func() bool { return sweeps() >= seen+4 }) // one may be at its end
	if diff := cmp.Diff(before, c.versions()); diff != "" {
		t.Errorf("what is in sync was written (-before +after):\n%s", diff)
	}
	c.uninstall()
}

// mortal runs a part that may be killed.
func mortal(t *testing.T, config *rest.Config, temporal, namespace string, args ...string) *exec.Cmd {
	t.Helper()
	args = append(args, "--kubeconfig", localtest.Kubeconfig(t, config), "--temporal-address", temporal, "--temporal-namespace", namespace)
	cmd := exec.Command(program, args...) // #nosec G204 -- the program under test
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = cmd.Process.Kill() // it was killed already, unless the test has failed
		_ = cmd.Wait()
	})
	return cmd
}

// workersCrowd is many add-ons of one repository, each with a folder of one ConfigMap.
type workersCrowd struct {
	t              *testing.T
	live           client.Client
	size           int
	namespace, dir string
}

func (c *workersCrowd) name(i int) string { return fmt.Sprintf("%s-%d", c.namespace, i) }

func (c *workersCrowd) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

// render has the source of all be another one.
func (c *workersCrowd) render(page string) {
	c.t.Helper()
	for i := range c.size {
		folder := filepath.Join(c.dir, c.name(i))
		c.must(os.MkdirAll(folder, 0o750))
		c.must(os.WriteFile(filepath.Join(folder, "page.yaml"), []byte(aConfigMap(c.namespace, c.name(i), page)), 0o600))
	}
	publish(c.t, c.dir, "version", page)
}

func (c *workersCrowd) create() {
	c.t.Helper()
	for i := range c.size {
		c.must(c.live.Create(c.t.Context(), c.one(i)))
	}
}

func (c *workersCrowd) one(i int) *addons.Addon {
	return &addons.Addon{
		ObjectMeta: metav1.ObjectMeta{Name: c.name(i), Annotations: map[string]string{addons.AnnotationUninstall: "true"}},
		Spec: addons.AddonSpec{
			Namespace: c.namespace, Source: addons.AddonSource{Git: &addons.GitSource{Repo: "file://" + c.dir, Path: c.name(i)}},
		},
	}
}

// drift has somebody change all objects.
func (c *workersCrowd) drift() {
	c.t.Helper()
	theirs := client.RawPatch("application/merge-patch+json", []byte(`{"data":{"page":"theirs"}}`))
	for i := range c.size {
		o := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: c.namespace, Name: c.name(i)}}
		c.must(c.live.Patch(c.t.Context(), o, theirs))
	}
}

func (c *workersCrowd) pages() []corev1.ConfigMap {
	c.t.Helper()
	var all corev1.ConfigMapList
	c.must(c.live.List(c.t.Context(), &all, client.InNamespace(c.namespace), client.HasLabels{addons.LabelAddon}))
	return all.Items
}

// count is how many have a page.
func (c *workersCrowd) count(page string) (n int) {
	c.t.Helper()
	for _, o := range c.pages() {
		if o.Data["page"] == page {
			n++
		}
	}
	return n
}

// of are the add-ons of the crowd.
func (c *workersCrowd) of() []addons.Addon {
	c.t.Helper()
	var all addons.AddonList
	c.must(c.live.List(c.t.Context(), &all))
	var out []addons.Addon
	for _, a := range all.Items {
		if a.Spec.Namespace == c.namespace {
			out = append(out, a)
		}
	}
	return out
}

// become waits until all have a page and are Synced, after so many syncs, each of which
// succeeded.
func (c *workersCrowd) become(page string, syncs int) {
	c.t.Helper()
	eventually.Sees(c.t, "all have page "+page, 3*time.Minute, func() (bool, string) {
		ready := 0
		for _, a := range c.of() {
			if a.Status.Ready() && len(a.Status.History) >= syncs {
				ready++
			}
		}
		updated := c.count(page)
		return ready == c.size && updated == c.size, fmt.Sprintf("%d are ready, %d have it", ready, updated)
	})
	for _, a := range c.of() {
		for _, h := range a.Status.History {
			if h.Outcome != addons.OutcomeSucceeded || len(a.Status.History) != syncs {
				c.t.Errorf("page %s of %s: %d syncs in the history, want %d: %s %s", page, a.Name, len(a.Status.History), syncs, h.Outcome, h.Message)
			}
		}
	}
}

// versions are those of all that may be written.
func (c *workersCrowd) versions() map[string]string {
	c.t.Helper()
	out := map[string]string{}
	for _, o := range c.pages() {
		out["ConfigMap "+o.Name] = o.ResourceVersion
	}
	for _, a := range c.of() {
		out["Addon "+a.Name] = a.ResourceVersion
	}
	return out
}

func (c *workersCrowd) uninstall() {
	c.t.Helper()
	for _, a := range c.of() {
		c.must(c.live.Delete(c.t.Context(), &a))
	}
	eventually.Sees(c.t, "all are uninstalled", 3*time.Minute, func() (bool, string) {
		return len(c.of()) == 0 && len(c.pages()) == 0, fmt.Sprintf("%d add-ons, %d objects", len(c.of()), len(c.pages()))
	})
}
