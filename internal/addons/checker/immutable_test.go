package checker_test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"example.com/fairlead/internal/pkg/testutil"
)

// In these manifests, NAME is the object's name and EDIT is the text that an edit replaces.
const (
	head = "metadata: {name: NAME}, "
	pods = "template: {metadata: {labels: {a: b, c: d}}, spec: {containers: [{name: a, image: 'a:1'}]}}"
	disk = "accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}"

	deployment  = head + "apiVersion: apps/v1, kind: Deployment, spec: {" + pods + ", selector: {EDIT}}"
	daemonSet   = head + "apiVersion: apps/v1, kind: DaemonSet, spec: {" + pods + ", selector: {EDIT}}"
	statefulSet = head + "apiVersion: apps/v1, kind: StatefulSet, spec: {" + pods + ", selector: {matchLabels: {a: b}}, EDIT}"
	job         = head + "apiVersion: batch/v1, kind: Job, spec: {template: {spec: {restartPolicy: Never, containers: [{name: a, EDIT}]}}}"
	service     = head + "apiVersion: v1, kind: Service, spec: {selector: {a: b}, ports: [{port: 80}], EDIT}"
	volumeClaim = head + "apiVersion: v1, kind: PersistentVolumeClaim, spec: {" + disk + ", EDIT}"
	binding     = head + "apiVersion: rbac.authorization.k8s.io/v1, kind: RoleBinding, roleRef: {kind: Role, EDIT}"
	settings    = head + "apiVersion: v1, kind: ConfigMap, EDIT"
	secret      = head + "apiVersion: v1, kind: Secret, EDIT"
	class       = head + "apiVersion: storage.k8s.io/v1, kind: StorageClass, provisioner: a.example/b, EDIT"
)

// edit changes a manifest. want lists the fields that the warning names.
type edit struct{ manifest, from, to, want string }

func (e edit) text(name, value string) string {
	return "{" + strings.NewReplacer("NAME", name, "EDIT", value).Replace(e.manifest) + "}"
}

func claimTemplate(size, more string) string {
	return "volumeClaimTemplates: [{metadata: {name: a}, spec: {" + strings.Replace(disk, "1Gi", size, 1) + "}, " + more + "}]"
}

func jobWith(setting string) string {
	return strings.Replace(job, "{template", "{"+setting+", template", 1)
}

// kubernetesEdits get a warning if and only if the API server refuses them. TestSoakImmutableFieldsMatchKubernetes checks that.
var kubernetesEdits = map[string]edit{
	"selector":          {deployment, "matchLabels: {a: b}", "matchLabels: {a: b, c: d}", "spec.selector"},
	"smaller-selector":  {daemonSet, "matchLabels: {a: b, c: d}", "matchLabels: {a: b}", "spec.selector"},
	"empty-list":        {deployment, "matchLabels: {a: b}", "matchLabels: {a: b}, matchExpressions: []", ""},
	"two-fields":        {statefulSet, "serviceName: a", "serviceName: b, podManagementPolicy: Parallel", "spec.serviceName, spec.podManagementPolicy"},
	"default-policy":    {statefulSet, "", "podManagementPolicy: OrderedReady, replicas: 2", ""},
	"template-added":    {statefulSet, "", claimTemplate("1Gi", ""), "spec.volumeClaimTemplates"},
	"template-size":     {statefulSet, claimTemplate("1Gi", ""), claimTemplate("2Gi", ""), "spec.volumeClaimTemplates"},
	"template-defaults": {statefulSet, claimTemplate("1Gi", ""), claimTemplate("1024Mi", "apiVersion: v1, kind: PersistentVolumeClaim, status: {phase: Pending}"), ""},
	"job-image":         {job, "image: 'a:1'", "image: 'a:2'", "spec.template"},
	"job-argument":      {job, "image: a, args: ['1k']", "image: a, args: ['1000']", "spec.template"},
	"job-pull-policy":   {job, "image: a, imagePullPolicy: Always", "image: a, imagePullPolicy: IfNotPresent", "spec.template"},
	"job-defaults":      {job, "image: a, ports: [{containerPort: 1}]", "image: a, imagePullPolicy: Always, tty: false, resources: {}, ports: [{containerPort: 1, protocol: TCP}]", ""},
	"job-units":         {job, "image: a, resources: {limits: {cpu: 0.5}}", "image: a, resources: {limits: {cpu: 500m}}", ""},
	"job-suspended":     {strings.Replace(jobWith("suspend: true"), "EDIT}]", "image: a}], EDIT", 1), "", "nodeSelector: {a: b}", ""},
	"headless":          {service, "", "clusterIP: None", "spec.clusterIP"},
	"other-address":     {service, "clusterIP: None", "clusterIP: 10.0.0.9", "spec.clusterIP"},
	"address-omitted":   {service, "clusterIP: None", "", ""},
	"external-name":     {service, "type: ExternalName, externalName: a.example", "clusterIP: None", ""},
	"claim-class":       {volumeClaim, "storageClassName: a", "storageClassName: b", "spec.storageClassName"},
	"claim-no-class":    {volumeClaim, "storageClassName: a", "", "spec.storageClassName"},
	"claim-defaults":    {volumeClaim, "", "storageClassName: a, volumeName: a, volumeMode: Filesystem", ""},
	"claim-mode":        {volumeClaim, "", "volumeMode: Block", "spec.volumeMode"},
	"role":              {binding, "name: a", "name: b", "roleRef"},
	"role-group":        {binding, "name: a", "name: a, apiGroup: rbac.authorization.k8s.io", ""},
	"frozen":            {settings, "immutable: true, data: {a: b}", "immutable: true, data: {a: c}", "data"},
	"freezing":          {settings, "data: {a: b}", "immutable: true, data: {a: c}", ""},
	"thawing":           {settings, "immutable: true", "", "immutable"},
	"password":          {secret, "immutable: true, stringData: {a: canary}", "immutable: true, stringData: {a: canary2}", "data"},
	"encoded":           {secret, "immutable: true, stringData: {a: canary}", "immutable: true, type: Opaque, data: {a: Y2FuYXJ5}", ""},
	"secret-type":       {secret, "", "type: a.example/b", "type"},
	"parameters":        {class, "parameters: {a: b}", "parameters: {a: c}, reclaimPolicy: Retain", "parameters, reclaimPolicy"},
	"class-defaults":    {class, "", "reclaimPolicy: Delete, volumeBindingMode: Immediate, allowVolumeExpansion: true", ""},
	"priority":          {head + "apiVersion: scheduling.k8s.io/v1, kind: PriorityClass, EDIT", "value: 1", "value: 2, preemptionPolicy: PreemptLowerPriority", "value"},
	"controller":        {head + "apiVersion: networking.k8s.io/v1, kind: IngressClass, spec: {controller: a.example/EDIT}", "a", "b", "spec.controller"},
}

// checkEdits commits the edits to one add-on, whose definition has `options`, and returns the check's output.
func checkEdits(t *testing.T, folder, options string, edits map[string]edit) string {
	t.Helper()
	before := map[string]string{"addons/web.yaml": definition("web", "")}
	after := map[string]string{"addons/web.yaml": definition("web", options)}

	if folder == "web/templates" {
		before["web/Chart.yaml"] = "{apiVersion: v2, name: web, version: 1.0.0}"
	}

	for name, e := range edits {
		before[folder+"/"+name+".yaml"] = e.text(name, e.from)
		after[folder+"/"+name+".yaml"] = e.text(name, e.to)
	}
	repo := testutil.NewGitRepo(t, before)
	repo.Push("Edit", after)

	output := check(t, repo, "HEAD~1")
	if !strings.HasSuffix(output, "<nil>") || strings.Contains(output, "canary") || strings.Contains(output, "Y2FuYXJ5") {
		t.Fatalf("the check fails or shows a secret:\n%s", output)
	}

	got := map[string]string{}
	for _, m := range regexp.MustCompile(`(?m)^warning  addons/web.yaml: .*[ /](\S+): a change to immutable (.*) will block`).FindAllStringSubmatch(output, -1) {
		got[m[1]] = m[2]
	}

	for name, e := range edits {
		if got[name] != e.want {
			t.Errorf("%s: the warning names %q, want %q", name, got[name], e.want)
		}
	}

	return output
}

func TestChangesToImmutableFieldsGetAWarning(t *testing.T) {
	checkEdits(t, "web", "", kubernetesEdits)
}

func TestEditsThatNeedNoUpdateGetNoWarning(t *testing.T) {
	marked := func(field, entry string) edit {
		return edit{strings.Replace(job, "NAME", fmt.Sprintf("NAME, %s: {%s}", field, entry), 1), "image: a", "image: b", ""}
	}
	const ignore = `ignoreDifferences:
- {group: batch, kind: Job, namespace: shop, name: ignored, jsonPointers: [/spec/template/spec/containers/0/image]}
- {group: batch, kind: Job, name: wildcard, jsonPointers: ["/spec/template/spec/containers/*/image"]}
- {group: apps, kind: Deployment, jsonPointers: [/spec/selector/matchLabels/a~1b]}
- {kind: Service, jsonPointers: [/spec]}`
	checkEdits(t, "web", ignore, map[string]edit{
		"helm-hook":     marked("annotations", "helm.sh/hook: pre-upgrade"),
		"argo-hook":     marked("annotations", "argocd.argoproj.io/hook: PreSync"),
		"created-once":  marked("annotations", "kustomize.toolkit.fluxcd.io/ssa: IfNotPresent"),
		"paused":        marked("labels", "kustomize.toolkit.fluxcd.io/reconcile: disabled"),
		"expired":       {jobWith("ttlSecondsAfterFinished: 0"), "image: a", "image: b", ""},
		"custom-kind":   {strings.Replace(job, "batch/", "batch.example/", 1), "image: a", "image: b", ""},
		"ignored":       {job, "image: a", "image: b", ""},
		"wildcard":      {job, "image: a", "image: b", ""},
		"not-ignored":   {job, "image: a", "image: b", "spec.template"},
		"ignored-label": {deployment, "matchLabels: {a/b: c}", "matchLabels: {a/b: d}", ""},
		"ignored-spec":  {service, "", "clusterIP: None", ""},
	})
	checkEdits(t, "web/templates", "", map[string]edit{
		"hook":           marked("annotations", "helm.sh/hook: pre-upgrade"),
		"former-hook":    {"apiVersion: v1, kind: Secret, metadata: {name: NAME, EDIT", "annotations: {helm.sh/hook: test}}", "}, type: a/b", ""},
		"pinned-address": {service, "", "clusterIP: 10.0.0.9", ""},
		"random":         {secret, "immutable: true, data: {a: '{{ randAlpha 20 | b64enc }}'}", "immutable: true, stringData: {a: '{{ randAlpha 20 }}'}", ""},
	})
}

func TestReplacePolicyLeavesOnlyWarningsAboutData(t *testing.T) {
	output := checkEdits(t, "web", "replacePolicy: OnApproval", map[string]edit{
		"job":   {job, "image: a", "image: b", ""},
		"class": {class, "", "reclaimPolicy: Retain", ""},
		"claim": kubernetesEdits["claim-class"],
	})
	if !strings.Contains(output, "a PersistentVolumeClaim is never replaced") {
		t.Errorf("the output lacks the remedy for a claim:\n%s", output)
	}
}
