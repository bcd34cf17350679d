package backup

import (
	"fmt"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestATeamsCredentialsAreBackedUpFromEitherNamespace(t *testing.T) {
	objects := parse(t, `{apiVersion: rendimiento.ai/v1alpha1, kind: Addon, metadata: {name: web}, spec: {serviceAccountRef: {namespace: team, name: deployer},
  source: {helm: {credentialsSecretRef: {name: charts}}, git: {credentialsSecretRef: {name: git}}}}}`)
	if diff := cmp.Diff("[Secret system/charts Secret system/git Secret team/charts Secret team/git]", fmt.Sprint(sorted(references(objects, "system")))); diff != "" {
		t.Errorf("references (-want +got):\n%s", diff)
	}
	missing := missingReferences(objects, "system", map[id]*object{{kindSecret, "team", "charts"}: {}})
	if diff := cmp.Diff("[Secret system/git Secret team/git]", fmt.Sprint(missing)); diff != "" {
		t.Errorf("missing (-want +got):\n%s", diff)
	}
}

func TestATeamsRegistryLoginIsBackedUpForAnArtifact(t *testing.T) {
	objects := parse(t, `{apiVersion: rendimiento.ai/v1alpha1, kind: Addon, metadata: {name: web}, spec: {serviceAccountRef: {namespace: team, name: deployer},
  source: {oci: {credentialsSecretRef: {name: registry}}}}}`)

	if diff := cmp.Diff("[Secret system/registry Secret team/registry]", fmt.Sprint(sorted(references(objects, "system")))); diff != "" {
		t.Errorf("references (-want +got):\n%s", diff)
	}
}
