package gitsync_test

import (
	"fmt"
	"net/http/httptest"
	"os"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/google/go-cmp/cmp"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/activities/gitsync"
	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/addons/checkout"
	"example.com/fairlead/internal/addons/git"
	"example.com/fairlead/internal/addons/request"
	"example.com/fairlead/internal/pkg/testutil"
	"example.com/fairlead/temporal/wire"
)

func TestMain(m *testing.M) { os.Exit(localtest.Main(m)) }

type files = map[string]string

var fixtureCount atomic.Int32

// fixture is a GitSync on a real API server, with a repository served by git http-backend. Addons are
// cluster-scoped, so tests that use it cannot run in parallel.
type fixture struct {
	*testutil.GitRepo
	t      *testing.T
	client client.Client
	server *httptest.Server
	source *checkout.Source
	object *addons.GitSync
	// planUninstall is nil unless a test proposes an uninstall.
	planUninstall request.UninstallPlanner
}

func newFixture(t *testing.T, initial files) *fixture {
	w := &fixture{t: t, GitRepo: testutil.NewGitRepo(t, initial), client: localtest.Client(t, localtest.ControlPlane(t))}
	w.server = w.Serve()
	w.source = &checkout.Source{Git: &git.Reader{Dir: t.TempDir()}, Secrets: w.client, Namespace: "default"}
	w.object = &addons.GitSync{ObjectMeta: metav1.ObjectMeta{Name: fmt.Sprint("sync", fixtureCount.Add(1))}, Spec: addons.GitSyncSpec{Repo: w.server.URL}}
	var left addons.AddonList
	w.must(w.client.List(t.Context(), &left))
	for _, a := range left.Items {
		w.patch(&a, `{"metadata":{"finalizers":null}}`)
	}
	w.must(w.client.DeleteAllOf(t.Context(), &addons.Addon{}))
	w.must(w.client.DeleteAllOf(t.Context(), &addons.GitSync{}))
	w.must(w.client.Create(t.Context(), w.object))
	return w
}

// sync runs the activities as a new worker would, and checks the reason of the Ready condition.
func (w *fixture) sync(reason string) addons.GitSyncStatus {
	w.t.Helper()

	activities := gitsync.New(w.client, w.source)
	activities.PlanUninstall = w.planUninstall

	if _, err := w.run(activities); err != nil && !strings.HasPrefix(err.Error(), reason+": ") {
		w.t.Fatal(err)
	}
	var now addons.GitSync
	w.must(w.client.Get(w.t.Context(), client.ObjectKeyFromObject(w.object), &now))
	if ready := now.Status.Conditions[0]; ready.Reason != reason {
		w.t.Fatalf("Ready is %s (%s), want %s", ready.Reason, ready.Message, reason)
	}
	return now.Status
}

// run calls the activities as the workflow does.
func (w *fixture) run(a *gitsync.Activities) (wire.GitSyncReport, error) {
	ref := wire.GitSyncRef{Name: w.object.Name, UID: string(w.object.UID)}
	report, err := a.Fetch(w.t.Context(), ref)
	if err != nil || !report.Pending {
		return report, err
	}
	return a.Apply(w.t.Context(), ref, report.Commit)
}

func (w *fixture) addon(name string) *addons.Addon {
	w.t.Helper()
	var a addons.Addon
	w.must(w.client.Get(w.t.Context(), client.ObjectKey{Name: name}, &a))
	return &a
}

// addFinalizer adds the finalizer to an Addon, so that it can be inspected after it is deleted.
func (w *fixture) addFinalizer(name string) {
	w.patch(w.addon(name), `{"metadata":{"finalizers":["`+addons.Finalizer+`"]}}`)
}

func (w *fixture) deletionState(name string) string {
	w.t.Helper()
	switch a := w.addon(name); {
	case a.DeletionTimestamp.IsZero():
		return "managed"
	case a.Uninstalls():
		return "uninstalled"
	}
	return "released"
}

// squash calls act on a topic branch, then squash-merges its commits into main with git's default message and
// pushes the result.
func (w *fixture) squash(act func()) {
	w.Git("switch", "-c", "topic")
	act()
	w.Git("switch", "main")
	w.Git("merge", "--squash", "topic")
	w.Git("commit", "--no-edit")
	w.Git("push", "origin", "HEAD")
}

func (w *fixture) patch(o client.Object, patch string) {
	w.t.Helper()
	w.must(w.client.Patch(w.t.Context(), o, client.RawPatch(types.MergePatchType, []byte(patch))))
}

func (w *fixture) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

func equal[T any](t *testing.T, got, want T) {
	t.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func contains(t *testing.T, got, want string) {
	t.Helper()
	if !strings.Contains(got, want) {
		t.Errorf("%q does not contain %q", got, want)
	}
}

func chart(name string) string {
	return "name: " + name + "\nnamespace: web\nhelm: {repo: 'https://charts.example', chart: web, version: 1.0.0}\n"
}

func configMap(value string) string {
	return "{apiVersion: v1, kind: ConfigMap, metadata: {name: web}, data: {key: " + value + "}}\n"
}
