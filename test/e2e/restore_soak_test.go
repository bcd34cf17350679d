//go:build soak

package e2e

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"filippo.io/age"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/testutil"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

// TestSoakRestore restores one installation into a series of new clusters.
func TestSoakRestore(t *testing.T) {
	t.Parallel()

	w, old := newSite(t)
	w.runDocumented(old, "fairlead backup")

	key, err := age.GenerateX25519Identity() //nolint:staticcheck // most users have X25519 keys
	if err != nil {
		t.Fatal(err)
	}
	w.write("key.txt", []byte(key.String()))
	w.run(old, "fairlead backup encrypted --age-recipient "+key.Recipient().String())
	w.export(old, "proxies", "proxies")
	w.export(old, "pools", "proxypools")
	w.export(old, "addons", "addons")
	w.export(old, "gitsync", "gitsync/apps")
	w.export(old, "logins", "secrets")
	w.export(old, "values", "-n", "fairlead-system", "configmap/db-values")
	w.export(old, "addon-sets-key", "-n", "fairlead-system", "secret/addon-sets-key")
	w.export(old, "histories", "-n", "fairlead-system", "secrets", "--field-selector", "metadata.name!=addon-sets-key")
	old.stop()

	// "owners first" has no step "addons": the restored GitSync creates the Addon, so the exported Addon cannot
	// be restored.
	orders := []struct{ name, steps string }{
		{"members first with status", "logins proxies status addons status staging pools gitsync histories key values app id"},
		{"owners first", "values gitsync pools proxies logins histories key app staging id"},
		{"cluster ID first", "id sweeps app values addons proxies key histories pools logins gitsync"},
	}

	for _, order := range testutil.PickSize(orders[:1], orders) {
		t.Run("kubectl, "+order.name, func(t *testing.T) { w.restoreInOrder(t, old, strings.Fields(order.steps)) })
	}
	t.Run("an Addon of an earlier release without its objects", w.restoreAddonAlone)
	t.Run("as printed, undone, and interrupted", w.restoreRepeatedly)
	t.Run("a staging copy without the add-on's objects", w.copyToStaging)
}

func (w *site) run(s *stack, script string) {
	s.t.Helper()
	if out, err := w.shell(s, script).CombinedOutput(); err != nil {
		s.t.Fatalf("%s: %v\n%s", script, err, out)
	}
}

// restoreInOrder restores the installation into a new cluster with kubectl, in the order of steps, and lets the
// worker react after each step. The cluster starts with a copy of the old lease store.
func (w *site) restoreInOrder(t *testing.T, old *stack, steps []string) {
	s := w.newCluster(t)
	s.start() // creates the state directory
	s.stop()
	w.run(s, fmt.Sprintf("cp %q %q", filepath.Join(old.dir, "leases.db"), s.dir))
	s.start()
	for i, step := range steps {
		switch step {
		case "id":
			w.runDocumented(s, "--cluster-id")
		case "key":
			w.runDocumented(s, "kubectl replace")
		case "status":
			w.restoreStatuses(s, steps[i-1])
		case "staging":
			w.checkWrongCluster(s)
		case "sweeps":
			time.Sleep(15 * time.Second) // give the sweeps time to delete an instance wrongly; there is no event to wait for
		default:
			s.kubectl("apply", "-f", filepath.Join(w.dir, step+".json"))
			awaitReaction(s, step)
		}
		w.checkInstances(t)
	}

	// Only the status records which workflow created an instance. An adopted instance must not name another.
	want := w.state
	if !slices.Contains(steps, "status") {
		want.Workflows = ""
	}

	w.checkRestored(s, want)
	if _, proxy := s.acquire(sessionRequest); proxy.Host != w.sessionProxy {
		t.Errorf("the session moved from %s to %s", w.sessionProxy, proxy.Host)
	}
}

// awaitReaction waits until the worker and the garbage collector have acted on the objects that a step
// restored.
func awaitReaction(s *stack, step string) {
	query := map[string][]string{
		"gitsync": {"addons", "{.status.phase}"}, "addons": {"addons", "{.status.phase}"}, "pools": {"proxypools", "{.status.selector}"},
		"proxies": {"proxies", "{.status.phase}"},
	}[step]
	if query == nil {
		return
	}
	eventually.Sees(s.t, "the worker has seen the "+step, restoreTimeout, func() (bool, string) {
		out := s.kubectl("get", query[0], "-o", "jsonpath={range .items[*]}["+query[1]+"]{end}")
		pools := s.kubectl("get", "proxypools", "-o", "jsonpath={.items[*].metadata.uid}")
		for owner := range strings.FieldsSeq(s.kubectl("get", "proxies", "-o", "jsonpath={.items[*].metadata.ownerReferences[*].uid}")) {
			if !strings.Contains(pools, owner) {
				return false, "a stale owner reference"
			}
		}
		return out != "" && !strings.Contains(out, "[]"), out
	})
}

// restoreStatuses patches the exported statuses back onto the objects. Like Velero, it ignores individual
// failures: an object may be gone, or have a newer status.
func (w *site) restoreStatuses(s *stack, name string) {
	data, _ := os.ReadFile(filepath.Join(w.dir, name+".json"))
	var list unstructured.UnstructuredList
	if err := list.UnmarshalJSON(data); err != nil {
		s.t.Fatal(err)
	}
	restored := 0
	for _, o := range list.Items {
		patch, _ := json.Marshal(map[string]any{"status": o.Object["status"]})
		if exec.Command(localtest.Program(s.t, "kubectl"), "--kubeconfig", s.kubeconfig, "patch", name, o.GetName(), "--subresource=status", "--type=merge", "-p", string(patch)).Run() == nil {
			restored++
		}
	}
	if restored == 0 {
		s.t.Fatalf("no status of the %s was restored", name)
	}
}

// checkWrongCluster verifies that the Managed proxies wait with reason WrongCluster, name the original
// cluster's ID in their message, and cannot be leased.
func (w *site) checkWrongCluster(s *stack) {
	eventually.Sees(s.t, "4 Proxies wait in WrongCluster", restoreTimeout, func() (bool, string) {
		var list crawl.ProxyList
		_ = s.client().List(s.t.Context(), &list)
		waiting := 0
		for _, p := range list.Items {
			if c := p.Status.Condition(crawl.ConditionReady); c != nil && c.Reason == "WrongCluster" && strings.Contains(c.Message, "--cluster-id="+w.clusterID) && p.Status.IP == "" {
				waiting++
			}
		}
		code, _ := s.request(http.MethodPost, "/v1/leases", `{"selector":{"pool":"demo"}}`)
		return waiting == 4 && code == http.StatusConflict, s.kubectl("get", "proxies")
	})
}

func (w *site) restoreAddonAlone(t *testing.T) {
	s := w.newCluster(t)
	s.start()
	waitsFor := func(text string) {
		t.Helper()
		eventually.Sees(t, "the Addon waits for "+text, restoreTimeout, func() (bool, string) {
			message := s.kubectl("get", "addon/db", "-o", "jsonpath={.status.message}")
			return strings.Contains(message, "waiting for "+text), message
		})
	}
	w.run(s, "kubectl annotate --local -f addons.json fairlead.example.com/origin- -o json | kubectl create -f -")
	waitsFor("its release history")
	w.run(s, "kubectl apply -f histories.json -f values.json")
	waitsFor("its Secrets")
	w.runDocumented(s, "kubectl replace")
	waitsFor("its objects")
	s.kubectl("annotate", "addon/db", "fairlead.example.com/skip-restore-wait=true")
	s.kubectl("wait", "addon/db", "--for=condition=Ready", "--timeout=3m")
	if got := s.kubectl("get", "-n", "db", "secret/password", "-o", "jsonpath={.data.password}"); got != w.state.Password {
		t.Error("the password has changed")
	}
}

func (w *site) restoreRepeatedly(t *testing.T) {
	s := w.newCluster(t)
	s.start()
	s.kubectl("apply", "-f", filepath.Join(w.dir, "app.json"))
	w.runDocumented(s, "--dry-run")
	w.checkRestored(s, w.state)

	w.runDocumented(s, "takeover-")
	w.checkInstances(t)

	const restore = "exec fairlead restore encrypted --age-identity key.txt --take-over"
	kills := 0
	for delay := time.Duration(0); ; delay += 10*time.Millisecond + delay/5 {
		cmd, out := w.shell(s, restore), &output{ready: make(chan struct{})}
		cmd.Stdout, cmd.Stderr = out, out
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		out.await(t, "  create ")
		kill := time.AfterFunc(delay, func() { _ = cmd.Process.Kill() })
		if err := cmd.Wait(); err == nil {
			break
		} else if kill.Stop() {
			t.Fatalf("after %d interruptions: %v\n%s", kills, err, out)
		}
		kills++
	}
	t.Logf("the restore was killed %d times", kills)
	w.checkRestored(s, w.state)
	w.run(s, restore)
	w.checkRestored(s, w.state)
}

func (w *site) copyToStaging(t *testing.T) {
	s := w.newCluster(t)
	s.start()
	if out := w.runDocumented(s, "--new-instances"); !strings.Contains(out, "install  Addon db again") {
		t.Error("the plan does not announce the install")
	}
	original := w.clusterID
	w.clusterID = "" // tells settled that these Proxies have new instances, not restored ones
	defer func() { w.clusterID = original }()
	if got := w.settled(s); got.Password != w.state.Password || len(got.Processes) != 2*len(w.state.Processes) {
		t.Errorf("the copy is %+v, want the same password and instances of its own", got)
	}
	s.kubectl("get", "-n", "db", "configmap/initialize")
	s.kubectl("delete", "proxypools,proxies", "--all")
	w.state.VMs[len(w.state.VMs)-1] = "inserts: 2"
	w.checkInstances(t)
}
