package addon_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/storage"
	"example.com/fairlead/temporal/outcome"
	"example.com/fairlead/temporal/wire"
)

func TestFirstSyncAndAResyncThatWritesNothing(t *testing.T) {
	w := newWorld(t, addons.AddonSpec{}, configMap("a", "blue"), configMap("b", "red"))
	p := w.preview()
	want := wire.AddonPreview{
		Revision: "shop-1.0.0", Hash: p.Hash, Render: p.Render, Plan: p.Plan, Inventory: p.Inventory, PlanHash: p.PlanHash,
		Counts: wire.AddonCounts{Create: 2}, Writes: 2, Lifecycle: "install",
		Summary: "create ConfigMap " + w.ns + "/a, create ConfigMap " + w.ns + "/b",
	}
	if diff := cmp.Diff(want, p); diff != "" || p.Plan == "" || p.PlanHash == "" || p.Inventory == "" {
		t.Fatalf("preview (-want +got):\n%s", diff)
	}
	w.beginSync(p)
	done := w.apply(p, wire.PartAll)
	if diff := cmp.Diff(wire.AddonApplied{Inventory: done.Inventory, Written: 2, Health: wire.AddonHealth{Status: "Healthy"}}, done); diff != "" {
		t.Errorf("applied (-want +got):\n%s", diff)
	}
	w.endSync(p, done)
	w.writes.Store(0)
	again := w.preview()
	want = wire.AddonPreview{
		Revision: "shop-1.0.0", Hash: p.Hash, Render: p.Render, Counts: wire.AddonCounts{Unchanged: 2},
		Health: wire.AddonHealth{Status: "Healthy"},
	}
	if diff := cmp.Diff(want, again); diff != "" {
		t.Errorf("second preview (-want +got):\n%s", diff)
	}
	if n := w.writes.Load(); n != 0 {
		t.Errorf("a preview with nothing to do made %d writes", n)
	}
}

func TestApplyTwiceWritesOnce(t *testing.T) {
	w := newWorld(t, addons.AddonSpec{}, configMap("a", "blue"))
	p := w.preview()
	w.beginSync(p)
	first, second := w.apply(p, wire.PartAll), w.apply(p, wire.PartAll)
	if first.Written != 1 || second.Written != 0 || first.Inventory != second.Inventory {
		t.Errorf("first %+v, second %+v", first, second)
	}
}

func TestPruneDeletesObjectsRemovedFromTheSource(t *testing.T) {
	w := newWorld(t, addons.AddonSpec{Prune: true}, configMap("a", "blue"), configMap("b", "red"))
	w.syncOnce()
	w.source.manifests = w.source.manifests[:1]
	p, done := w.syncOnce()
	if p.Counts.Prune != 1 || done.Deleted != 1 || w.live(configMap("b", "")) != nil || w.live(configMap("a", "")) == nil {
		t.Errorf("preview %+v, applied %+v", p, done)
	}
	if after := w.preview(); after.Writes != 0 || after.Inventory != "" {
		t.Errorf("after it %+v", after)
	}
}

func TestObjectTakenByAnotherAddonIsNotDeleted(t *testing.T) {
	w := newWorld(t, addons.AddonSpec{Prune: true}, configMap("a", "blue"), configMap("b", "red"))
	w.syncOnce()
	w.source.manifests = w.source.manifests[:1]
	w.patch(configMap("b", ""), `{"metadata":{"labels":{"`+addons.LabelAddon+`":"other"}}}`)
	p := w.preview()
	if p.Writes != 0 || p.Inventory == "" {
		t.Fatalf("preview %+v", p)
	}
	inventory, err := w.Store.Inventory(t.Context(), w.ref.Name, storage.Digest(p.Inventory))
	w.must(err)
	if len(inventory) != 1 || inventory[0].ID.Name != "a" || w.live(configMap("b", "")) == nil {
		t.Errorf("the inventory is %v", inventory)
	}
}

func TestCrashDuringASyncOrphansNoObject(t *testing.T) {
	w := newWorld(t, addons.AddonSpec{Prune: true}, configMap("a", "blue"))
	w.syncOnce()
	w.source.manifests = append(w.source.manifests, configMap("b", "red"))
	p := w.preview()
	w.beginSync(p)
	w.apply(p, wire.PartAll) // the result is lost, as in a crash
	w.source.manifests = w.source.manifests[:1]
	p, done := w.syncOnce()
	if done.Deleted != 1 || w.live(configMap("b", "")) != nil {
		t.Errorf("preview %+v, applied %+v", p, done)
	}
}

func TestInterruptedAdoptionIsPlannedAsAnAdoption(t *testing.T) {
	w := newWorld(t, addons.AddonSpec{Adopt: true}, configMap("a", "blue"))
	w.create(configMap("a", "green"))
	before := w.preview()
	want := "adoption would change ConfigMap " + w.ns + "/a: set allowAdoptChanges, or change the values until nothing differs; " +
		"fields that no value can set, such as a random password, go into ignoreDifferences"
	if before.Adopts != want || before.Lifecycle != "" {
		t.Errorf("preview %+v", before)
	}
	w.beginSync(before)
	if after := w.preview(); after.Adopts != before.Adopts || after.PlanHash != before.PlanHash {
		t.Errorf("after a crash %+v", after)
	}
}

func TestIgnoreDifferencesKeepsARandomPassword(t *testing.T) {
	login := func(password string) string {
		return "apiVersion: v1\nkind: Secret\nmetadata: {name: login, namespace: NS}\ndata: {password: " + password + "}\n"
	}
	w := newWorld(t, addons.AddonSpec{
		Adopt: true, IgnoreDifferences: []addons.IgnoredDifference{{Kind: "Secret", JSONPointers: []string{"/data/password"}}},
	}, login("ZHJhd24="))
	w.create(login("YmVmb3Jl"))
	if p, _ := w.syncOnce(); p.Adopts != "" {
		t.Errorf("taking over: preview %+v", p)
	}
	w.source.manifests[0] = login("YW5ldw==")
	if p := w.preview(); p.Writes != 0 {
		t.Errorf("after an edit: preview %+v", p)
	}
	if got, _, _ := unstructured.NestedString(w.live(login("")).Object, "data", "password"); got != "YmVmb3Jl" {
		t.Errorf("the password is %s", got)
	}
}

func TestBlockedMessageNamesOwnerAndRemedy(t *testing.T) {
	w := newWorld(t, addons.AddonSpec{}, configMap("a", "blue"))
	w.create(configMap("a", "blue"))
	w.patch(configMap("a", ""), `{"metadata":{"annotations":{"meta.helm.sh/release-name":"old","meta.helm.sh/release-namespace":"x"}}}`)
	want := "ConfigMap " + w.ns + "/a: it belongs to the Helm release x/old: set adopt to take it over"
	if p := w.preview(); p.Blocked != want || p.Plan == "" {
		t.Errorf("preview %+v", p)
	}
}

func TestPartialDiscoveryBlocksPruning(t *testing.T) {
	w := newWorld(t, addons.AddonSpec{Prune: true}, configMap("a", "blue"), configMap("b", "red"))
	w.syncOnce()
	w.source.manifests, w.source.partial = w.source.manifests[:1], "API discovery failed for x.test/v1"
	if p := w.preview(); !strings.Contains(p.Blocked, "x.test/v1") || !strings.Contains(p.Blocked, "/b") {
		t.Errorf("preview %+v", p)
	}
}

func TestObjectChangedAfterPlanningIsNotWritten(t *testing.T) {
	w := newWorld(t, addons.AddonSpec{}, configMap("a", "blue"))
	w.syncOnce()
	w.source.manifests = []string{configMap("a", "red")}
	p := w.preview()
	w.patch(configMap("a", ""), `{"data":{"color":"black"}}`)
	w.writes.Store(0)
	w.beginSync(p)
	done := w.apply(p, wire.PartAll)
	if !strings.Contains(done.Moved, "ConfigMap "+w.ns+"/a") || done.Failed != "" || done.Inventory != "" || w.writes.Load() != 0 {
		t.Errorf("applied %+v with %d writes", done, w.writes.Load())
	}
	if got, _, _ := unstructured.NestedString(w.live(configMap("a", "")).Object, "data", "color"); got != "black" {
		t.Errorf("the color is %s", got)
	}
}

func TestCRDsAreAppliedBeforeCustomResources(t *testing.T) {
	w := newWorld(t, addons.AddonSpec{}, "", "")
	w.source.manifests = []string{w.definition("Gadget"), w.gadget("Gadget", "g")}
	p := w.preview()
	if p.Counts.Create != 2 || p.Counts.Unverified != 1 {
		t.Fatalf("preview %+v", p)
	}
	w.beginSync(p)
	early := w.apply(p, wire.PartEarly)
	if !early.Defined || early.Written != 1 || early.Inventory != "" {
		t.Fatalf("early %+v", early)
	}
	rest := w.apply(p, wire.PartRest)
	w.endSync(p, rest)
	if rest.Written != 1 || w.live(w.gadget("Gadget", "g")) == nil {
		t.Errorf("rest %+v", rest)
	}
	if after := w.preview(); after.Writes != 0 || after.Inventory != "" {
		t.Errorf("after it %+v", after)
	}
}

func TestPreviewOfAnOlderGenerationIsSuperseded(t *testing.T) {
	w := newWorld(t, addons.AddonSpec{}, configMap("a", "blue"))
	_, err := w.Preview(t.Context(), wire.AddonPreviewInput{Addon: w.ref, Generation: 7})
	if !errors.Is(err, outcome.ErrSuperseded) {
		t.Errorf("the error is %v", err)
	}
}

func TestActivitiesOfASuspendedAddonAreSuperseded(t *testing.T) {
	w := newWorld(t, addons.AddonSpec{}, configMap("a", "blue"))
	p := w.preview()
	w.beginSync(p)
	w.spec(func(s *addons.AddonSpec) { s.Suspend = true })
	for name, work := range map[string]func() error{
		"preview": func() error {
			_, err := w.Preview(t.Context(), wire.AddonPreviewInput{Addon: w.ref, Generation: w.object().Generation})
			return err
		},
		"apply": func() error {
			_, err := w.Apply(t.Context(), wire.AddonApplyInput{Addon: w.ref, Plan: p.Plan, Part: wire.PartAll})
			return err
		},
		"hook": func() error {
			_, err := w.RunHook(t.Context(), wire.AddonHookInput{Addon: w.ref, Render: p.Render, Event: "pre-install", Run: "1", Timeout: time.Minute})
			return err
		},
	} {
		if err := work(); !errors.Is(err, outcome.ErrSuperseded) {
			t.Errorf("%s of a suspended add-on: %v", name, err)
		}
	}
	if w.live(configMap("a", "blue")) != nil {
		t.Error("it was applied")
	}
}

func TestLostSets(t *testing.T) {
	w := newWorld(t, addons.AddonSpec{}, configMap("a", "blue"))
	lost := strings.Repeat("0", 52)
	_, err := w.Apply(t.Context(), wire.AddonApplyInput{Addon: w.ref, Plan: lost, Part: wire.PartAll})
	if !errors.Is(err, outcome.ErrLost) {
		t.Errorf("without its plan, apply says %v", err)
	}
	w.status(func(s *addons.AddonStatus) { s.Sets.Plan, s.Sets.Render = lost, lost })
	if p := w.preview(); p.Writes != 1 {
		t.Errorf("without plan and render, preview is %+v", p)
	}
	w.status(func(s *addons.AddonStatus) { s.Sets.Inventory = lost })
	_, err = w.Preview(t.Context(), wire.AddonPreviewInput{Addon: w.ref, Generation: w.object().Generation})
	if !errors.Is(err, outcome.ErrPermanent) || !strings.Contains(err.Error(), "restore its Secret") {
		t.Errorf("without its inventory, preview says %v", err)
	}
}

func TestInventoryUnderALostKeyBlocksThePreview(t *testing.T) {
	w := newWorld(t, addons.AddonSpec{Prune: true}, configMap("a", "blue"))
	w.syncOnce()
	w.must(w.admin.Delete(t.Context(), &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: w.ns, Name: storage.KeySecret}}))
	restarted, err := storage.OpenBlobs(t.Context(), w.Store.BlobOptions)
	w.must(err)
	*w.Store.Blobs = *restarted
	w.source.manifests = []string{configMap("b", "blue")}

	want := "or the key in Secret " + storage.KeySecret + " changed"
	if got := w.failedSync(); !strings.Contains(got, want) || strings.Contains(got, "delete secret") {
		t.Errorf("failure = %q, want %q and no advice to delete", got, want)
	}
}

func TestEmptyRenderPrunesNothing(t *testing.T) {
	w := newWorld(t, addons.AddonSpec{Prune: true}, configMap("a", "blue"))
	w.syncOnce()
	w.source.manifests = nil
	_, err := w.Preview(t.Context(), wire.AddonPreviewInput{Addon: w.ref, Generation: w.object().Generation})
	if !errors.Is(err, outcome.ErrPermanent) || !strings.Contains(err.Error(), "renders no object") {
		t.Errorf("the error is %v", err)
	}
}

func TestNewRenderOfUnchangedObjectsIsStored(t *testing.T) {
	w := newWorld(t, addons.AddonSpec{}, configMap("a", "blue"))
	first, _ := w.syncOnce()
	w.source.manifests = append(w.source.manifests, "# a comment\n")
	w.spec(func(s *addons.AddonSpec) { s.SkipHooks = true })
	second := w.preview()
	if second.Render == first.Render || second.Hash == first.Hash || second.Plan != "" || second.Writes != 0 {
		t.Errorf("first %+v, second %+v", first, second)
	}

	if r, err := w.Store.Render(t.Context(), w.ref.Name, storage.Digest(second.Render)); err != nil || r.Content != second.Hash {
		t.Errorf("the render is %+v, %v", r, err)
	}
}

func TestPendingPlanIsStoredOnce(t *testing.T) {
	w := newWorld(t, addons.AddonSpec{ManualSync: true}, configMap("a", "blue"))
	first := w.preview()
	w.status(func(s *addons.AddonStatus) { s.Sets.Plan, s.Sets.Inventory = first.Plan, first.Inventory })
	second := w.preview() // its plan is based on the inventory that the first one stored
	if second.PlanHash != first.PlanHash || second.Inventory != first.Inventory {
		t.Fatalf("first %+v, second %+v", first, second)
	}
	w.status(func(s *addons.AddonStatus) { s.Sets.Plan = second.Plan })
	w.writes.Store(0)
	third := w.preview()
	if diff := cmp.Diff(second, third); diff != "" || w.writes.Load() != 0 {
		t.Errorf("%d writes; second and third preview (-second +third):\n%s", w.writes.Load(), diff)
	}
}

func TestAWronglyTypedFieldIsNotRetried(t *testing.T) {
	w := newWorld(t, addons.AddonSpec{}, configMap("settings", "[1]"))
	if _, err := w.Preview(t.Context(), wire.AddonPreviewInput{Addon: w.ref, Generation: 1}); !errors.Is(err, outcome.ErrPermanent) {
		t.Errorf("got %v, want a permanent error", err)
	}
}

// The other client writes after the activity has checked the plan again, just before the activity's own write.
func TestRacingWriteStopsTheApplyOnlyOnConflict(t *testing.T) {
	w := newWorld(t, addons.AddonSpec{}, configMap("a", "blue"))
	w.syncOnce()
	w.source.manifests = []string{configMap("a", "red")}

	for _, tt := range []struct {
		patch, color string
		stops        bool
	}{
		{`{"data":{"color":"theirs"}}`, "theirs", true},
		{`{"metadata":{"annotations":{"kubectl.kubernetes.io/last-applied-configuration":"{}"},"labels":{"app.kubernetes.io/managed-by":"Helm"}}}`, "red", false},
	} {
		p := w.preview()
		w.beginSync(p)
		w.beforeWrite.Store(new(func() { w.patch(configMap("a", ""), tt.patch) }))

		done := w.apply(p, wire.PartAll)
		if strings.Contains(done.Moved, "ConfigMap "+w.ns+"/a") != tt.stops || done.Failed != "" || w.color("a") != tt.color {
			t.Errorf("after %s: applied %+v, color %s; want stopped %t, color %s", tt.patch, done, w.color("a"), tt.stops, tt.color)
		}
	}
}

// A reset workflow or an edited status can name the plan of a sync whose approval is already used.
func TestOnlyTheSyncInProgressRunsItsSteps(t *testing.T) {
	hook := job("first", "pre-install")
	w := newWorld(t, addons.AddonSpec{}, configMap("a", "blue"), hook)
	p, _ := w.syncOnce()
	w.must(w.admin.Delete(t.Context(), w.live(configMap("a", "")))) // restores the state that the plan was computed for

	in := wire.AddonApplyInput{Addon: w.ref, Plan: p.Plan, Part: wire.PartAll}
	if _, err := w.Apply(t.Context(), in); !errors.Is(err, outcome.ErrSuperseded) {
		t.Errorf("apply without a sync: %v, want ErrSuperseded", err)
	}

	_, err := w.RunHook(t.Context(), wire.AddonHookInput{Addon: w.ref, Render: p.Render, Event: "pre-install", Run: "1/pre-install/0/0", Timeout: time.Second})
	if !errors.Is(err, outcome.ErrSuperseded) || w.live(hook) != nil {
		t.Errorf("hook without a sync: %v, want ErrSuperseded and no Job", err)
	}

	w.beginSync(w.preview())

	if _, err := w.Apply(t.Context(), in); !errors.Is(err, outcome.ErrLost) || w.color("a") != "" {
		t.Errorf("apply during the sync of another plan: %v, want ErrLost and no ConfigMap", err)
	}
}

// A user created and labelled the object. The add-on in the label never owned it, so taking it over is an adoption.
func TestLabelAloneDoesNotTransferOwnership(t *testing.T) {
	w := newWorld(t, addons.AddonSpec{}, configMap("own", "red"))
	w.syncOnce()
	w.status(func(s *addons.AddonStatus) {
		s.Phase = addons.PhaseSynced
		s.ObservedGeneration = 1
	})
	w.create(configMap("precious", "red"))
	w.patch(configMap("precious", ""), `{"metadata":{"labels":{"`+addons.LabelAddon+`":"`+w.ref.Name+`"}}}`)

	taker := newWorld(t, addons.AddonSpec{Namespace: w.ns}, strings.ReplaceAll(configMap("precious", "blue"), "NS", w.ns))
	taker.Previewer.Directory = w.Previewer.Directory

	if p := taker.preview(); !strings.Contains(p.Adopts, "allowAdoptChanges") || p.Blocked != "" {
		t.Errorf("preview = %+v, want an adoption", p)
	}
}

func TestPermanentRejectionNamesTheObject(t *testing.T) {
	w := newWorld(t, addons.AddonSpec{})
	large := strings.Repeat("0123456789abcdef", 100_000) // more than etcd stores in one object

	for _, tt := range []struct{ text, want string }{
		{configMap("No_Name", "red"), `ConfigMap NS/No_Name: dry run: ConfigMap "No_Name" is invalid: metadata.name: Invalid value`},
		{
			strings.ReplaceAll(configMap("shop", "red"), "NS", "nowhere"),
			`ConfigMap nowhere/shop: namespaces "nowhere" not found: set createNamespace, or create the namespace`,
		},
		{
			w.gadget("Nothing", "shop"),
			"Nothing.NS.test NS/shop: the cluster does not serve its kind, and the add-on has no CustomResourceDefinition for it",
		},
		{configMap("shop", large), `ConfigMap NS/shop: dry run: ConfigMap "shop" is invalid: []: Too long`},
		{
			w.definition("Gadget") + "\n---\n" + w.gadget("Gadget", "one") + "\ntext: " + large,
			"Gadget.NS.test NS/one: apply the object: etcdserver: request is too large",
		},
	} {
		w.source.manifests = []string{tt.text}

		if got, want := w.failedSync(), strings.ReplaceAll(tt.want, "NS", w.ns); !strings.Contains(got, want) {
			t.Errorf("failure = %q, want %q", got, want)
		}
	}

	w.source.manifests = []string{configMap("shop", "red")}
	w.syncOnce()
}
