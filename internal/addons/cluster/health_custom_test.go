package cluster_test

import (
	"fmt"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/account"
	"example.com/fairlead/internal/addons/health"
	"example.com/fairlead/internal/addons/manifest"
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
		{"no controller", route, progressing("status.parents is empty: no Gateway has taken the route")},
		{"one parent refuses", parents(accepted, refused(2)), degraded("parent edge: NoMatchingParent")},
		{"a former parent refused", parents(accepted, refused(1)), healthy},
		{"the fix is not observed", parents(refused(1)), progressing("no parent has accepted the latest generation")},
		{"Ceph warns", ceph + "status: {ceph: {health: HEALTH_WARN}}", healthy},
		{"Ceph fails", ceph + "status: {ceph: {health: HEALTH_ERR}}", degraded("status.ceph.health is HEALTH_ERR")},
	})
}

func TestAClaimIsHealthyUntilAPodWaitsForIt(t *testing.T) {
	t.Parallel()
	w := newHealthWorld(t)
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

func TestRulesThatAnEarlierReleaseLackedStartNothing(t *testing.T) {
	t.Parallel()

	const (
		route    = "apiVersion: gateway.networking.k8s.io/v1\nkind: HTTPRoute\nstatus: {parents: [{conditions: [{type: Accepted, status: 'False'}]}]}"
		ceph     = "apiVersion: ceph.rook.io/v1\nkind: CephCluster\nstatus: {ceph: {health: HEALTH_ERR}}"
		database = "apiVersion: postgresql.cnpg.io/v1\nkind: Cluster\nstatus: {phase: unrecoverable, conditions: [{type: Ready, status: 'False'}]}"
		idle     = "apiVersion: v1\nkind: PersistentVolumeClaim\nspec: {storageClassName: local}"
		class    = "apiVersion: storage.k8s.io/v1\nkind: StorageClass\nvolumeBindingMode: WaitForFirstConsumer\nmetadata: {name: local}"
	)

	for name, c := range map[string]struct {
		live, operation string
		changed         bool
		want            addons.HealthStatus
	}{
		"an unchanged route":      {route, "", false, addons.HealthHealthy},
		"a changed route":         {route, "", true, addons.HealthDegraded},
		"storage":                 {ceph, "", true, addons.HealthHealthy},
		"a Ready condition":       {database, "", false, addons.HealthProgressing},
		"a claim from 0.7.0":      {idle, "", false, addons.HealthProgressing},
		"that claim after a sync": {idle, "sync/1", false, addons.HealthHealthy},
	} {
		live := object(t, c.live+"\nmetadata: {name: shop, namespace: shop}")
		id := manifest.IDOf(live)
		mapper := meta.NewDefaultRESTMapper([]schema.GroupVersion{live.GroupVersionKind().GroupVersion()})
		mapper.Add(live.GroupVersionKind(), meta.RESTScopeNamespace)

		ctx := account.With(t.Context(), &addons.Addon{Status: addons.AddonStatus{Adopted: true, Operation: c.operation}})
		opts := health.Options{Purpose: health.Rollback, Changed: map[manifest.ID]bool{id: c.changed}}

		// A fake client adds its kinds to its scheme. In the default one, they would count as built in for other tests.
		reader := fake.NewClientBuilder().WithScheme(runtime.NewScheme()).WithObjects(live, object(t, class)).Build()

		got, err := health.Check(ctx, reader, mapper, []health.Owned{{ID: id}}, opts)
		if err != nil || got.Status != c.want {
			t.Errorf("%s: health = %+v, %v; want %s", name, got, err, c.want)
		}
	}
}
