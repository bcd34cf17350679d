//go:build soak

package addons_test

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	api "example.com/fairlead/api/client"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/testutil"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

// TestSoakUninstallRandomGraphs removes random dependency graphs in one commit each. A finalizer is removed only while
// everything that its add-on needs still runs.
func TestSoakUninstallRandomGraphs(t *testing.T) {
	parallelUnlessLong(t)

	s := newStage(t, localtest.Fairlead(t), "24h")

	seeds := map[string]uint64{}
	for seed := range testutil.PickSize[uint64](2, 8) {
		seeds[fmt.Sprint(seed)] = seed
	}

	together(t, seeds, func(t *testing.T, _ string, seed uint64) {
		g := newGraph(s, s.subtest(t, fmt.Sprint("g", seed)))
		g.installRandom(rand.New(rand.NewPCG(seed, 51)))
		g.removeAll()
	})
}

// graph is a set of add-ons with their own GitSync and namespace.
type graph struct {
	env
	stage *stage
	repo  string
	// dependsOn is what each definition declares. needs names the add-ons without which its finalizer stays.
	dependsOn, needs map[string][]string
	settings         map[string]string
	// uninstalled names the add-ons that get the trailer.
	uninstalled []string
}

func newGraph(s *stage, e env) *graph {
	// The repository outlives the subtest, because an add-on that cannot be rendered postpones its neighbours' prunes.
	g := &graph{env: e, stage: s, repo: s.TempDir(), dependsOn: map[string][]string{}, needs: map[string][]string{}, settings: map[string]string{}}
	g.run("git", "init", "-b", "main", g.repo)
	g.write("addons/README", "")
	return g
}

func (g *graph) write(file, format string, args ...any) {
	path := filepath.Join(g.repo, file)
	g.must(os.MkdirAll(filepath.Dir(path), 0o750))
	g.must(os.WriteFile(path, fmt.Appendf(nil, format, args...), 0o600))
}

// installRandom installs an acyclic graph. The first add-on has a CRD, and another is confined to a ServiceAccount of
// the add-on "platform". A second commit then hides the use of the CRD, and may add a cycle or a missing dependency.
func (g *graph) installRandom(random *rand.Rand) {
	const configMap = "{apiVersion: v1, kind: ConfigMap, metadata: {name: %s, %s}}"
	platform, operator, user, confined := g.name+"-platform", g.name+"-operator", g.name+"-user", g.name+"-confined"
	g.write(platform+"/a.yaml", configMap, platform, "")
	g.write(platform+"/team.yaml", teamObjects, g.name)
	g.write(operator+"/crd.yaml", widgetDefinition, g.name)
	g.write(user+"/widget.yaml", "{apiVersion: %s.example.com/v1, kind: Widget, metadata: {name: %s, finalizers: [example.com/cleanup]}}", g.name, user)
	g.dependsOn[platform], g.dependsOn[user], g.dependsOn[confined] = nil, []string{operator, platform}, []string{platform}
	g.settings[confined] = "serviceAccountRef: {namespace: " + g.name + ", name: deployer}"
	g.settings[user] = "substitute: {from: [{secretRef: {namespace: " + g.name + ", name: variables}}]}"
	names := []string{operator}
	for _, i := range random.Perm(2 + random.IntN(4)) {
		names = append(names, fmt.Sprint(g.name, "-", i))
	}
	for i, name := range names {
		g.dependsOn[name] = slices.DeleteFunc(slices.Clone(names[:i]), func(string) bool { return random.IntN(2) == 0 })
	}
	for _, name := range append(names, user, confined) {
		g.write(name+"/a.yaml", configMap, name+"-controller", "")
		g.write(name+"/b.yaml", configMap, name, "finalizers: [example.com/cleanup]")
		if random.IntN(3) == 0 {
			g.write(name+"/c.yaml", configMap, name+"-data", "annotations: {helm.sh/resource-policy: keep}")
		}
		if random.IntN(5) > 0 || !slices.Contains(names[1:], name) {
			g.uninstalled = append(g.uninstalled, name)
		}
	}
	g.define()
	g.connect()
	g.awaitAll(func(s *addons.AddonStatus) bool { return s.Ready() })

	g.dependsOn[user], g.dependsOn[confined] = nil, nil
	for _, name := range names[1:] {
		switch all := g.closure(name); random.IntN(4) {
		case 0:
			g.dependsOn[name] = append(g.dependsOn[name], "missing")
		case 1:
			if i := slices.IndexFunc(all, func(d string) bool { return slices.Contains(names[1:], d) && d != name }); i >= 0 && !slices.Contains(g.dependsOn[all[i]], name) {
				g.dependsOn[all[i]] = append(g.dependsOn[all[i]], name)
			}
		}
	}
	for name := range g.dependsOn {
		// Within a cycle, no order is right.
		g.needs[name] = slices.DeleteFunc(g.closure(name), func(d string) bool { return d == "missing" || slices.Contains(g.closure(d), name) })
	}
	g.needs[user] = []string{operator}
	g.Logf("dependsOn %v, uninstalled %v", g.dependsOn, g.uninstalled)
	g.define()
	g.awaitGitSync()
	g.awaitAll(func(s *addons.AddonStatus) bool { return s.Phase != addons.PhaseSyncing })
}

const teamObjects = `{apiVersion: v1, kind: ServiceAccount, metadata: {name: deployer}}
---
{apiVersion: v1, kind: Secret, metadata: {name: variables}, stringData: {COLOR: ultramarine}}
---
{apiVersion: rbac.authorization.k8s.io/v1, kind: RoleBinding, metadata: {name: deployer},
  roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: cluster-admin},
  subjects: [{kind: ServiceAccount, name: deployer, namespace: %s}]}`

const widgetDefinition = `{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, metadata: {name: widgets.%[1]s.example.com},
  spec: {group: %[1]s.example.com, scope: Namespaced, names: {kind: Widget, plural: widgets},
    versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}]}}`

func (g *graph) closure(name string) (all []string) {
	for queue := []string{name}; len(queue) > 0; queue = queue[1:] {
		for _, d := range g.dependsOn[queue[0]] {
			if !slices.Contains(all, d) {
				all, queue = append(all, d), append(queue, d)
			}
		}
	}
	return all
}

// define commits the definitions.
func (g *graph) define() {
	for name, dependencies := range g.dependsOn {
		list := ""
		for _, d := range dependencies {
			list += "{name: " + d + "},"
		}
		g.write("addons/"+name+".yaml", "name: %s\nnamespace: %s\nprune: true\ngit: {path: %[1]s}\ndependsOn: [%[3]s]\n%s\n", name, g.name, list, g.settings[name])
	}
	g.commit(g.repo)
}

func (g *graph) connect() {
	spec := addons.GitSyncSpec{Repo: g.repo, Path: "addons", Interval: &metav1.Duration{Duration: 2 * time.Second}}
	source := &addons.GitSync{ObjectMeta: metav1.ObjectMeta{Name: g.name}, Spec: spec}
	g.must(g.client.Create(g.Context(), source))
	g.Cleanup(func() { _ = g.client.Delete(context.Background(), source) }) // it may be gone already
}

func (g *graph) awaitAll(ok func(*addons.AddonStatus) bool) {
	for name := range g.dependsOn {
		eventually.Sees(g, name+" is installed", timeout, func() (bool, string) {
			var a addons.Addon
			g.must(client.IgnoreNotFound(g.client.Get(g.Context(), client.ObjectKey{Name: name}, &a)))
			return a.Status.ObservedGeneration == a.Generation && ok(&a.Status), a.Status.Message
		})
	}
}

// awaitGitSync waits until the GitSync has read the newest commit.
func (g *graph) awaitGitSync() *addons.GitSync {
	head, err := g.command("git", "-C", g.repo, "rev-parse", "HEAD").Output()
	g.must(err)
	source := &addons.GitSync{}
	eventually.Sees(g, "the commit is synced", timeout, func() (bool, string) {
		g.must(g.client.Get(g.Context(), client.ObjectKey{Name: g.name}, source))
		return source.Status.Commit == strings.TrimSpace(string(head)), fmt.Sprint(source.Status.Conditions)
	})
	return source
}

// removeAll removes every add-on but the platform, and the team's objects from that one. It compares both previews
// with the objects that are deleted.
func (g *graph) removeAll() {
	platform := g.name + "-platform"
	for name := range g.dependsOn {
		if name != platform {
			g.must(os.Remove(filepath.Join(g.repo, "addons", name+".yaml")))
		}
	}
	g.must(os.Remove(filepath.Join(g.repo, platform, "team.yaml")))
	checked, prompted := g.previewByCheck(platform), g.previewByAPI()
	before := g.objects()
	g.run("git", "-C", g.repo, "-c", "user.name=test", "-c", "user.email=test@example.com", "commit", "-am", "Remove\n\nFairlead-Uninstall: "+strings.Join(g.uninstalled, ", "))
	g.runOperators()

	// The platform prunes most of its objects, which needs an approval too. It gets that first.
	pending := g.awaitGitSync().Status.PendingRemoval
	g.awaitPlatform(platform, func(s *addons.AddonStatus) bool { return strings.Contains(s.Warning, "-confined may need it") })
	approval := fmt.Appendf(nil, `{"spec":{"approveRemoval":%q}}`, pending.Hash)
	g.must(g.client.Patch(g.Context(), &addons.GitSync{ObjectMeta: metav1.ObjectMeta{Name: g.name}}, client.RawPatch(types.MergePatchType, approval)))
	eventually.Sees(g, "every uninstall finishes", timeout, func() (bool, string) {
		var all addons.AddonList
		g.must(g.client.List(g.Context(), &all, client.MatchingLabels{addons.LabelGitSync: g.name}))
		var left []string
		for _, a := range all.Items {
			left = append(left, a.Name+": "+a.Status.Message)
		}
		return len(left) == 1, strings.Join(left, "\n")
	})
	g.awaitPlatform(platform, func(s *addons.AddonStatus) bool { return s.Ready() && s.ObjectsTotal == 1 })

	after := g.objects()
	deleted := slices.DeleteFunc(slices.Sorted(maps.Keys(before)), func(id string) bool { return after[id] != nil })
	if diff := cmp.Diff(deleted, checked); diff != "" {
		g.Errorf("addon check (-deleted +previewed):\n%s", diff)
	}
	deleted = slices.DeleteFunc(deleted, func(id string) bool { return before[id].Labels[addons.LabelAddon] == platform })
	if diff := cmp.Diff(deleted, prompted); diff != "" {
		g.Errorf("the uninstall prompts (-deleted +previewed):\n%s", diff)
	}
}

// awaitPlatform approves the add-on's plans until its status satisfies ok.
func (g *graph) awaitPlatform(name string, ok func(*addons.AddonStatus) bool) {
	eventually.Sees(g, name+" syncs", timeout, func() (bool, string) {
		var a addons.Addon
		g.must(g.client.Get(g.Context(), client.ObjectKey{Name: name}, &a))
		if p := a.Status.Plan; a.Status.Phase == addons.PhaseOutOfSync && p.Hash != a.Spec.Approve {
			g.must(g.client.Patch(g.Context(), &a, client.RawPatch(types.MergePatchType, fmt.Appendf(nil, `{"spec":{"approve":%q}}`, p.Hash))))
		}
		return ok(&a.Status), a.Status.Message
	})
}

// previewByCheck returns what `addon check` lists as deleted, for the uninstalled add-ons and the changed one.
func (g *graph) previewByCheck(changed string) (deleted []string) {
	var name string
	for line := range strings.Lines(g.stage.fairlead("addon", "check", filepath.Join(g.repo, "addons"), "--against", "HEAD")) {
		if title, ok := strings.CutPrefix(line, "=== "); ok {
			name, _, _ = strings.Cut(title, ":")
		}
		if id, ok := strings.CutPrefix(line, "delete  "); ok && (name == changed || slices.Contains(g.uninstalled, name)) {
			deleted = append(deleted, strings.TrimSpace(id))
		}
	}
	return slices.Sorted(slices.Values(deleted))
}

// previewByAPI returns what the uninstall prompts list as deleted.
func (g *graph) previewByAPI() (deleted []string) {
	c, err := api.New(api.Options{URL: g.stage.apiURL, Token: readToken})
	g.must(err)
	for _, name := range g.uninstalled {
		plan, err := c.PlanUninstall(g.Context(), name)
		g.must(err)
		for _, i := range plan.Deleted {
			deleted = append(deleted, fmt.Sprintf("%s %s/%s", schema.GroupKind{Group: i.Group, Kind: i.Kind}, i.Namespace, i.Name))
		}
	}
	return slices.Sorted(slices.Values(deleted))
}

// objects returns the graph's objects by ID. It omits a kind that cannot be listed.
func (g *graph) objects() map[string]*metav1.PartialObjectMetadata {
	all := map[string]*metav1.PartialObjectMetadata{}
	for _, kind := range []string{"ConfigMap.v1.", "Secret.v1.", "ServiceAccount.v1.", "RoleBinding.v1.rbac.authorization.k8s.io", "Widget.v1." + g.name + ".example.com"} {
		gvk, _ := schema.ParseKindArg(kind)
		var list metav1.PartialObjectMetadataList
		list.SetGroupVersionKind(*gvk)
		_ = g.client.List(g.Context(), &list, client.InNamespace(g.name))
		for _, o := range list.Items {
			o.SetGroupVersionKind(*gvk)
			all[fmt.Sprintf("%s %s/%s", gvk.GroupKind(), o.Namespace, o.Name)] = &o
		}
	}
	return all
}

// runOperators removes the finalizer of each terminating object, which has the name of its add-on, provided that the
// controllers that it needs still exist.
func (g *graph) runOperators() {
	var running sync.WaitGroup
	g.Cleanup(running.Wait)
	running.Go(func() {
		wait.UntilWithContext(g.Context(), func(ctx context.Context) {
			all := g.objects()
			for id, o := range all {
				if o.DeletionTimestamp == nil {
					continue
				}
				for _, name := range g.needs[o.Name] {
					if all["ConfigMap "+g.name+"/"+name+"-controller"] == nil {
						g.Errorf("%s is terminating, but %s was uninstalled first", id, name)
					}
				}
				_ = g.client.Patch(ctx, o, client.RawPatch(types.MergePatchType, []byte(`{"metadata":{"finalizers":null}}`))) // the next poll retries
			}
		}, time.Second)
	})
}
