package backup

import (
	"testing"

	"github.com/google/go-cmp/cmp"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
)

// An interrupted restore has created the Proxy, and a worker has since adopted one instance and its replacement.
func TestAnAdoptedInstanceGetsItsWorkflowBack(t *testing.T) {
	proxy := func(status string) *object {
		return parse(t, "{apiVersion: crawl.example.com/v1alpha1, kind: Proxy, metadata: {name: demo, namespace: default}, status: "+status+"}")[0]
	}

	saved := proxy("{sequence: 9, instances: [{provider: gcp, name: a, workflow: create/1}]}")
	live := proxy("{sequence: 2, instances: [{provider: gcp, name: a}, {provider: gcp, name: a, incarnation: 9}]}")
	want := proxy("{sequence: 2, instances: [{provider: gcp, name: a, workflow: create/1}, {provider: gcp, name: a, incarnation: 9}]}")
	c := fake.NewClientBuilder().WithObjects(live).WithStatusSubresource(live).Build()

	if err := restoreStatus(t.Context(), c, saved, live); err != nil {
		t.Fatal(err)
	}

	got := proxy("{}")
	if err := c.Get(t.Context(), client.ObjectKeyFromObject(live), got); err != nil {
		t.Fatal(err)
	}

	if diff := cmp.Diff(want.Object["status"], got.Object["status"]); diff != "" {
		t.Errorf("status (-want +got):\n%s", diff)
	}
}
