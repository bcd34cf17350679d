//go:build verify

package addons_test

import (
	"fmt"
	"strings"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

func testResults(s addons.AddonStatus) string {
	var all []string
	for _, r := range s.Releases {
		all = append(all, fmt.Sprintf("%d %s tests=%s healthy=%t/%t", r.Number, r.Outcome, r.Tests, r.Healthy, r.HealthySince != nil))
	}
	return strings.Join(all, ", ")
}

func runsChartTests(o operator) {
	spec := o.chart("tested", "{v: a, test: ok}")
	spec.Remediation = &addons.Remediation{Rollback: true}
	o.install(spec)
	o.setValues("{v: b, test: fail}")
	versions := func() string { return o.version("Secret.v1.", "db") + " " + o.version("ConfigMap.v1.", "app") }
	before := versions()

	// Turning the tests on tests the running release, and applies nothing, not even a rollback.
	o.patchAddon(`{"spec":{"test":true}}`)
	s := o.await("the tests fail", func(s addons.AddonStatus) bool { return s.FailedTests() && !s.Ready() })
	o.contains(s.Message, "hook Job.batch "+o.name+"/check")
	o.wantEqual("releases", testResults(s), "1 Succeeded tests= healthy=true/false, 2 Failed tests=Failed healthy=false/true")
	o.wantEqual("the test's password", o.field("Secret.v1.", "test-login", "data"), o.field("Secret.v1.", "db", "data"))
	o.wantEqual("hooks after a refresh", hookRuns(o.refresh(addons.PhaseError)), "test:succeeded test:failed")
	out, err := o.try("sync", o.name, "--wait")
	o.contains(fmt.Sprint(out, err), "another run of the tests", "the tests failed", "exit status 1")
	o.wantEqual("hooks after a sync", hookRuns(o.refresh(addons.PhaseError)), "test:succeeded test:failed test:succeeded test:failed")
	o.wantEqual("resource versions", versions(), before)

	o.patchAddon(`{"spec":{"values":"{v: c, test: ok}"}}`)
	o.await("the fix passes", func(s addons.AddonStatus) bool { return len(s.Releases) == 3 && s.Ready() })

	// This upgrade changes only the test, so returning to it would write nothing.
	o.patchAddon(`{"spec":{"values":"{v: c, test: fail}"}}`)
	o.contains(o.awaitRolledBack().Rollback.Reason, "the tests failed")
	o.contains(testResults(o.refresh(addons.PhaseOutOfSync)),
		"3 Succeeded tests=Passed healthy=true/false, 4 Failed tests=Failed healthy=false/false, 5 Succeeded tests= healthy=true/true")

	o.patchAddon(`{"spec":{"values":"{v: c, test: ok}"}}`)
	s = o.await("the restored release passes", func(s addons.AddonStatus) bool { return s.Ready() })
	o.wantEqual("the current release", fmt.Sprint(s.CurrentRelease().Number, " ", s.CurrentRelease().Tests), "5 Passed")
}

// failsForbiddenTest follows `helm test`, which fails if it cannot create a test's object.
func failsForbiddenTest(o operator) {
	o.install(o.chart("tested", "{v: a, test: ok}"))
	noJobs := corev1.ResourceList{"count/jobs.batch": resource.MustParse("0")}
	quota := &corev1.ResourceQuota{ObjectMeta: metav1.ObjectMeta{Namespace: o.name, Name: "no-jobs"}, Spec: corev1.ResourceQuotaSpec{Hard: noJobs}}
	o.must(o.client.Create(o.Context(), quota))
	quota.Status = corev1.ResourceQuotaStatus{Hard: noJobs, Used: noJobs}
	o.must(o.client.Status().Update(o.Context(), quota))
	eventually.Within(o, "the quota is enforced", timeout, func() bool {
		pod := corev1.PodSpec{RestartPolicy: corev1.RestartPolicyNever, Containers: []corev1.Container{{Name: "c", Image: "i"}}}
		job := &batchv1.Job{ObjectMeta: metav1.ObjectMeta{Namespace: o.name, Name: "probe"}, Spec: batchv1.JobSpec{Template: corev1.PodTemplateSpec{Spec: pod}}}
		return apierrors.IsForbidden(o.client.Create(o.Context(), job, client.DryRunAll))
	})

	o.patchAddon(`{"spec":{"test":true}}`)
	s := o.await("the tests fail", func(s addons.AddonStatus) bool { return s.FailedTests() })
	o.contains(s.Message, "the tests failed", "exceeded quota: no-jobs")
}
