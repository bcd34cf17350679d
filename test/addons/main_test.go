//go:build verify

package addons_test

import (
	"cmp"
	"context"
	"fmt"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/deploy"
	"example.com/fairlead/deploy/local/controlplane"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

const timeout = 3 * time.Minute

func TestMain(m *testing.M) { os.Exit(localtest.Main(m)) }

// TestAddons runs one scenario for each feature against one worker and starter. TestSoakAddonVariants has further
// variants of them.
func TestAddons(t *testing.T) {
	e := newEnv(t)
	e.start(localtest.Fairlead(t))
	e.runAlone(map[string]func(env){"chart-in-git": rendersChartInGit, "drift": healsDrift, "teams": confinesTeamFolders})
	e.runDisruptiveCases(map[string]func(env){"rotated-password-reverted": followsRotatedPassword})
	e.runCases(map[string]func(env){
		"downgrade-strips-cr-fields":   holdsNarrowedCRD,
		"ignore-rule-matches-nothing":  warnsOfUnmatchedRule,
		"own-webhook-blocks-fix":       repairsOwnWebhook,
		"replace-deletes-then-refused": dryRunsReplacement,
	})
	e.runInParallel(map[string]func(env){
		"argo-hooks":    mapsArgoHooks,
		"flux-layout":   rendersFluxLayout,
		"health-checks": appliesHealthChecks,
		// TestSoakChartsMatchHelm compares further charts, and every kind.
		"helm-is-upgrade": func(e env) { e.matchesHelm("testdata/charts/is-upgrade", nil) },
		"sequences":       func(e env) { e.runSequences("testdata/charts/shop", gateSeeds) },
		"shared-crd":      sharesCRDs,
		"uncorrectable":   namesUncorrectableObject,
	})
}

// env is the shared cluster, seen from one test.
type env struct {
	*testing.T
	client           client.WithWatch
	config           *rest.Config
	kubeconfig, home string
	flags            []string
	// kinds limits the kinds that snapshots include. Nil means every kind, which is slow.
	kinds []schema.GroupVersionKind
	// name is the name of the test's add-on, release and namespace.
	name string
}

func newEnv(t *testing.T) env { return envOf(t, localtest.ControlPlane(t)) }

func envOf(t *testing.T, config *rest.Config) env {
	return clusterEnv(t, config).withTemporal(localtest.Temporal(t))
}

// clusterEnv returns an env that has no Temporal namespace.
func clusterEnv(t *testing.T, config *rest.Config) env {
	config.QPS, config.WarningHandler = -1, rest.NoWarnings{}
	e := env{T: t, config: config, client: localtest.Client(t, config), kubeconfig: localtest.Kubeconfig(t, config), home: t.TempDir()}
	e.must(controlplane.Apply(t.Context(), config, deploy.Files, "rbac/*.yaml"))
	for _, kind := range []string{
		"ConfigMap.v1.", "Secret.v1.", "Service.v1.", "Deployment.v1.apps", "StatefulSet.v1.apps", "Job.v1.batch",
	} {
		gvk, _ := schema.ParseKindArg(kind)
		e.kinds = append(e.kinds, *gvk)
	}
	return e
}

func (e env) withTemporal(address, namespace string) env {
	e.flags = []string{"--only=addons", "--kubeconfig", e.kubeconfig, "--log-level=warn", "--temporal-address", address, "--temporal-namespace", namespace}
	return e
}

// start runs a worker and a starter. Sweeps are effectively off, so only watches find drift.
func (e env) start(binary string) (stop func()) {
	var running []*exec.Cmd
	stop = sync.OnceFunc(func() {
		for _, cmd := range running {
			_ = cmd.Process.Signal(os.Interrupt)
			_ = cmd.Wait()
		}
	})
	commands := [][]string{{"worker", "--cache-dir", e.TempDir()}, {"starter", "--addon-sweep-interval=24h"}}
	e.Cleanup(stop)
	for _, args := range commands {
		cmd := exec.Command(binary, append(args, e.flags...)...)
		cmd.Stderr = e.Output()
		e.must(cmd.Start())
		running = append(running, cmd)
	}
	return stop
}

// subtest returns the env of a subtest, with a namespace of its own.
func (e env) subtest(t *testing.T, name string) env {
	e.T, e.name, e.home = t, name, t.TempDir()
	e.must(client.IgnoreAlreadyExists(e.client.Create(t.Context(), &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: name}})))
	return e
}

func (e env) must(err error) {
	e.Helper()
	if err != nil {
		e.Fatal(err)
	}
}

func (e env) run(program string, args ...string) {
	e.Helper()
	if out, err := e.command(localtest.Program(e, program), args...).CombinedOutput(); err != nil {
		e.Fatalf("%s %v: %v\n%s", program, args, err, out)
	}
}

func (e env) command(path string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(e.Context(), path, args...)
	cmd.Env = []string{"HOME=" + e.home, "PATH=" + os.Getenv("PATH"), "KUBECONFIG=" + e.kubeconfig, "HELM_NAMESPACE=" + e.name}
	return cmd
}

// serve publishes a chart in a repository on loopback.
func (e env) serve(chart string) (addons.AddonSpec, *httptest.Server) {
	dir := e.TempDir()
	e.run("helm", "package", chart, "--destination", dir)
	e.run("helm", "repo", "index", dir)
	server := httptest.NewServer(http.FileServer(http.Dir(dir)))
	e.Cleanup(server.Close)
	data, err := fs.ReadFile(os.DirFS(chart), "Chart.yaml")
	e.must(err)
	var about struct{ Name, Version string }
	e.must(yaml.Unmarshal(data, &about))
	return addons.AddonSpec{Source: addons.AddonSource{Helm: &addons.HelmSource{Repo: server.URL, Chart: about.Name, Version: about.Version}}}, server
}

// repository commits a folder of testdata as the root of a git repository.
func (e env) repository(name string) addons.AddonSpec {
	dir := e.TempDir()
	e.must(os.CopyFS(dir, os.DirFS("testdata/folders/"+name)))
	e.run("git", "init", dir)
	e.commit(dir)
	return addons.AddonSpec{Source: addons.AddonSource{Git: &addons.GitSource{Repo: dir, Path: "."}}}
}

func (e env) commit(dir string) {
	e.run("git", "-C", dir, "add", "-A")
	e.run("git", "-C", dir, "-c", "user.name=test", "-c", "user.email=test@example.com", "commit", "-m", "test")
}

func (e env) addon() *addons.Addon { return &addons.Addon{ObjectMeta: metav1.ObjectMeta{Name: e.name}} }

// install creates the add-on and waits until it is Synced.
func (e env) install(spec addons.AddonSpec) addons.AddonStatus {
	e.Helper()
	return e.reconciled(e.create(spec), addons.PhaseSynced)
}

func (e env) create(spec addons.AddonSpec) *addons.Addon {
	e.Helper()
	a := e.addon()
	a.Spec = spec
	a.Spec.Namespace, a.Spec.Prune = cmp.Or(spec.Namespace, e.name), true
	e.must(e.client.Create(e.Context(), a))
	e.Cleanup(func() { _ = e.client.Delete(context.Background(), a) }) // it may be gone already
	return a
}

// edit merge-patches the add-on, waits for the reconcile, and checks that the phase is want.
func (e env) edit(patch string, want addons.Phase) addons.AddonStatus {
	e.Helper()
	a := e.addon()
	e.must(e.client.Patch(e.Context(), a, client.RawPatch(types.MergePatchType, []byte(patch))))
	return e.reconciled(a, want)
}

func (e env) setValues(values string) addons.AddonStatus {
	e.Helper()
	return e.edit(fmt.Sprintf(`{"spec":{"values":%q}}`, values), addons.PhaseSynced)
}

func (e env) refresh(want addons.Phase) addons.AddonStatus {
	e.Helper()
	return e.edit(fmt.Sprintf(`{"metadata":{"annotations":{%q:"%d"}}}`, addons.AnnotationRefresh, time.Now().UnixNano()), want)
}

func (e env) reconciled(a *addons.Addon, want addons.Phase) addons.AddonStatus {
	e.Helper()
	s := e.await("the reconcile ends", func(s addons.AddonStatus) bool {
		return s.ObservedInputs == a.Inputs(nil) && s.Phase != addons.PhaseSyncing
	})
	if s.Phase != want {
		e.Fatalf("phase is %s, want %s: %s\n%.3000s", s.Phase, want, s.Message, fmt.Sprint(s.Preview))
	}
	return s
}

func (e env) await(what string, ok func(addons.AddonStatus) bool) (s addons.AddonStatus) {
	e.Helper()
	eventually.Sees(e, what, timeout, func() (bool, string) {
		a := e.addon()
		e.must(e.client.Get(e.Context(), client.ObjectKeyFromObject(a), a))
		s = a.Status
		return ok(s), fmt.Sprintf("%s: %s; generation %d, observed %d; %v", s.Phase, s.Message, a.Generation, s.ObservedGeneration, s.History)
	})
	return s
}

// remove deletes the Addon. If uninstall is true, its objects are deleted too.
func (e env) remove(uninstall bool) {
	e.Helper()
	a := e.addon()
	mark := fmt.Appendf(nil, `{"metadata":{"annotations":{%q:"%t"}}}`, addons.AnnotationUninstall, uninstall)
	e.must(e.client.Patch(e.Context(), a, client.RawPatch(types.MergePatchType, mark)))
	e.delete(a)
}

func (e env) delete(o client.Object) {
	e.Helper()
	e.must(client.IgnoreNotFound(e.client.Delete(e.Context(), o, client.PropagationPolicy(metav1.DeletePropagationBackground))))
	eventually.Within(e, o.GetName()+" is deleted", timeout, func() bool {
		return apierrors.IsNotFound(e.client.Get(e.Context(), client.ObjectKeyFromObject(o), o))
	})
}

// awaitEvent waits for a Warning Event of the add-on.
func (e env) awaitEvent(reason, message string) {
	e.Helper()
	eventually.Within(e, "Event "+reason+" says "+message, timeout, func() bool { return e.warned(reason, message) })
}

func (e env) warned(reason, message string) bool {
	var all corev1.EventList
	e.must(e.client.List(e.Context(), &all, client.MatchingFields{"involvedObject.name": e.name, "reason": reason, "type": "Warning"}))
	return slices.ContainsFunc(all.Items, func(event corev1.Event) bool { return strings.Contains(event.Message, message) })
}

// completeJobs stands in for a node: it marks the namespace's Jobs as succeeded. The returned function lists
// the Jobs created since its last call. That function first completes any pending Jobs, so that no status write
// is still in flight when the caller compares resource versions.
func (e env) completeJobs() (created func() string) {
	var mu sync.Mutex
	var names []string
	complete := func() error {
		var jobs batchv1.JobList
		err := e.client.List(e.Context(), &jobs, client.InNamespace(e.name))
		slices.SortFunc(jobs.Items, func(a, b batchv1.Job) int { // creation order
			return cmp.Or(len(a.ResourceVersion)-len(b.ResourceVersion), cmp.Compare(a.ResourceVersion, b.ResourceVersion))
		})
		done := fmt.Appendf(nil, `{"status":{"succeeded":1,"startTime":%[1]q,"completionTime":%[1]q,"conditions":[
			{"type":"SuccessCriteriaMet","status":"True"},{"type":"Complete","status":"True"}]}}`, time.Now().Format(time.RFC3339))
		for _, job := range jobs.Items {
			if job.Status.Succeeded > 0 {
				continue
			}
			if err := e.client.Status().Patch(e.Context(), &job, client.RawPatch(types.MergePatchType, done)); err != nil {
				return err
			}
			names = append(names, job.Name)
		}
		return err
	}
	var group sync.WaitGroup
	e.Cleanup(group.Wait)
	group.Go(func() {
		wait.UntilWithContext(e.Context(), func(context.Context) {
			mu.Lock()
			defer mu.Unlock()
			_ = complete() // the next poll retries
		}, 200*time.Millisecond)
	})
	return func() string {
		mu.Lock()
		defer mu.Unlock()
		defer func() { names = nil }()
		e.must(complete())
		return strings.Join(names, " ")
	}
}
