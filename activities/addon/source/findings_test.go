package source_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"example.com/fairlead/activities/addon/source"
	addons "example.com/fairlead/api/addons/v1alpha1"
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
