package source_test

import (
	"strings"
	"testing"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/source"
	"example.com/fairlead/internal/addons/storage"
)

// asLegacy renders an add-on whose inputs all versions read alike, and marks it as installed by Fairlead 0.3.0.
func (w *fixture) asLegacy(a *addons.Addon) storage.Render {
	w.t.Helper()
	k := w.apply(a, w.mustRender(a))
	k.Rules = 0
	return k
}

func (w *fixture) apply(a *addons.Addon, r source.Rendered) storage.Render {
	a.Status.Adopted, a.Status.AppliedHash = true, r.Content
	return r.Render
}

// wantWait renders the add-on, and checks which field the approval names. An empty field means no approval.
func (w *fixture) wantWait(step, field string, a *addons.Addon, known ...storage.Render) source.Rendered {
	w.t.Helper()
	r := w.mustRender(a, known...)
	if reasons := r.Correction; !strings.Contains(reasons, field) || (reasons == "") != (field == "") {
		w.t.Errorf("%s: the reasons for approval are %q, want %q", step, reasons, field)
	}
	return r
}

func TestCorrectedValuesWaitForApproval(t *testing.T) {
	w := newFixture(t)
	w.charts.serve(t, "1.0.0", configMapText("a", `{id: "{{ .Values.id }}", tag: "{{ .Values.tag }}", random: {{ randAlpha 9 }}}`))
	fromGit := func(id string) *addons.Addon {
		a := w.shop(func(s *addons.AddonSpec) {
			s.Values, s.Substitute = "id: ${ID}\n", &addons.Substitute{Values: map[string]string{"ID": id}}
		})
		a.Annotations = map[string]string{addons.AnnotationSource: "shop.yaml@0"}
		return a
	}
	const field, quoted = "ConfigMap trade/a .data.id", "id: \"${ID}\"\n"

	a := fromGit("012")
	running := w.asLegacy(a)
	a.Spec.Values = "id: ${ID}\ntag: early\n"
	running = w.apply(a, w.wantWait("a change before the GitSync restores the quotes", "", a, running))
	a.Spec.Values = quoted + "tag: early\n"
	planned := w.wantWait("with the quotes", field, a, running).Render
	w.wantWait("the stored plan", field, a, planned, running)
	w.wantWait("the stored plan alone", field, a, planned)
	a.Spec.Values = quoted + "tag: later\n"
	approved := w.apply(a, w.wantWait("a later commit", field, a, planned, running))
	w.wantWait("after the approval", "", a, approved)
	a.Spec.Substitute.Values["ID"] = "013"
	w.wantWait("a rotation after the approval", "", a, approved)
	a.Status.AppliedHash = running.Content
	w.wantWait("after a rollback", field, a, running)

	// The value changes from a number to a string, which the chart prints alike.
	a = fromGit("12")
	running = w.asLegacy(a)
	a.Spec.Values = quoted
	if r := w.wantWait("the same objects", "", a, running); r.Known != 0 {
		t.Error("a correction that changes no object makes a new release")
	}
	a.Spec.Values = quoted + "tag: later\n"
	running = w.apply(a, w.wantWait("a commit to an unaffected add-on", "", a, running))
	a.Spec.Substitute.Values["ID"] = "013"
	w.wantWait("its next rotation", "", a, running)
}

func TestHelm4NullsWaitOnlyIfTheChartPrintsThem(t *testing.T) {
	w := newFixture(t)
	for version, tt := range map[string]struct{ prints, field string }{"1.0.0": {".Values.m", "ConfigMap trade/a .data.v"}, "2.0.0": {".Values.tag", ""}} {
		w.charts = newSite(t)
		w.charts.serveFiles(t, version, map[string]string{"values.yaml": "m: {a: null}", "templates/a.yaml": configMapText("a", "{v: {{ toJson "+tt.prints+" | quote }}}")})
		a := w.shop(func(s *addons.AddonSpec) { s.HelmVersion = "v4.2.0" })
		running := w.asLegacy(a)
		w.wantWait("the upgrade", "", a, running)
		a.Spec.Values = "tag: later"
		w.wantWait("a later commit", tt.field, a, running)
	}
}
