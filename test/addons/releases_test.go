//go:build verify

package addons_test

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

// TestReleases runs one scenario for each feature that needs the API or the CLI. TestSoakReleaseVariants has further
// variants of them.
func TestReleases(t *testing.T) {
	o := startReleases(newEnv(t))

	// The first three break their add-on's source, for which the prunes of concurrent scenarios would wait. The import
	// adds CRDs.
	o.playAlone(map[string]func(operator){
		"artifact": deploysArtifacts, "commit-statuses": reportsOnCommits, "rollback": rollsBackWithoutSource, "import": importsRunningApps,
	})

	// Their sweeps would hide a missed change in a concurrent scenario.
	o.playAlone(map[string]func(operator){"skipped": finishesRollbackDespiteManualSync, "skipped-status": clearsRestoredRollback})

	together(t, map[string]func(operator){
		"additions":      reportsAndRemovesAdditions,
		"dependents":     ordersAndNamesDependents,
		"eject":          ejectsToHelm,
		"failed-hook":    remediatesFailedHook,
		"git":            survivesRevertsInGit,
		"health":         followsHealth,
		"markers":        namesRunningCommit,
		"on-call":        answersOnCall,
		"protection":     protectsFromTheOldToolOnly,
		"range":          gatesRangeDowngrade,
		"renamed-in-git": renamesInGit,
		"tests":          runsChartTests,
		"pinned-tests":   testsUpgradeBesideInvalidEdit,
		"undefined":      requiresHashForUndefinedVariable,
		"fetch":          deploysACommitOnRequest,
		"fetch-manual":   approvesOnlyThePlanThatWaited,
		"unhealthy":      failsAnUnhealthyRelease,
		"skip-hooks":     creditsNoCommitForSkippingHooks,
		"fetch-invalid":  readsTheSourceDespiteAnInvalidDefinition,
		"altered":        asksForAlteredValue,
		"unmatched":      asksForPatchThatStopsMatching,
		"inflated":       asksBeforeHelmChartsRegenerate,
		"lost-password":  asksBeforePasswordIsLost,
		"hook-key":       asksBeforeAHookDropsAGeneratedKey,
		"kept-password":  retainsPasswordInAutomaticRollback,
		"undone-key":     asksForPasswordThatARollbackRemoved,
		"renamed-key":    asksBeforeGeneratedKeyIsRenamed,
		"values-from":    followsValuesFrom,
	}, o.play)
}

// startReleases starts Fairlead with its API.
func startReleases(e env) operator {
	e.start(localtest.Fairlead(e))

	return e.withAPI()
}

// playAlone runs scenarios one at a time.
func (o operator) playAlone(scenarios map[string]func(operator)) {
	for name, scenario := range byName(scenarios) {
		o.Run(name, func(t *testing.T) { o.play(t, name, scenario) })
	}
}

// play runs a scenario in a namespace of its own.
func (o operator) play(t *testing.T, name string, scenario func(operator)) {
	own := operator{o.subtest(t, "r-"+name), o.apiURL}
	t.Cleanup(own.awaitDeleted)
	own.finishJobs()
	scenario(own)
}

func refusesUninstallWithoutInventory(o operator) {
	s := o.install(o.chart("tested", "{v: a, test: ok}"))
	o.must(o.client.Delete(o.Context(), &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: "fairlead-system", Name: "addon-set-" + s.Sets.Inventory + "-0"}}))
	out, err := o.try("uninstall", o.name, "--yes")
	o.contains(fmt.Sprint(out, err), "the list of its objects is lost", "exit status 1")
	o.wantEqual("the deletion timestamp", o.field(addonKind, o.name, "metadata", "deletionTimestamp"), "absent")
	o.wantEqual("the Addon", o.field(addonKind, o.name, "metadata", "name"), o.name)
}

func resumesRecreatedAddon(o operator) {
	spec := o.chart("recreated-addon-deletes-pvc", "v: a")
	first := o.install(spec)
	versions := func() string {
		return o.version("PersistentVolumeClaim.v1.", "data") + " " + o.version("Secret.v1.", "plain") + " " + o.version("ConfigMap.v1.", "app")
	}
	before := versions()
	o.remove(false)
	again := o.install(spec)
	o.wantEqual("resource versions", versions(), before)
	o.wantEqual("hooks", hookRuns(again), hookRuns(first))
	o.wantEqual("releases", releases(o.setValues("v: b")), "1 install Succeeded, 2 upgrade Succeeded")
	o.wantEqual("stored Secrets after an uninstall", fmt.Sprint(o.uninstalledSecrets()), "0")
}

func (o operator) uninstalledSecrets() (n int) {
	o.remove(true)
	for _, label := range []string{"sets.rendimiento.ai/addon", "sets.rendimiento.ai/history"} {
		var secrets corev1.SecretList
		o.must(o.client.List(o.Context(), &secrets, client.MatchingLabels{label: o.name}))
		n += len(secrets.Items)
	}
	return n
}

func gatesLabelledObjects(o operator) {
	spec := o.chart("recreated-addon-deletes-pvc", "v: a")
	o.install(spec)
	claim, password := o.version("PersistentVolumeClaim.v1.", "data"), o.field("Secret.v1.", "plain", "data")
	o.remove(false)
	o.delete(&corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: "fairlead-system", Name: "addon-history-" + o.name}})

	// The generated password is read from its Secret, so only another value is a change.
	spec.Values = "v: b"
	o.contains(o.reconciled(o.create(spec), addons.PhaseBlocked).Message, "adoption would change ConfigMap")

	s := o.setValues("v: a")
	o.wantEqual("hooks", hookRuns(s), "")
	o.wantEqual("the claim", o.version("PersistentVolumeClaim.v1.", "data"), claim)
	o.wantEqual("the password", o.field("Secret.v1.", "plain", "data"), password)
}

func ejectsToHelm(o operator) {
	const chart = "testdata/releases/leaving-for-helm"
	o.install(o.chart("leaving-for-helm", "v: a\nother: kept"))
	secrets := func() string { return o.version("Secret.v1.", "key") + o.field("Secret.v1.", "db", "data") }
	before, web := secrets(), o.version("Deployment.v1.apps", "web")
	o.contains(o.cli("eject"), "now belongs to Helm")
	o.wantEqual("the Deployment after the eject", o.version("Deployment.v1.apps", "web"), web)
	o.run("helm", "upgrade", "--install", o.name, chart, "--reuse-values", "--set", "v=b")
	o.wantEqual("Secrets", secrets(), before)
	o.contains(o.field("Deployment.v1.apps", "web", "spec"), "example.test/w:b")
	o.wantEqual("Helm's record", o.field("Secret.v1.", "sh.helm.release.v1."+o.name+".v2", "metadata", "labels", "status"), "deployed")
	o.run("helm", "rollback", o.name, "1")
	o.contains(o.field("Deployment.v1.apps", "web", "spec"), "example.test/w:a")
	o.run("helm", "uninstall", o.name)
	o.wantEqual("the Deployment after helm uninstall", o.version("Deployment.v1.apps", "web"), "absent")
}

func blocksFailedHelmRelease(o operator) {
	const script = `! "$0" install "$1" testdata/releases/adopt-failed-release --set v=fail`
	o.run("sh", "-c", script, localtest.Program(o, "helm"), o.name)
	spec := o.chart("adopt-failed-release", "v: fail")
	spec.Adopt = true
	o.contains(o.reconciled(o.create(spec), addons.PhaseBlocked).Message, "revision 1 of Helm release "+o.name+" is failed")
	s := o.edit(`{"spec":{"allowAdoptChanges":true,"values":"v: good"}}`, addons.PhaseSynced)
	o.wantEqual("hooks", hookRuns(s), "post-upgrade:succeeded")
}

func adoptsHelmOrphans(o operator) {
	o.run("helm", "install", o.name, "testdata/releases/adopt-leaves-orphans", "--set", "v=a")
	spec := o.chart("adopt-leaves-orphans", "")
	spec.Adopt = true
	o.contains(o.reconciled(o.create(spec), addons.PhaseBlocked).Message, "adoption would delete Deployment.apps "+o.name+"/web")
	o.contains(o.cli("diff"), "prune Deployment.apps")
	s := o.edit(`{"spec":{"prune":false}}`, addons.PhaseSynced)
	o.contains(fmt.Sprint(s.Objects), "Deployment")
	o.remove(true)
	o.wantEqual("the Deployment after an uninstall", o.version("Deployment.v1.apps", "web"), "absent")
}

func reinstallsDeletedNamespace(o operator) {
	spec := o.chart("namespace-deleted", "v: a")
	spec.CreateNamespace = true
	o.install(spec)
	password := o.field("Secret.v1.", "db", "data")
	o.deleteNamespace()
	s := o.refresh(addons.PhaseSynced)
	o.wantEqual("hooks", hookRuns(s), "pre-install:succeeded post-install:succeeded pre-install:succeeded post-install:succeeded")
	o.wantEqual("the password", o.field("Secret.v1.", "db", "data"), password)
	o.contains(o.field("Secret.v1.", "key", "data"), "v:")
}

func keepsObjectThatBecomesHook(o operator) {
	spec := o.repository("becomes-hook")
	o.install(spec)
	o.push(spec, "templates/conf.yaml", "{apiVersion: v1, kind: Secret, metadata: {name: conf, annotations: {helm.sh/hook: pre-upgrade}}}")
	s := o.awaitUpgrade(2)
	o.wantEqual("health", string(s.Health.Status), "Healthy")
	o.contains(o.field("Secret.v1.", "conf", "metadata", "annotations"), "pre-upgrade")
}

// push commits one file and pins the add-on to that commit, which bypasses the cache of branch heads.
func (o operator) push(spec addons.AddonSpec, file, content string) {
	dir := spec.Source.Git.Repo
	o.must(os.WriteFile(filepath.Join(dir, file), []byte(content), 0o600))
	o.commit(dir)
	o.pinHead(dir)
}

func (o operator) pinHead(dir string) {
	head, err := exec.CommandContext(o.Context(), "git", "-C", dir, "rev-parse", "HEAD").Output()
	o.must(err)
	o.patchAddon(fmt.Sprintf(`{"spec":{"source":{"git":{"revision":"%s"}}}}`, bytes.TrimSpace(head)))
}

func (o operator) awaitUpgrade(number int) addons.AddonStatus {
	o.Helper()
	return o.await("the upgrade ends", func(s addons.AddonStatus) bool { return len(s.Releases) == number && s.Phase == addons.PhaseSynced })
}

func followsValuesFrom(o operator) {
	values := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: "fairlead-system", Name: o.name}, Data: map[string]string{"values.yaml": "v: a"}}
	o.must(o.client.Create(o.Context(), values))
	own := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: o.name, Name: "values"}, StringData: map[string]string{"values.yaml": "{}"}}
	o.must(o.client.Create(o.Context(), own))
	spec := o.chart("rollback", "")
	spec.ValuesFrom = []addons.ValuesSource{
		{ConfigMapRef: &addons.ValuesRef{Name: o.name}}, {SecretRef: &addons.ValuesRef{Name: own.Name, Namespace: o.name}},
	}
	o.install(spec)
	values.Data["values.yaml"] = "v: b"
	o.must(o.client.Update(o.Context(), values))
	o.awaitUpgrade(2) // sweeps are off, so a watch must notice the change
	o.wantEqual("the value", o.app(), "b")
	own.Data["values.yaml"] = []byte("v: from-the-secret")
	o.must(o.client.Update(o.Context(), own))
	o.awaitUpgrade(3)
	o.wantEqual("the value", o.app(), "from-the-secret")

	// The old value stays masked while it is live, and in the plan of a rollback that restores it.
	o.edit(`{"spec":{"manualSync":true}}`, addons.PhaseSynced)
	own.Data["values.yaml"] = []byte("v: rotated-secret")
	o.must(o.client.Update(o.Context(), own))
	o.await("the change waits for approval", func(s addons.AddonStatus) bool { return s.Phase == addons.PhaseOutOfSync })
	shown := []string{o.cli("objects", "configmap/app", "-o", "yaml")}
	o.cli("sync", "--wait")
	o.awaitUpgrade(4)
	for _, text := range append(shown, o.cli("rollback", "--to-revision=3", "--dry-run")) {
		if !strings.Contains(text, "<secret>") || strings.Contains(text, "from-the-secret") || strings.Contains(text, "rotated-secret") {
			o.Errorf("want only masked values:\n%s", text)
		}
	}
}

const addonKind = "Addon.v1alpha1.rendimiento.ai"

func ordersAndNamesDependents(db operator) {
	web := operator{db.subtest(db.T, db.name+"-web"), db.apiURL}
	db.Cleanup(web.awaitDeleted)
	spec := db.repository("becomes-hook")
	db.install(spec)
	spec.DependsOn = []addons.Dependency{{Name: db.name}}
	web.create(spec)
	web.awaitUpgrade(1)

	first := db.TempDir()
	db.run("git", "clone", spec.Source.Git.Repo, first)

	// Commit a change that breaks only the dependency, db. Only the dependent, web, is refreshed.
	broken := fmt.Sprintf(`{apiVersion: v1, kind: ConfigMap, metadata: {name: {{ ternary "NOT_VALID" "app" (eq .Release.Name %q) }}}, data: {v: a}}`, db.name)
	db.must(os.WriteFile(filepath.Join(spec.Source.Git.Repo, "templates/app.yaml"), []byte(broken), 0o600))
	db.commit(spec.Source.Git.Repo)
	eventually.Within(db, "the cached branch expires and the dependency fails", timeout, func() bool {
		web.patchAddon(fmt.Sprintf(`{"metadata":{"annotations":{%q:"%d"}}}`, addons.AnnotationRefresh, time.Now().Unix()))
		return db.field(addonKind, db.name, "status", "phase") == "Error" || web.app() != "absent"
	})
	web.await("the dependent waits", func(s addons.AddonStatus) bool { return s.Phase == addons.PhasePending })
	web.wantEqual("the dependent's new object", web.app(), "absent")

	web.pinHead(first)
	db.contains(db.cli("uninstall", "--yes"), "these add-ons depend on it: "+web.name)
	web.await("the dependent warns", func(s addons.AddonStatus) bool { return s.Warning == "depends on "+db.name+", which was removed" })
}

// deleteNamespace empties and finalizes the namespace by hand, because no namespace controller runs.
func (e env) deleteNamespace() {
	e.run("kubectl", "delete", "namespace", e.name, "--wait=false")
	e.run("kubectl", "--namespace", e.name, "delete", "secrets,configmaps,jobs", "--all")
	namespace := &corev1.Namespace{}
	e.must(e.client.Get(e.Context(), client.ObjectKey{Name: e.name}, namespace))
	namespace.Spec.Finalizers = nil
	e.must(e.client.SubResource("finalize").Update(e.Context(), namespace))
}
