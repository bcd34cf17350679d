package folder_test

import (
	"fmt"
	"testing"
	"testing/fstest"

	"github.com/google/go-cmp/cmp"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/folder"
	"example.com/fairlead/internal/addons/manifest"
)

func TestChartLockOnlyPinsDeclaredDependencies(t *testing.T) {
	got, err := folder.ChartFiles{
		"Chart.yaml": []byte(`dependencies: [{name: pinned, version: ^1, repository: "@alias"}, {name: raised, version: ^2}, {name: added, version: 3.1}]`),
		"Chart.lock": []byte(`dependencies: [{name: removed, version: 1.0.0}, {name: raised, version: 1.0.0}, {name: pinned, version: 1.2.0, repository: "oci://a.test"}]`),
	}.Missing()
	want := []folder.Dependency{{Name: "pinned", Version: "1.2.0", Repository: "oci://a.test"}, {Name: "raised", Version: "^2"}, {Name: "added", Version: "3.1"}}
	if diff := cmp.Diff(want, got); diff != "" || err != nil {
		t.Errorf("error %v (-want +got):\n%s", err, diff)
	}
}

func TestPatchesMatchKustomizeBuild(t *testing.T) {
	pod := []byte(`{apiVersion: v1, kind: Pod, metadata: {name: web}, spec: {hostname: "on", containers: [{name: a, args: ["1e3", "2026-01-01"]}, {name: b}]}}`)
	objects, err := manifest.Parse("pod.yaml", pod)
	if err != nil {
		t.Fatal(err)
	}
	for _, patch := range []string{
		`- {op: add, path: /metadata/annotations/example.com~1team, value: "true"}`,
		`- {op: add, path: /metadata/annotations, value: {a: b}}`,
		`- {op: replace, path: /metadata/name, value: other}`,
		`- {op: add, path: /spec/priority, value: 2000000000}`,
		`{kind: Pod, metadata: {name: any}, spec: {hostname: null, containers: [{name: b, $patch: delete}, {name: c}]}}`,
	} {
		want, err := folder.Build(t.Context(), fstest.MapFS{
			"pod.yaml":           {Data: pod},
			"kustomization.yaml": {Data: fmt.Appendf(nil, "resources: [pod.yaml]\npatches: [{target: {kind: Pod}, patch: %q}]", patch)},
		}, ".", folder.Options{})
		if err != nil {
			t.Fatal(err)
		}
		got, _, err := folder.Patch(t.Context(), manifest.Set{Objects: objects}, []addons.Patch{{Patch: patch, Target: &addons.PatchTarget{Kind: "Pod"}}})
		if err != nil {
			t.Errorf("%s: %v", patch, err)
		} else if diff := cmp.Diff(want.Objects[0].Object, got.Objects[0].Object); diff != "" {
			t.Errorf("%s (-kustomize +got):\n%s", patch, diff)
		}
	}
}
