//go:build soak

package addons_test

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/google/go-cmp/cmp"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/watch"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/pkg/testutil"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

// fleetObjects are the objects of each app of the fleet.
const fleetObjects = `
{apiVersion: v1, kind: ConfigMap, metadata: {name: APP}, data: {a: b}}
---
{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: APP}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}
---
{apiVersion: apps/v1, kind: Deployment, metadata: {name: APP}, spec: {selector: {matchLabels: {app: APP}},
 template: {metadata: {labels: {app: APP}}, spec: {containers: [{name: main, image: example.test/a}]}}}}
`

var fleetApps = []string{"db", "web", "cache", "queue"}

// TestSoakArgoCDFleetHandOver moves an app of apps and an ApplicationSet from a running Argo CD in two parts. One app
// goes back before the Remove step, and one after it.
func TestSoakArgoCDFleetHandOver(t *testing.T) {
	if !isolated(t) {
		return
	}
	m := newFleet(operator{env: newArgoCluster(t).subtest(t, "fleet")})
	disturbances := m.watchObjects()

	m.adopt("db", "cache")
	m.shell(m.steps["Remove"])
	m.repo.Push("Remove the apps", map[string]string{"apps/db.yaml": "", "list/cache.yaml": ""})
	m.shell(uncomment(m.steps["Resume"]))
	m.verify()
	m.wantNoFight([]string{"web", "queue"}, []string{"db", "cache"})

	m.adopt("web")
	m.release("web")
	m.shell(uncomment(m.steps["To go back"]))
	m.wantNoFight([]string{"web", "queue"}, []string{"db", "cache"})

	m.adopt()
	m.shell(m.steps["Remove"])
	m.verify()
	m.wantEqual("Argo CD's apps", m.shell("kubectl -n argocd get applications,applicationsets -o name"), "")
	m.wantNoFight(nil, fleetApps)

	m.release("db")
	m.run("kubectl", "apply", "-f", m.write("db.yaml", m.leaf("db")))
	m.wantNoFight([]string{"db"}, fleetApps[1:])
	if seen := disturbances(); len(seen) > 0 {
		t.Errorf("objects were disturbed:\n%s", strings.Join(seen, "\n"))
	}

	// Each app must be managed by the tool that has it now.
	m.shell(fmt.Sprintf(`kubectl -n %s patch configmap db web cache queue -p '{"data":{"a":"drift"}}'`, m.name))
	eventually.Sees(m, "the drift is corrected", timeout, func() (bool, string) {
		values := m.shell("kubectl -n " + m.name + " get configmap db web cache queue -o jsonpath={..data.a}")
		return values == "b b b b", values
	})
}

// newFleet has Argo CD deploy a root with the apps db and web, and a set that generates cache and queue.
func newFleet(o operator) *migration {
	files := map[string]string{"list/cache.yaml": "app: cache", "list/queue.yaml": "app: queue", "addons/README": "Add-ons"}
	for _, name := range fleetApps {
		files[name+"/all.yaml"] = strings.ReplaceAll(fleetObjects, "APP", name)
	}
	repo := testutil.NewGitRepo(o, files)
	m := &migration{operator: o, repo: repo, url: repo.Serve().URL}
	repo.Push("Add the apps", map[string]string{"apps/db.yaml": m.leaf("db"), "apps/web.yaml": m.leaf("web"), "apps/set.yaml": m.set("set")})
	m.run("kubectl", "apply", "-f", m.write("root.yaml", m.app("root", "argocd", m.folder("apps"))))
	for _, name := range fleetApps {
		m.awaitApp(name, "Succeeded", "status", "operationState", "phase")
	}
	m.must(m.client.Create(m.Context(), &addons.GitSync{ObjectMeta: metav1.ObjectMeta{Name: m.name}, Spec: addons.GitSyncSpec{Repo: m.url}}))
	return m
}

// adopt imports the named apps, or all that are left, and follows the steps up to Commit.
func (m *migration) adopt(names ...string) {
	command := "fairlead addon import --out " + m.out()
	for _, name := range names {
		command += " argocd/" + m.name + "-" + name
	}
	report := m.shell(command)
	m.Log(report)
	m.steps = stepsOf(report)
	m.shell(m.steps["Pause"] + m.steps["Protect"])
	m.pushDefinitions(nil)
	if len(names) == 0 {
		names = fleetApps
	}
	for _, name := range names {
		eventually.Sees(m, name+" is Synced", timeout, func() (bool, string) {
			return m.field(addonKind, m.name+"-"+name, "status", "phase") == "Synced", m.field(addonKind, m.name+"-"+name, "status", "message")
		})
	}
}

func (m *migration) out() string {
	return filepath.Join(m.repo.Git("rev-parse", "--show-toplevel"), "addons")
}

func (m *migration) pushDefinitions(files map[string]string) {
	m.repo.Push("Change the add-ons", files)
	m.run("kubectl", "annotate", "--overwrite", "gitsync/"+m.name, addons.AnnotationRefresh+"="+m.repo.Git("rev-parse", "HEAD"))
}

// release deletes an app's definition, and waits until its add-on is gone.
func (m *migration) release(name string) {
	m.pushDefinitions(map[string]string{"addons/" + m.name + "-" + name + ".yaml": ""})
	eventually.Within(m, "the add-on is deleted", timeout, func() bool { return m.field(addonKind, m.name+"-"+name, "metadata", "uid") == "absent" })
}

func (m *migration) verify() {
	m.Helper()
	eventually.Sees(m, "--verify succeeds", timeout, func() (bool, string) {
		out, err := m.tryShell(m.steps["Verify"])
		return err == nil, out
	})
}

// wantNoFight has both tools reconcile their apps twice. The second round must write nothing.
func (m *migration) wantNoFight(ofArgoCD, ofFairlead []string) {
	m.Helper()
	round := func() string {
		for _, name := range ofArgoCD {
			m.refreshApp(name)
			m.awaitApp(name, "absent", "metadata", "annotations", "argocd.argoproj.io/refresh")
			m.awaitApp(name, "Synced", "status", "sync", "status")
		}
		for _, name := range ofFairlead {
			addon := m.env
			addon.name += "-" + name
			addon.refresh(addons.PhaseSynced)
		}
		return m.shell("kubectl -n " + m.name + " get configmaps,pvc,deployments -o jsonpath={..metadata.resourceVersion}")
	}
	first := round()
	m.wantEqual("the resource versions after another round", round(), first)
}

// watchObjects watches the apps' objects. The returned function stops, and lists each deletion and change of content.
func (m *migration) watchObjects() func() []string {
	var (
		mu    sync.Mutex
		seen  []string
		group sync.WaitGroup
	)
	ctx, cancel := context.WithCancel(m.Context())
	for _, kind := range []string{"ConfigMapList.v1.", "PersistentVolumeClaimList.v1.", "DeploymentList.v1.apps"} {
		gvk, _ := schema.ParseKindArg(kind)
		list := &unstructured.UnstructuredList{}
		list.SetGroupVersionKind(*gvk)
		m.must(m.client.List(ctx, list, client.InNamespace(m.name)))
		before := map[string]string{}
		for _, item := range list.Items {
			before[item.GetName()] = contentOf(&item)
		}
		events, err := m.client.Watch(ctx, list, client.InNamespace(m.name), &client.ListOptions{Raw: &metav1.ListOptions{ResourceVersion: list.GetResourceVersion()}})
		m.must(err)
		group.Go(func() {
			for event := range events.ResultChan() {
				item, ok := event.Object.(*unstructured.Unstructured)
				if !ok || event.Type == watch.Modified && contentOf(item) == before[item.GetName()] {
					continue
				}
				mu.Lock()
				seen = append(seen, fmt.Sprint(event.Type, " ", item.GetKind(), " ", item.GetName(), cmp.Diff(before[item.GetName()], contentOf(item))))
				mu.Unlock()
			}
			if ctx.Err() == nil {
				m.Errorf("the watch of %s ended early", kind)
			}
		})
	}
	m.Cleanup(group.Wait)
	return func() []string {
		cancel()
		group.Wait()
		return seen
	}
}

func contentOf(item *unstructured.Unstructured) string {
	return fmt.Sprint(item.GetUID(), item.GetDeletionTimestamp(), item.Object["spec"], item.Object["data"])
}
