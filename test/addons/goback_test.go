//go:build verify

package addons_test

import (
	"fmt"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/pkg/testutil/eventually"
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
