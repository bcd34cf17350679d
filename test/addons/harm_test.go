//go:build verify

package addons_test

import (
	"fmt"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	addons "example.com/fairlead/api/addons/v1alpha1"
	api "example.com/fairlead/api/client"
	"example.com/fairlead/temporal/wire"
)

// harmChart returns a chart in git with the ConfigMap app, whose name and value come from the chart's values.
func (e env) harmChart() addons.AddonSpec {
	return e.filesSpec(map[string]string{
		"Chart.yaml":         "{apiVersion: v2, name: app, version: 1.0.0}",
		"values.yaml":        "{name: app, v: a}",
		"templates/app.yaml": "{apiVersion: v1, kind: ConfigMap, metadata: {name: {{ .Values.name }}}, data: {v: {{ quote .Values.v }}}}",
	})
}

// requiresHashForUndefinedVariable renames a variable, and tries each request that names no plan.
func requiresHashForUndefinedVariable(o operator) {
	variables := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: o.name, Name: "variables"}, Data: map[string]string{"DIR": "tmp"}}
	o.must(o.client.Create(o.Context(), variables))

	spec := o.harmChart()
	spec.Values = `v: "/data/${DIR}"`
	spec.Substitute = &addons.Substitute{From: []addons.VariablesSource{{ConfigMapRef: &addons.DataRef{Namespace: o.name, Name: variables.Name}}}}
	o.install(spec)

	variables.Data = map[string]string{"FOLDER": "tmp"}
	o.must(o.client.Update(o.Context(), variables))

	waiting := o.refresh(addons.PhaseOutOfSync)
	command := fmt.Sprintf("fairlead addon sync %s --plan %s", o.name, waiting.Plan.Hash)
	o.contains(waiting.Message, "variable DIR is not defined")
	o.contains(o.cli("diff"), "harm that this plan would do:\n  spec.values: variable DIR", command)

	o.edit(`{"spec":{"syncRequest":1}}`, addons.PhaseOutOfSync)
	o.awaitEvent("SyncRefused", command)

	out, err := o.try("sync", o.name, "--yes")
	o.contains(fmt.Sprint(out, err), command, "exit status 1")

	_, err = o.apiClient().Sync(o.Context(), o.name, "")
	o.contains(fmt.Sprint(err), api.ErrHashRequired.Error(), command)

	temporal := o.dialTemporal()
	o.must(temporal.SignalWorkflow(o.Context(), o.workflowID(), "", wire.SignalSync, nil))
	o.awaitEvent("SyncRefused", "request a sync of add-on "+o.name+": "+api.ErrHashRequired.Error())

	o.contains(o.updateSync(temporal), "error: ", command)
	o.wantEqual("before the approval", o.app(), "/data/tmp")

	o.cli("sync", "--plan", waiting.Plan.Hash, "--wait")
	o.wantEqual("after the approval", o.app(), "/data/")

	// The running release has this finding now, but it does not hide a second one.
	o.setValues(`v: "/var/${DIR}"`)
	o.contains(o.values(`v: "/var/${DIR}${FILE}x"`, addons.PhaseOutOfSync).Message, "variable FILE")

	o.edit(`{"spec":{"substitute":{"strict":false}}}`, addons.PhaseSynced)
	o.wantEqual("with strict: false", o.app(), "/var/x")

	// A plan that changes nothing accepts no finding, so the next one waits.
	o.edit(`{"spec":{"substitute":{"strict":null}}}`, addons.PhaseSynced)
	o.contains(o.values(`v: "/var/${DIR}${FILE}y"`, addons.PhaseOutOfSync).Message, "variable FILE")
	o.cli("sync", "--plan", o.planHash(), "--wait")
	o.setValues(`v: "/var/${DIR}${FILE}z"`)
}

func asksForAlteredValue(o operator) {
	secret := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: o.name, Name: "db"}, StringData: map[string]string{"password": `long-p4\ss9`}}
	o.must(o.client.Create(o.Context(), secret))

	spec := o.harmChart()
	spec.ValuesFrom = []addons.ValuesSource{{SecretRef: &addons.ValuesRef{Namespace: o.name, Name: "db", Key: "password"}, TargetPath: "v"}}
	s := o.reconciled(o.create(spec), addons.PhaseOutOfSync)
	o.contains(s.Message, "does not arrive unchanged at v", "set literal: true")
	o.wantEqual("before an answer", o.app(), "absent")

	if diff := o.cli("diff"); strings.Contains(diff, "ss9") {
		o.Errorf("the diff shows the password:\n%s", diff)
	}

	const patch = `{"spec":{"valuesFrom":[{"secretRef":{"namespace":%q,"name":"db","key":"password"},"targetPath":"v","literal":%t}]}}`

	o.edit(fmt.Sprintf(patch, o.name, false), addons.PhaseSynced)
	o.wantEqual("with literal: false", o.app(), "long-p4ss9")
	o.edit(fmt.Sprintf(patch, o.name, true), addons.PhaseSynced)
	o.wantEqual("with literal: true", o.app(), `long-p4\ss9`)
}

func asksForPatchThatStopsMatching(o operator) {
	patchFor := func(name string) string {
		return fmt.Sprintf(`{"target":{"name":%q},"patch":"{apiVersion: v1, kind: ConfigMap, metadata: {name: %[1]s}, data: {patched: 'yes'}}"}`, name)
	}
	patches := func(values string, names ...string) string {
		for i, name := range names {
			names[i] = patchFor(name)
		}

		return fmt.Sprintf(`{"spec":{"values":%q,"patches":[%s]}}`, values, strings.Join(names, ","))
	}

	// A patch with a target that has never matched needs no approval, wherever it stands in the list.
	o.install(o.harmChart())
	o.edit(patches("v: b", "app", "unknown"), addons.PhaseSynced)
	o.edit(patches("v: c", "other", "unknown", "app"), addons.PhaseSynced)

	o.contains(o.edit(patches("name: renamed", "other", "unknown", "app"), addons.PhaseOutOfSync).Message, "spec.patches[2] matches no object")
	o.contains(o.edit(patches("name: renamed", "other", "unknown", "mistyped"), addons.PhaseOutOfSync).Message, "spec.patches[2] matches no object")
	o.wantEqual("the renamed object", o.version("ConfigMap.v1.", "renamed"), "absent")

	o.edit(patches("name: renamed", "other", "unknown", "renamed"), addons.PhaseSynced)
	o.wantEqual("once the patch follows", o.field("ConfigMap.v1.", "renamed", "data", "patched"), "yes")
}

func asksBeforeHelmChartsRegenerate(o operator) {
	const kustomization = "namePrefix: my-\nhelmCharts: [{name: app, valuesInline: {v: %s}}]"

	spec := o.filesSpec(map[string]string{
		"kustomization.yaml":               fmt.Sprintf(kustomization, "a"),
		"charts/app/Chart.yaml":            "{apiVersion: v2, name: app, version: 1.0.0}",
		"charts/app/values.yaml":           "v: a",
		"charts/app/templates/secret.yaml": "{apiVersion: v1, kind: Secret, metadata: {name: app}, stringData: {v: {{ .Values.v }}, key: {{ randAlpha 20 }}}}",
	})
	o.install(spec)

	key := func() string { return o.field("Secret.v1.", "my-app", "data", "key") }
	first := key()

	o.push(spec, "kustomization.yaml", fmt.Sprintf(kustomization, "b"))
	o.contains(o.awaitPhase(addons.PhaseOutOfSync).Message, "the generated value of key of Secret "+o.name+"/my-app cannot be retained")

	o.edit(`{"spec":{"ignoreDifferences":[{"kind":"Secret","jsonPointers":["/data/key"]}]}}`, addons.PhaseSynced)
	o.wantEqual("the key and the edited value", key()+" "+o.field("Secret.v1.", "my-app", "data", "v"), first+" Yg==")
}

func asksBeforeGeneratedKeyIsRenamed(o operator) {
	spec := o.filesSpec(map[string]string{
		"Chart.yaml":            "{apiVersion: v2, name: app, version: 1.0.0}",
		"templates/secret.yaml": "apiVersion: v1\nkind: Secret\nmetadata: {name: db}\nstringData:\n{{- range .Values.keys }}\n  {{ . }}: {{ randAlpha 20 }}\n{{- end }}",
	})
	spec.Values = "keys: [password]"
	o.install(spec)

	// Adding or removing a generated value alone replaces none.
	o.setValues("keys: [password, token]")
	o.setValues("keys: [password]")
	o.contains(o.values("keys: [admin-password]", addons.PhaseOutOfSync).Message, "/db .data.password is dropped, and the new Secret "+o.name+"/db .data.admin-password")
}

// asksBeforePasswordIsLost edits the text around a password, rolls back over its rotation, and prunes it beside a claim.
func asksBeforePasswordIsLost(o operator) {
	spec := o.filesSpec(map[string]string{
		"Chart.yaml":           "{apiVersion: v2, name: app, version: 1.0.0}",
		"values.yaml":          "{db: true, length: 10, user: a}",
		"templates/claim.yaml": claimTemplate,
		"templates/secret.yaml": "{{ if .Values.db }}\napiVersion: v1\nkind: Secret\nmetadata: {name: db}\n" +
			"stringData: {login: 'user={{ .Values.user }} password={{ randAlpha (int .Values.length) }}'}\n{{ end }}",
	})
	spec.Prune = true
	spec.ManualSync = true
	o.reconciled(o.create(spec), addons.PhaseOutOfSync)

	// Nothing binds the claim, so the release never becomes healthy.
	approve := func() { o.cli("sync", "--plan", o.planHash(), "--wait-for-writes") }
	approve()

	if message := o.values("user: b", addons.PhaseOutOfSync).Message; strings.Contains(message, "regenerates") {
		o.Errorf("the plan claims to replace a password that it retains: %s", message)
	}

	o.contains(o.values("length: 12", addons.PhaseOutOfSync).Message, "cannot be retained")
	approve()

	rotated := o.field("Secret.v1.", "db", "data", "login")

	o.contains(o.values("{length: 12, db: false}", addons.PhaseOutOfSync).Message, "/db .data.login is lost, although a remaining claim may need it")

	out, err := o.try("rollback", o.name, "--to-revision", "1", "--yes")
	o.contains(fmt.Sprint(out, err), "the rollback replaces the current value of key login", "exit status 1")
	o.wantEqual("the password", o.field("Secret.v1.", "db", "data", "login"), rotated)
}

const (
	claimTemplate   = "{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}"
	keyedSecretHead = "apiVersion: v1\nkind: Secret\nmetadata: {name: db, annotations: {%s}}\nstringData:\n  user: a\n"
	keyedSecretKeys = "{{- range .Values.keys }}\n  {{ . }}: {{ randAlpha 20 }}\n{{- end }}"
)

func asksBeforeAHookDropsAGeneratedKey(o operator) {
	spec := o.filesSpec(map[string]string{
		"Chart.yaml":            "{apiVersion: v2, name: app, version: 1.0.0}",
		"templates/claim.yaml":  claimTemplate,
		"templates/secret.yaml": fmt.Sprintf(keyedSecretHead, "helm.sh/hook: 'pre-install,pre-upgrade'") + keyedSecretKeys,
	})
	spec.Values = "keys: [password]"
	o.install(spec)

	o.contains(o.values("keys: [admin-password]", addons.PhaseOutOfSync).Message, "/db .data.password is dropped, and the new")
	o.contains(o.values("keys: []", addons.PhaseOutOfSync).Message, "/db .data.password is lost, although a remaining claim may need it")
}

func retainsPasswordInAutomaticRollback(o operator) {
	spec := o.filesSpec(map[string]string{
		"Chart.yaml":         "{apiVersion: v2, name: app, version: 1.0.0}",
		"templates/app.yaml": "{apiVersion: v1, kind: ConfigMap, metadata: {name: app}, data: {v: {{ quote .Values.v }}}}",
		"templates/db.yaml":  "{{ if .Values.keys }}\n" + claimTemplate + "\n---\n" + fmt.Sprintf(keyedSecretHead, "") + keyedSecretKeys + "\n{{ end }}",
	})
	spec.Values = "v: a"
	spec.Prune = true
	spec.Remediation = &addons.Remediation{Rollback: true, Timeout: "1s"}
	o.install(spec)
	o.await("the release is healthy", func(s addons.AddonStatus) bool { return s.LastHealthy() == 1 })

	// The claim is never bound, so the upgrade does not become healthy.
	o.patchAddon(`{"spec":{"values":"{v: b, keys: [password]}"}}`)
	o.awaitRolledBack()

	password := o.field("Secret.v1.", "db", "data", "password")
	if password == "absent" {
		o.Fatal("the rollback has deleted the password, and left its claim")
	}

	o.edit(`{"spec":{"remediation":null,"values":"{v: c, keys: [password]}"}}`, addons.PhaseSynced)
	o.wantEqual("the password after the fix", o.field("Secret.v1.", "db", "data", "password"), password)
}

func asksForPasswordThatARollbackRemoved(o operator) {
	spec := o.filesSpec(map[string]string{
		"Chart.yaml":            "{apiVersion: v2, name: app, version: 1.0.0}",
		"templates/claim.yaml":  "{{ if .Values.keys }}\n" + claimTemplate + "\n{{ end }}",
		"templates/secret.yaml": fmt.Sprintf(keyedSecretHead, "") + keyedSecretKeys,
	})
	spec.Remediation = &addons.Remediation{Rollback: true, Timeout: "1s"}
	o.install(spec)
	o.await("the release is healthy", func(s addons.AddonStatus) bool { return s.LastHealthy() == 1 })

	o.patchAddon(`{"spec":{"values":"keys: [password]"}}`)
	o.awaitRolledBack()

	o.contains(o.values("keys: [password, token]", addons.PhaseOutOfSync).Message, "/db .data.password is lost, although a remaining claim may need it")
}
