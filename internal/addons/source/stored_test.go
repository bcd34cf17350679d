package source_test

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

func TestAnUpgradeReadsMissingValuesFromTheStoredRender(t *testing.T) {
	w := newFixture(t)
	w.charts.serve(t, "1.0.0", `{{ $ns := .Values.from }}
{{ range list "Secret" "ConfigMap" }}
---
apiVersion: v1
kind: {{ . }}
metadata: {name: s, namespace: {{ $ns }}}
data: {v: {{ $.Values.set | default (dig "data" "v" (randAlphaNum 12 | b64enc) (lookup "v1" . $ns "s")) | quote }}}
{{ end }}
{{ if not (lookup "v1" "Secret" $ns "once") }}
---
{apiVersion: v1, kind: Secret, metadata: {name: once, namespace: {{ $ns }}}}
{{ end }}`)
	ns := w.configMap("s", "other", "key").Namespace // the ConfigMap exists, but lacks the key v
	with := func(values string) *addons.Addon {
		return w.shop(func(s *addons.AddonSpec) { s.Values = "{from: " + ns + ", " + values + "}" })
	}
	first := w.mustRender(with("step: 1"))
	pending := w.mustRender(markApplied(with("set: bmV3"), first), first.Render)
	second := w.mustRender(markApplied(with("step: 2"), first), pending.Render, first.Render)
	for _, id := range []string{"Secret " + ns + "/s", "ConfigMap " + ns + "/s"} {
		if got, want := value(t, second, id, "data", "v"), value(t, first, id, "data", "v"); got != want {
			t.Errorf("%s has %v, want %v", id, got, want)
		}
	}
	if len(second.Set.Objects) != 3 {
		t.Errorf("the Secret that is rendered only while missing is not among %v", ids(second.Set))
	}

	// A rotated value that only a pending render has looked up survives the deletion of the Secret.
	live := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: ns, Name: "s", Labels: first.Set.Objects[0].GetLabels()}, StringData: map[string]string{"v": "rotated"}}
	w.must(w.admin.Create(t.Context(), live))
	pending = w.mustRender(markApplied(with("step: 3"), first), first.Render)
	w.must(w.admin.Delete(t.Context(), live))
	last := w.mustRender(markApplied(with("step: 4"), first), pending.Render, first.Render)
	if got := value(t, last, "Secret "+ns+"/s", "data", "v"); got != "cm90YXRlZA==" {
		t.Errorf("after a rotation, the Secret has %v", got)
	}
}
