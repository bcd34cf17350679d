package addon_test

import (
	"crypto/rand"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	clocktesting "k8s.io/utils/clock/testing"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/activities/addon"
	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/plan"
	"example.com/fairlead/internal/addons/preview"
	"example.com/fairlead/internal/addons/storage"
	"example.com/fairlead/temporal/wire"
)

// addonFixture runs the activities that read and write Addons against a real API server. It cannot render or
// plan; tests store the sets that they need.
type addonFixture struct {
	*addon.Activities
	*testing.T

	// now is the fake clock.
	now *clocktesting.FakePassiveClock
}

func newAddonFixture(t *testing.T) *addonFixture {
	t.Helper()
	config := localtest.ControlPlane(t)
	config.QPS = -1
	c := localtest.Client(t, config)
	now := clocktesting.NewFakePassiveClock(time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC))
	system := localtest.Namespace(t, c, "office")

	sets, err := storage.OpenBlobs(t.Context(), storage.BlobOptions{Client: c, Namespace: system, Clock: now, Random: rand.Reader})
	if err != nil {
		t.Fatal(err)
	}
	store := storage.Store{Blobs: sets}
	return &addonFixture{
		Activities: &addon.Activities{
			Client: c, Store: store, System: system, Workflows: &fakeWorkflows{}, Log: localtest.Quiet(), Now: now.Now,
			Previewer: &preview.Previewer{Sources: &fakeSource{}, Directory: &preview.Directory{Live: c, Cache: c, Store: store}},
		},
		T: t, now: now,
	}
}

// create creates an Addon with the given dependencies.
func (o *addonFixture) create(name string, dependsOn ...string) wire.AddonRef {
	o.Helper()
	a := &addons.Addon{
		ObjectMeta: metav1.ObjectMeta{Name: o.System + "-" + name},
		Spec: addons.AddonSpec{
			Namespace: "default",
			Source:    addons.AddonSource{Git: &addons.GitSource{Repo: "example/addons", Path: "."}},
		},
	}
	for _, d := range dependsOn {
		a.Spec.DependsOn = append(a.Spec.DependsOn, addons.Dependency{Name: o.System + "-" + d})
	}
	o.must(o.Client.Create(o.Context(), a))
	return wire.AddonRef{Name: a.Name, UID: string(a.UID)}
}

func (o *addonFixture) must(err error) {
	o.Helper()
	if err != nil {
		o.Fatal(err)
	}
}

func (o *addonFixture) read(ref wire.AddonRef) *addons.Addon {
	o.Helper()
	var a addons.Addon
	o.must(o.Client.Get(o.Context(), client.ObjectKey{Name: ref.Name}, &a))
	return &a
}

// edit updates an Addon as a user would.
func (o *addonFixture) edit(ref wire.AddonRef, change func(*addons.Addon)) {
	o.Helper()
	a := o.read(ref)
	change(a)
	o.must(o.Client.Update(o.Context(), a, client.FieldOwner("owner")))
}

func (o *addonFixture) delete(ref wire.AddonRef) {
	o.Helper()
	o.must(o.Client.Delete(o.Context(), o.read(ref)))
}

func (o *addonFixture) claim(ref wire.AddonRef) wire.AddonClaim {
	o.Helper()
	c, err := o.Claim(o.Context(), ref)
	o.must(err)
	return c
}

func (o *addonFixture) publish(in wire.AddonPublishInput) {
	o.Helper()
	o.must(o.Publish(o.Context(), in))
}

// putRender stores a render with the given YAML objects and one Job for each hook, and returns its digest.
func (o *addonFixture) putRender(ref wire.AddonRef, objects string, hooks map[string]manifest.Event) string {
	o.Helper()
	r := storage.Render{Revision: "demo-1.0.0", Content: "content"}
	var err error
	if objects != "" {
		r.Set.Objects, err = manifest.Parse("demo/templates/all.yaml", []byte(objects))
		o.must(err)
	}
	for _, name := range slices.Sorted(maps.Keys(hooks)) {
		job := &unstructured.Unstructured{Object: map[string]any{
			"apiVersion": "batch/v1", "kind": "Job", "metadata": map[string]any{"name": name, "namespace": "default"},
		}}
		r.Set.Hooks = append(r.Set.Hooks, manifest.Hook{
			Object: manifest.Object{Unstructured: job}, Events: []manifest.Event{hooks[name]},
			DeletePolicies: []manifest.DeletePolicy{manifest.BeforeHookCreation},
		})
	}
	d, err := o.Store.PutRender(o.Context(), ref.Name, r)
	o.must(err)
	return string(d)
}

// putInventory stores an inventory of count ConfigMaps with long names, and returns its digest.
func (o *addonFixture) putInventory(ref wire.AddonRef, count int) string {
	o.Helper()

	var all storage.Inventory
	for i := range count {
		owned := plan.Owned{UID: "u"}
		owned.ID.Kind, owned.ID.Namespace = "ConfigMap", "default"
		owned.ID.Name = fmt.Sprintf("%s-%05d", strings.Repeat("n", 240), i)
		all = append(all, owned)
	}
	d, err := o.Store.PutInventory(o.Context(), ref.Name, all)
	o.must(err)
	return string(d)
}

// putPlan stores a plan and returns its digest.
func (o *addonFixture) putPlan(ref wire.AddonRef, render string, items ...plan.Item) string {
	o.Helper()
	p := storage.Plan{Plan: plan.Plan{Hash: "plan", Items: items}, Render: storage.Digest(render)}
	d, err := o.Store.PutPlan(o.Context(), ref.Name, p)
	o.must(err)
	return string(d)
}

// loseSet deletes the first chunk of a set, so that reading the set fails with storage.ErrNotFound.
func (o *addonFixture) loseSet(digest string) {
	o.Helper()
	first := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: o.System, Name: "addon-set-" + digest + "-0"}}
	o.must(o.Client.Delete(o.Context(), first))
}

func asJSON(t *testing.T, v any) string {
	t.Helper()
	data, err := json.Marshal(v)
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}
