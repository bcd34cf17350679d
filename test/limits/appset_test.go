package limits_test

import (
	"os"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"example.com/fairlead/internal/addons/importer/appset"
	"example.com/fairlead/internal/pkg/fileutil"
)

// The limit of memory must leave room for the 20,000 Applications that the limit of values allows.
func TestLargestApplicationSetFitsItsMemoryLimit(t *testing.T) {
	if os.Getenv(childVariable) == "" {
		runInChild(t)
		return
	}

	text := `
spec:
  goTemplate: true
  generators:
  - matrix:
      generators:
      - list: {elements: [` + numbered(100, "{cluster: c%d, url: 'https://c%[1]d.example', env: prod},") + `]}
      - list: {elements: [` + numbered(200, "{app: a%d, team: t%[1]d},") + `]}
  template:
    metadata: {name: '{{.app}}-{{.cluster}}', labels: {team: '{{.team}}', env: '{{.env}}'}, annotations: {owner: '{{.team}}'}}
    spec:
      project: default
      source:
        repoURL: https://git.example/apps.git
        path: 'apps/{{.app}}'
        targetRevision: main
        helm: {valueFiles: [values.yaml, '{{.env}}.yaml'], parameters: [{name: cluster, value: '{{.cluster}}'}]}
      destination: {server: '{{.url}}', namespace: '{{.app}}'}
      syncPolicy: {automated: {prune: true, selfHeal: true}, syncOptions: [CreateNamespace=true]}
`

	var set unstructured.Unstructured

	must(t, fileutil.ConfigYAML.Unmarshal([]byte(text), &set.Object))
	enableChildren(t)

	apps, err := appset.Expand(t.Context(), &set, appset.Inputs{})
	if err != nil || len(apps) != 20_000 {
		t.Errorf("got %d Applications and %v, want 20000", len(apps), err)
	}
}
