package source_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/source"
)

func placesOf(r source.Rendered) (places []string) {
	for _, f := range r.Findings {
		places = append(places, string(f.Kind)+" "+f.Place)
	}

	return places
}

func TestFindingsOfVariables(t *testing.T) {
	t.Parallel()

	w := newFixture(t)
	w.charts.serve(t, "1.0.0", configMapText("a", "{a: b}"))

	variables := map[string]string{"PLAIN": "a", "FINAL": "a\n", "LINES": "a\nb", "OCTAL": "012345670123"}

	for values, want := range map[string][]string{
		"a: ${PLAIN}${FINAL}${UNSET:=x}$${TEXT}": nil,
		`a: "${OCTAL}"`:                          nil,
		"a: [x, y]\nb:\n- ${OCTAL}":              {"AlteredValue spec.values, b[]"},
		"a: ${LINES}":                            {"AlteredValue variable LINES"},
		"a: pa$$word":                            {"AlteredValue spec.values, a, $$"},
		"a: x${ONE}${PLAIN}${TWO^^}${ONE}":       {"UndefinedVariable spec.values, ${ONE}", "UndefinedVariable spec.values, ${TWO}"},
	} {
		got := w.mustRender(w.shop(func(s *addons.AddonSpec) {
			s.Values = values
			s.Substitute = &addons.Substitute{Values: variables}
		}))

		if diff := cmp.Diff(want, placesOf(got)); diff != "" {
			t.Errorf("%q (-want +got):\n%s", values, diff)
		}
	}
}

// As in Flux, nothing is substituted without any variable. A shell would then expand the placeholder to nothing.
func TestLosingTheLastVariableIsAFinding(t *testing.T) {
	t.Parallel()

	w := newFixture(t)
	w.charts.serve(t, "1.0.0", configMapText("a", "{a: b}"))

	a := w.shop(func(s *addons.AddonSpec) {
		s.Values = "a: /data/${DIR}"
		s.Substitute = &addons.Substitute{From: []addons.VariablesSource{{ConfigMapRef: &addons.DataRef{Name: "gone"}, Optional: true}}}
	})

	if diff := cmp.Diff([]string{"UndefinedVariable spec.values, ${DIR}"}, placesOf(w.mustRender(a))); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}

	a.Spec.Substitute.From = nil

	if got := placesOf(w.mustRender(a)); got != nil {
		t.Errorf("with substitute: {}, findings = %q, want none", got)
	}
}

func TestWaiverChangesOnlyTheFindings(t *testing.T) {
	t.Parallel()

	w := newFixture(t)
	w.charts.serve(t, "1.0.0", configMapText("a", "{a: b}"))

	w.secret("db", "password", "{k3,x9}")

	a := w.shop(func(s *addons.AddonSpec) {
		s.Values = "a: x${UNSET}"
		s.Substitute = &addons.Substitute{Values: map[string]string{"A": "a"}}
		s.ValuesFrom = []addons.ValuesSource{{SecretRef: &addons.ValuesRef{Name: "db", Key: "password"}, TargetPath: "b"}}
	})
	first := w.mustRender(a)

	// A render of 0.12.0 has no findings. It is reused, and stored again with them.
	old := first.Render
	old.Findings = nil

	if got := w.mustRender(a, old); got.Known >= 0 || len(got.Findings) != 2 || got.Content != first.Content {
		t.Errorf("render %d has the findings %q, want the same content with two findings to store", got.Known, placesOf(got))
	}

	a.Spec.Substitute.Strict = new(false)
	a.Spec.ValuesFrom[0].Literal = new(false)

	if got := w.mustRender(a, old); got.Known != 0 || got.Definition != first.Definition {
		t.Errorf("render %d has the definition %s and the findings %q, want render 0 with %s", got.Known, got.Definition, placesOf(got), first.Definition)
	}
}

func TestInvalidExpressionIsNamedWithTheRemedy(t *testing.T) {
	t.Parallel()

	files := filesOf(map[string]string{"app/a.yaml": configMapText("board", `{json: "up{pod=${A}} ${__field.labels.pod} `+canary+`"}`)})

	_, err := (&source.Offline{}).Render(t.Context(), parseAddon(t, "git: {path: app}\nsubstitute: {values: {A: a}}"), files)
	for _, want := range []string{"board", "${__field.labels.pod} is not a valid expression", "$${…}", "substitute: disabled"} {
		if got := fmt.Sprint(err); !strings.Contains(got, want) || strings.Contains(got, canary) {
			t.Errorf("error = %s, want %q and nothing after the expression", got, want)
		}
	}
}

func TestKustomizationPatchThatStopsMatchingIsAFinding(t *testing.T) {
	t.Parallel()

	const (
		edit   = `'[{"op": "replace", "path": "/data/a", "value": "patched"}]'`
		remove = `'{$patch: delete, kind: ConfigMap, metadata: {name: any}}'`
	)

	patch := func(name, text string) string {
		return "{target: {kind: ConfigMap, name: " + name + "}, patch: " + text + "}"
	}
	component := func(patches ...string) string {
		return "{apiVersion: kustomize.config.k8s.io/v1alpha1, kind: Component, patches: [" + strings.Join(patches, ", ") + "]}"
	}
	objects := func(names ...string) (text string) {
		for _, name := range names {
			text += "---\n" + configMapText(name, "{a: b}") + "\n"
		}

		return text
	}

	w := newFixture(t)
	r := newRepo(t)
	a := r.addon("app")
	files := map[string]string{
		"app/kustomization.yaml":    "{resources: [../base], components: [../shared], patches: [" + patch("one", edit) + "]}",
		"base/kustomization.yaml":   "{resources: [all.yaml], namePrefix: x-, patchesJson6902: [" + patch("two", edit) + "]}",
		"base/all.yaml":             objects("one", "two", "three"),
		"shared/kustomization.yaml": component(patch("three", remove), patch("never", remove)),
	}
	r.commit(files)

	// A render of 0.12.0 has no record of its patches. It is reused, and stored again with one.
	old := w.mustRender(a).Render
	old.Patches = nil
	a.Status.AppliedHash = old.Content

	running := w.mustRender(a, old)
	if running.Known >= 0 || running.Content != old.Content || len(running.Findings) > 0 {
		t.Fatalf("render %d has the findings %q, want the same content to store, and none", running.Known, placesOf(running))
	}

	if got := w.mustRender(a, running.Render); got.Known != 0 {
		t.Errorf("render %d, want the stored one", got.Known)
	}

	for name, test := range map[string]struct {
		file, text string
		want       []string
	}{
		"renamed objects":   {"base/all.yaml", objects("a", "b", "c"), []string{"base/", "shared/", "app/"}},
		"a mistyped target": {"app/kustomization.yaml", strings.Replace(files["app/kustomization.yaml"], "name: one", "name: eno", 1), []string{"app/"}},
		"a removed patch":   {"shared/kustomization.yaml", component(patch("never", remove)), nil},
		"a new patch":       {"shared/kustomization.yaml", component(patch("three", remove), patch("other", remove)), nil},
	} {
		r.commit(map[string]string{test.file: test.text})

		var got []string

		for _, f := range w.mustRender(a, running.Render).Findings {
			dir, _, _ := strings.Cut(f.Message, "kustomization")
			got = append(got, dir)
		}

		if diff := cmp.Diff(test.want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}

		r.commit(files)
	}
}

func TestPatchThatStopsMatchingInOneOfTwoUsesIsAFinding(t *testing.T) {
	t.Parallel()

	const overlay = "{resources: [all.yaml], components: [../shared], namePrefix: %s-}"

	w := newFixture(t)
	r := newRepo(t)
	a := r.addon("app")
	r.commit(map[string]string{
		"app/kustomization.yaml": "resources: [../a, ../b]",
		"a/kustomization.yaml":   fmt.Sprintf(overlay, "a"),
		"a/all.yaml":             configMapText("web", "{a: b}"),
		"b/kustomization.yaml":   fmt.Sprintf(overlay, "b"),
		"b/all.yaml":             configMapText("web", "{a: b}"),
		"shared/kustomization.yaml": "{apiVersion: kustomize.config.k8s.io/v1alpha1, kind: Component, " +
			`patches: [{target: {name: web}, patch: '[{"op": "replace", "path": "/data/a", "value": "patched"}]'}]}`,
	})

	running := w.mustRender(a).Render
	a.Status.AppliedHash = running.Content

	r.commit(map[string]string{"b/all.yaml": configMapText("renamed", "{a: b}")})

	if got := w.mustRender(a, running); len(got.Findings) != 1 {
		t.Errorf("the findings are %q, want one", placesOf(got))
	}
}
