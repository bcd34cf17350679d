package source_test

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/addons/cluster"
)

const key = "values.yaml"

// printValues is a template that prints its values as JSON.
const printValues = `
apiVersion: v1
kind: ConfigMap
metadata: {name: told}
data: {values: {{ .Values | toJson | quote }}}
`

func fromSecret(name string, optional ...bool) addons.ValuesSource {
	return addons.ValuesSource{SecretRef: &addons.ValuesRef{Name: name, Key: key, Optional: len(optional) > 0}}
}

func fromConfigMap(name string, optional ...bool) addons.ValuesSource {
	return addons.ValuesSource{ConfigMapRef: &addons.ValuesRef{Name: name, Key: key, Optional: len(optional) > 0}}
}

func (w *fixture) withValues(values string, from ...addons.ValuesSource) *addons.Addon {
	return w.shop(func(s *addons.AddonSpec) { s.Values, s.ValuesFrom = values, from })
}

func (w *fixture) patchSecret(name, key, text string) {
	w.t.Helper()
	var o corev1.Secret
	w.must(w.admin.Get(w.t.Context(), client.ObjectKey{Namespace: w.Namespace, Name: name}, &o))
	o.StringData = map[string]string{key: text}
	w.must(w.admin.Update(w.t.Context(), &o))
}

func joined(secrets [][]byte) string { return string(bytes.Join(secrets, []byte("\n"))) }

func TestLaterValuesOverrideEarlierOnes(t *testing.T) {
	w := newFixture(t)
	w.charts.serve(t, "1.0.0", printValues)
	w.configMap("first", key, "{a: first, deep: {a: first, b: first, c: first}, list: [1, 2]}")
	w.secret("second", key, "{a: second, deep: {b: second, c: second}, list: [3], big: 9007199254740993}")
	w.configMap("empty", key, "")
	a := w.withValues("{deep: {c: spec}, own: true}", fromConfigMap("first"), fromSecret("none", true), fromSecret("second"), fromConfigMap("empty"))
	const want = `{"a":"second","big":9007199254740993,"deep":{"a":"first","b":"second","c":"spec"},"list":[3],"own":true}`
	r := w.mustRender(a)
	if got := value(t, r, "ConfigMap trade/told", "data", "values"); got != want {
		t.Errorf("the values are %v, want %v", got, want)
	}

	before := r.Render
	w.patchSecret("second", key, "a: third")
	if r = w.mustRender(a, before); r.Known != -1 || r.Content == before.Content {
		t.Error("another Secret gives the same render")
	}
}

func TestMissingValuesErrorHasNameAndRemedy(t *testing.T) {
	w := newFixture(t)
	w.charts.serve(t, "1.0.0", printValues)
	w.secret("there", "other", canary)
	w.configMap("there", "other", "x")
	for name, c := range map[string]struct {
		from  func(string, ...bool) addons.ValuesSource
		in    string
		words []string
	}{
		"a Secret":             {fromSecret, "none", []string{"spec.valuesFrom[0]", "Secret " + w.Namespace + "/none", "optional: true"}},
		"a ConfigMap":          {fromConfigMap, "none", []string{"spec.valuesFrom[0]", "ConfigMap " + w.Namespace + "/none", "optional: true"}},
		"a key of a Secret":    {fromSecret, "there", []string{"Secret " + w.Namespace + "/there", "no key values.yaml", "optional: true"}},
		"a key of a ConfigMap": {fromConfigMap, "there", []string{"ConfigMap " + w.Namespace + "/there", "no key values.yaml", "optional: true"}},
	} {
		t.Run(name, func(t *testing.T) {
			w.wantError(w.withValues("", c.from(c.in)), c.words...)
			w.mustRender(w.withValues("", c.from(c.in, true)))
		})
	}
}

func TestErrorsNeverQuoteASecret(t *testing.T) {
	for name, c := range map[string]struct {
		text, template string
		words          []string
	}{
		"invalid YAML":                         {canary + ": [", printValues, []string{"/bad, key values.yaml", "not a valid YAML map"}},
		"values that are not a map":            {"- " + canary, printValues, []string{"/bad, key values.yaml", "not a valid YAML map"}},
		"a template that quotes it":            {"deep: [{password: " + canary + "}]", `{{ fail (first .Values.deep).password }}`, []string{"chart shop", "execution error"}},
		"a template that outputs invalid YAML": {"password: " + canary, "a: {{ .Values.password }}: b", []string{"chart shop", "YAML"}},
		"a template that uses it as an index":  {"password: " + canary, `{{ index .Values.password .Values.password }}`, []string{"chart shop", "index"}},
	} {
		t.Run(name, func(t *testing.T) {
			w := newFixture(t)
			w.charts.serve(t, "1.0.0", c.template)
			w.secret("bad", key, c.text)
			w.wantError(w.withValues("", fromSecret("bad")), c.words...)
		})
	}
}

func TestOnlySecretValuesAreMasked(t *testing.T) {
	w := newFixture(t)
	w.charts.serve(t, "1.0.0", printValues)
	w.secret("values", key, "deep: [{password: hunter22, pin: 1234, code: 12345678, on: true, tiny: abc, quoted: 'it''s me'}]\nsection:\n  of: x\n")
	w.configMap("values", key, "open: everybody")
	a := w.withValues("own: nobody", fromSecret("values"), fromConfigMap("values"))
	want := []string{
		"1.2345678e+07", "1234", "12345678", "deep: [{password: hunter22, pin: 1234, code: 12345678, on: true, tiny: abc, quoted: 'it''s me'}]",
		"hunter22", "it's me", "of: x",
	}
	for name, secrets := range map[string]func() ([][]byte, error){
		"from Render":  func() ([][]byte, error) { return w.mustRender(a).Secrets, nil },
		"from Secrets": func() ([][]byte, error) { return w.Secrets(t.Context(), a) },
	} {
		t.Run(name, func(t *testing.T) {
			found, err := secrets()
			w.must(err)
			got := strings.Split(joined(found), "\n")
			slices.Sort(got)
			if diff := cmp.Diff(want, got); diff != "" {
				t.Errorf("(-want +got):\n%s", diff)
			}
		})
	}
}

func TestASecretStaysMaskedBesideValuesPastTheLimit(t *testing.T) {
	w := newFixture(t)
	w.secret("small", key, "password: "+canary)
	w.configMap("large", key, "a: &a "+strings.Repeat("x", 100_000)+"\nb: ["+strings.Repeat("*a, ", 1000)+"]")

	found, err := w.Secrets(t.Context(), w.withValues("", fromSecret("small"), fromConfigMap("large")))
	w.must(err)

	if got := strings.Split(joined(found), "\n"); !slices.Contains(got, canary) {
		t.Errorf("the secrets are %q, want the password among them", got)
	}
}

func TestSecretsSkipsMissingObjects(t *testing.T) {
	w := newFixture(t)
	w.secret("bad", key, "password: "+canary+"\n- no map")
	a := w.withValues("", fromSecret("none"), fromSecret("bad"))
	a.Spec.Source.Helm.CredentialsSecretRef = &addons.SecretRef{Name: "none"}
	secrets, err := w.Secrets(t.Context(), a)
	if err != nil || !strings.Contains(joined(secrets), canary) {
		t.Errorf("got %q, %v", secrets, err)
	}
}

func TestForbiddenIsNotTreatedAsMissing(t *testing.T) {
	w := newFixture(t)
	w.charts.serve(t, "1.0.0", printValues)
	nobody, err := cluster.Open(localtest.ControlPlane(t), "nobody-at-all")
	w.must(err)
	w.Client = nobody.Client
	a := w.withValues("", fromSecret("none", true))
	w.wantError(a, "Secret "+w.Namespace+"/none", "forbidden")
	if _, err := w.Secrets(t.Context(), a); err == nil {
		t.Error("Secrets returned no error for an unreadable Secret")
	}
}
