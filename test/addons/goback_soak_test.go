//go:build soak

package addons_test

import (
	"encoding/base64"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

// TestSoakGoingBack covers rollbacks, reverts and ejects that the cluster refuses in whole or in part.
func TestSoakGoingBack(t *testing.T) {
	parallelUnlessLong(t)

	o := startReleases(ownEnv(t))
	// The scenarios run one at a time, because new CRDs change the pending plans of other add-ons.
	o.playAlone(map[string]func(operator){
		"one-way": goesBackPastOneWayChanges, "withdrawn": withdrawsFailedRollbacks, "eject-refused": refusesEjectThatWouldFail,
		"api":           func(o operator) { rollsBackPastAPIChanges(o, false) },
		"api-automatic": func(o operator) { rollsBackPastAPIChanges(o, true) },
	})
}

// rollsBackPastAPIChanges rolls back an operator whose upgrade has stored a new version of its CRD and removed the
// old one. A quota also refuses an object that the upgrade had pruned.
func rollsBackPastAPIChanges(o operator, automatic bool) {
	values := func(v, versions, version, more string) string {
		return fmt.Sprintf(`{v: %s, extraObjects: [%s
  {apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, metadata: {name: things.%s.test},
   spec: {group: %[3]s.test, names: {kind: Thing, plural: things}, scope: Namespaced, versions: [%s]}},
  {apiVersion: %[3]s.test/%[5]s, kind: Thing, metadata: {name: one}}]}`, v, more, o.name, versions, version)
	}
	const schema = "schema: {openAPIV3Schema: {type: object}}"
	spec := o.chart("one-way", values("a", "{name: v1, served: true, storage: true, "+schema+"}", "v1", "{apiVersion: v1, kind: ServiceAccount, metadata: {name: old}},"))
	spec.Remediation = &addons.Remediation{Rollback: automatic, Timeout: "5s"}
	o.installOneWay(spec)
	o.kubectl("create", "quota", "accounts", "--hard=count/serviceaccounts=0")
	o.kubectl("patch", "quota", "accounts", "--subresource=status", "-p", `{"status":{"hard":{"count/serviceaccounts":"0"},"used":{"count/serviceaccounts":"0"}}}`)
	thing := o.field("Thing.v1."+o.name+".test", "one", "metadata", "uid")

	upgrade := values("unhealthy", "{name: v1, served: false, storage: false, "+schema+"}, {name: v2, served: true, storage: true, "+schema+"}", "v2", "")
	o.patchAddon(fmt.Sprintf(`{"spec":{"values":%q}}`, upgrade))
	o.await("the plan that drops v1 waits", func(s addons.AddonStatus) bool { return s.Phase == addons.PhaseOutOfSync })
	o.cli("sync", "--plan", o.planHash())
	if !automatic {
		o.awaitUpgrade(2)
		o.cli("rollback", "--to-revision", "1", "--yes")
	}
	s := o.awaitRolledBack()
	o.contains(s.Rollback.Unrestored, "Thing."+o.name+".test", "ServiceAccount "+o.name+"/old")
	o.wantEqual("the Deployment", o.version("Deployment.v1.apps", "web"), "absent")
	uid, err := o.kubectlOutput("get", "things.v2."+o.name+".test", "one", "-o", "jsonpath={.metadata.uid}")
	o.must(err)
	o.wantEqual("the custom resource", uid, thing)
	o.healsApp("a")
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
	eventually.Within(o, "the worker's cache drops the render", timeout, func() bool {
		_, err := o.try("rollback", o.name, "--to-revision", "1", "--dry-run")
		return err != nil
	})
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

func (o operator) rollbackRequest() string {
	return o.field(addonKind, o.name, "metadata", "annotations", addons.AnnotationRollbackTo)
}
