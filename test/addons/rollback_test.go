//go:build verify

package addons_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

func rollsBackWithoutSource(o operator) {
	spec, repository := o.serve("testdata/releases/rollback")
	spec.Values = "v: a"
	o.install(spec)
	o.setValues("v: b")

	out, err := o.try("rollback", o.name, "--to-revision", "7")
	o.contains(fmt.Sprint(out, err), "has no revision", "exit status 1")
	o.contains(o.cli("rollback", "--to-revision", "1", "--dry-run"), "-  v: b", "+  v: a", "pre-rollback")
	o.wantEqual("after a dry run", o.app()+" "+releases(o.refresh(addons.PhaseSynced)), "b 1 install Succeeded, 2 upgrade Succeeded")

	o.contains(o.cli("rollback", "--to-revision", "1"), "+  v: a", "is rolled back to revision 1")
	s := o.awaitRolledBack()
	o.wantEqual("hooks", hookRuns(s), "post-upgrade:succeeded pre-rollback:succeeded post-rollback:succeeded")
	o.contains(o.refresh(addons.PhaseOutOfSync).Message, "rolled back to revision 1")
	o.contains(o.cli("releases"), "rollback to 1", "--from 2 --to 3")
	o.contains(o.cli("diff", "--from", "1", "--to", "2"), "(automatic)", "update ConfigMap "+o.name+"/app", "-  v: a", "+  v: b")
	o.contains(o.cli("diff", "--to", "3"), "rollback to 1", "from revision 2 to revision 3", "-  v: b", "+  v: a")
	o.run("kubectl", "--namespace", o.name, "patch", "configmap", "app", "-p", `{"data":{"v":"drift"}}`)
	eventually.Within(o, "drift is corrected to the restored revision", timeout, func() bool { return o.app() == "a" })

	o.remove(false)
	o.reconciled(o.create(withValues(spec, "v: b")), addons.PhaseOutOfSync)
	o.wantEqual("after the Addon returns", o.app(), "a")

	out, err = o.try("sync", o.name)
	o.contains(fmt.Sprint(out, err), "a request without a hash does not approve this plan", "exit status 1")
	o.cli("sync", "--plan", o.planHash(), "--wait")
	o.wantEqual("after a sync", o.app(), "b")

	repository.Close()
	o.edit(`{"spec":{"source":{"helm":{"version":"9.0.0"}}}}`, addons.PhaseError)
	o.cli("rollback", "--to-revision", "3")
	s = o.await("the outage is reported again", func(s addons.AddonStatus) bool { return s.Phase == addons.PhaseError })
	o.contains(s.Message, "rolled back to revision 3")
	o.wantEqual("without a source", o.app(), "a")
	o.wantEqual("releases", releases(s), "1 install Succeeded, 2 upgrade Succeeded, 3 rollback to 1 Succeeded, 4 upgrade Succeeded, 5 rollback to 3 Succeeded")
}

func withValues(spec addons.AddonSpec, values string) addons.AddonSpec {
	spec.Values = values
	return spec
}

func rollsBackFolder(o operator) {
	spec := o.repository("prune-before-rollout")
	set := func(v string) {
		o.push(spec, "web.yaml", "{apiVersion: v1, kind: ConfigMap, metadata: {name: app}, data: {v: "+v+"}}")
	}
	o.install(spec)
	set("b")
	o.awaitUpgrade(2)
	o.cli("rollback", "--to-revision", "1")
	o.awaitRolledBack()
	o.wantEqual("the newer object", o.app(), "absent")
	o.contains(o.field("Deployment.v1.apps", "web", "spec"), "example.test/web:1")
	set("c")
	if s := o.awaitUpgrade(4); s.Rollback != nil || o.app() != "c" {
		o.Errorf("after a new commit: rollback %+v, value %s", s.Rollback, o.app())
	}
}

func remediatesFailedHook(o operator) {
	spec := o.chart("rollback", "v: a\ncrd: true")
	spec.Remediation, spec.ManualSync = &addons.Remediation{Rollback: true}, true
	o.reconciled(o.create(spec), addons.PhaseOutOfSync)
	o.cli("sync", "--wait")
	o.values("v: fail\ncrd: true", addons.PhaseOutOfSync)
	o.cli("sync")
	s := o.awaitRolledBack()
	o.contains(s.Message, "rolled back to revision 1 after the upgrade failed", "post-upgrade")
	o.wantEqual("the value", o.app(), "a")
	o.wantEqual("the CRD", o.field("CustomResourceDefinition.v1.apiextensions.k8s.io", "things."+o.name+".example.test", "metadata", "annotations", "v"), "fail")

	s = o.edit(`{"spec":{"manualSync":false}}`, addons.PhaseOutOfSync)
	o.wantEqual("hooks", hookRuns(s), "post-upgrade:failed pre-rollback:succeeded post-rollback:succeeded")
	s = o.setValues("v: b\ncrd: true")
	o.wantEqual("releases", releases(s), "1 install Succeeded, 2 upgrade Failed, 3 rollback to 1 Succeeded, 4 upgrade Succeeded")
	o.wantEqual(".Release.Revision", fmt.Sprint(s.ReleaseRevision), "4")
}

func remediatesUnhealthyUpgrade(o operator) {
	spec := o.chart("rollback", "v: a")
	spec.Remediation = &addons.Remediation{Rollback: true, Timeout: "1s"}
	o.install(spec)
	o.values("v: unhealthy", addons.PhaseOutOfSync)
	o.contains(o.awaitRolledBack().Rollback.Reason, "not healthy within 1s", "Deployment "+o.name+"/web")
	o.wantEqual("the cluster", o.app()+" "+o.version("Deployment.v1.apps", "web"), "a absent")
	s := o.setValues("v: a")
	if s.Rollback != nil || len(s.Releases) != 3 {
		o.Errorf("after the source caught up: rollback %+v, releases %s", s.Rollback, releases(s))
	}
}

func revertsWithHooks(o operator) {
	o.install(o.chart("revert-after-failed-upgrade", "v: good"))
	password := o.field("Secret.v1.", "db", "data")
	o.values("v: fail", addons.PhaseError)
	s := o.setValues("v: good")
	o.wantEqual("the hook's ConfigMap", o.field("ConfigMap.v1.", "conf", "data", "v"), "good")
	o.wantEqual("the failed upgrade's object", o.version("ConfigMap.v1.", "extra"), "absent")
	o.wantEqual("the password", o.field("Secret.v1.", "db", "data"), password)
	o.wantEqual("releases", fmt.Sprint(releases(s), "; ", s.ReleaseRevision), "1 install Succeeded, 2 upgrade Failed, 3 upgrade Succeeded; 3")
	if last := s.History[len(s.History)-1].Message; strings.Contains(last, "healed") {
		o.Errorf("the history says %q", last)
	}
}

func prunesAfterRollout(o operator) {
	spec := o.repository("prune-before-rollout")
	old := o.install(spec).Objects[0].Name
	o.edit(`{"spec":{"manualSync":true}}`, addons.PhaseSynced)
	o.push(spec, "kustomization.yaml", "resources: [web.yaml]\nconfigMapGenerator: [{name: conf, literals: [v=2]}]")
	o.await("the plan waits", func(s addons.AddonStatus) bool { return s.Phase == addons.PhaseOutOfSync })
	o.cli("sync", "--wait-for-writes")
	o.refresh(addons.PhaseSynced)
	o.wantEqual("the old ConfigMap during the rollout", o.field("ConfigMap.v1.", old, "data", "v"), "1")

	o.run("kubectl", "--namespace", o.name, "patch", "deployment", "web", "--subresource=status", "-p", `{"status":{"observedGeneration":2,
		"replicas":1,"updatedReplicas":1,"readyReplicas":1,"availableReplicas":1,
		"conditions":[{"type":"Available","status":"True"},{"type":"Progressing","status":"True","reason":"NewReplicaSetAvailable"}]}}`)
	s := o.await("the old ConfigMap is pruned without another approval", func(s addons.AddonStatus) bool {
		return s.Phase == addons.PhaseSynced && s.ObjectsTotal == 2
	})
	o.wantEqual("the old ConfigMap after the rollout", o.version("ConfigMap.v1.", old), "absent")
	o.wantEqual("releases", releases(s), "1 install Succeeded, 2 upgrade Succeeded")
}

func gatesRangeDowngrade(o operator) {
	// Simulate one repository before and after a version is withdrawn. That takes two URLs, because the worker
	// caches each URL's index.
	dir := o.TempDir()
	for folder, versions := range map[string][]string{"before": {"1.0.0", "1.5.0"}, "after": {"1.0.0"}} {
		o.must(os.Mkdir(filepath.Join(dir, folder), 0o700))
		for _, v := range versions {
			o.run("helm", "package", "testdata/releases/range-"+v, "--destination", filepath.Join(dir, folder))
		}
		o.run("helm", "repo", "index", filepath.Join(dir, folder))
	}
	server := httptest.NewServer(http.FileServer(http.Dir(dir)))
	o.Cleanup(server.Close)
	o.install(addons.AddonSpec{Source: addons.AddonSource{Helm: &addons.HelmSource{Repo: server.URL + "/before", Chart: "c", Version: "^1.0.0"}}})
	s := o.edit(fmt.Sprintf(`{"spec":{"source":{"helm":{"repo":%q}}}}`, server.URL+"/after"), addons.PhaseOutOfSync)
	o.contains(s.Plan.Risk, "now resolves to 1.0.0, which downgrades 1.5.0")
	o.wantEqual("while it waits", o.app(), "1.5")
	o.edit(`{"spec":{"source":{"helm":{"version":"~1.0.0"}}}}`, addons.PhaseSynced)
	o.wantEqual("after an explicit downgrade", o.app(), "1")
}

func gatesRenamedRelease(o operator) {
	o.install(o.chart("rollback", "v: a"))
	s := o.edit(`{"spec":{"releaseName":"other"}}`, addons.PhaseOutOfSync)
	o.contains(s.Message, "deletes Secret "+o.name+"/"+o.name+"-key")
	o.cli("sync", "--plan", s.Plan.Hash, "--wait")
	o.wantEqual("the old Secret after approval", o.version("Secret.v1.", o.name+"-key"), "absent")
}
