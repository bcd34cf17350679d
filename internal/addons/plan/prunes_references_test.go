package plan_test

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/plan"
)

func TestRequiredOmitsOptionalReferences(t *testing.T) {
	objects, err := manifest.Parse("all.yaml", []byte(`
apiVersion: batch/v1
kind: CronJob
metadata: {name: backup, namespace: shop}
spec:
  jobTemplate:
    spec:
      template:
        spec:
          imagePullSecrets: [{name: pull}]
          initContainers:
            - envFrom: [{configMapRef: {name: env}}, {secretRef: {name: extra, optional: true}}]
              env: [{valueFrom: {secretKeyRef: {name: twice, optional: true}}}, {valueFrom: {secretKeyRef: {name: twice, optional: false}}}]
          volumes:
            - secret: {secretName: volume}
            - configMap: {name: extra, optional: true}
            - projected: {sources: [{secret: {name: projected}}, {configMap: {name: other, optional: true}}]}
---
apiVersion: v1
kind: Pod
metadata: {name: hook, namespace: other}
spec: {containers: [{envFrom: [{secretRef: {name: env}}]}]}
`))
	if err != nil {
		t.Fatal(err)
	}

	got := map[string]string{}
	for id, note := range plan.Required(manifest.Set{Objects: objects[:1], Hooks: []manifest.Hook{{Object: objects[1]}}}) {
		got[id.String()] = note
	}

	const backup = "CronJob.batch shop/backup requires it"

	want := map[string]string{
		"Secret shop/pull": backup, "ConfigMap shop/env": backup, "Secret shop/twice": backup, "Secret shop/volume": backup,
		"Secret shop/projected": backup, "Secret other/env": "Pod other/hook requires it",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("required objects (-want +got):\n%s", diff)
	}
}
