package health_test

import (
	"fmt"
	"strings"
	"testing"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

func TestRoutesAndKnownCustomResources(t *testing.T) {
	t.Parallel()

	const (
		route    = "apiVersion: gateway.networking.k8s.io/v1\nkind: HTTPRoute\nmetadata: {name: shop, generation: 2}\n"
		ceph     = "apiVersion: ceph.rook.io/v1\nkind: CephCluster\nmetadata: {name: ceph}\n"
		accepted = `{conditions: [{type: Accepted, status: "True", observedGeneration: 2}]}`
	)

	refused := func(generation int) string {
		return fmt.Sprintf(`{parentRef: {name: edge}, conditions: [{type: Accepted, status: "False", reason: NoMatchingParent, observedGeneration: %d}]}`, generation)
	}
	parents := func(all ...string) string { return route + "status: {parents: [" + strings.Join(all, ", ") + "]}" }

	judge(t, []judgeCase{
		{"no controller", route, healthy},
		{"one parent refuses", parents(accepted, refused(2)), degraded("parent edge: NoMatchingParent")},
		{"a former parent refused", parents(accepted, refused(1)), healthy},
		{"the fix is not observed", parents(refused(1)), progressing("no parent has accepted the latest generation")},
		{"Ceph warns", ceph + "status: {ceph: {health: HEALTH_WARN}}", healthy},
		{"Ceph fails", ceph + "status: {ceph: {health: HEALTH_ERR}}", degraded("status.ceph.health is HEALTH_ERR")},
	})
}

func TestAClaimIsHealthyUntilAPodWaitsForIt(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.create(object(t, "apiVersion: storage.k8s.io/v1\nkind: StorageClass\nprovisioner: example.com/disk\nvolumeBindingMode: WaitForFirstConsumer\nmetadata: {name: "+w.namespace+"}"))

	for metadata, want := range map[string]addons.HealthStatus{
		"name: idle": addons.HealthHealthy,
		"name: used, annotations: {volume.kubernetes.io/selected-node: a}": addons.HealthProgressing,
	} {
		text := strings.NewReplacer("name: data", metadata, "spec: {", "spec: {storageClassName: "+w.namespace+", ").Replace(claim)
		if got := w.check(w.createYAML(text)); got.Status != want {
			t.Errorf("%s: health = %+v, want %s", metadata, got, want)
		}
	}
}
