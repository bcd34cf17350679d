//go:build verify

package cluster_test

import (
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/yaml"

	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/addons/render"
)

func TestCapabilitiesMatchHelm(t *testing.T) {
	w := newWorld(t)
	caps, partial, err := w.Capabilities(t.Context())
	if err != nil || partial != "" {
		t.Fatalf("partial %q, %v", partial, err)
	}
	if diff := cmp.Diff(helmCapabilities(t, w.config), caps); diff != "" {
		t.Errorf("(-Helm +here):\n%s", diff)
	}
}

// helmCapabilities returns the capabilities that the helm program passes to a chart.
func helmCapabilities(t *testing.T, config *rest.Config) render.Capabilities {
	t.Helper()
	dir := t.TempDir()
	for name, text := range map[string]string{
		"Chart.yaml": "apiVersion: v2\nname: told\nversion: 1.0.0\n",
		"templates/told.yaml": `
apiVersion: v1
kind: ConfigMap
metadata: {name: told}
data: {told: {{ dict "kubeVersion" .Capabilities.KubeVersion.Version "apiVersions" (.Capabilities.APIVersions | sortAlpha) | toJson | quote }}}
`,
	} {
		path := filepath.Join(dir, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(text), 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	cmd := exec.CommandContext(t.Context(), filepath.Join(localtest.Dir(t), "helm"), "template", "told", dir, "--validate", "--kubeconfig", localtest.Kubeconfig(t, config))
	home := t.TempDir()
	cmd.Env = []string{"HOME=" + home, "HELM_CACHE_HOME=" + home, "HELM_CONFIG_HOME=" + home, "HELM_DATA_HOME=" + home}
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("helm, which deploy/tools/build.sh builds: %v", err)
	}
	var printed corev1.ConfigMap
	if err := yaml.Unmarshal(out, &printed); err != nil {
		t.Fatal(err)
	}
	var caps render.Capabilities
	if err := json.Unmarshal([]byte(printed.Data["told"]), &caps); err != nil {
		t.Fatal(err)
	}
	return caps
}
