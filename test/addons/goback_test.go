package addons_test

import (
	"encoding/base64"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/pkg/eventually"
)

// installOneWay installs a chart whose claim and Secret cannot return once the value "size" has grown.
func (o operator) installOneWay(spec addons.AddonSpec) {
	o.allowOneWayChanges()
	o.install(spec)
	o.bindClaim("data")
	o.resizeClaim("data", 2) // ahead of the upgrade, so that a rollback cannot overtake it
	o.await("the release is healthy", func(s addons.AddonStatus) bool { return s.LastHealthy() == 1 })
}

func (o operator) healsApp(want string) {
	o.Helper()
	o.must(o.client.Delete(o.Context(), &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: o.name, Name: "app"}}))
	eventually.Sees(o, "the ConfigMap is restored to "+want, timeout, func() (bool, string) { return o.app() == want, o.app() })
}

func (o operator) rollbackRequest() string {
	return o.field(addonKind, o.name, "metadata", "annotations", addons.AnnotationRollbackTo)
}

// remediatesPastOneWayChanges follows a failed upgrade from its automatic rollback to its fix.
func remediatesPastOneWayChanges(o operator) {
	login := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: o.name, Name: "login"}, StringData: map[string]string{"values.yaml": "password: first-one"}}
	o.must(o.client.Create(o.Context(), login))
	spec := o.chart("one-way", "")
	spec.Remediation = &addons.Remediation{Rollback: true, Timeout: "1s"}
	spec.ValuesFrom = []addons.ValuesSource{{SecretRef: &addons.ValuesRef{Name: login.Name, Namespace: o.name}}}
	o.installOneWay(spec)

	o.patchAddon(`{"spec":{"prune":false,"values":"{v: unhealthy, size: 2Gi}"}}`)
	s := o.awaitRolledBack()
	unrestored := fmt.Sprintf("PersistentVolumeClaim %s/data, Secret %[1]s/sealed", o.name)
	o.wantEqual("unrestored", s.Rollback.Unrestored, unrestored)
	o.contains(s.Message, unrestored)
	o.contains(s.Warning, "can not be less than")
	o.wantEqual("health beside the leftover Deployment", string(s.Health.Status), "Healthy")
	o.healsApp("a")

	o.must(o.client.Patch(o.Context(), login, mergePatch(`{"stringData":{"values.yaml":"password: second-one"}}`)))
	o.edit(`{"spec":{"title":"not a new definition"}}`, addons.PhaseOutOfSync)
	o.wantEqual("after a rotation", o.app(), "a")

	s = o.setValues("{v: fixed, size: 2Gi}")
	o.wantEqual("releases", releases(s), "1 install Succeeded, 2 upgrade Failed, 3 rollback to 1 Succeeded, 4 upgrade Succeeded")
	o.wantEqual("the password", o.field("ConfigMap.v1.", "app", "data", "password"), "second-one")
}

// goesBackPastOneWayChanges requests a rollback, and then reverts the values. An admission policy also refuses
// a deletion, which no dry run predicts.
func goesBackPastOneWayChanges(o operator) {
	o.installOneWay(o.chart("one-way", ""))
	o.setValues(`{v: b, size: 2Gi, extraObjects: [{apiVersion: v1, kind: ConfigMap, metadata: {name: migrated, labels: {one-way: "true"}}, data: {version: "1"}}]}`)
	out := o.cli("rollback", "--to-revision", "1")
	o.contains(out, "unchanged PersistentVolumeClaim", "warning: the cluster did not take back ConfigMap "+o.name+"/migrated, PersistentVolumeClaim", "a migration cannot be undone")
	o.wantEqual("after the rollback", o.app()+" "+o.rollbackRequest(), "a absent")

	o.patchAddon(`{"spec":{"prune":false}}`)
	o.setValues("{v: c, size: 2Gi}")
	o.patchAddon(`{"spec":{"values":"v: partly-reverted"}}`)
	s := o.await("the revert ends", func(s addons.AddonStatus) bool { return len(s.Releases) == 5 && s.Phase == addons.PhaseBlocked })
	o.contains(s.Message, "Secret "+o.name+"/sealed")
	o.contains(s.Warning, "PersistentVolumeClaim "+o.name+"/data")
	o.healsApp("partly-reverted")
}

func withdrawsFailedRollbacks(o operator) {
	o.install(o.chart("one-way", "failingHook: pre-rollback"))
	o.setValues("{v: b, failingHook: post-rollback}")
	o.setValues("v: c")
	fails := func(revision, cause string) {
		o.Helper()
		out, err := o.try("rollback", o.name, "--to-revision", revision)
		o.contains(fmt.Sprint(out, err), cause, "exit status 1")
		o.wantEqual("the request", o.rollbackRequest(), "absent")
	}
	fails("1", "hook Job.batch "+o.name+"/pre-rollback")
	o.refresh(addons.PhaseSynced)
	o.cli("rollback", "--to-revision", "1", "--dry-run")
	s := o.refresh(addons.PhaseSynced)
	o.wantEqual("after a failed pre hook and a dry run", o.app()+" "+hookRuns(s), "c pre-rollback:failed")

	fails("2", "hook Job.batch "+o.name+"/post-rollback")
	o.contains(o.awaitRolledBack().Message, "the rollback to revision 2 failed")
	o.healsApp("b")

	// Without its stored render, a rollback cannot even be planned.
	o.delete(&corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: "fairlead-system", Name: "addon-set-" + s.Releases[0].Render + "-0"}})
	fails("1", "the request is withdrawn")
	o.setValues("v: fixed")
}

func refusesEjectThatWouldFail(o operator) {
	chart := o.TempDir()
	o.must(os.CopyFS(chart, os.DirFS("testdata/releases/tested")))
	noise := make([]byte, 900_000) // does not compress, so Helm's record exceeds the limit of a Secret
	_, _ = rand.NewChaCha8([32]byte{}).Read(noise)
	o.must(os.WriteFile(filepath.Join(chart, "noise"), base64.StdEncoding.AppendEncode(nil, noise), 0o600))
	spec, _ := o.serve(chart)
	o.install(withValues(spec, "v: a"))

	out, err := o.try("eject", o.name)
	o.contains(fmt.Sprint(out, err), "is unchanged", "Too long", "exit status 1")
	o.wantEqual("the annotation", o.field(addonKind, o.name, "metadata", "annotations", addons.AnnotationEject), "absent")
	o.wantEqual("the deletion", o.field(addonKind, o.name, "metadata", "deletionTimestamp"), "absent")
	o.healsApp("a")
}

func healsWhileAChangeWaits(o operator) {
	spec := o.chart("tested", "v: a")
	o.install(spec)
	o.patchAddon(`{"spec":{"values":"v: b","dependsOn":[{"name":"missing"}]}}`)
	waiting := o.await("the change waits", func(s addons.AddonStatus) bool { return s.Phase == addons.PhasePending })
	o.run("kubectl", "--namespace", o.name, "patch", "configmap", "app", "-p", `{"data":{"v":"drift"}}`)
	o.await("the drift is corrected, and the plan is the same", func(s addons.AddonStatus) bool {
		return s.History[len(s.History)-1].Purpose == addons.PurposeHeal && s.Plan.Hash == waiting.Plan.Hash
	})
	o.healsApp("a")
	o.edit(`{"spec":{"dependsOn":null}}`, addons.PhaseSynced)
	o.wantEqual("once nothing holds the change", o.app(), "b")
}
