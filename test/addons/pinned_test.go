//go:build verify

package addons_test

import (
	"fmt"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

// testsUpgradeBesideInvalidEdit needs the upgrade's own health checks and tests after the spec has lost both.
func testsUpgradeBesideInvalidEdit(o operator) {
	spec := o.chart("tested", "{v: a, test: ok}")
	spec.Test = true
	spec.Remediation = &addons.Remediation{Rollback: true}
	spec.HealthChecks = []addons.HealthCheck{{APIVersion: "v1", Kind: "ConfigMap", Current: "data.v == 'a' || has(data.ready)"}}
	o.install(spec)
	o.await("the install passes", func(s addons.AddonStatus) bool { return s.Ready() })

	o.patchAddon(`{"spec":{"values":"{v: b, test: fail}"}}`)
	before := o.await("the health wait", func(s addons.AddonStatus) bool { return s.Sync != nil && s.Sync.HealthyBy != nil })

	// The new timeout restarts the health check.
	o.patchAddon(`{"spec":{"values":"{v: c, test: ok}","remediation":{"timeout":"1h"},"healthChecks":[{"apiVersion":"v1","current":"data.v ="}]}}`)
	s := o.await("the edit is shown", func(s addons.AddonStatus) bool { return s.Sync != nil && s.Sync.Next != "" })
	o.contains(s.Message, "to become healthy", "not a valid CEL expression")
	o.wantEqual("the deadline's extension", fmt.Sprint(s.Sync.HealthyBy.Sub(before.Sync.HealthyBy.Time)), "55m0s")

	app := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: o.name, Name: "app"}}
	o.must(o.client.Patch(o.Context(), app, client.RawPatch(types.MergePatchType, []byte(`{"data":{"ready":"yes"}}`))))

	s = o.await("the rollback", func(s addons.AddonStatus) bool { return s.Rollback != nil && s.Sync == nil })
	o.contains(s.Rollback.Reason, "the tests failed")
	o.wantEqual("the running version", o.app(), "a")
}
