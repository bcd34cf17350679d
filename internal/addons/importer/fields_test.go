package importer_test

import (
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"example.com/fairlead/internal/addons/importer"
)

// fieldSpecs are specs in which every field can take effect. Some only do beside another, such as a rule's paths.
// The first entry whose key is a prefix of "KIND PATH" applies.
var fieldSpecs = [][2]string{
	{"Application sources[].directory", `{sources: [{repoURL: "https://git.example/a", path: web}]}`},
	{"Application sources[].kustomize", `{sources: [{repoURL: "https://git.example/a", path: web, kustomize: {
		commonLabels: {a: b}, labelWithoutSelector: true, commonAnnotations: {a: $ARGOCD_APP_NAME}, patches: [{patch: "[]"}], replicas: [{name: a, count: 1}]}}]}`},
	{"Application sources[].p", `{sources: [{repoURL: "https://git.example/a", path: web}]}`},
	{"Application sources[].ref", `{sources: [{repoURL: "https://git.example/a"}, {repoURL: "https://charts.example", chart: a, helm: {valueFiles: [$x/a.yaml]}}]}`},
	{"Application", `{
		sources: [{repoURL: "https://charts.example", chart: a, helm: {parameters: [{name: a, value: b}]}}, {repoURL: "https://charts.example", chart: b}],
		ignoreDifferences: [{kind: Secret, jsonPointers: [/data]}], syncPolicy: {automated: {}, syncOptions: [CreateNamespace=true]}}`},
	{"AppProject syncWindows[].andOperator", `{syncWindows: [{kind: allow, schedule: "0 1 * * *", duration: 1h, applications: [web], namespaces: [other]}]}`},
	{"AppProject syncWindows[].clusters", `{syncWindows: [{kind: allow, schedule: "0 1 * * *", duration: 1h, applications: [web], andOperator: true}]}`},
	{"AppProject syncWindows[].namespaces", `{syncWindows: [{kind: allow, schedule: "0 1 * * *", duration: 1h, applications: [web], andOperator: true}]}`},
	{"AppProject", `{syncWindows: [{kind: allow, schedule: "0 1 * * *", duration: 1h, applications: [web]}]}`},
	{"HelmRelease", `{
		chart: {spec: {chart: a, sourceRef: {kind: HelmRepository, name: charts}}}, test: {enable: true}, upgrade: {remediation: {retries: 0}},
		dependsOn: [{name: a}], valuesFrom: [{kind: Secret, name: a, targetPath: a}], driftDetection: {ignore: [{paths: [/a]}]},
		healthCheckExprs: [{apiVersion: a.example/v1, kind: A, current: "true"}], postRenderers: [{kustomize: {images: [{name: a}], patches: [{patch: "[]"}]}}]}`},
	{"Kustomization", `{
		sourceRef: {kind: GitRepository, name: git}, path: web, decryption: {provider: sops}, dependsOn: [{name: a}], ignore: [{paths: [/a]}], images: [{name: a}], patches: [{patch: "[]"}],
		healthCheckExprs: [{apiVersion: a.example/v1, kind: A, current: "true"}], postBuild: {substituteFrom: [{kind: Secret, name: a}]}}`},
}

// fieldCompanions are the fields that must be set before the one that is the key matters.
var fieldCompanions = map[string]string{
	"upgrade.remediation.strategy": "upgrade.remediation.remediateLastFailure",
	"upgrade.strategy.name":        "upgrade.remediation.remediateLastFailure",
}

const fieldSources = `
{apiVersion: source.toolkit.fluxcd.io/v1, kind: HelmRepository, metadata: {name: charts, namespace: argocd}, spec: {url: "https://charts.example"}}
---
{apiVersion: source.toolkit.fluxcd.io/v1, kind: GitRepository, metadata: {name: git, namespace: argocd}, spec: {url: "https://git.example/a"}}
---
`

// TestNoFieldIsDroppedSilently requires each field to change the definition or the report, unless it is listed as
// harmless. A harmless field must not block an app.
func TestNoFieldIsDroppedSilently(t *testing.T) {
	fields := read(t, "testdata/crd-fields.txt")
	r := checkOut(t, "")
	outputs := map[string]string{}
	imports := func(kind string, spec map[string]any) string {
		text := manifestWith(r, kind, spec)
		if outputs[text] == "" {
			r.must(os.RemoveAll("out"))
			r.must(os.Mkdir("out", 0o700))
			r.write("app.yaml", text)

			out, err := r.try("-f", "app.yaml", acceptLoss)
			if outputs[text] = out + fmt.Sprint(err); err == nil {
				outputs[text] += r.definitions()
			}
		}
		return outputs[text]
	}
	for line := range strings.Lines(fields) {
		words := strings.Fields(line)
		if words[0] == "#" {
			continue
		}
		kind, path := words[0], words[1]
		spec := specFor(r, kind, path)
		before, matters, blocks := imports(kind, spec), false, false
		for _, value := range samplesOf(words[2]) {
			setField(spec, path, value)
			after := imports(kind, spec)
			matters, blocks = matters || after != before, blocks || strings.Contains(after, "cannot be carried over")
			if matters && !importer.IsHarmless(kind, path) {
				break
			}
		}
		switch harmless := importer.IsHarmless(kind, path); {
		case !strings.Contains(before, " 0 blocked") && path != "sources[].ref":
			t.Fatalf("%s is blocked before %s is set:\n%s", kind, path, before)
		case harmless && blocks:
			t.Errorf("%s %s is listed as harmless, but blocks the app", kind, path)
		case !harmless && !matters:
			t.Errorf("%s %s is neither converted, noted nor listed as harmless", kind, path)
		}
	}
}

func specFor(r repo, kind, path string) (spec map[string]any) {
	for _, entry := range fieldSpecs {
		if strings.HasPrefix(kind+" "+path, entry[0]) {
			r.must(yaml.Unmarshal([]byte(strings.ReplaceAll(entry[1], "\t", " ")), &spec))
			break
		}
	}
	if companion := fieldCompanions[path]; companion != "" {
		setField(spec, companion, true)
	}
	return spec
}

func manifestWith(r repo, kind string, spec map[string]any) string {
	text, err := json.Marshal(spec)
	r.must(err)
	version, name, others := "argoproj.io/v1alpha1", "web", ""
	switch kind {
	case "AppProject":
		name, others = "default", plainApp+"---\n"
	case "HelmRelease":
		version, others = "helm.toolkit.fluxcd.io/v2", fieldSources
	case "Kustomization":
		version, others = "kustomize.toolkit.fluxcd.io/v1", fieldSources
	}
	return fmt.Sprintf("%sapiVersion: %s\nkind: %s\nmetadata: {name: %s, namespace: argocd}\nspec: %s\n", others, version, kind, name, text)
}

func samplesOf(kind string) (values []any) {
	values = map[string][]any{
		"string": {"x", "https://x.example"}, "strings": {[]string{"x"}}, "boolean": {true, false}, "integer": {3}, "duration": {"30m"}, "object": {map[string]string{"x": "y"}},
	}[kind]
	if values == nil {
		for value := range strings.SplitSeq(kind, "|") {
			values = append(values, value)
		}
	}
	return values
}

// setField sets the field at a path. A step that ends in [] names the first item of a list.
func setField(spec map[string]any, path string, value any) {
	step, rest, nested := strings.Cut(path, ".")
	if !nested {
		spec[step] = value
		return
	}
	name, isList := strings.CutSuffix(step, "[]")
	if spec[name] == nil {
		spec[name] = map[bool]any{true: []any{map[string]any{}}, false: map[string]any{}}[isList]
	}
	child := spec[name]
	if items, ok := child.([]any); ok {
		child = items[0]
	}
	fields, _ := child.(map[string]any)
	setField(fields, rest, value)
}
