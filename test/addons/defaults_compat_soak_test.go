//go:build soak

package addons_test

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/testutil/compat"
)

const (
	strategyDeployment = `{apiVersion: apps/v1, kind: Deployment, metadata: {name: subject}, spec: {%s selector: {matchLabels: {app: subject}},
  template: {metadata: {labels: {app: subject}}, spec: {containers: [{name: main, image: example.test/web}]}}}}`
	typedService = `{apiVersion: v1, kind: Service, metadata: {name: subject}, spec: {%s ports: [{port: 80}]}}`
)

// defaultChange is an edit of one field, for which the API server adds or drops the default of another.
type defaultChange struct {
	name, manifest, before, after string
	// The field at path, in the object of that kind, has the value want afterwards.
	kind string
	path []string
	want string
}

var defaultChanges = []defaultChange{
	{
		name: "to-rolling", manifest: strategyDeployment, before: "strategy: {type: Recreate},", after: "strategy: {type: RollingUpdate},",
		kind: "Deployment.v1.apps", path: []string{"spec", "strategy", "rollingUpdate", "maxSurge"}, want: "25%",
	},
	{
		name: "to-recreate", manifest: strategyDeployment, before: "strategy: {type: RollingUpdate},", after: "strategy: {type: Recreate},",
		kind: "Deployment.v1.apps", path: []string{"spec", "strategy", "rollingUpdate"}, want: "absent",
	},
	{
		name: "no-strategy", manifest: strategyDeployment, before: "strategy: {type: Recreate},",
		kind: "Deployment.v1.apps", path: []string{"spec", "strategy", "type"}, want: "RollingUpdate",
	},
	{
		name: "to-node-port", manifest: typedService, after: "type: NodePort,",
		kind: "Service.v1.", path: []string{"spec", "externalTrafficPolicy"}, want: "Cluster",
	},
	{
		name: "no-affinity", manifest: typedService, before: "sessionAffinity: ClientIP,", after: "sessionAffinity: None,",
		kind: "Service.v1.", path: []string{"spec", "sessionAffinityConfig"}, want: "absent",
	},
}

// TestSoakCompatUpgradeWritesNothingAndKeepsApprovals upgrades Fairlead beside add-ons that are synced, and others whose
// plans wait. A plan's hash must not depend on the release that has computed it.
func TestSoakCompatUpgradeWritesNothingAndKeepsApprovals(t *testing.T) {
	compat.Since(compat.V0100).ByDefault(compat.V0100, compat.V0130).Run(t, func(t *testing.T, release compat.Release) {
		root := newEnv(t)
		stop := root.start(localtest.Program(t, release.Program()))

		var afterUpgrade []func()

		for _, change := range defaultChanges {
			synced := operator{env: root.subtest(t, change.name+"-synced-"+string(release))}
			waiting := operator{env: root.subtest(t, change.name+"-waits-"+string(release))}
			afterUpgrade = append(afterUpgrade, synced.beginSyncedChange(change), waiting.beginWaitingChange(change))
		}

		if release.AtLeast(compat.V0130) {
			accepted := operator{env: root.subtest(t, "finding-"+string(release))}
			afterUpgrade = append(afterUpgrade, accepted.beginAcceptedFinding())
		}

		stop()
		root.start(localtest.Fairlead(t))

		for _, finish := range afterUpgrade {
			finish()
		}
	})
}

// beginSyncedChange applies the change. finish checks that a reconcile then writes nothing, and records no sync.
func (o operator) beginSyncedChange(change defaultChange) (finish func()) {
	spec := o.installBefore(change)
	o.commitSubject(spec, change.manifest, change.after)
	history := o.refresh(addons.PhaseSynced).History
	versions := o.versions(nil)

	return func() {
		o.wantEqual(o.name+": history", fmt.Sprint(o.refresh(addons.PhaseSynced).History), fmt.Sprint(history))
		o.equal(o.name+": after the upgrade", versions, o.versions(nil))
		o.remove(false)
	}
}

// beginWaitingChange leaves the change waiting. finish approves it by the hash that the release has shown.
func (o operator) beginWaitingChange(change defaultChange) (finish func()) {
	spec := o.installBefore(change)
	o.edit(`{"spec":{"manualSync":true}}`, addons.PhaseSynced)
	o.commitSubject(spec, change.manifest, change.after)
	plan := o.refresh(addons.PhaseOutOfSync).Plan.Hash
	versions := o.versions(nil)

	return func() {
		o.wantEqual(o.name+": the waiting plan", o.refresh(addons.PhaseOutOfSync).Plan.Hash, plan)
		o.equal(o.name+": before the approval", versions, o.versions(nil))

		history := o.edit(fmt.Sprintf(`{"spec":{"approve":%q}}`, plan), addons.PhaseSynced).History
		o.wantEqual(o.name+": the applied plan", history[len(history)-1].PlanHash, plan)
		o.wantEqual(o.name+": the default", o.field(change.kind, "subject", change.path...), change.want)
		o.remove(false)
	}
}

// beginAcceptedFinding approves a plan with an undefined variable. finish checks that the finding in the stored render
// needs no second approval, and does not hide a new one.
func (o operator) beginAcceptedFinding() (finish func()) {
	spec := o.harmChart()
	spec.Substitute = &addons.Substitute{Values: map[string]string{"DIR": "tmp"}}
	o.install(spec)

	plan := o.values(`v: "/data/${FILE}x"`, addons.PhaseOutOfSync).Plan.Hash
	o.edit(fmt.Sprintf(`{"spec":{"approve":%q}}`, plan), addons.PhaseSynced)

	return func() {
		o.setValues(`v: "/var/${FILE}x"`)
		o.wantEqual("with the accepted finding", o.app(), "/var/x")
		o.contains(o.values(`v: "/var/${FILE}${SUFFIX}y"`, addons.PhaseOutOfSync).Message, "variable SUFFIX")
		o.remove(false)
	}
}

func (o operator) installBefore(change defaultChange) addons.AddonSpec {
	spec := o.repository("web")
	o.commitSubject(spec, change.manifest, change.before)
	o.install(spec)

	return spec
}

func (o operator) commitSubject(spec addons.AddonSpec, manifest, field string) {
	o.must(os.WriteFile(filepath.Join(spec.Source.Git.Repo, "subject.yaml"), fmt.Appendf(nil, manifest, field), 0o600))
	o.commit(spec.Source.Git.Repo)
}
