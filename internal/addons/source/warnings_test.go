package source_test

import (
	"log"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/source"
)

// This test replaces os.Stderr, so it cannot be parallel.
func TestOfflineShowsWarningsOfHelmAndKustomize(t *testing.T) {
	output, err := os.Create(filepath.Join(t.TempDir(), "stderr"))
	if err != nil {
		t.Fatal(err)
	}

	defer func() { _ = output.Close() }()
	defer func(stderr *os.File) { os.Stderr = stderr }(os.Stderr)
	defer log.SetOutput(log.Writer())

	os.Stderr = output
	log.SetOutput(output)

	secrets, err := manifest.Parse("s.yaml", []byte("apiVersion: v1\nkind: Secret\nmetadata: {name: s}\nstringData: {HOOK: "+canary+"}"))
	if err != nil {
		t.Fatal(err)
	}

	offline := source.Offline{Objects: secrets, ShowWarnings: true}
	files := filesOf(map[string]string{
		"folder/a.yaml":             configMapText("a", "{a: b}"),
		"folder/kustomization.yaml": "resources: [a.yaml]\ncommonLabels: {a: b}",
		"chart/Chart.yaml":          chartYAML,
		"chart/templates/a.yaml":    configMapText("a", "{a: b}"),
		"chart/templates/b.yaml":    "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: b, annotations: {helm.sh/hook: '{{ .Values.hook }}'}}",
	})

	for definition, want := range map[string]string{
		"git: {path: folder}": "'commonLabels' is deprecated",
		"git: {path: chart}\nvaluesFrom: [{secretRef: {name: s, key: HOOK}, targetPath: hook}]": "skipping unknown hook",
	} {
		if _, err := offline.Render(t.Context(), parseAddon(t, definition), files); err != nil {
			t.Fatal(err)
		}

		got, err := os.ReadFile(output.Name())
		if err != nil || strings.Count(string(got), want) != 1 || strings.Contains(string(got), canary) {
			t.Errorf("stderr = %q, %v; want %q once, and no secret", got, err, want)
		}
	}
}
