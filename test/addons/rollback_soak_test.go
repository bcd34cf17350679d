//go:build soak

package addons_test

import (
	"os/exec"
	"testing"

	batchv1 "k8s.io/api/batch/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/deploy/local/localtest"
)

// TestSoakRemediationSurvivesWorkerKills kills the worker while it waits for the upgrade to
// become healthy, and again during the rollback's first hook.
func TestSoakRemediationSurvivesWorkerKills(t *testing.T) {
	parallelUnlessLong(t)

	o := operator{env: ownEnv(t).subtest(t, "r-killed")}
	start := func(args ...string) (kill func()) {
		cmd := exec.Command(localtest.Fairlead(t), append(args, o.flags...)...)
		cmd.Stderr = t.Output()
		o.must(cmd.Start())
		kill = func() {
			_ = cmd.Process.Kill()
			_ = cmd.Wait()
		}
		t.Cleanup(kill)
		return kill
	}
	worker := func() (kill func()) { return start("worker", "--cache-dir", t.TempDir()) }
	start("starter", "--addon-sweep-interval=24h")
	kill := worker()
	spec := o.chart("rollback", "v: a")
	spec.Remediation = &addons.Remediation{Rollback: true, Timeout: "20s"}
	o.install(spec)

	o.patchAddon(`{"spec":{"values":"v: unhealthy"}}`)
	finish := func(job string) {
		o.run("kubectl", "wait", "--for=create", "job/"+job, "--namespace", o.name, "--timeout=3m")
		live := &batchv1.Job{}
		o.must(o.client.Get(t.Context(), client.ObjectKey{Namespace: o.name, Name: job}, live))
		o.must(o.finishJob(live))
	}
	finish("post-upgrade")
	o.await("the upgrade is being verified", func(s addons.AddonStatus) bool { return s.Sync != nil && s.Sync.HealthyBy != nil })
	kill()
	kill = worker()
	o.run("kubectl", "wait", "--for=create", "job/pre-rollback", "--namespace", o.name, "--timeout=3m")
	hook := o.field("Job.v1.batch", "pre-rollback", "metadata", "uid")
	kill()
	worker()
	finish("pre-rollback")
	finish("post-rollback")

	s := o.awaitRolledBack()
	o.wantEqual("the value", o.app(), "a")
	o.wantEqual("the interrupted hook's UID", o.field("Job.v1.batch", "pre-rollback", "metadata", "uid"), hook)
	o.wantEqual("hooks", hookRuns(s), "post-upgrade:succeeded pre-rollback:succeeded post-rollback:succeeded")
	o.wantEqual("releases", releases(s), "1 install Succeeded, 2 upgrade Failed, 3 rollback to 1 Succeeded")
	o.remove(true)
}
