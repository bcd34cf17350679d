package worker_test

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"maps"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	enumspb "go.temporal.io/api/enums/v1"
	temporalclient "go.temporal.io/sdk/client"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"
	toolscache "k8s.io/client-go/tools/cache"
	"k8s.io/utils/clock"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/activities/addon"
	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/addons/cluster"
	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/preview"
	"example.com/fairlead/internal/addons/preview/previewtest"
	"example.com/fairlead/internal/addons/request"
	"example.com/fairlead/internal/addons/source"
	"example.com/fairlead/internal/addons/storage"
	"example.com/fairlead/internal/pkg/testutil/eventually"
	"example.com/fairlead/starter"
	"example.com/fairlead/temporal/wire"
	"example.com/fairlead/worker"
)

// addonWorld runs the add-on worker against a real API server and Temporal, with sources that the test sets.
type addonWorld struct {
	t         *testing.T
	live      client.WithWatch
	temporal  temporalclient.Client
	namespace string // the Temporal namespace
	signaller *starter.Signaller
	system    string
	source    *fakeSources
	options   worker.AddonOptions
	// before is called before each request that the worker sends to the cluster on behalf of an add-on.
	before func(*http.Request)
}

func newAddonWorld(t *testing.T, edits ...func(*temporalclient.Options)) *addonWorld {
	t.Helper()
	w := &addonWorld{t: t, source: &fakeSources{byName: map[string]string{}, commit: "c1"}, before: func(*http.Request) {}}
	config := localtest.ControlPlane(t)
	config.QPS, config.WarningHandler = -1, rest.NoWarnings{}
	w.live = localtest.Client(t, config)
	w.temporal = localtest.TemporalClient(t, append(edits, func(o *temporalclient.Options) { w.namespace = o.Namespace })...)
	w.signaller = &starter.Signaller{Temporal: w.temporal}
	w.system = localtest.Namespace(t, w.live, "system")
	w.live = ownAddons{w.live, w.labels()}
	sets, err := storage.OpenBlobs(t.Context(), storage.BlobOptions{Client: w.live, Namespace: w.system, Clock: clock.RealClock{}, Random: rand.Reader})
	w.must(err)
	watched := rest.CopyConfig(config)
	watched.Wrap(func(next http.RoundTripper) http.RoundTripper { return &hookedTransport{next, w} })
	target, err := cluster.Open(watched, "")
	w.must(err)
	store := storage.Store{Blobs: sets}
	directory := &preview.Directory{Live: w.live, Cache: w.live, Store: store, Sources: w.source}
	previewer := &preview.Previewer{Sources: w.source, Cluster: target, Store: store, Directory: directory, Now: time.Now}
	informers := localtest.Cache(t, config)
	w.signalRefreshes(informers)
	w.options = worker.AddonOptions{
		Activities: addon.Activities{
			Client: w.live, Previewer: previewer, Store: store, System: w.system, Workflows: w.signaller, Log: localtest.Quiet(), Now: time.Now,
			Waiter: request.Waiter{Cache: informers, Live: w.live, Informers: informers},
		},
		Sweep: &addon.Sweep{Client: w.live, Previewer: previewer, Workflows: w.signaller, EnsureKey: store.EnsureKey, Parallel: 2, Log: localtest.Quiet()},
	}
	return w
}

// signalRefreshes wakes an add-on at each refresh, as the starter does. A sync request waits for that reconcile.
func (w *addonWorld) signalRefreshes(informers cache.Informers) {
	ctx := w.t.Context()

	informer, err := informers.GetInformer(ctx, &addons.Addon{})
	w.must(err)

	_, err = informer.AddEventHandler(toolscache.ResourceEventHandlerFuncs{UpdateFunc: func(before, after any) {
		old := before.(*addons.Addon)
		o := after.(*addons.Addon)
		refreshed := old.Annotations[addons.AnnotationRefresh] != o.Annotations[addons.AnnotationRefresh]

		if refreshed && o.Labels["test"] == w.system {
			_ = w.signaller.AddonChanged(ctx, addonRef(o)) // the test may have ended
		}
	}})
	w.must(err)
}

// labels returns the labels that mark the Addons of this test.
func (w *addonWorld) labels() map[string]string { return map[string]string{"test": w.system} }

// ownAddons lists only the Addons of one test. Addons are cluster-scoped, so a worker would
// otherwise render and wake those of other tests.
type ownAddons struct {
	client.WithWatch

	labels client.MatchingLabels
}

func (c ownAddons) List(ctx context.Context, list client.ObjectList, options ...client.ListOption) error {
	if _, ok := list.(*addons.AddonList); ok {
		options = append(options, c.labels)
	}
	return c.WithWatch.List(ctx, list, options...)
}

// hookedTransport passes each request to addonWorld.before before sending it.
type hookedTransport struct {
	http.RoundTripper

	w *addonWorld
}

func (a *hookedTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	a.w.before(r)
	return a.RoundTripper.RoundTrip(r)
}

// run runs a worker until the test ends.
func (w *addonWorld) run() {
	w.t.Helper()
	ctx, cancel := context.WithCancel(w.t.Context())
	ended := make(chan error, 1)
	go func() {
		ended <- worker.Run(ctx, worker.Options{Temporal: w.temporal, Kubernetes: w.live, Addons: &w.options, Log: localtest.Quiet()})
	}()
	w.t.Cleanup(func() {
		cancel()
		w.must(<-ended)
	})
}

// create creates an add-on and a namespace with the same name, and signals its workflow.
func (w *addonWorld) create(text string, change ...func(*addons.Addon)) *addons.Addon {
	w.t.Helper()
	o := &addons.Addon{ObjectMeta: metav1.ObjectMeta{Name: localtest.Namespace(w.t, w.live, "addon"), Labels: w.labels()}}
	o.Spec.Namespace = o.Name
	o.Spec.Source.Git = &addons.GitSource{Repo: "https://git.test/shop", Path: "shop"}
	for _, f := range change {
		f(o)
	}
	w.source.set(o.Name, text)
	w.must(w.live.Create(w.t.Context(), o))
	w.wake(o)
	return o
}

func (w *addonWorld) wake(o *addons.Addon) {
	w.t.Helper()
	w.must(w.signaller.AddonChanged(w.t.Context(), addonRef(o)))
}

func addonRef(o *addons.Addon) wire.AddonRef { return wire.AddonRef{Name: o.Name, UID: string(o.UID)} }

// patch edits an add-on as a user would, and signals its workflow as the starter would.
func (w *addonWorld) patch(o *addons.Addon, json string) {
	w.t.Helper()
	w.must(w.live.Patch(w.t.Context(), o, merge(json), client.FieldOwner("somebody")))
	w.wake(o)
}

// patchAndReconcile patches an add-on and waits until its workflow has observed the change.
func (w *addonWorld) patchAndReconcile(o *addons.Addon, json string) {
	w.t.Helper()
	w.patch(o, json)
	before := o.Status.ObservedInputs
	w.await(o, "it has been reconciled", func(o *addons.Addon) bool { return o.Status.ObservedInputs != before })
}

func merge(json string) client.Patch {
	return client.RawPatch("application/merge-patch+json", []byte(json))
}

// await waits until the Addon satisfies ok, and returns it. The timeout must not exceed the workflow's first
// retry delay, or a retry could hide a missed signal.
func (w *addonWorld) await(o *addons.Addon, what string, ok func(*addons.Addon) bool) *addons.Addon {
	w.t.Helper()
	ctx, cancel := context.WithTimeout(w.t.Context(), time.Minute)
	defer cancel()
	now := &addons.Addon{}
	// Retry, because a busy API server may close the watch early.
	eventually.Sees(w.t, o.Name+": "+what, time.Minute, func() (bool, string) {
		w.must(w.live.Get(w.t.Context(), client.ObjectKeyFromObject(o), now))
		if ok(now) {
			return true, ""
		}
		changes, err := w.live.Watch(ctx, &addons.AddonList{}, changesAfter(now), client.MatchingFields{"metadata.name": o.Name})
		if err != nil {
			return false, fmt.Sprintf("%v: %+v", err, now)
		}
		defer changes.Stop()
		for event := range changes.ResultChan() {
			if changed, isAddon := event.Object.(*addons.Addon); isAddon {
				if now = changed; ok(now) {
					return true, ""
				}
			}
		}
		return false, fmt.Sprintf("%+v", now)
	})
	return now
}

// awaitIdle waits until the workflow has finished any reconciles that follow a status update, such as the
// recheck of a blocked add-on.
func (w *addonWorld) awaitIdle(o *addons.Addon) {
	w.t.Helper()
	eventually.Until(w.t, o.Name+" is idle", func() bool {
		described, err := w.temporal.DescribeWorkflow(w.t.Context(), wire.AddonID(addonRef(o)), "")
		if err != nil {
			return false
		}
		run := described.RawResponse

		return len(run.PendingActivities)+len(run.PendingChildren) == 0 && run.PendingWorkflowTask == nil && run.WorkflowExecutionInfo.Status == enumspb.WORKFLOW_EXECUTION_STATUS_RUNNING
	})
}

// configMap reads a ConfigMap from the namespace named after the add-on. If the ConfigMap does not exist, the
// result has an empty Name.
func (w *addonWorld) configMap(o *addons.Addon, name string) *corev1.ConfigMap {
	w.t.Helper()
	out := &corev1.ConfigMap{}
	w.must(client.IgnoreNotFound(w.live.Get(w.t.Context(), client.ObjectKey{Namespace: o.Name, Name: name}, out)))
	return out
}

func (w *addonWorld) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

// fakeSources holds the manifests of each add-on by name. NS stands for the add-on's namespace.
type fakeSources struct {
	previewtest.Plain

	mu     sync.Mutex
	byName map[string]string
	// commit is the tip of the branch that all sources share.
	commit string
}

func (s *fakeSources) set(name, text string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.byName[name] = text
}

// push advances the branch to a commit that changes the given sources.
func (s *fakeSources) push(commit string, sources map[string]string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.commit = commit
	maps.Copy(s.byName, sources)
}

func (s *fakeSources) get(name string) (text, commit string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.byName[name], s.commit
}

func (*fakeSources) Secrets(context.Context, *addons.Addon) ([][]byte, error) { return nil, nil }

func (s *fakeSources) Render(_ context.Context, o *addons.Addon, known ...storage.Render) (source.Rendered, error) {
	text, commit := s.get(o.Name)
	text = strings.ReplaceAll(text, "NS", o.Spec.Namespace)
	sum := sha256.Sum256([]byte(text))
	out := source.Rendered{Known: -1}
	out.Content, out.Revision = hex.EncodeToString(sum[:8]), commit
	for i, k := range known {
		if k.Content == out.Content {
			out.Render, out.Known = k, i
			return out, nil
		}
	}
	objects, err := manifest.Parse("shop/all.yaml", []byte(text))
	for _, each := range objects {
		each.SetLabels(map[string]string{addons.LabelAddon: o.Name})
		each.CRD = manifest.IsDefinition(each.GroupVersionKind().GroupKind())
		if event := each.GetAnnotations()["helm.sh/hook"]; event != "" {
			out.Set.Hooks = append(out.Set.Hooks, manifest.Hook{
				Object: each, Events: []manifest.Event{manifest.Event(event)}, DeletePolicies: []manifest.DeletePolicy{manifest.BeforeHookCreation},
			})
			continue
		}
		out.Set.Objects = append(out.Set.Objects, each)
	}
	if o.Spec.CreateNamespace {
		out.Set = manifest.Label(manifest.WithNamespace(out.Set, o.Spec.Namespace, "createNamespace"), addons.LabelAddon, o.Name)
	}
	return out, err
}

func (s *fakeSources) RenderUnmarked(ctx context.Context, a *addons.Addon) (source.Rendered, error) {
	return s.Render(ctx, a)
}

func (*fakeSources) OwnedIfUnchanged(context.Context, *addons.Addon) (map[manifest.ID]bool, bool) {
	return nil, false
}

// configMapManifest returns the manifest of a ConfigMap with one key, color.
func configMapManifest(name, color string) string {
	return "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: " + name + ", namespace: NS}\ndata: {color: " + color + "}\n---\n"
}

const uninstall = `{"metadata":{"annotations":{"rendimiento.ai/uninstall":"true"}}}`

// uninstall deletes an add-on and its objects. It signals only after the deletion, because an
// earlier reconcile could repair the damage that the test has set up.
func (w *addonWorld) uninstall(o *addons.Addon) {
	w.t.Helper()
	w.must(w.live.Patch(w.t.Context(), o, merge(uninstall)))
	w.must(w.live.Delete(w.t.Context(), o))
	w.wake(o)
}

// awaitDeleted waits until the Addon no longer exists.
func (w *addonWorld) awaitDeleted(o *addons.Addon) {
	w.t.Helper()
	eventually.Until(w.t, o.Name+" is deleted", func() bool {
		return apierrors.IsNotFound(w.live.Get(w.t.Context(), client.ObjectKeyFromObject(o), &addons.Addon{}))
	})
}
