//go:build verify

package addons_test

import (
	"encoding/base64"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

const container = "Deployment web .spec.template.spec.containers."

func warnsOfAdditions(e env) {
	e.install(e.caseChart())
	e.kubectl("set", "env", "deploy/web", "DEBUG=1")
	e.kubectl("patch", "deploy/web", "-p", `{"spec":{"template":{"spec":{"containers":[{"name":"web","command":["sleep","1d"]}]}}}}`)
	e.kubectl("rollout", "restart", "deploy/web")
	const web = `.spec.template.spec.containers[name="web"]`
	want := "Deployment.apps added-by-hand/web: added with kubectl and not in the source: " + web + ".command, " + web + `.env[name="DEBUG"]`
	if got := e.refresh(addons.PhaseSynced).Warning; got != want {
		e.Errorf("warning is %q, want %q", got, want)
	}
}

func holdsNarrowedCRD(e env) {
	spec, _ := e.serveCase("chart-1.0.0", "chart-2.0.0")
	spec.Source.Helm.Version = "2.0.0"
	e.install(spec)
	e.setVersion("1.0.0", addons.PhaseSynced) // without custom resources, nothing can be lost
	e.setVersion("2.0.0", addons.PhaseSynced)
	file := filepath.Join(e.TempDir(), "w.yaml")
	e.must(os.WriteFile(file, []byte(`{apiVersion: crdback.test/v1, kind: W, metadata: {name: w}, spec: {a: "1", b: "2"}}`), 0o600))
	eventually.Within(e, "the wider schema is served", timeout, func() bool {
		_, err := e.kubectlOutput("create", "-f", file)
		return err == nil
	})
	e.contains(e.setVersion("1.0.0", addons.PhaseOutOfSync).Message, "drops field v1 .spec.b while W objects exist")

	e.edit(`{"spec":{"crds":"Create"}}`, addons.PhaseSynced)
	e.edit(`{"spec":{"crds":"Skip"}}`, addons.PhaseSynced)
	e.kubectl("label", "ws.crdback.test/w", "written=again")
	if b, err := e.kubectlOutput("get", "ws.crdback.test/w", "-o=jsonpath={.spec.b}"); b != "2" {
		e.Errorf("spec.b is %q: %v", b, err)
	}
}

func healsSwappedUnionMembers(e env) {
	e.install(e.caseChart())
	e.kubectl("patch", "deploy/web", "--type=json", "-p", `[
		{"op":"replace","path":"/spec/template/spec/containers/0/env/0","value":{"name":"A","value":"x"}},
		{"op":"replace","path":"/spec/template/spec/containers/0/livenessProbe","value":{"httpGet":{"port":80}}},
		{"op":"add","path":"/spec/template/spec/containers/0/workingDir","value":"/added"}]`)
	e.awaitHeals(1)
	e.wantFields(snapshot{
		container + "0.env.0.value": "", container + "0.env.0.valueFrom.secretKeyRef.key": "k", container + "0.workingDir": "/added",
		container + "0.livenessProbe.httpGet.port": "", container + "0.livenessProbe.tcpSocket.port": "80",
	})
	e.resyncWritesNothing(nil)
}

func returnsToCachedVersion(e env) {
	spec, repository := e.serveCase("chart-1.0.0", "chart-2.0.0")
	e.install(spec)
	e.setVersion("2.0.0", addons.PhaseSynced)
	repository.Close()
	e.setVersion("3.0.0", addons.PhaseError) // expires the cached index
	e.setVersion("1.0.0", addons.PhaseSynced)
	e.wantFields(snapshot{container + "0.image": "example.test/w:1"})
}

func skipsRefusedObject(e env) {
	e.kubectl("apply", "-f", e.input("class.yaml"))
	spec := e.caseFolder()
	e.install(spec)
	e.kubectl("patch", "pvc/data", "--subresource=status", "-p", `{"status":{"phase":"Bound","capacity":{"storage":"5Gi"}}}`)
	e.kubectl("patch", "pvc/data", "-p", `{"spec":{"resources":{"requests":{"storage":"5Gi"}}}}`)
	e.kubectl("delete", "configmap/conf")
	e.awaitField("ConfigMap conf .data.v", "1")
	namesVolume := func(s addons.AddonStatus) bool {
		return s.Phase == addons.PhaseError && strings.Contains(s.Message, "PersistentVolumeClaim "+e.name+"/data")
	}
	e.await("the status names the volume", namesVolume)

	e.must(os.WriteFile(filepath.Join(spec.Source.Git.Repo, "conf.yaml"), []byte(`{apiVersion: v1, kind: ConfigMap, metadata: {name: conf}, data: {v: "2"}}`), 0o600))
	e.commit(spec.Source.Git.Repo)
	e.kubectl("annotate", "addon/"+e.name, addons.AnnotationRefresh+"=now")
	e.awaitField("ConfigMap conf .data.v", "2")
	e.await("the status names the volume again", namesVolume)
	e.remove(false)
}

func removesDroppedHotfix(e env) {
	spec := e.caseFolder()
	e.install(spec)
	e.kubectl("set", "env", "deploy/web", "AUTH_DISABLED=true", "OTHER=1")
	e.push(spec, "commit2", addons.PhaseSynced)
	e.push(spec, "commit3", addons.PhaseSynced)
	e.wantFields(snapshot{container + "0.image": "web:2", container + "0.env.0.name": "OTHER", container + "0.env.1.name": ""})
	e.resyncWritesNothing(nil)
}

func warnsOfUnmatchedRule(e env) {
	spec := e.caseFolder()
	spec.IgnoreDifferences = []addons.IgnoredDifference{{Kind: "Deployment", JSONPointers: []string{"/spec/replicas"}}}
	e.contains(e.install(spec).Warning, `spec.ignoreDifferences[0] (kind Deployment) matches no object: set group to "apps"`)
	e.edit(`{"spec":{"ignoreDifferences":[{"group":"*","kind":"*","jsonPointers":["/spec/replicas"]}]}}`, addons.PhaseSynced)
	e.kubectl("scale", "deploy/web", "--replicas=3")
	if s := e.refresh(addons.PhaseSynced); s.Warning != "" {
		e.Errorf("warning: %s", s.Warning)
	}
	e.wantFields(snapshot{"Deployment web .spec.replicas": "3"})
}

func ignoresEntriesByKey(e env) {
	spec := e.caseFolder()
	spec.IgnoreDifferences = []addons.IgnoredDifference{{Group: "apps", Kind: "Deployment", JSONPointers: []string{"/spec/template/spec/containers/0/image"}}}
	e.install(spec)
	e.kubectl("set", "image", "deploy/web", "web=web:7")
	e.kubectl("patch", "deploy/web", "--type=json", "-p", `[{"op":"add","path":"/spec/template/spec/containers/0","value":{"name":"mesh","image":"mesh:1"}}]`)
	e.refresh(addons.PhaseSynced)
	e.wantFields(snapshot{container + "0.image": "mesh:1", container + "1.image": "web:7"})
	e.kubectl("patch", "deploy/web", "--type=json", "-p", `[{"op":"remove","path":"/spec/template/spec/containers/0"}]`)
	e.push(spec, "commit2", addons.PhaseSynced)
	e.wantFields(snapshot{container + "0.name": "proxy", container + "0.image": "proxy:1"})
	e.awaitEvent("SyncWarning", "now names another list entry")
}

func holdsUncertainRandomValue(e env) {
	url := func() string {
		data, err := base64.StdEncoding.DecodeString(e.snapshot(nil)["Secret url .data.v"])
		e.must(err)
		return string(data)
	}
	e.kubectl("create", "configmap", "ep", "--from-literal=v=old")
	e.install(e.caseChart())
	e.kubectl("patch", "configmap/ep", "-p", `{"data":{"v":"new"}}`)
	s := e.refresh(addons.PhaseOutOfSync)
	e.contains(s.Message, "Secret lookup-beside-random-stale/url .stringData.v cannot be carried over")
	e.contains(url(), "@old")
	e.approve(s)
	e.contains(url(), "@new")
	e.resyncWritesNothing(nil)
}

func deletesBlockerFirst(e env) {
	spec := e.caseChart()
	spec.Values = "name: old"
	e.install(spec)
	e.contains(e.edit(`{"spec":{"prune":false,"values":"name: new"}}`, addons.PhaseError).Message, "conflicts with Service nodeport-rename/old")
	e.edit(`{"spec":{"prune":true}}`, addons.PhaseSynced)
	e.wantFields(snapshot{"Service new .spec.ports.0.nodePort": "30777", "Service old .kind": ""})
}

func dryRunsReplacement(e env) {
	e.kubectl("apply", "-f", e.input("policy.yaml"))
	spec := e.caseFolder()
	spec.ReplacePolicy = addons.ReplaceOnApproval
	e.install(spec)
	eventually.Within(e, "the policy is enforced", timeout, func() bool {
		out, _ := e.kubectlOutput("create", "deployment", "probe", "--image=web:latest", "--dry-run=server")
		return strings.Contains(out, "not allowed")
	})
	before := e.versions(nil)
	e.contains(e.push(spec, "commit2", addons.PhaseError).Message, "the tag latest is not allowed")
	e.equal("after the refusal", before, e.versions(nil))
	e.remove(false)
}

func followsRotatedPassword(e env) {
	const password = "Secret db .data.v"
	spec, repository := e.serve(e.input("chart"))
	spec.Source.Helm.Version = "^1.0.0"
	s := e.install(spec)
	follow := func(to string) {
		before := s.Sets.Render
		e.kubectl("patch", "secret/db", "-p", fmt.Sprintf(`{"stringData":{"v":%q}}`, to))
		s = e.await("the render follows", func(s addons.AddonStatus) bool { return s.Sets.Render != before && s.Phase != addons.PhaseSyncing })
		e.wantFields(snapshot{password: encoded(to)})
	}
	rotate := func(to string) {
		follow(to)
		e.kubectl("delete", "secret/db")
		e.awaitField(password, encoded(to))
	}
	for i := range 4 { // five repairs would start a backoff
		follow(fmt.Sprint("rotation-", i))
	}
	rotate("second")
	if e.warned("FieldConflict", "") {
		e.Error("rotations were counted as repairs")
	}
	s = e.edit(`{"spec":{"patches":[{"target":{"kind":"ConfigMap"},"patch":"data: {patched: 'yes'}"}]}}`, addons.PhaseSynced)
	e.wantFields(snapshot{password: encoded("second"), "ConfigMap app .data.patched": "yes"})
	s = e.setValues("v: upgraded")
	follow("third")
	s = e.edit(fmt.Sprintf(`{"metadata":{"annotations":{%q:"1"}}}`, addons.AnnotationRollbackTo), addons.PhaseOutOfSync)
	e.contains(s.Plan.Risk, "replaces the current value of key v of Secret")
	e.edit(fmt.Sprintf(`{"metadata":{"annotations":{%q:null}},"spec":{"manualSync":true}}`, addons.AnnotationRollbackTo), addons.PhaseSynced)
	e.kubectl("delete", "secret/db")
	e.approve(e.edit(`{"spec":{"values":"v: without the Secret"}}`, addons.PhaseOutOfSync))
	e.wantFields(snapshot{password: encoded("third")})
	e.edit(`{"spec":{"manualSync":false}}`, addons.PhaseSynced)

	repository.Close()
	s = e.edit(`{"spec":{"values":"v: other","source":{"helm":{"version":"2.0.0"}}}}`, addons.PhaseError)
	rotate("fourth")
}

func holdsPruneBesideUnreadFiles(e env) {
	spec := e.caseFolder()
	e.install(spec)
	dir := spec.Source.Git.Repo
	e.must(os.Rename(filepath.Join(dir, "b.yaml"), filepath.Join(dir, "b.YAML")))
	e.commit(dir)
	s := e.refresh(addons.PhaseOutOfSync)
	e.contains(s.Message, "files that are not read: b.YAML")
	e.kubectl("delete", "configmap/a") // drift is still corrected while a plan awaits approval
	e.awaitHeals(1)
	e.wantFields(snapshot{"ConfigMap a .data.v": "1", "ConfigMap b .data.v": "1"})
	e.approve(e.refresh(addons.PhaseOutOfSync))
	e.wantFields(snapshot{"ConfigMap b .data.v": ""})
}

func leavesInstallOnlyField(e env) {
	const webhook = "validatingwebhookconfiguration/bootstrap"
	e.install(e.caseChart())
	e.kubectl("patch", webhook, "--type=json", "--field-manager=operator", "-p", `[
		{"op":"replace","path":"/webhooks/0/failurePolicy","value":"Fail"},
		{"op":"replace","path":"/webhooks/0/sideEffects","value":"NoneOnDryRun"}]`)
	e.awaitHeals(1)
	e.refresh(addons.PhaseSynced)
	if got, err := e.kubectlOutput("get", webhook, "-o=jsonpath={.webhooks[0].failurePolicy} {.webhooks[0].sideEffects}"); got != "Fail None" {
		e.Errorf("got %q: %v", got, err)
	}
}

func prunesBrokenAPI(e env) {
	spec := e.caseFolder()
	e.install(spec)
	chart := e.subtest(e.T, "beside-broken-api")
	other, _ := chart.serve("testdata/charts/shop")
	other.Values = "extraObjects: [{apiVersion: v1, kind: ConfigMap, metadata: {name: extra}}]"
	chart.install(other)
	e.kubectl("wait", "apiservice/v1beta1.metrics.example.test", "--for=condition=Available=False")
	// A new CRD makes the worker repeat its discovery.
	chart.setValues(other.Values[:len(other.Values)-1] + `, {apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, metadata: {name: bs.broken.test},
  spec: {group: broken.test, scope: Cluster, names: {kind: B, plural: bs}, versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}]}}]`)
	chart.setValues("")
	chart.wantFields(snapshot{"ConfigMap extra .kind": ""})

	e.must(os.Remove(filepath.Join(spec.Source.Git.Repo, "api.yaml")))
	e.commit(spec.Source.Git.Repo)
	e.refresh(addons.PhaseSynced)
	out, _ := e.kubectlOutput("get", "apiservice/v1beta1.metrics.example.test")
	e.contains(out, "NotFound")
}

func statesHelmVersion(e env) {
	e.contains(e.reconciled(e.create(e.caseChart()), addons.PhaseError).Message, "mustToYaml needs Helm 4")
	spec, _ := e.serve(e.input("version-check"))
	e.contains(e.edit(fmt.Sprintf(`{"spec":{"source":{"helm":{"repo":%q}}}}`, spec.Source.Helm.Repo), addons.PhaseError).Message, "set spec.helmVersion")
	e.edit(`{"spec":{"helmVersion":"4.0.1"}}`, addons.PhaseSynced)
	e.wantFields(snapshot{"ConfigMap app .data.v": "v4.0.1"})
}

func rejectsLFSPointer(e env) {
	spec := e.caseFolder()
	e.install(spec)
	e.contains(e.push(spec, "commit2", addons.PhaseError).Message, "geo.dat is a Git LFS pointer")
	e.wantFields(snapshot{"ConfigMap geo .data.geo.dat": "real data\n"})
}

func rejectsSOPSCiphertext(e env) {
	spec := e.caseFolder()
	e.install(spec)
	e.contains(e.push(spec, "commit2", addons.PhaseError).Message, "db.env is encrypted with SOPS")
	e.wantFields(snapshot{"Secret db .data.PASSWORD": encoded("example")})
}
