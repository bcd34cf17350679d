package folder_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"testing"
	"testing/fstest"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/folder"
	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/pkg/fetch"
)

const unpatched = `
apiVersion: v1
kind: ConfigMap
metadata: {name: settings, labels: {tier: web}}
data: {enabled: "on", port: "80", script: "echo\n"}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  replicas: 1
  template: {spec: {containers: [{name: web, image: web}, {name: log, image: log}]}}
`

func TestPatchesMatchKustomize(t *testing.T) {
	objects, err := manifest.Parse("all.yaml", []byte(unpatched))
	if err != nil {
		t.Fatal(err)
	}
	for name, p := range map[string]addons.Patch{
		"merge":    {Patch: "{apiVersion: apps/v1, kind: Deployment, metadata: {name: web}, spec: {replicas: null, template: {spec: {containers: [{name: log, image: new}]}}}}"},
		"selector": {Patch: "{kind: Any, metadata: {name: any, annotations: {a: b}}}", Target: &addons.PatchTarget{LabelSelector: "tier=web"}},
		"delete":   {Patch: "{$patch: delete, apiVersion: v1, kind: ConfigMap, metadata: {name: settings}}"},
		"json":     {Patch: "- {op: replace, path: /data/port, value: '81'}", Target: &addons.PatchTarget{Name: "set.*"}},
		"no match": {Patch: "- {op: remove, path: /data}", Target: &addons.PatchTarget{Name: "set"}},
	} {
		t.Run(name, func(t *testing.T) {
			entry, encodeErr := json.Marshal(p)
			want, buildErr := folder.Build(t.Context(), fstest.MapFS{
				"all.yaml":           {Data: []byte(unpatched)},
				"kustomization.yaml": {Data: fmt.Appendf(nil, "resources: [all.yaml]\npatches: [%s]", entry)},
			}, ".", folder.Options{})

			got, uses, err := folder.Patch(t.Context(), manifest.Set{Objects: objects}, []addons.Patch{p})
			if err := errors.Join(encodeErr, buildErr, err); err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(want.Objects, got.Objects, cmpopts.IgnoreFields(manifest.Object{}, "Source")); diff != "" {
				t.Errorf("(-kustomize +Patch):\n%s", diff)
			}

			if len(uses) != 1 || (uses[0].Warning != "") != (name == "no match") {
				t.Errorf("uses: %+v", uses)
			}
		})
	}
	for _, invalid := range []string{"[", "text", "- {op: remove, path: /absent}", "- {op: remove, path: /kind}", "- 1"} {
		_, _, err := folder.Patch(t.Context(), manifest.Set{Objects: objects}, []addons.Patch{{Patch: invalid, Target: &addons.PatchTarget{}}})
		if !errors.Is(err, fetch.ErrPermanent) {
			t.Errorf("patch %q: got %v, want a permanent error", invalid, err)
		}
	}
}
