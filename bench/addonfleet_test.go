package bench

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/deploy"
	"example.com/fairlead/deploy/local/controlplane"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/temporal/wire"
)

// systemNamespace is Fairlead's namespace, as created by deploy/rbac.
const systemNamespace = "fairlead-system"

// addonFleet is a set of add-ons and the Fairlead processes that manage them.
type addonFleet struct {
	*world

	repo    string
	objects []*addons.Addon
	worker  *running
	starter *running
	memory  *memoryWatcher
}

// newAddonFleet applies deploy/rbac, serves the charts, and starts a worker and a starter. The sweep interval
// is a day, so that periodic sweeps do not disturb the measurements.
func (w *world) newAddonFleet(charts map[string]map[string]string) *addonFleet {
	w.tb.Helper()
	w.must("apply the RBAC manifests", controlplane.Apply(w.ctx, w.rest, deploy.Files, "rbac/*.yaml"))
	f := &addonFleet{world: w, repo: serveCharts(w.tb, packCharts(w.tb, charts)).URL}
	w.tb.Cleanup(f.cleanUp)
	f.worker = w.start("worker", append([]string{fairlead(w.tb), "worker", "--cache-dir", w.tb.TempDir()}, f.flags()...))
	f.memory = w.watchMemory(f.worker)
	f.starter = w.start("starter", append([]string{fairlead(w.tb), "starter", "--addon-sweep-interval", "24h"}, f.flags()...))
	return f
}

// stop stops the worker and the starter and terminates the workflows, so that Temporal is idle too.
func (f *addonFleet) stop() {
	f.must("stop Fairlead", errors.Join(f.starter.stop(), f.worker.stop()))
	for _, a := range f.objects {
		f.must("terminate a workflow", f.temporal.TerminateWorkflow(f.ctx, wire.AddonID(addonRef(a)), "", "benchmark finished"))
	}
}

func (f *addonFleet) flags() []string {
	return []string{
		"--only", "addons", "--kubeconfig", localtest.Kubeconfig(f.tb, f.rest), "--log-level", "warn",
		"--temporal-address", f.temporalAddress, "--temporal-namespace", f.temporalNamespace,
	}
}

// addon returns an Addon that installs chart in the benchmark's namespace.
func (f *addonFleet) addon(name, chart string) *addons.Addon {
	return &addons.Addon{
		ObjectMeta: metav1.ObjectMeta{Name: name},
		Spec: addons.AddonSpec{Namespace: f.namespace, Source: addons.AddonSource{
			Helm: &addons.HelmSource{Repo: f.repo, Chart: chart, Version: chartVersion},
		}},
	}
}

// sync creates the add-ons sequentially and returns the time until all are Synced.
func (f *addonFleet) sync(objects ...*addons.Addon) time.Duration {
	f.tb.Helper()
	ctx, cancel := context.WithTimeout(f.ctx, bulkWaitTimeout)
	defer cancel()
	watcher := localtest.Client(f.tb, f.rest)
	waits := map[string]bool{}
	for _, a := range objects {
		waits[a.Name] = true
	}
	start := time.Now()
	f.objects = append(f.objects, objects...)
	for _, a := range objects {
		f.must("create an Addon", f.client.Create(ctx, a))
	}
	// The API server closes a watch that falls behind. A new one starts with the current objects.
	for len(waits) > 0 {
		if ctx.Err() != nil {
			f.tb.Fatalf("%d add-ons are not Synced: %s", len(waits), f.describeAny(waits))
		}
		watch, err := watcher.Watch(ctx, &addons.AddonList{}, fromWatchCache())
		f.must("watch Addons", err)
		for event := range watch.ResultChan() {
			if a, ok := event.Object.(*addons.Addon); ok && a.Status.Phase == addons.PhaseSynced {
				delete(waits, a.Name)
			}
			if len(waits) == 0 {
				break
			}
		}
		watch.Stop()
	}
	return time.Since(start)
}

// fromWatchCache starts a watch wherever the API server's cache is. With etcd 3.4, a watch that asks for the latest
// state fails while that cache lags.
func fromWatchCache() client.ListOption {
	return &client.ListOptions{Raw: &metav1.ListOptions{ResourceVersion: "0"}}
}

// describeAny returns the phase and message of an arbitrary one of the named add-ons.
func (f *addonFleet) describeAny(names map[string]bool) string {
	for name := range names {
		var a addons.Addon
		if err := f.client.Get(f.ctx, client.ObjectKey{Name: name}, &a); err != nil {
			return err.Error()
		}
		return fmt.Sprintf("%s is %s: %s", name, a.Status.Phase, a.Status.Message)
	}
	return ""
}

// cleanUp deletes the add-ons and their objects, because the next benchmark shares the API server.
func (f *addonFleet) cleanUp() {
	f.tb.Helper()
	f.ctx = context.WithoutCancel(f.ctx) // the benchmark's context is already canceled
	for _, a := range f.objects {
		free := client.RawPatch("application/merge-patch+json", []byte(`{"metadata":{"finalizers":null}}`))
		f.must("remove the finalizer from an Addon", client.IgnoreNotFound(f.client.Patch(f.ctx, a, free)))
		f.must("delete an Addon", client.IgnoreNotFound(f.client.Delete(f.ctx, a)))
	}
	f.emptyNamespace(systemNamespace)
	f.emptyNamespace(f.namespace)
}

// emptyNamespace deletes the ConfigMaps, Secrets, Services and Deployments in a namespace.
func (w *world) emptyNamespace(namespace string) {
	w.tb.Helper()
	for _, kind := range []client.Object{&corev1.ConfigMap{}, &corev1.Secret{}, &corev1.Service{}, &appsv1.Deployment{}} {
		w.deleteAll(kind, namespace)
	}
}

func addonRef(a *addons.Addon) wire.AddonRef { return wire.AddonRef{Name: a.Name, UID: string(a.UID)} }

// firstSyncStats summarizes the add-ons' first syncs from their workflow histories.
type firstSyncStats struct {
	// These are totals of the first runs and their children. activities excludes local ones.
	activities, localActivities, workflowTasks int
	// largest is the size in bytes of the largest event in any run.
	largest int
}

func (f *addonFleet) readFirstSyncStats(tb testing.TB) firstSyncStats {
	tb.Helper()
	var out firstSyncStats
	for _, a := range f.objects {
		id := wire.AddonID(addonRef(a))
		first, err := firstMark(f.ctx, f.temporal, id)
		f.must("find the first run of a workflow", err)
		events, err := historySince(f.ctx, f.temporal, id, first)
		f.must("read the history of a workflow", err)
		over := false
		for _, e := range events {
			out.largest = max(out.largest, e.Size())
			over = over || e.GetWorkflowExecutionContinuedAsNewEventAttributes() != nil
			switch {
			case over:
			case e.GetActivityTaskScheduledEventAttributes() != nil:
				out.activities++
			case isLocalActivity(e):
				out.localActivities++
			case e.GetWorkflowTaskStartedEventAttributes() != nil:
				out.workflowTasks++
			}
		}
	}
	return out
}
