package health_test

import (
	"fmt"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/health"
	"example.com/fairlead/internal/addons/manifest"
)

func parse[T any](t *testing.T, text string) (v T) {
	t.Helper()
	if err := yaml.Unmarshal([]byte(text), &v); err != nil {
		t.Fatal(err)
	}
	return v
}

func widget(t *testing.T, fields string) *unstructured.Unstructured {
	return parse[*unstructured.Unstructured](t, "{apiVersion: shop.example/v1, kind: Widget, metadata: {name: w, generation: 2}, "+fields+"}")
}

func verdict(t *testing.T, c addons.HealthCheck, live *unstructured.Unstructured) string {
	c.APIVersion = live.GetAPIVersion()
	status, message := health.CheckFor([]addons.HealthCheck{c}, live.GroupVersionKind().GroupKind()).Evaluate(t.Context(), live)
	return strings.TrimSpace(string(status) + " " + message)
}

// The order and the treatment of observedGeneration and of missing fields are those of Flux's StatusEvaluator.
// A generation in a string is also compared, which Flux leaves to the expressions.
func TestVerdictsMatchFlux(t *testing.T) {
	check := addons.HealthCheck{InProgress: "status.busy", Failed: "status.broken", Current: "status.done"}
	for fields, want := range map[string]string{
		"status: {busy: true, broken: true, done: true}":                            "Progressing healthChecks[0].inProgress is true",
		"status: {busy: false, broken: true, done: true}":                           "Degraded healthChecks[0].failed is true",
		"status: {busy: false, broken: false, done: true, observedGeneration: 2}":   "Healthy",
		"status: {busy: false, broken: false, done: true, observedGeneration: '1'}": "Progressing its controller has not observed the latest generation",
		"status: {busy: false, broken: false, done: true, observedGeneration: 5f}":  "Healthy",
		"status: {busy: false, broken: false, done: false}":                         "Progressing healthChecks[0].current is false",
		"status: {busy: false, broken: true, observedGeneration: 1}":                "Progressing its controller has not observed the latest generation",
		"status: {busy: false, done: true}":                                         "Unknown healthChecks[0].failed cannot be evaluated: the field broken is missing",
		"spec: {}":                                                                  "Unknown healthChecks[0].inProgress cannot be evaluated: the field status.busy is missing",
		"status: {busy: false, broken: false, done: 'True'}":                        "Unknown healthChecks[0].current cannot be evaluated: its result has type string, not bool",
	} {
		if got := verdict(t, check, widget(t, fields)); got != want {
			t.Errorf("%s: %q, want %q", fields, got, want)
		}
	}
}

func TestFluxsLibrariesAreAvailable(t *testing.T) {
	live := widget(t, `status: {ratio: 0.5, at: "2026-01-01T23:00:00Z", conditions: [{type: Ready, status: "True", observedGeneration: 2}]}`)
	for _, current := range []string{
		"status.conditions.filter(c, c.type == 'Ready').all(c, c.status == 'True' && c.observedGeneration == metadata.generation)",
		"!has(status.phase) && status.?phase.orValue('none') == 'none' && optional.of(1).hasValue()",
		"status.ratio < metadata.generation && timestamp(status.at).getHours() == 23",
		"kind.lowerAscii().replace('w', 'g').split('d').join('-') == 'gi-get' && '%d'.format([1]) == '1' && kind.matches('^W')",
		"sets.contains(status.conditions.map(c, c.type), ['Ready']) && string(base64.decode('b2s=')) == 'ok'",
		"kind in ['Widget', 1] && (type(status.ratio) == double ? status['ratio'] > 0 : false)",
	} {
		if got := verdict(t, addons.HealthCheck{Current: current}, live); got != "Healthy" {
			t.Errorf("%s: %s", current, got)
		}
	}
}

func TestCostIsLimited(t *testing.T) {
	live := widget(t, fmt.Sprintf("spec: {text: %s, list: [%s]}", strings.Repeat("x", 200_000), strings.Repeat("{a: 1}, ", 1000)))
	for _, current := range []string{
		"spec.list.all(a, spec.list.all(b, spec.text.contains('x')))",
		"size(spec.text.replace('', spec.text)) > 0",
		"size(spec.text.split('').join(spec.text)) > 0",
		"size(spec.list.map(a, spec.text).join()) > 0",
	} {
		if got := verdict(t, addons.HealthCheck{Current: current}, live); !strings.HasPrefix(got, "Unknown") || !strings.HasSuffix(got, "cost limit") {
			t.Errorf("%s: %.200s", current, got)
		}
	}
	if got := verdict(t, addons.HealthCheck{Current: "spec.list.filter(e, e.a == 1).all(e, has(e.a))"}, live); got != "Healthy" {
		t.Errorf("one pass over a long list: %s", got)
	}
}

func TestMessagesDoNotQuoteASecret(t *testing.T) {
	live := parse[*unstructured.Unstructured](t, "{apiVersion: v1, kind: Secret, metadata: {name: s}, data: {key: c4nary}}")
	for _, current := range []string{"data[data.key] == ''", "data.key", "'a'.matches('(' + data.key)", "timestamp(data.key) > timestamp(0)"} {
		if got := verdict(t, addons.HealthCheck{Current: current}, live); !strings.HasPrefix(got, "Unknown") || strings.Contains(got, "c4nary") {
			t.Errorf("%s: %s", current, got)
		}
	}
}

func TestAnEntryForTheKindWinsOverOneForItsGroup(t *testing.T) {
	checks := parse[[]addons.HealthCheck](t, `[{apiVersion: shop.example/v1, current: "false"}, {apiVersion: shop.example/v9, kind: Widget, current: "true"},
{apiVersion: v1, kind: Widget, current: "false"}]`)
	live := widget(t, "spec: {}")
	if status, _ := health.CheckFor(checks, live.GroupVersionKind().GroupKind()).Evaluate(t.Context(), live); status != addons.HealthHealthy {
		t.Errorf("health = %s, want Healthy", status)
	}
	gadget := live.DeepCopy()
	gadget.SetKind("Gadget")

	got := health.UnmatchedChecks(checks, []manifest.Object{{Unstructured: live}, {Unstructured: gadget}})
	if want := "healthChecks[2] (v1 Widget) matches no object"; got != want {
		t.Errorf("warning = %q, want %q", got, want)
	}
}

func TestInvalidEntriesAreNamed(t *testing.T) {
	for entries, want := range map[string]string{
		`{apiVersion: a.b/v1, current: "status.x = 1"}`:                            "healthChecks[0].current is not a valid CEL expression: line 1, column 10: Syntax error",
		`{apiVersion: a.b/v1, current: "true", failed: "status.list.exist(e, e)"}`: "healthChecks[0].failed is not a valid CEL expression: there is no function exist",
		`{apiVersion: a.b/v1, current: "kind.matches('(')"}`:                       "healthChecks[0].current is not a valid CEL expression: error parsing regexp",
		`{apiVersion: a.b/v1}`:                           "healthChecks[0].current is not a valid CEL expression",
		`{apiVersion: cert-manager.io, current: "true"}`: `healthChecks[0].apiVersion is "cert-manager.io": write a group and a version`,
		`{apiVersion: a.b/v1, current: "true"}, {apiVersion: a.b/v2, current: "true"}`: "healthChecks[1] has the same group and kind as healthChecks[0]",
	} {
		if err := health.ValidateChecks(parse[[]addons.HealthCheck](t, "["+entries+"]")); !strings.HasPrefix(fmt.Sprint(err), want) {
			t.Errorf("%s: %v, want %s", entries, err, want)
		}
	}
}
