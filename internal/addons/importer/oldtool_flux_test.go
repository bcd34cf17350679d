//go:build verify

package importer_test

import (
	"fmt"
	"os/exec"
	"strings"
	"testing"

	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/addons/manifest"
)

func TestFluxsOwnManifestsAreLeftOut(t *testing.T) {
	components, err := exec.CommandContext(t.Context(), localtest.Program(t, "flux"), "install", "--export",
		"--components-extra=image-reflector-controller,image-automation-controller,source-watcher").Output()
	repo{t}.must(err)

	text := string(components) + `
---
{apiVersion: v1, kind: ConfigMap, metadata: {name: settings, namespace: flux-system, labels: {app.kubernetes.io/part-of: flux}}}
---
{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: allow-egress, namespace: shop}}`
	objects, err := manifest.Parse("components", []byte(text))
	repo{t}.must(err)

	var entries []string
	for _, o := range objects {
		entries = append(entries, fmt.Sprintf("{id: %s_%s_%s_%s}", o.GetNamespace(), o.GetName(), o.GroupVersionKind().Group, o.GetKind()))
	}

	root := kustomizationText("root", "root", "")
	for name, input := range map[string]string{
		"files":        root,
		"an inventory": kubectlList(fluxSource, root+"status: {inventory: {entries: ["+strings.Join(entries, ", ")+"]}}"),
	} {
		t.Run(name, func(t *testing.T) {
			r := checkOut(t, gitRemote+archived("root/a.yaml", text)+archived("input.yaml", input))
			if report := r.imports("-f", "input.yaml"); !strings.Contains(report, "note: the import leaves out Flux itself") {
				t.Errorf("the report has no note on Flux:\n%s", report)
			}

			r.wantObjects("out/root.yaml", "ConfigMap/settings", "Namespace/flux-system", "NetworkPolicy/allow-egress")
		})
	}
}
