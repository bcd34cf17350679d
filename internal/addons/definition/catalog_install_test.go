package definition_test

import (
	"testing"

	"github.com/google/go-cmp/cmp"
	"sigs.k8s.io/yaml"

	"example.com/fairlead/internal/addons/definition"
)

// wantValues checks that the definition of a form has the values that Helm reads from `want`.
func wantValues(t *testing.T, in definition.CatalogInstall, want map[string]any) {
	t.Helper()
	entry := definition.CatalogEntry{Kind: "helm", Helm: definition.CatalogChart{Repo: "https://charts.example", Chart: "a", Version: "1.0.0"}, Fields: []definition.CatalogField{{Key: "v", Type: "string"}}}
	text, err := entry.Definition("a", in)
	if err != nil {
		t.Errorf("%q: %v", want, err)
		return
	}
	d, err := definition.Parse("a.yaml", []byte(text))
	var got map[string]any
	if err == nil {
		err = yaml.Unmarshal([]byte(d.Spec.Values), &got)
	}
	if diff := cmp.Diff(want, got); diff != "" || err != nil {
		t.Errorf("%v (-form +Addon):\n%s\n%s", err, diff, text)
	}
}

func TestFormValuesReachTheAddonUnchanged(t *testing.T) {
	for _, s := range []string{
		"012", "yes", "y", "null", "~", "1e3", "1_000", "0o17", "0b1", "12:30:45", "<<", "=", `pa\ss`, `"a'`, "a #b", "a: b", "{a,b}", "pa$$w", " a ", "a\n", "\na", " a\nb", "\ta\nb", "a\r\nb", "🔑",
	} {
		wantValues(t, definition.CatalogInstall{Fields: map[string]definition.Scalar{"v": definition.Scalar(s)}}, map[string]any{"v": s})
	}
	for _, text := range []string{
		"a: yes\nb: 'yes'\nc: 012\nd: '012'\ne: !!str 1", "a: >\n  one\n  two\n\n  three\n    indented\n  four\n", "a: |+\n  one\n\n", "a: |2\n   one\n  two\n", "a: |\n\n  one\n",
		"a: {b: , c: ~, d}", "a:\nb:\n-\n- 1", "a: &x {b: 1}\nc: {<<: *x}", "a: one\n  two\n\n  three", "a: [x:y, 2001-01-01T10:00:00Z, 1:30]", "a: 'x\n\n  y'",
	} {
		var want map[string]any
		if err := yaml.Unmarshal([]byte(text), &want); err != nil {
			t.Fatal(err)
		}
		wantValues(t, definition.CatalogInstall{ValuesYAML: text}, want)
	}
}
