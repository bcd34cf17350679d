package source_test

import (
	"testing"

	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/mask"
	"example.com/fairlead/internal/addons/source"
)

func TestOfflineRenderThatMasksAlsoMasksGeneratedSecrets(t *testing.T) {
	o := source.Offline{Objects: []manifest.Object{secretObject("in", map[string]string{"values.yaml": "unused: " + canary})}}
	files := filesOf(map[string]string{"chart/Chart.yaml": chartYAML, "chart/templates/a.yaml": formsOf("randAlphaNum 24")})

	out, err := o.Render(t.Context(), parseAddon(t, "git: {path: chart}\nvaluesFrom: [{secretRef: {name: in}}]"), files)
	if err != nil {
		t.Fatal(err)
	}

	var r source.Rendered

	r.Set = out.Set

	for key, want := range map[string]bool{"hex": true, "prefix": true, "rollme": false, "time": false} {
		if got := field(t, r, "conf", "data", key); (got == mask.Masked) != want {
			t.Errorf("%s is shown as %q, want it masked = %t", key, got, want)
		}
	}
}
