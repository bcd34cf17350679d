//go:build verify

package addons_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

const (
	plainChart     = "{apiVersion: v2, name: plain, version: 1.0.0}"
	plainConfigMap = "{apiVersion: v1, kind: ConfigMap, metadata: {name: plain}}"
	skipsDryRun    = "name: a, annotations: {argocd.argoproj.io/sync-options: SkipDryRunOnMissingResource=true}"
	anySchema      = "{type: object, x-kubernetes-preserve-unknown-fields: true}"
)

// TestPrerequisites installs add-ons before what they need. No sweep runs.
func TestPrerequisites(t *testing.T) {
	e := newEnv(t)
	e.start(localtest.Fairlead(t))
	e.runInParallel(map[string]func(env){
		"bundled-crd":       takesOverBundledCRD,
		"generated-chart":   func(e env) { followsGeneratedKind(e, map[string]string{"Chart.yaml": plainChart}, "templates/a.yaml") },
		"generated-folder":  func(e env) { followsGeneratedKind(e, map[string]string{}, "a.yaml") },
		"generated-never":   rollsBackWithoutGeneratedKind,
		"guess-in-install":  releasesDependentsOfInstall,
		"guess-in-upgrade":  releasesDependentsOfUpgrade,
		"hook-namespace":    installsIntoHookNamespace,
		"late-kind":         retriesWhenPrerequisitesAppear,
		"unestablished-crd": installsPastUnestablishedCRD,
	})
}

func releasesDependentsOfInstall(e env) {
	e.applyCRD(e.widgetCRD(`{type: object, properties: {spec: ` + anySchema + `, status: {type: object, properties: {conditions: {type: array, items: ` + anySchema + `}}}}}`))

	spec := e.filesSpec(map[string]string{"Chart.yaml": plainChart, "templates/a.yaml": e.widget("name: a", "a")})
	spec.Test = true
	e.create(spec)
	e.contains(e.awaitPhase(addons.PhaseSynced).Health.Message, "its controller has not written a status yet")

	e.setWidgetCondition("Accepted")
	e.installDependent()

	if s := e.awaitHealth(addons.HealthDegraded); s.Tests.Result != addons.TestsPending || s.Ready() {
		e.Errorf("tests = %s and ready = %t, want Pending and false", s.Tests.Result, s.Ready())
	}

	// The health status stays the same, but a Ready condition is not a guess.
	e.setWidgetCondition("Ready")
	e.await("dependents are held again", func(s addons.AddonStatus) bool { return !s.Health.Advisory })
}

func releasesDependentsOfUpgrade(e env) {
	e.applyCRD(e.widgetCRD(anySchema))

	spec := e.filesSpec(map[string]string{"Chart.yaml": plainChart, "templates/a.yaml": e.widget("name: a", "'{{ .Values.size }}'")})
	spec.Remediation = &addons.Remediation{Rollback: true, Timeout: "1h"}
	e.create(spec)
	e.awaitPhase(addons.PhaseSynced)

	e.setWidgetCondition("Accepted")
	e.must(e.client.Patch(e.Context(), e.addon(), mergePatch(`{"spec":{"values":"size: large"}}`)))
	e.installDependent()

	if s := e.awaitHealth(addons.HealthDegraded); s.Summary.WaitingFor != addons.WaitingForHealth {
		e.Errorf("the upgrade waits for %q, want Health", s.Summary.WaitingFor)
	}
}

func retriesWhenPrerequisitesAppear(e env) {
	namespace := e.name + "-target"
	spec := e.filesSpec(map[string]string{"a.yaml": e.widget("name: a", "a")})
	spec.Namespace = namespace
	spec.Substitute = &addons.Substitute{From: []addons.VariablesSource{{ConfigMapRef: &addons.DataRef{Namespace: e.name, Name: "settings"}}}}

	e.create(spec)
	e.awaitMissing("configmap/" + e.name + "/settings")

	e.kubectl("create", "configmap", "settings")
	e.contains(e.awaitMissing("Widget.v1."+e.name+".test").Message, "SkipDryRunOnMissingResource=true")

	e.applyCRD(e.widgetCRD(anySchema))
	retry := e.awaitMissing("namespace/" + namespace).NextTry

	e.kubectl("create", "namespace", namespace)

	if s := e.awaitPhase(addons.PhaseSynced); !s.LastSynced.Before(retry) || s.Missing != nil {
		e.Errorf("synced at %s with missing = %v, want a sync before the retry at %s", s.LastSynced, s.Missing, retry)
	}
}

// followsGeneratedKind uses an object without a namespace, whose scope is unknown until its kind is served.
func followsGeneratedKind(e env, files map[string]string, name string) {
	files[name] = plainConfigMap + "\n---\n" + e.widget(skipsDryRun, "a")
	e.create(e.filesSpec(files))

	if s := e.awaitMissing("Widget.v1." + e.name + ".test"); s.Plan.Create != 2 || s.Plan.Unverified != 1 {
		e.Errorf("plan = %+v, want 2 creations, of which 1 is unverified", s.Plan)
	}

	e.kubectl("get", "configmap/plain")
	e.applyCRD(e.widgetCRD(anySchema))
	e.awaitPhase(addons.PhaseSynced)
	e.kubectl("get", e.widgets()+"/a")

	if s := e.refresh(addons.PhaseSynced); s.ObjectsTotal != 2 || s.Warning != "" {
		e.Errorf("%d objects with the warning %q, want 2 and none", s.ObjectsTotal, s.Warning)
	}
}

func rollsBackWithoutGeneratedKind(e env) {
	optional := "{{ if .Values.widget }}" + e.widget(skipsDryRun, "a") + "{{ end }}"
	spec := e.filesSpec(map[string]string{"Chart.yaml": plainChart, "templates/a.yaml": plainConfigMap, "templates/b.yaml": optional})
	spec.Remediation = &addons.Remediation{Rollback: true, Timeout: "10s"}
	e.install(spec)

	e.must(e.client.Patch(e.Context(), e.addon(), mergePatch(`{"spec":{"values":"widget: true"}}`)))
	e.contains(e.awaitPhase(addons.PhaseOutOfSync).Message, "rolled back to revision 1", "does not serve its kind")
}

func takesOverBundledCRD(e env) {
	chart := e.filesSpec(map[string]string{"Chart.yaml": plainChart, "crds/a.yaml": e.widgetCRD(anySchema), "templates/a.yaml": e.widget("name: a", "a")})
	e.install(chart)

	folder := e.subtest(e.T, e.name+"-folder")
	narrower := folder.create(e.filesSpec(map[string]string{"a.yaml": e.widgetCRD("{type: object, properties: {spec: " + anySchema + "}}")}))
	held := folder.reconciled(narrower, addons.PhaseOutOfSync)
	e.contains(held.Message, "while Widget objects exist")

	folder.approve(held)
	e.refresh(addons.PhaseSynced)

	if owner, err := e.kubectlOutput("get", "crd", e.widgets(), `-o=jsonpath={.metadata.labels.rendimiento\.ai/addon}`); owner != folder.name {
		e.Errorf("the CRD belongs to %q (%v), want %s", owner, err, folder.name)
	}

	// Another chart must not be advised to overwrite a CRD that no add-on owns.
	other := e.subtest(e.T, e.name+"-other")
	other.applyCRD(other.widgetCRD(anySchema))
	older := other.create(e.filesSpec(map[string]string{"Chart.yaml": plainChart, "crds/a.yaml": other.widgetCRD("{type: object}"), "templates/a.yaml": plainConfigMap}))

	if advice := other.reconciled(older, addons.PhaseBlocked).Message; !strings.Contains(advice, "crds: Create") || strings.Contains(advice, "allowAdoptChanges") {
		e.Errorf("message = %q, want crds: Create as the only remedy", advice)
	}
}

// installsPastUnestablishedCRD uses a placeholder for the caBundle, which an injector replaces once later objects exist.
func installsPastUnestablishedCRD(e env) {
	const conversion = `conversion: {strategy: Webhook, webhook: {conversionReviewVersions: [v1], clientConfig: {caBundle: Cg==, url: "https://127.0.0.1:1"}}}, scope:`

	crd := strings.Replace(e.widgetCRD(anySchema), "scope:", conversion, 1)
	s := e.install(e.filesSpec(map[string]string{"Chart.yaml": plainChart, "templates/crd.yaml": crd, "templates/a.yaml": plainConfigMap}))

	e.kubectl("get", "configmap/plain")
	e.contains(s.Health.Message, "CustomResourceDefinition "+e.widgets())
}

func installsIntoHookNamespace(e env) {
	namespace := e.name + "-target"

	e.install(e.filesSpec(map[string]string{
		"Chart.yaml":          plainChart,
		"templates/hook.yaml": "{apiVersion: v1, kind: Namespace, metadata: {name: " + namespace + ", annotations: {helm.sh/hook: pre-install}}}",
		"templates/a.yaml":    "{apiVersion: v1, kind: ConfigMap, metadata: {name: plain, namespace: " + namespace + "}}",
	}))
	e.kubectl("get", "configmap/plain", "--namespace", namespace)
}

// filesSpec commits files as the root of a git repository.
func (e env) filesSpec(files map[string]string) addons.AddonSpec {
	dir := e.TempDir()
	for name, text := range files {
		e.must(os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o700))
		e.must(os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}

	e.run("git", "init", dir)
	e.commit(dir)

	return addons.AddonSpec{Source: addons.AddonSource{Git: &addons.GitSource{Repo: dir, Path: "."}}}
}

func (e env) widgets() string { return "widgets." + e.name + ".test" }

func (e env) widgetCRD(schema string) string {
	return fmt.Sprintf(`{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, metadata: {name: %s},
  spec: {group: %s.test, scope: Namespaced, names: {plural: widgets, kind: Widget},
  versions: [{name: v1, served: true, storage: true, subresources: {status: {}}, schema: {openAPIV3Schema: %s}}]}}`, e.widgets(), e.name, schema)
}

func (e env) widget(metadata, size string) string {
	return fmt.Sprintf("{apiVersion: %s.test/v1, kind: Widget, metadata: {%s}, spec: {size: %s}}", e.name, metadata, size)
}

func (e env) applyCRD(manifest string) {
	file := filepath.Join(e.TempDir(), "crd.yaml")
	e.must(os.WriteFile(file, []byte(manifest), 0o600))
	e.kubectl("create", "-f", file)

	eventually.Within(e, "the kind is served", timeout, func() bool {
		_, err := e.kubectlOutput("get", e.widgets())

		return err == nil
	})
}

func (e env) setWidgetCondition(conditionType string) {
	e.kubectl("patch", e.widgets()+"/a", "--subresource=status", "--type=merge", "-p",
		fmt.Sprintf(`{"status":{"conditions":[{"type":%q,"status":"False","reason":"Invalid"}]}}`, conditionType))
}

func (e env) installDependent() {
	spec := e.filesSpec(map[string]string{"a.yaml": plainConfigMap})
	spec.DependsOn = []addons.Dependency{{Name: e.name}}

	dependent := e.subtest(e.T, e.name+"-dependent")
	dependent.create(spec)
	dependent.awaitPhase(addons.PhaseSynced)
}

func (e env) awaitPhase(want addons.Phase) addons.AddonStatus {
	e.Helper()

	return e.await("the phase is "+string(want), func(s addons.AddonStatus) bool { return s.Phase == want })
}

func (e env) awaitMissing(want string) addons.AddonStatus {
	e.Helper()

	return e.await(want+" is missing", func(s addons.AddonStatus) bool { return strings.Join(s.Missing, " ") == want })
}
