//go:build verify

package addons_test

import (
	"fmt"
	"slices"
	"strings"

	temporalclient "go.temporal.io/sdk/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/testutil/eventually"
	"example.com/fairlead/temporal/wire"
)

// finishesRollbackDespiteManualSync has a policy refuse three writes of an automatic rollback. Once the policy is
// deleted, the rollback finishes, but it reverts nothing that a person has changed.
func finishesRollbackDespiteManualSync(o operator) {
	o.installMigrations("untouched", "edited", "deleted")
	o.upgradeMigrations("unhealthy", "untouched", "edited", "deleted")
	o.wantEqual("unrestored", o.awaitRolledBack().Rollback.Unrestored, o.configMaps("deleted", "edited", "untouched"))

	o.kubectl("patch", "configmap", "app", "-p", `{"data":{"v":"by hand"}}`)
	o.kubectl("patch", "configmap", "edited", "-p", `{"data":{"version":"3"}}`)
	o.kubectl("delete", "validatingadmissionpolicybinding", "one-way")
	eventually.Within(o, "the policy is lifted", timeout, func() bool {
		_, err := o.kubectlOutput("delete", "configmap", "deleted")

		return err == nil
	})

	restored := o.sweepUntil("the status names only the changed objects", func(s addons.AddonStatus) bool {
		left := o.configMaps("deleted", "edited")

		return s.Rollback.Unrestored == left && strings.Contains(s.Message, "except "+left+" after")
	})
	o.wantEqual("the versions", o.migrations("untouched", "edited", "deleted"), "1 3 absent")
	o.wantEqual("an object that the rollback restored", o.app(), "by hand")

	// Once an object is restored, the upgrade's value in it is drift like any other.
	o.kubectl("patch", "configmap", "untouched", "-p", `{"data":{"version":"2"}}`)
	o.await("the plan has the drift", func(s addons.AddonStatus) bool { return s.Plan.Hash != restored.Plan.Hash })
	o.wantEqual("after a later edit", o.migrations("untouched"), "2")

	o.cli("rollback", "--to-revision", "1", "--yes")
	o.wantEqual("after an approved rollback", o.migrations("untouched", "edited", "deleted")+" "+o.app(), "1 1 1 a")
	o.wantEqual("unrestored", o.awaitRolledBack().Rollback.Unrestored, "")
}

// clearsRestoredRollback checks that the status stops naming an object, and its cause, once drift correction has
// restored it.
func clearsRestoredRollback(o operator) {
	o.installMigrations("migrated")
	o.upgradeMigrations("unhealthy", "migrated")
	o.contains(o.awaitRolledBack().Warning, "a migration cannot be undone")

	o.edit(`{"spec":{"manualSync":false}}`, addons.PhaseOutOfSync)
	o.kubectl("delete", "validatingadmissionpolicybinding", "one-way")

	s := o.sweepUntil("the message has no exception", func(s addons.AddonStatus) bool { return !strings.Contains(s.Message, "except") })
	o.wantEqual("the version", o.migrations("migrated"), "1")
	o.wantEqual("unrestored and the warning", s.Rollback.Unrestored+s.Warning, "")
}

// installMigrations installs an add-on with manualSync, and with ConfigMaps whose version can only rise.
func (o operator) installMigrations(names ...string) {
	spec := o.chart("one-way", migrationValues("a", 1, names))
	spec.Remediation = &addons.Remediation{Rollback: true, Timeout: "1s"}
	o.installOneWay(spec)
	o.edit(`{"spec":{"manualSync":true}}`, addons.PhaseSynced)
}

func (o operator) upgradeMigrations(v string, names ...string) {
	o.edit(fmt.Sprintf(`{"spec":{"values":%q}}`, migrationValues(v, 2, names)), addons.PhaseOutOfSync)
	o.cli("sync")
}

func migrationValues(v string, version int, names []string) string {
	var objects []string

	for _, name := range names {
		objects = append(objects, fmt.Sprintf(
			`{apiVersion: v1, kind: ConfigMap, metadata: {name: %s, labels: {one-way: "true"}}, data: {version: "%d"}}`, name, version))
	}

	return fmt.Sprintf("{v: %s, extraObjects: [%s]}", v, strings.Join(objects, ", "))
}

func (o operator) migrations(names ...string) string {
	var versions []string

	for _, name := range names {
		versions = append(versions, o.field("ConfigMap.v1.", name, "data", "version"))
	}

	return strings.Join(versions, " ")
}

func (o operator) configMaps(names ...string) string {
	prefix := "ConfigMap " + o.name + "/"

	return prefix + strings.Join(names, ", "+prefix)
}

// sweepUntil runs sweeps until the status satisfies ok.
func (o operator) sweepUntil(what string, ok func(addons.AddonStatus) bool) addons.AddonStatus {
	o.Helper()

	temporal := o.dialTemporal()

	return o.await(what, func(s addons.AddonStatus) bool {
		if ok(s) {
			return true
		}

		sweep, err := temporal.ExecuteWorkflow(o.Context(), temporalclient.StartWorkflowOptions{TaskQueue: wire.QueueAddons}, wire.WorkflowAddonSweep)
		o.must(err)
		o.must(sweep.Get(o.Context(), nil))

		return false
	})
}

func (o operator) dialTemporal() temporalclient.Client {
	flag := func(name string) string { return o.flags[slices.Index(o.flags, name)+1] }

	return localtest.DialTemporal(o, flag("--temporal-address"), flag("--temporal-namespace"))
}
