package source_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/harmgate"
	"example.com/fairlead/internal/addons/source"
	"example.com/fairlead/internal/addons/storage"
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
	old.PatchUses = nil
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
		"removed objects":   {"base/all.yaml", objects("two", "three"), nil},
		"a rewritten patch": {"app/kustomization.yaml", "{resources: [../base], components: [../shared], patches: [" + patch("eno", remove) + "]}", []string{"app/"}},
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

func reasonsOf(r source.Rendered) (reasons []string) {
	for _, use := range r.PatchUses {
		if use.Verdict.Reason != "" {
			reasons = append(reasons, use.Verdict.Reason)
		}
	}

	return reasons
}

func TestKustomizationPatchesRecordTheFinalNames(t *testing.T) {
	t.Parallel()

	const base = `{configMapGenerator: [{name: "web", literals: [a=%s], options: {labels: {tier: %s}}}], resources: [all.yaml],
patches: [{target: {labelSelector: tier=web}, patch: '[{"op": "add", "path": "/data/b", "value": "c"}]'}],
patchesStrategicMerge: ['{apiVersion: v1, kind: ConfigMap, metadata: {name: "${NAME}"}, data: {b: c}}']}`

	w := newFixture(t)
	r := newRepo(t)
	a := r.addon("app")
	a.Spec.Substitute = &addons.Substitute{Values: map[string]string{"NAME": "named"}}
	r.commit(map[string]string{
		"app/kustomization.yaml":  "{resources: [../base], namePrefix: x-, nameSuffix: -y, namespace: other}",
		"base/kustomization.yaml": fmt.Sprintf(base, "1", "web"),
		"base/all.yaml":           configMapText(`"${NAME}"`, "{a: b}"),
	})

	running := w.mustRender(a).Render
	a.Status.AppliedHash = running.Content

	var matched []string

	for _, use := range running.PatchUses {
		matched = append(matched, fmt.Sprint(use.Matched))
	}

	for _, o := range running.Set.Objects {
		if !strings.Contains(fmt.Sprint(matched), "["+o.ID().String()+"]") {
			t.Errorf("the patches have matched %s, want %s among them", matched, o.ID())
		}
	}

	r.commit(map[string]string{"base/kustomization.yaml": fmt.Sprintf(base, "2", "other")})

	got := w.mustRender(a, running)
	if diff := cmp.Diff([]string{"it used to match an object that is still rendered"}, reasonsOf(got)); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}

	if !strings.Contains(got.Warning, "base/kustomization: the patch with the target") {
		t.Errorf("warning = %q, want one about the patch", got.Warning)
	}
}

func TestFindingsOfAChartsPatches(t *testing.T) {
	t.Parallel()

	named := func(name string) string { return configMapText(name, "{b: c}") }
	targeted := func(name string) addons.Patch {
		return addons.Patch{Target: &addons.PatchTarget{Name: name}, Patch: "[{op: add, path: /data/" + name + ", value: x}]"}
	}

	w := newFixture(t)
	w.charts.serve(t, "1.0.0", configMapText("a", "{a: b}"), "{{ with .Values.name }}\n"+configMapText("{{ . }}", "{a: b}")+"\n{{ end }}")

	patches := []addons.Patch{{Patch: named("a") + "\n---\n" + named("cache")}, targeted("cache"), targeted("never"), {Patch: named("typo")}}
	a := w.shop(func(s *addons.AddonSpec) {
		s.Values = "name: cache"
		s.Patches = patches
	})

	install := w.mustRender(a)
	if diff := cmp.Diff([]string{harmgate.ReasonNoTarget}, reasonsOf(install)); diff != "" {
		t.Errorf("the install (-want +got):\n%s", diff)
	}

	a.Status = addons.AddonStatus{Adopted: true, AppliedHash: install.Content, ReleaseRevision: 1}

	// A render of 0.13.0 has a hash of each patch: in Patches if it matched, and otherwise in Findings.
	old := install.Render
	old.PatchUses = nil
	old.Findings = nil

	for i, patch := range patches {
		text, err := json.Marshal(patch)
		w.must(err)

		if i < 2 {
			old.Patches = append(old.Patches, w.Hash(text))
		} else {
			old.Findings = append(old.Findings, harmgate.Finding{Kind: harmgate.UnmatchedPatch, Place: w.Hash(text)})
		}
	}

	refreshed := w.mustRender(a, old)
	if refreshed.Known >= 0 || refreshed.Content != old.Content || len(refreshed.Findings) > 0 || len(refreshed.PatchUses) != 5 {
		t.Errorf("render %d has the findings %q and the uses %v, want the same content to store, with none and five", refreshed.Known, placesOf(refreshed), refreshed.PatchUses)
	}

	for _, stored := range []storage.Render{install.Render, refreshed.Render} {
		if got := w.mustRender(a, stored); got.Known != 0 {
			t.Errorf("render %d, want the stored one", got.Known)
		}
	}

	for name, test := range map[string]struct {
		running storage.Render
		values  string
		want    int
	}{
		"turned off":            {install.Render, "", 0},
		"renamed":               {install.Render, "name: other", 2},
		"refreshed, turned off": {refreshed.Render, "", 0},
		"0.13.0, edited":        {old, "{name: cache, other: 1}", 0},
		"0.13.0, renamed":       {old, "name: other", 2},
	} {
		a.Spec.Values = test.values
		got := 0

		for _, f := range w.mustRender(a, test.running).Findings {
			if !f.In(test.running.Findings) {
				got++
			}
		}

		if got != test.want {
			t.Errorf("%s: %d new findings, want %d", name, got, test.want)
		}
	}
}

func TestKustomizationPatchesAreJudgedAgainstTheHashesOfAnEarlierRelease(t *testing.T) {
	t.Parallel()

	w := newFixture(t)
	r := newRepo(t)
	a := r.addon("app")
	r.commit(map[string]string{
		"app/kustomization.yaml": "{resources: [all.yaml], patches: [{target: {name: web}, path: patch.yaml}, {target: {name: never}, path: patch.yaml}]}",
		"app/patch.yaml":         configMapText("any", "{b: c}"),
		"app/all.yaml":           configMapText("web", "{a: b}"),
	})

	old := w.mustRender(a).Render
	old.PatchUses = nil
	old.Patches = []string{w.Hash([]byte(`target {"name":"web"} in "app/"`)) + "#1"}
	a.Status.AppliedHash = old.Content

	for name, want := range map[string]int{"web": 0, "renamed": 1} {
		r.commit(map[string]string{"app/all.yaml": configMapText(name, "{a: edited}")})

		if got := w.mustRender(a, old); len(got.Findings) != want {
			t.Errorf("with the object %s, the findings are %q, want %d", name, placesOf(got), want)
		}
	}
}
