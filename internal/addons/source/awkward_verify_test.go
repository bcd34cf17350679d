//go:build verify

package source_test

import (
	"cmp"
	"fmt"
	"os/exec"
	"strconv"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/sops/sopstest"
	"example.com/fairlead/internal/addons/source"
)

// numbered returns the awkward strings by the keys v0, v1 and so on, and as a YAML map in flow style.
func numbered() (byKey map[string]string, flow string) {
	byKey = map[string]string{}
	var entries []string
	for i, s := range awkwardStrings() {
		key := fmt.Sprint("v", i)
		byKey[key], entries = s, append(entries, key+": "+strconv.Quote(s))
	}
	return byKey, "{" + strings.Join(entries, ", ") + "}"
}

func TestDecryptedStringsArriveAsSOPSAndHelmPassThem(t *testing.T) {
	r, key := newRepo(t), sopstest.NewKey(t)
	byKey, flow := numbered()
	values := key.Encrypt(t, "a.yaml", flow)
	r.commit(map[string]string{
		"chart/Chart.yaml": chartYAML, "chart/templates/a.yaml": printEach, "values.yaml": values, "plain.yaml": key.Decrypt(t, "a.yaml", values),
		"app/a.yaml": key.Encrypt(t, "a.yaml", "apiVersion: v1\nkind: Secret\nmetadata: {name: out}\nstringData: "+flow, "--encrypted-regex", "^stringData$"),
	})
	results := map[string][]manifest.Object{"helm": r.runTool("helm", "template", "chart", "-f", "plain.yaml")}
	for _, text := range []string{"git: {path: chart}\nvaluesFiles: [values.yaml]\n", "git: {path: app}\n", "git: {path: app}\nkustomize: {}\n"} {
		out := r.offline(&source.Offline{AgeKeys: []byte(key.Identity), ShowSecrets: true}, text+decryption+"substitute: {values: {A: b}}")
		results[text] = out.Set.Objects
		if len(out.Warnings) > 0 {
			t.Errorf("%s: warnings %q", text, out.Warnings)
		}
	}
	for name, objects := range results {
		for key, want := range byKey {
			if got := arrived(objects, key); got != want {
				t.Errorf("%s: %q became %q", name, want, got)
			}
		}
	}
}

func TestLiteralTargetPathMatchesHelmSetFile(t *testing.T) {
	r := newRepo(t)
	byKey, _ := numbered()
	files := map[string]string{"chart/Chart.yaml": chartYAML, "chart/templates/a.yaml": echoValues}
	a, args := parseAddon(t, "git: {path: chart}"), []string{"template", "shop", "chart", "-n", "trade"}
	for key, s := range byKey {
		path := cmp.Or(map[string]string{"v1": `a\.b.c`, "v2": "list[1]", "v3": "maps[0].key"}[key], key)
		files[key], args = s, append(args, "--set-file", path+"="+key)
		a.Spec.ValuesFrom = append(a.Spec.ValuesFrom, addons.ValuesSource{SecretRef: &addons.ValuesRef{Name: "in", Key: key}, TargetPath: path, Literal: new(true)})
	}
	r.commit(files)
	o := source.Offline{ShowSecrets: true, Objects: []manifest.Object{secretObject("in", byKey)}}
	got, err := o.Render(t.Context(), a, filesOf(files))
	if err != nil {
		t.Fatal(err)
	}
	sameObjects(t, r.runTool("helm", args...), got.Set.Objects)
}

// In a field that need not be a string, a variable is read as Flux reads it, with a warning if that alters it.
func TestVariablesInOtherFieldsMatchFluxBuild(t *testing.T) {
	r, values := newRepo(t), ""
	files := map[string]string{}
	var ours []manifest.Object
	for i, s := range awkwardStrings() {
		name, variable := fmt.Sprintf("app/%d.yaml", i), fmt.Sprintf("V%d: %q", i, s)
		text := fmt.Sprintf("apiVersion: a.test/v1\nkind: Thing\nmetadata: {name: t%d}\nspec: {v: \"${V%[1]d}\"}\n", i)
		out, err := (&source.Offline{}).Render(t.Context(), parseAddon(t, "git: {path: app}\nsubstitute: {values: {"+variable+"}}"), filesOf(map[string]string{name: text}))
		// One error would fail Flux's whole build, so a rejected value gets a build of its own.
		if err != nil {
			if output := fluxBuild(t, text, variable); !strings.Contains(output, "var substitution failed") {
				t.Errorf("%q was rejected: %v\nFlux does not reject it:\n%s", s, err, output)
			}

			continue
		}

		// The flux program rounds integers beyond 2^53.
		if s == "9007199254740993" {
			continue
		}

		got, _, _ := unstructured.NestedFieldNoCopy(out.Set.Objects[0].Object, "spec", "v")
		if _, isList := got.([]any); (fmt.Sprint(got) != s || isList) != (len(out.Warnings) > 0) {
			t.Errorf("%q became %q, with the warnings %q", s, got, out.Warnings)
		}
		files[name], values = text, values+variable+", "
		ours = append(ours, out.Set.Objects[0].WithMetadata(map[string]string{"kustomize.toolkit.fluxcd.io/name": "shop", "kustomize.toolkit.fluxcd.io/namespace": "flux-system"}, nil))
	}

	files["ks.yaml"] = kustomizationWith(values)
	r.commit(files)
	sameObjects(t, r.runTool("flux", "build", "kustomization", "shop", "--dry-run", "--path=app", "--kustomization-file=ks.yaml"), ours)
}

// fluxBuild returns what Flux prints for one object and one variable, which may be an error.
func fluxBuild(t *testing.T, object, variable string) string {
	r := newRepo(t)
	r.commit(map[string]string{"app/a.yaml": object, "ks.yaml": kustomizationWith(variable)})

	args := []string{"build", "kustomization", "shop", "--dry-run", "--path=app", "--kustomization-file=ks.yaml"}
	cmd := exec.CommandContext(t.Context(), localtest.Program(t, "flux"), args...) // #nosec G204 -- a test tool
	cmd.Dir = r.dir
	cmd.Env = []string{"HOME=" + t.TempDir(), "KUBECONFIG=/dev/null"}
	output, _ := cmd.CombinedOutput() // the exit code does not give the cause

	return string(output)
}

func kustomizationWith(variables string) string {
	return "apiVersion: kustomize.toolkit.fluxcd.io/v1\nkind: Kustomization\nmetadata: {name: shop, namespace: flux-system}\n" +
		"spec: {path: ./app, postBuild: {substitute: {" + variables + "}}}\n"
}
