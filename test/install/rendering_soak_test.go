//go:build soak

package install

import (
	"strings"
	"testing"

	"example.com/fairlead/internal/pkg/testutil/compat"
)

func TestSoakDuplicateVariableOfAReleaseSurvivesAnUpgrade(t *testing.T) {
	t.Parallel()

	p := newPodless(t)
	values := tempFile(t, "{env: [{name: A, value: shared}], worker: {env: [{name: A, value: own}]}}")

	p.deploy(releasedChart(t, compat.V090), "--values", values)
	p.deploy(chartDir, "--values", values)

	got := p.run("kubectl", "get", "deployment", "-l", "app.kubernetes.io/component=worker", "-o", `jsonpath={..env[?(@.name=="A")].value}`)
	if !strings.HasSuffix(got, "own") {
		t.Errorf("values of A = %q, want the worker's own last", got)
	}
}
