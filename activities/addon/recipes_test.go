package addon_test

import (
	"fmt"
	"strings"
	"testing"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/storage"
	"example.com/fairlead/temporal/wire"
)

func TestFixOfAnInstallRegeneratesAValueThatItMakesInAnotherWay(t *testing.T) {
	t.Parallel()

	const fixed = `(eq (.Values.seed | default "a") "b")`

	for name, test := range map[string]struct {
		template string
		isNew    bool
	}{
		"another alphabet":    {`{{ if FIXED }}{{ randAlphaNum 40 | b64enc }}{{ else }}{{ randAscii 40 | b64enc }}{{ end }}`, true},
		"a wider alphabet":    {`{{ if FIXED }}{{ randAlphaNum 9 | b64enc }}{{ else }}{{ randAlpha 9 | b64enc }}{{ end }}`, true},
		"lower case":          {`{{ if FIXED }}{{ randAlphaNum 20 | lower | b64enc }}{{ else }}{{ randAlphaNum 20 | b64enc }}{{ end }}`, true},
		"a greater length":    {`{{ randAlphaNum (ternary 24 8 FIXED) | trunc 63 | b64enc }}`, true},
		"an encrypted value":  {`{{ encryptAES "key" (.Values.seed | default "a") | b64enc }}`, true},
		"a removed password":  {`{{ ternary "" "changeme12" FIXED | default (randAlphaNum 10) | b64enc }}`, true},
		"a longer validity":   {`{{ (genSelfSignedCert "a" nil nil (ternary 3650 1 FIXED)).Cert | b64enc }}`, true},
		"the same password":   {`{{ 20 | randAlphaNum | b64enc }}`, false},
		"the same hash":       {`{{ htpasswd "admin" "a" | b64enc }}`, false},
		"the same validity":   {`{{ (genSelfSignedCert "a" nil nil 1).Cert | b64enc }}`, false},
		"the same identifier": {`{{ printf "%s-%s" uuidv4 (now | date "2006") | b64enc }}`, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			secret := "apiVersion: v1\nkind: Secret\nmetadata: {name: other}\ndata: {value: " + strings.ReplaceAll(test.template, "FIXED", fixed) + " }"
			w := newChartWorldWith(t, map[string]string{"templates/other.yaml": secret})
			first := w.writeInstall(w.preview())
			fix := w.fix("seed: b", "seed")

			if isNew := w.secretValue(fix, "other", "value") != w.secretValue(first, "other", "value"); isNew != test.isNew {
				t.Errorf("the value is new = %t, want %t", isNew, test.isNew)
			}

			if waits := strings.Contains(fix.Risk, "new random value for Secret"); waits != test.isNew {
				t.Errorf("risk = %q, want an approval = %t", fix.Risk, test.isNew)
			}
		})
	}
}

// A render of 0.12.0 has no recipes.
func TestFixOfAnInstallRetainsTheValuesThatHaveNoRecipe(t *testing.T) {
	t.Parallel()

	for name, test := range map[string]struct {
		before, after string
		hasRecipes    bool
		isNew         bool
	}{
		"the same password":      {before: `randAlphaNum 40`, after: `randAlphaNum 40`},
		"the same certificate":   {before: `(genCA "a" 1).Cert`, after: `(genCA "a" 1).Cert`},
		"another alphabet":       {before: `randAscii 40`, after: `randAlphaNum 40`},
		"another prefix":         {before: `print "test" (randAlphaNum 40)`, after: `print "prod" (randAlphaNum 40)`, isNew: true},
		"a function in a value":  {before: `tpl .Values.made .`, after: `tpl .Values.made .`, hasRecipes: true},
		"a constant that varies": {before: `"Changeme12Changeme12"`, after: `randAlphaNum 20`, hasRecipes: true, isNew: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			value := fmt.Sprintf("{{ if .Values.seed }}{{ %s | b64enc }}{{ else }}{{ %s | b64enc }}{{ end }}", test.after, test.before)
			w := newChartWorldWith(t, map[string]string{
				"values.yaml":          "made: '{{ randAlphaNum 40 }}'",
				"templates/other.yaml": "apiVersion: v1\nkind: Secret\nmetadata: {name: other}\ndata: {value: " + value + " }",
			})

			first := w.writeInstall(w.preview())
			if !test.hasRecipes {
				w.removeRecipes(first)
			}

			fix := w.fix("seed: b", "seed")
			if isNew := w.secretValue(fix, "other", "value") != w.secretValue(first, "other", "value"); isNew != test.isNew {
				t.Errorf("the value is new = %t, want %t", isNew, test.isNew)
			}

			if waits := fix.Risk != ""; waits != test.isNew {
				t.Errorf("risk = %q, want an approval = %t", fix.Risk, test.isNew)
			}
		})
	}
}

func TestFixOfAnInstallDoesNotWaitForATimestamp(t *testing.T) {
	t.Parallel()

	w := newChartWorldWith(t, map[string]string{
		"templates/other.yaml": "apiVersion: v1\nkind: Secret\nmetadata: {name: other}\nstringData: {file: '{{ now }} {{ .Values.seed }}'}",
	})
	w.writeInstall(w.preview())

	if fix := w.fix("seed: b", "seed"); fix.Risk != "" || !strings.HasSuffix(w.secretValue(fix, "other", "file"), " b") {
		t.Errorf("risk = %q, want the edit without an approval", fix.Risk)
	}
}

func TestFixOfAnInstallNeedsApprovalForNewValuesOnlyAfterTheWrites(t *testing.T) {
	t.Parallel()

	w := newChartWorld(t)
	first := w.preview()
	w.pin(first)

	fix := w.fix("length: 30", everyHook)
	if fix.Risk != "" {
		t.Errorf("risk = %q, want none before the writes", fix.Risk)
	}

	// The fix is not rendered again, and a later option does not make it safe.
	w.writeInstall(first)
	w.status(func(s *addons.AddonStatus) { s.Sets.Plan = fix.Plan })
	w.spec(func(s *addons.AddonSpec) { s.CRDs = addons.CRDsSkip })

	if later := w.preview(); !strings.Contains(later.Risk, "has already written its objects") {
		t.Errorf("risk = %q, want the new password to wait for approval", later.Risk)
	}
}

// removeRecipes replaces the render of the install p with the one that 0.12.0 would have stored.
func (w *world) removeRecipes(p wire.AddonPreview) {
	w.t.Helper()

	r, err := w.Store.Render(w.t.Context(), w.ref.Name, storage.Digest(p.Render))
	w.must(err)

	r.Patterns = nil

	digest, err := w.Store.PutRender(w.t.Context(), w.ref.Name, r)
	w.must(err)

	w.status(func(s *addons.AddonStatus) {
		s.Sets.Plan = ""
		s.Sets.Render = string(digest)
		s.Sync.Render = string(digest)
	})
}
