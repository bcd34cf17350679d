//go:build verify

package addons_test

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/testutil"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

// operator is an env with the HTTP API and the CLI.
type operator struct {
	env
	apiURL string
}

// withAPI runs the HTTP API on loopback.
func (e env) withAPI() operator {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	e.must(err)
	address := listener.Addr().String()
	e.must(listener.Close())
	args := append([]string{"api", "--http-address", address, "--tokens", testutil.TokensFile(e), "--leases", filepath.Join(e.TempDir(), "leases.db")}, e.flags...)
	cmd := exec.Command(localtest.Fairlead(e), args...)
	cmd.Stderr = e.Output()
	e.must(cmd.Start())
	e.Cleanup(func() {
		_ = cmd.Process.Signal(os.Interrupt)
		_ = cmd.Wait()
	})
	o := operator{e, "http://" + address}
	eventually.Within(e, "the API answers", timeout, func() bool {
		_, err := o.try("list")
		return err == nil
	})
	return o
}

// try runs `fairlead addon ARGS` without a terminal.
func (o operator) try(args ...string) (string, error) {
	cmd := exec.CommandContext(o.Context(), localtest.Fairlead(o), append([]string{"addon"}, args...)...)
	cmd.Env = []string{"HOME=" + o.home, "FAIRLEAD_API_URL=" + o.apiURL, "FAIRLEAD_TOKEN_FILE=" + testutil.OperatorTokenFile(o)}
	out, err := cmd.CombinedOutput()
	return string(out), err
}

// cli runs a command on the test's add-on, which must succeed.
func (o operator) cli(verb string, args ...string) string {
	o.Helper()
	out, err := o.try(append([]string{verb, o.name}, args...)...)
	if err != nil {
		o.Fatalf("fairlead addon %s %v: %v\n%s", verb, args, err, out)
	}
	return out
}

// planHash returns the hash of the add-on's pending plan.
func (o operator) planHash() string { return o.field(addonKind, o.name, "status", "plan", "hash") }

func (o operator) chart(name, values string) addons.AddonSpec {
	spec, _ := o.serve("testdata/releases/" + name)
	spec.Values = values
	return spec
}

// field returns a field of a live object, or "absent". kind has the form Kind.version.group, as in
// "Secret.v1.".
func (o operator) field(kind, name string, path ...string) string {
	o.Helper()
	gvk, _ := schema.ParseKindArg(kind)
	live := &unstructured.Unstructured{}
	live.SetGroupVersionKind(*gvk)
	err := o.client.Get(o.Context(), client.ObjectKey{Namespace: o.name, Name: name}, live)
	o.must(client.IgnoreNotFound(err))
	if value, found, _ := unstructured.NestedFieldNoCopy(live.Object, path...); found {
		return fmt.Sprint(value)
	}
	return "absent"
}

func (o operator) version(kind, name string) string {
	o.Helper()
	return o.field(kind, name, "metadata", "resourceVersion")
}

func (o operator) app() string { return o.field("ConfigMap.v1.", "app", "data", "v") }

func (o operator) wantEqual(what, got, want string) {
	o.Helper()
	if got != want {
		o.Errorf("%s: got %q, want %q", what, got, want)
	}
}

func (o operator) values(values string, want addons.Phase) addons.AddonStatus {
	o.Helper()
	return o.edit(fmt.Sprintf(`{"spec":{"values":%q}}`, values), want)
}

// awaitRolledBack waits until a rollback has finished and Fairlead has planned the sync that would return to
// the source.
func (o operator) awaitRolledBack() addons.AddonStatus {
	o.Helper()
	return o.await("the add-on is rolled back", func(s addons.AddonStatus) bool {
		return s.Rollback != nil && s.Sync == nil && s.Phase == addons.PhaseOutOfSync && s.Plan.Hash != ""
	})
}

// awaitDeleted waits until the cleanup that env.create registered has deleted the Addon, so that no Addon
// outlives its worker.
func (o operator) awaitDeleted() {
	eventually.Within(o, "the Addon is deleted", timeout, func() bool {
		return o.client.Get(context.Background(), client.ObjectKey{Name: o.name}, o.addon()) != nil
	})
}

// finishJobs stands in for a node until the test ends: it calls finishJob for every new Job in the namespace.
func (o operator) finishJobs() {
	var running sync.WaitGroup
	o.Cleanup(running.Wait)
	running.Go(func() {
		wait.UntilWithContext(o.Context(), func(ctx context.Context) {
			// Without a resource version, the watch waits for the API server's cache to catch up with etcd. An etcd
			// without progress notifications does that only at the next change of a Job.
			changes, err := o.client.Watch(ctx, &batchv1.JobList{}, &client.ListOptions{Namespace: o.name, Raw: &metav1.ListOptions{ResourceVersion: "0"}})
			if err != nil {
				return // the next watch lists every Job again
			}
			defer changes.Stop()
			for event := range changes.ResultChan() {
				if job, ok := event.Object.(*batchv1.Job); ok && len(job.Status.Conditions) == 0 && client.IgnoreNotFound(o.finishJob(job)) != nil {
					return
				}
			}
		}, time.Second)
	})
}

// finishJob fails a Job whose image has the tag "fail", and completes any other.
func (o operator) finishJob(job *batchv1.Job) error {
	const patch = `{"status":{"startTime":%[1]q,"conditions":[{"type":%[2]q,"status":"True"},{"type":%[3]q,"status":"True"}]%[4]s}}`
	now := time.Now().Format(time.RFC3339)
	status := fmt.Appendf(nil, patch, now, "SuccessCriteriaMet", "Complete", fmt.Sprintf(`,"succeeded":1,"completionTime":%q`, now))
	if strings.HasSuffix(job.Spec.Template.Spec.Containers[0].Image, ":fail") {
		status = fmt.Appendf(nil, patch, now, "FailureTarget", "Failed", "")
	}
	return o.client.Status().Patch(o.Context(), job, client.RawPatch(types.MergePatchType, status))
}

// patchAddon merge-patches the add-on without waiting for the result.
func (o operator) patchAddon(patch string) {
	o.Helper()
	o.must(o.client.Patch(o.Context(), o.addon(), client.RawPatch(types.MergePatchType, []byte(patch))))
}

func hookRuns(s addons.AddonStatus) string {
	var runs []string
	for _, r := range s.HookRuns {
		runs = append(runs, r.Event+":"+string(r.Status))
	}
	return strings.Join(runs, " ")
}

func releases(s addons.AddonStatus) string {
	var all []string
	for _, r := range s.Releases {
		all = append(all, fmt.Sprint(r.Number, " ", r.Description, " ", r.Outcome))
	}
	return strings.Join(all, ", ")
}
