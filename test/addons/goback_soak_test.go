//go:build soak

package addons_test

import (
	"fmt"
	"testing"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/deploy/local/localtest"
)

// TestSoakRollbackPastAPIChanges rolls back an operator whose upgrade has stored a new version of its CRD and
// removed the old one. A quota also refuses an object that the upgrade had pruned.
func TestSoakRollbackPastAPIChanges(t *testing.T) {
	e := newEnv(t)
	e.start(localtest.Fairlead(t))
	api := e.withAPI().apiURL
	for _, automatic := range []bool{false, true} {
		t.Run(fmt.Sprint("automatic=", automatic), func(t *testing.T) {
			o := operator{e.subtest(t, fmt.Sprint("r-api-", automatic)), api}
			t.Cleanup(o.awaitDeleted)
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
			o.cli("sync")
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
		})
	}
}
