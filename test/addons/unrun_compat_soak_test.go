//go:build soak

package addons_test

import (
	"fmt"
	"strings"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

const nightlyCronJob = `---
{apiVersion: batch/v1, kind: CronJob, metadata: {name: nightly}, spec: {schedule: "0 0 * * *",
  jobTemplate: {spec: {template: {spec: {restartPolicy: Never, containers: [{name: main, image: "nightly:%s"}]}}}}}}`

// unrunHolds is what both clusters store about a change that no pod has run, and the uninstall that arrived with it.
type unrunHolds struct {
	Unrun       []addons.UnrunInput
	Uninstalled []addons.UninstallRecord
	Hold        *addons.Hold
	Held        []addons.HeldUninstall
}

// beginUnrunChangeAndUninstall pushes one commit that changes a CronJob and uninstalls another add-on. Production holds
// both. finish checks that the holds survive the upgrade, and end when staging runs the CronJob. If lacksSoak is set,
// they end with an approval instead, because the upgraded production needs a record that staging's release did not store.
func (p *pipeline) beginUnrunChangeAndUninstall(lacksSoak bool) (finish func()) {
	files := map[string]string{
		"nightly/all.yaml": fmt.Sprintf(nightlyCronJob, "v1"),
		"retired/all.yaml": "---\n{apiVersion: v1, kind: ConfigMap, metadata: {name: retired}}",
	}

	for _, cluster := range []string{"staging", "production"} {
		for _, name := range []string{"nightly", "retired"} {
			files[cluster+"/"+name+".yaml"] = fmt.Sprintf("{name: %s, namespace: default, git: {path: %[1]s}}", name)
		}
	}

	c := p.install(p.T, "nightly", files)
	p.production.awaitAddon("retired", "Ready", (*addons.AddonStatus).Ready)
	c.git.Push("Retire an add-on\n\nFairlead-Uninstall: retired", map[string]string{
		"nightly/all.yaml": fmt.Sprintf(nightlyCronJob, "v2"), "staging/retired.yaml": "", "production/retired.yaml": "",
	})

	c.awaitCause(addons.HoldUntested, "no pod of CronJob/nightly")

	before := c.awaitUnrunHolds()
	if len(before.Unrun) == 0 || len(before.Uninstalled) != 1 {
		p.Fatalf("the release stored %+v, want an unrun input and one uninstall", before)
	}

	return func() {
		// Both clusters judge again, so that the statuses are those of the upgraded workers.
		p.staging.awaitAPIAnswers()
		c.reconcileAgain(p.staging, addons.PhaseSynced)
		c.reconcileAgain(p.production, addons.PhasePending)

		wording := cmp.Options{cmpopts.IgnoreFields(addons.Hold{}, "Message"), cmpopts.IgnoreFields(addons.HeldUninstall{}, "Message")}

		if lacksSoak {
			c.awaitCause(addons.HoldStalled)

			before.Hold.Cause = addons.HoldStalled
		}

		if diff := cmp.Diff(before, c.awaitUnrunHolds(), wording); diff != "" {
			p.Errorf("the upgrade changed the holds (-before +after):\n%s", diff)
		}

		retired := client.ObjectKey{Namespace: "default", Name: "retired"}
		p.production.must(p.production.client.Get(p.Context(), retired, &corev1.ConfigMap{}))

		cronJob := &batchv1.CronJob{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "nightly"}}
		ran := mergePatch(`{"status":{"lastScheduleTime":%q,"lastSuccessfulTime":%[1]q}}`, time.Now().Format(time.RFC3339))
		p.staging.must(p.staging.client.Status().Patch(p.Context(), cronJob, ran))

		if lacksSoak {
			p.production.fairlead("addon", "sync", c.name)
		}

		p.production.awaitAddon(c.name, "upgraded", func(s *addons.AddonStatus) bool { return s.Ready() && len(s.Releases) == 2 })
		eventually.Within(p, "production uninstalls the add-on", timeout, func() bool {
			return apierrors.IsNotFound(p.production.client.Get(p.Context(), retired, &corev1.ConfigMap{}))
		})
	}
}

// awaitUnrunHolds waits until only the change's question holds the uninstall.
func (c promotedCase) awaitUnrunHolds() unrunHolds {
	c.Helper()

	var staging, production addons.GitSync

	eventually.Sees(c, "the uninstall waits for the change", timeout, func() (bool, string) {
		production = addons.GitSync{}
		c.production.must(c.production.client.Get(c.Context(), client.ObjectKey{Name: c.name}, &production))
		problem := production.Status.ProblemOf("retired")

		return strings.Contains(problem, "the change of nightly"), problem
	})
	c.staging.must(c.staging.client.Get(c.Context(), client.ObjectKey{Name: c.name}, &staging))

	return unrunHolds{
		Unrun:       c.staging.awaitAddon(c.name, "idle", isIdle).Status.Unrun,
		Uninstalled: staging.Status.Uninstalled,
		Hold:        c.production.awaitHold(c.name, "waiting for approval").Status.Hold,
		Held:        production.Status.HeldUninstalls,
	}
}

// reconcileAgain refreshes the case's GitSync and add-on in one cluster, and waits for both.
func (c promotedCase) reconcileAgain(s *stage, want addons.Phase) {
	sync := &addons.GitSync{ObjectMeta: metav1.ObjectMeta{Name: c.name}}
	s.must(s.client.Patch(c.Context(), sync, mergePatch(`{"metadata":{"annotations":{%q:"upgraded"}}}`, addons.AnnotationRefresh)))
	s.kubectl("wait", "gitsync/"+c.name, fmt.Sprintf("--for=jsonpath={.status.observedInputs}=%d/upgraded", sync.Generation), "--timeout="+timeout.String())
	s.subtest(c.T, c.name).refresh(want)
}
