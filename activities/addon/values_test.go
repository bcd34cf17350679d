package addon_test

import (
	"fmt"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/temporal/wire"
)

// newValuesWorld has a chart without hooks or random values, in which every value changes a Secret.
func newValuesWorld(t *testing.T, values string) *world {
	w := newChartWorldWith(t, map[string]string{
		"templates/login.yaml": "apiVersion: v1\nkind: Secret\nmetadata: {name: values}\ndata: {all: {{ toJson .Values | b64enc }} }",
		"templates/jobs.yaml":  "",
		"values.yaml":          "auth: {password: '', users: {}}",
	})
	w.spec(func(s *addons.AddonSpec) { s.Values = values })

	return w
}

func (w *world) previewValues(values string) wire.AddonPreview {
	w.spec(func(s *addons.AddonSpec) { s.Values = values })

	return w.preview()
}

func TestAChangeOfValuesNamesItsKeys(t *testing.T) {
	t.Parallel()

	w := newValuesWorld(t, "{image: {name: shop, tag: one}, replicas: 1, hosts: [a]}")
	if install, _ := w.syncOnce(); install.Cause != "" {
		t.Errorf("the install's cause = %q, want none", install.Cause)
	}

	for values, want := range map[string]string{
		"{image: {name: shop, tag: two}, replicas: 1, hosts: [a]}":      "values changed: image.tag",
		"{image: {name: shop, tag: one}, replicas: '1', hosts: [a, b]}": "values changed: hosts, replicas",
		"{image: {tag: one}, replicas: 1, hosts: [a], debug: null}":     "values changed: debug, image.name",
	} {
		p := w.previewValues(values)
		if summary := want + "; update Secret " + w.ns + "/values"; p.Cause != want || p.Summary != summary {
			t.Errorf("%s: cause = %q and summary = %q, want %q and %q", values, p.Cause, p.Summary, want, summary)
		}
	}

	var many strings.Builder
	for i := range 500 {
		fmt.Fprintf(&many, "key%d: 1\n", i)
	}

	if p := w.previewValues(many.String()); len(p.Cause) > 200 || !strings.HasSuffix(p.Cause, " more") {
		t.Errorf("cause = %q, want a short list that counts the rest", p.Cause)
	}
}

func TestAKeyThatOnlyASecretHasIsMasked(t *testing.T) {
	t.Parallel()

	w := newValuesWorld(t, "")
	secret := &corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{Namespace: w.ns, Name: "input"},
		StringData: map[string]string{"values.yaml": "auth: {password: first-one, users: {tokenOne: {role: admin}}}"},
	}
	w.must(w.admin.Create(t.Context(), secret))
	w.spec(func(s *addons.AddonSpec) {
		s.ValuesFrom = []addons.ValuesSource{{SecretRef: &addons.ValuesRef{Name: "input", Namespace: w.ns, Key: "values.yaml"}}}
	})
	w.syncOnce()

	secret.StringData = map[string]string{"values.yaml": "auth: {password: second-one, users: {tokenTwo: {role: admin}}}"}
	w.must(w.admin.Update(t.Context(), secret))

	if got, want := w.preview().Cause, "values changed: auth.password, auth.users.<secret>"; got != want {
		t.Errorf("cause = %q, want %q", got, want)
	}
}
