//go:build verify

package syncs_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	temporalclient "go.temporal.io/sdk/client"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/client-go/rest"
	toolscache "k8s.io/client-go/tools/cache"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/deploy"
	"example.com/fairlead/deploy/local/child"
	"example.com/fairlead/deploy/local/controlplane"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/deploy/local/temporal"
	"example.com/fairlead/deploy/local/testcluster"
	"example.com/fairlead/internal/pkg/ports"
	"example.com/fairlead/internal/pkg/testutil/eventually"
	"example.com/fairlead/temporal/wire"
)

// watched is the label of the Addons and of the chart's objects.
var watched = labels.Set{"watched": "true"}

// stack is one installation of Fairlead, which the runs of a test share.
type stack struct {
	kube      client.Client
	temporal  temporalclient.Client
	chartsURL string
	worker    *worker
	// logs is a directory, which `go test -artifacts` retains.
	logs string
	// stallTimeout is how long a run may stay in a wrong state while none of its objects changes.
	stallTimeout time.Duration
	// anyActive is when the last run started, or the last status changed.
	anyActive atomic.Pointer[time.Time]
	// runs maps the name of an add-on, which is also its namespace, to its *run.
	runs sync.Map
}

func startStack(t *testing.T) *stack {
	s := &stack{
		chartsURL:    serveCharts(t),
		logs:         t.ArtifactDir(),
		stallTimeout: time.Duration(setting(t, "SYNC_STALL_SECONDS", 150)) * time.Second,
	}
	dir := t.TempDir()
	group, err := child.NewGroup(s.logs)
	must(t, err)
	t.Cleanup(func() {
		must(t, group.Stop(context.Background()))
		must(t, group.Err())
	})

	plane, err := testcluster.Start(t.Context(), group, dir, localtest.Dir(t))
	must(t, err)
	must(t, controlplane.Apply(t.Context(), plane.Config, deploy.Files, "rbac/*.yaml"))
	must(t, controlplane.Apply(t.Context(), plane.Config, crds, "testdata/crd.yaml"))
	must(t, plane.StartControllers("deployment-controller", "replicaset-controller", "job-controller", "garbage-collector-controller"))

	free, err := ports.Reserve(1)
	must(t, err)
	t.Cleanup(free.Release)
	server, err := temporal.Start(t.Context(), group, temporal.Options{Dir: dir, BinDir: localtest.Dir(t), Port: free.Ports[0], Disposable: true})
	must(t, err)
	s.temporal = localtest.DialTemporal(t, server.Address, "default")

	flags := []string{"--only=addons", "--kubeconfig", localtest.Kubeconfig(t, plane.Config), "--temporal-address", server.Address}
	component := func(args ...string) child.Spec {
		return child.Spec{Name: args[0], Command: slices.Concat([]string{localtest.Fairlead(t)}, args, flags), Grace: time.Second, KeepsNothing: true}
	}

	// A sweep would hide a workflow that misses a change, so only a push triggers one.
	_, err = group.Start(component("starter", "--addon-sweep-interval=24h"))
	must(t, err)

	s.worker = &worker{spec: component("worker", "--cache-dir", t.TempDir()), logs: s.logs, restarted: make(chan struct{})}
	must(t, s.worker.start())
	t.Cleanup(func() { must(t, s.worker.kill()) })

	config := rest.CopyConfig(plane.Config)
	config.QPS = -1
	s.kube = localtest.Client(t, config)
	must(t, s.kube.Create(t.Context(), &rbacv1.ClusterRoleBinding{
		ObjectMeta: metav1.ObjectMeta{Name: "teams"},
		RoleRef:    rbacv1.RoleRef{Kind: "ClusterRole", Name: "cluster-admin"},
		Subjects:   []rbacv1.Subject{{Kind: rbacv1.GroupKind, Name: "system:serviceaccounts"}},
	}))
	s.watch(t, config)
	s.serveWebhook(t)

	eventually.Until(t, "the starter creates the sweep's Schedule", func() bool {
		_, err := s.temporal.ScheduleClient().GetHandle(t.Context(), wire.SweepAddonsID).Describe(t.Context())
		return err == nil
	})

	return s
}

// watch passes each change to its run. Changes of one kind arrive in order, but one kind may lag behind another.
func (s *stack) watch(t *testing.T, config *rest.Config) {
	informers, err := cache.New(config, cache.Options{Scheme: s.kube.Scheme(), DefaultLabelSelector: watched.AsSelector()})
	must(t, err)

	database := &unstructured.Unstructured{Object: fields{"apiVersion": "example.com/v1", "kind": "Database"}}

	for _, kind := range []client.Object{&addons.Addon{}, &corev1.Pod{}, &corev1.ConfigMap{}, &corev1.Secret{}, &appsv1.Deployment{}, &networkingv1.Ingress{}, database} {
		informer, err := informers.GetInformer(t.Context(), kind)
		must(t, err)
		_, err = informer.AddEventHandler(toolscache.ResourceEventHandlerFuncs{
			AddFunc:    func(o any) { s.dispatch(o, false) },
			UpdateFunc: func(_, o any) { s.dispatch(o, false) },
			DeleteFunc: func(o any) { s.dispatch(o, true) },
		})
		must(t, err)
	}

	stopped := make(chan error)
	go func() { stopped <- informers.Start(t.Context()) }()
	t.Cleanup(func() { must(t, <-stopped) })

	if !informers.WaitForCacheSync(t.Context()) {
		t.Fatal("the watches did not start")
	}
}

func (s *stack) dispatch(changed any, deleted bool) {
	if missed, ok := changed.(toolscache.DeletedFinalStateUnknown); ok {
		changed = missed.Obj
	}

	o := changed.(client.Object)

	name := o.GetNamespace()
	if name == "" {
		name = o.GetName()
	}

	s.withRun(name, func(r *run) { r.observe(o, deleted) })
}

// worker is the worker's process. Each start has a group of its own, because a kill fails the group.
type worker struct {
	spec child.Spec
	logs string
	// restarted is closed after the first restart.
	restarted chan struct{}

	mu      sync.Mutex
	starts  int
	group   *child.Group
	process *child.Process
}

func (w *worker) restart() error {
	w.mu.Lock()
	defer w.mu.Unlock()

	if err := w.kill(); err != nil {
		return err
	}

	if w.starts == 1 {
		defer close(w.restarted)
	}

	return w.start()
}

func (w *worker) start() (err error) {
	w.starts++

	w.group, err = child.NewGroup(filepath.Join(w.logs, fmt.Sprint("worker-", w.starts)))
	if err != nil {
		return err
	}

	w.process, err = w.group.Start(w.spec)

	return err
}

// kill returns an error if the worker has exited by itself.
func (w *worker) kill() error {
	if err := w.group.Err(); err != nil {
		return err
	}

	if err := syscall.Kill(-w.process.PID(), syscall.SIGKILL); err != nil {
		return fmt.Errorf("kill the worker: %w", err)
	}

	<-w.process.Done()

	return w.group.Stop(context.Background())
}

// setting reads a number from the environment.
func setting(t *testing.T, name string, fallback int) int {
	if os.Getenv(name) == "" {
		return fallback
	}

	n, err := strconv.Atoi(os.Getenv(name))
	if err != nil {
		t.Fatalf("read %s: %v", name, err)
	}

	return n
}

func must(t *testing.T, err error) {
	t.Helper()

	if err != nil {
		t.Fatal(err)
	}
}
