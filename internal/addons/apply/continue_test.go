package apply_test

import (
	"strings"
	"testing"
)

// Helm's kube.Client.Update returns at a failed creation, and its Create continues.
func TestAFailedCreationStopsAnUpgradeButNotAnInstall(t *testing.T) {
	// No dry run finds the invalid key, because the namespace is new.
	const namespace = "{apiVersion: v1, kind: Namespace, metadata: {name: NS-new}}"
	const configMap = "{apiVersion: v1, kind: ConfigMap, metadata: {name: a, namespace: NS-new}, data: {not a key: a}}"
	const service = "{apiVersion: v1, kind: Service, metadata: {name: web, namespace: NS}, spec: {clusterIP: None}}"
	for installs, want := range map[bool]int{false: 1, true: 2} {
		w := newWorld(t, namespace, configMap, service)
		w.Installs = installs
		done, err := w.Apply(t.Context(), w.Request, w.plan(), w.Set.Objects)
		if err == nil || !strings.Contains(err.Error(), "not a key") || len(done) != want {
			t.Errorf("installs = %t: %d objects are done, error %v, want %d and the ConfigMap's", installs, len(done), err, want)
		}
	}
}
