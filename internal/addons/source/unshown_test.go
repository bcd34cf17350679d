package source_test

import (
	"testing"

	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/source"
)

func TestAChangeOfAMaskedValueIsRecorded(t *testing.T) {
	given, err := manifest.Parse("s.yaml", []byte("apiVersion: v1\nkind: Secret\nmetadata: {name: s}\nstringData: {A: "+canary+"}"))
	if err != nil {
		t.Fatal(err)
	}

	// With a secret input, the data of every Secret is masked.
	render := func(password string) source.Output {
		files := filesOf(map[string]string{"folder/a.yaml": "{apiVersion: v1, kind: Secret, metadata: {name: a}, stringData: {a: '${A}', b: " + password + "}}"})

		out, err := (&source.Offline{Objects: given}).Render(t.Context(), parseAddon(t, "git: {path: folder}\nsubstitute: {from: [{secretRef: {name: s}}]}"), files)
		if err != nil {
			t.Fatal(err)
		}

		return out
	}

	first := render("first")
	second := render("second")
	sameObjects(t, first.Set.Objects, second.Set.Objects)

	if again := render("first"); first.Unshown != again.Unshown || first.Unshown == second.Unshown {
		t.Errorf("Unshown = %s, %s again, and %s for another password", first.Unshown, again.Unshown, second.Unshown)
	}
}
