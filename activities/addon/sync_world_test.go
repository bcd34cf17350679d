package addon_test

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/rest"
	"k8s.io/utils/clock"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/activities/addon"
	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/addons/cluster"
	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/preview"
	"example.com/fairlead/internal/addons/preview/previewtest"
	"example.com/fairlead/internal/addons/source"
	"example.com/fairlead/internal/addons/storage"
	"example.com/fairlead/temporal/outcome"
	"example.com/fairlead/temporal/wire"
)

// canary is a secret value that must never leak from Secrets and values.
const canary = "c4nary-in-a-cage"

// world is the test fixture: one Addon on a real API server, with a fake source. Tests call the activities in
// the order in which the workflow would.
type world struct {
	*addon.Activities

	t      *testing.T
	admin  client.WithWatch
	ns     string
	ref    wire.AddonRef
	source *fakeSource
	// writes counts write requests, excluding dry runs.
	writes *atomic.Int64
	// beforeWrite is called once, before the next write request.
	beforeWrite atomic.Pointer[func()]
}

func newWorld(t *testing.T, spec addons.AddonSpec, rendered ...string) *world {
	t.Helper()
	w := &world{t: t, writes: &atomic.Int64{}}
	config := localtest.ControlPlane(t)
	config.QPS, config.WarningHandler = -1, rest.NoWarnings{}
	w.admin = localtest.Client(t, config)
	w.ns = localtest.Namespace(t, w.admin, "sync")
	config.Wrap(func(next http.RoundTripper) http.RoundTripper { return &writeCounter{next, w} })
	component := localtest.Client(t, config)
	sets, err := storage.OpenBlobs(t.Context(), storage.BlobOptions{Client: component, Namespace: w.ns, Clock: clock.RealClock{}, Random: rand.Reader})
	w.must(err)
	addonCluster, err := cluster.Open(config, "")
	w.must(err)
	w.source = &fakeSource{ns: w.ns, manifests: rendered}
	store := storage.Store{Blobs: sets}
	w.Activities = &addon.Activities{
		Client: component, Store: store, System: w.ns, Now: time.Now,
		Previewer: &preview.Previewer{
			Sources: w.source, Cluster: addonCluster, Store: store, Now: time.Now,
			Directory: &preview.Directory{Live: component, Cache: component, Store: store, Sources: w.source},
		},
	}
	if spec.Namespace == "" {
		spec.Namespace = w.ns
	}
	spec.Source = addons.AddonSource{Git: &addons.GitSource{Repo: "https://git.test/shop", Path: "shop"}}
	o := &addons.Addon{Spec: spec}
	o.Name = w.ns // Addons are cluster-scoped, so the name must be unique
	o.Finalizers = []string{addons.Finalizer}
	w.must(w.admin.Create(t.Context(), o))
	w.ref = wire.AddonRef{Name: o.Name, UID: string(o.UID)}
	w.source.addon = o.Name
	t.Cleanup(func() { w.release() })
	return w
}

func (w *world) release() {
	ctx := context.WithoutCancel(w.t.Context())
	o := &addons.Addon{}
	if w.admin.Get(ctx, types.NamespacedName{Name: w.ref.Name}, o) == nil {
		_ = w.admin.Delete(ctx, o)
		_ = w.admin.Patch(ctx, o, client.RawPatch(types.MergePatchType, []byte(`{"metadata":{"finalizers":null}}`)))
	}
}

// writeCounter counts write requests, excluding dry runs.
type writeCounter struct {
	http.RoundTripper

	w *world
}

func (c *writeCounter) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.Method != http.MethodGet && r.URL.Query().Get("dryRun") == "" {
		c.w.writes.Add(1)

		if before := c.w.beforeWrite.Swap(nil); before != nil {
			(*before)()
		}
	}
	return c.RoundTripper.RoundTrip(r)
}

// fakeSource renders fixed manifests. NS stands for the test's namespace.
type fakeSource struct {
	previewtest.Plain

	addon, ns string
	manifests []string
	secrets   [][]byte
	partial   string
	// broken names another add-on, whose render fails.
	broken string
	// edit, if set, changes each render.
	edit func(*storage.Render)
}

func (s *fakeSource) Secrets(context.Context, *addons.Addon) ([][]byte, error) { return s.secrets, nil }

func (s *fakeSource) Render(_ context.Context, a *addons.Addon, known ...storage.Render) (source.Rendered, error) {
	out, err := s.render(a, known)
	if s.edit != nil {
		s.edit(&out.Render)
		out.Known = -1
	}

	return out, err
}

func (s *fakeSource) render(a *addons.Addon, known []storage.Render) (source.Rendered, error) {
	switch a.Name {
	case s.addon:
	case s.broken:
		return source.Rendered{}, errors.New("no such chart")
	default:
		return source.Rendered{}, nil // another test's add-on
	}
	sum := sha256.Sum256([]byte(strings.Join(s.manifests, "\n---\n")))
	out := source.Rendered{Secrets: s.secrets, Partial: s.partial, Known: -1}
	out.Content, out.Revision = hex.EncodeToString(sum[:8]), "shop-1.0.0"
	for i, k := range known {
		if k.Content == out.Content {
			out.Render, out.Known = k, i
			return out, nil
		}
	}
	for _, text := range s.manifests {
		objects, err := manifest.Parse("shop/templates/all.yaml", []byte(strings.ReplaceAll(text, "NS", s.ns)))
		if err != nil {
			return source.Rendered{}, err
		}
		for _, o := range objects {
			s.add(&out.Set, o)
		}
	}
	return out, nil
}

func (s *fakeSource) RenderUnmarked(ctx context.Context, a *addons.Addon) (source.Rendered, error) {
	return s.Render(ctx, a)
}

func (*fakeSource) OwnedIfUnchanged(context.Context, *addons.Addon) (map[manifest.ID]bool, bool) {
	return nil, false
}

func (s *fakeSource) add(set *manifest.Set, o manifest.Object) {
	labels := o.GetLabels()
	if labels == nil {
		labels = map[string]string{}
	}
	labels[addons.LabelAddon] = s.addon
	o.SetLabels(labels)
	event := o.GetAnnotations()["helm.sh/hook"]
	if event == "" {
		o.CRD = manifest.IsDefinition(o.GroupVersionKind().GroupKind())
		set.Objects = append(set.Objects, o)
		return
	}
	h := manifest.Hook{Object: o, DeletePolicies: []manifest.DeletePolicy{manifest.BeforeHookCreation, manifest.HookSucceeded}}
	for _, e := range strings.Split(event, ",") {
		h.Events = append(h.Events, manifest.Event(e))
	}
	h.LogPolicies = []manifest.LogPolicy{manifest.LogFailed}
	set.Hooks = append(set.Hooks, h)
}

// object reads the add-on.
func (w *world) object() *addons.Addon {
	w.t.Helper()
	o := &addons.Addon{}
	w.must(w.admin.Get(w.t.Context(), types.NamespacedName{Name: w.ref.Name}, o))
	return o
}

// status changes the status, as the workflow does.
func (w *world) status(change func(*addons.AddonStatus)) {
	w.t.Helper()
	o := w.object()
	if o.Status.Sets == nil {
		o.Status.Sets = &addons.Sets{}
	}
	change(&o.Status)
	w.must(w.admin.Status().Update(w.t.Context(), o))
}

// spec changes the spec.
func (w *world) spec(change func(*addons.AddonSpec)) {
	w.t.Helper()
	o := w.object()
	change(&o.Spec)
	w.must(w.admin.Update(w.t.Context(), o))
}

func (w *world) preview() wire.AddonPreview {
	w.t.Helper()
	p, err := w.Preview(w.t.Context(), wire.AddonPreviewInput{Addon: w.ref, Generation: w.object().Generation})
	w.must(err)
	w.assertNoSecret(p)
	return p
}

// beginSync writes the status that the workflow publishes before it applies p.
func (w *world) beginSync(p wire.AddonPreview) {
	w.t.Helper()
	w.status(func(s *addons.AddonStatus) {
		s.Sets.Plan, s.Sets.Inventory = p.Plan, p.Inventory
		s.Sync = &addons.SyncProgress{ID: "1", Lifecycle: p.Lifecycle, Hash: p.Hash, PlanHash: p.PlanHash}
	})
}

func (w *world) apply(p wire.AddonPreview, part string) wire.AddonApplied {
	w.t.Helper()
	done, err := w.Apply(w.t.Context(), wire.AddonApplyInput{Addon: w.ref, Plan: p.Plan, Part: part})
	w.must(err)
	w.assertNoSecret(done)
	return done
}

// endSync writes the status that the workflow publishes after it has applied p.
func (w *world) endSync(p wire.AddonPreview, done wire.AddonApplied) {
	w.t.Helper()
	if done.Moved != "" || done.Failed != "" || done.Inventory == "" {
		w.t.Fatalf("the sync ended with %+v", done)
	}
	w.status(func(s *addons.AddonStatus) {
		*s.Sets = addons.Sets{Render: p.Render, Inventory: done.Inventory}
		s.Sync, s.Adopted, s.AppliedHash = nil, true, p.Hash
	})
}

// syncOnce runs a complete sync without hooks.
func (w *world) syncOnce() (wire.AddonPreview, wire.AddonApplied) {
	w.t.Helper()
	p := w.preview()
	w.beginSync(p)
	done := w.apply(p, wire.PartAll)
	w.endSync(p, done)
	return p, done
}

// failedSync runs a sync without hooks that must not be retried, and returns the message of its failure.
func (w *world) failedSync() string {
	w.t.Helper()

	p, err := w.Preview(w.t.Context(), wire.AddonPreviewInput{Addon: w.ref, Generation: w.object().Generation})
	if errors.Is(err, outcome.ErrPermanent) {
		return err.Error()
	}

	w.must(err)
	w.beginSync(p)

	return w.apply(p, wire.PartAll).Failed
}

// color returns the value of a ConfigMap, or "" if the ConfigMap does not exist.
func (w *world) color(name string) string {
	w.t.Helper()

	var live corev1.ConfigMap

	w.must(client.IgnoreNotFound(w.admin.Get(w.t.Context(), client.ObjectKey{Namespace: w.ns, Name: name}, &live)))

	return live.Data["color"]
}

// assertNoSecret fails the test if v contains the canary.
func (w *world) assertNoSecret(v any) {
	w.t.Helper()
	text, err := json.Marshal(v)
	w.must(err)
	if strings.Contains(string(text), canary) {
		w.t.Errorf("a secret leaked: %s", text)
	}
}

// live returns the live object for a manifest, or nil.
func (w *world) live(text string) *unstructured.Unstructured {
	w.t.Helper()
	objects, err := manifest.Parse("test.yaml", []byte(strings.ReplaceAll(text, "NS", w.ns)))
	w.must(err)
	o := &unstructured.Unstructured{}
	o.SetGroupVersionKind(objects[0].GroupVersionKind())
	err = w.admin.Get(w.t.Context(), client.ObjectKeyFromObject(objects[0]), o)
	w.must(client.IgnoreNotFound(err))
	if err != nil {
		return nil
	}
	return o
}

// create creates an object as another field manager.
func (w *world) create(text string) {
	w.t.Helper()
	objects, err := manifest.Parse("test.yaml", []byte(strings.ReplaceAll(text, "NS", w.ns)))
	w.must(err)
	w.must(w.admin.Create(w.t.Context(), objects[0].Unstructured, client.FieldOwner("somebody")))
}

// patch patches an object as another field manager.
func (w *world) patch(text, json string) {
	w.t.Helper()
	w.must(w.admin.Patch(w.t.Context(), w.live(text), client.RawPatch(types.MergePatchType, []byte(json)), client.FieldOwner("somebody")))
}

func (w *world) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

// configMap returns the manifest of a ConfigMap with one value.
func configMap(name, value string) string {
	return `
apiVersion: v1
kind: ConfigMap
metadata: {name: ` + name + `, namespace: NS}
data: {color: ` + value + `}
`
}
