//go:build verify

package addons_test

import (
	"encoding/base64"
	"fmt"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/promotion"
	"example.com/fairlead/internal/pkg/testutil"
)

// Staging follows no cluster, and production follows staging. In both, the removal of two add-ons waits for approval.
func TestAPlannedUninstallHoldsNewContent(t *testing.T) {
	t.Parallel()

	const secret = "{apiVersion: v1, kind: Secret, metadata: {name: %s}, stringData: {x: '{{ .Values.private }}'}}"

	s, p := simulate(t, serveParts(t, 0), 0)
	clusters := map[string]*simulated{"staging": p.staging, "production": p.production}

	for _, c := range clusters {
		c.describe = func(manifest.Set) (tag string, healthy bool) { return "t0", true }
	}

	rotate := func(value string) {
		for _, c := range clusters {
			data := map[string]any{"values.yaml": base64.StdEncoding.EncodeToString([]byte("private: " + value))}
			private := &unstructured.Unstructured{Object: map[string]any{"apiVersion": "v1", "kind": "Secret", "data": data}}
			private.SetName("private")
			c.must(c.Client.Update(t.Context(), private))
			c.render(c.app())
		}
	}

	define := func(message, app, old string) {
		s.main.Push(message, map[string]string{"staging/app.yaml": app, "production/app.yaml": app, "staging/old.yaml": old, "production/old.yaml": old})
	}

	expect := func(when, hold string) {
		t.Helper()

		for name, c := range clusters {
			applied := c.status.AppliedHash == c.planned.Content
			if got := c.status.Hold.Message; applied != (hold == "") || !strings.Contains(got, hold) {
				t.Fatalf("%s, in %s: applied = %t with the hold %q, want the hold %q", when, name, applied, got, hold)
			}
		}
	}

	chart := testutil.NewGitRepo(t, map[string]string{
		"chart/Chart.yaml":           "{apiVersion: v2, name: app, version: 1.0.0}",
		"chart/templates/first.yaml": fmt.Sprintf(secret, "first"),
		"chart/templates/web.yaml":   "{apiVersion: apps/v1, kind: Deployment, metadata: {name: web}, spec: {template: {spec: {containers: [{name: web, image: 'app:t0'}]}}}}",
	})
	app := fmt.Sprintf("name: app\nnamespace: app\ngit: {repo: %q, path: chart, revision: main}\nvaluesFrom: [{secretRef: {name: private}}]\n", chart.Remote)

	// A GitSync removes nothing if its whole folder is missing.
	s.main.Push("Retain the folders", map[string]string{"staging/README.md": "staging", "production/README.md": "production"})

	rotate("alpha")
	define("Follow a branch", app, oldDefinition)
	s.pass(3)
	expect("at first", "")

	define("Remove both\n\nFairlead-Uninstall: app", "", "")
	s.pass(0.5)

	for name, c := range clusters {
		if status := c.gitSync().Status; status.PendingRemoval == nil {
			t.Fatalf("no removal is pending in %s: %v", name, status.Conditions)
		}
	}

	rotate("omega")
	s.pass(0.5)
	expect("after a Secret is rotated", "")

	chart.Push("Add a Secret", map[string]string{"chart/templates/late.yaml": fmt.Sprintf(secret, "late")})
	s.pass(2)
	expect("after the branch moves", "restore its definition")

	// No GitSync has imposed this hold, so it does not outlast its own.
	if imposed := promotion.ImposedHolds(p.staging.app()); len(imposed) > 0 {
		t.Errorf("imposed holds in staging = %v, want none", imposed)
	}

	define("Restore both", app, oldDefinition)
	s.pass(3)
	expect("after the file is restored", "")
}
