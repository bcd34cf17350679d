package backup

import (
	"fmt"
	"os"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/deploy/local/testcluster"
	"example.com/fairlead/internal/pkg/kube"
)

func TestMain(m *testing.M) {
	testcluster.Share()
	os.Exit(localtest.Main(m))
}

// No worker runs, as in the first seconds of a new installation.
func TestARestoredPoolOwnsItsMembersAtOnce(t *testing.T) {
	const (
		owned  = `labels: {crawl.example.com/pool: eu}, ownerReferences: [{apiVersion: crawl.example.com/v1alpha1, kind: ProxyPool, name: eu, uid: old, controller: true}]`
		pool   = `{apiVersion: crawl.example.com/v1alpha1, kind: ProxyPool, metadata: {namespace: %s, name: eu, uid: old}, spec: {replicas: 1, template: {spec: {provider: gcp}}}}`
		proxy  = `{apiVersion: crawl.example.com/v1alpha1, kind: Proxy, metadata: {namespace: %s, name: %s, %s}, spec: {provider: gcp}}`
		secret = `{apiVersion: v1, kind: Secret, metadata: {namespace: %s, name: %s, %s}}`
	)

	c := localtest.Client(t, localtest.ControlPlane(t))
	namespace := localtest.Namespace(t, c, "restore")
	saved := parse(t,
		fmt.Sprintf(pool, namespace),
		fmt.Sprintf(proxy, namespace, "member", owned), fmt.Sprintf(proxy, namespace, "single", ""),
		fmt.Sprintf(secret, namespace, "login", owned), fmt.Sprintf(secret, namespace, "list", ""),
	)

	// An earlier run has created two members, and a user has since taken one out of the pool.
	earlier := parse(t, fmt.Sprintf(proxy, namespace, "resumed", owned), fmt.Sprintf(proxy, namespace, "detached", owned))
	p := &plan{file: &file{id: "this"}, create: saved, retain: earlier, live: map[id]*object{}}

	for _, o := range earlier {
		live := p.prepare(o)
		if o.GetName() == "detached" {
			live.SetLabels(nil)
		}

		if err := c.Create(t.Context(), live); err != nil {
			t.Fatal(err)
		}

		p.live[idOf(o)] = live
	}

	if err := p.writeObjects(t.Context(), c); err != nil {
		t.Fatal(err)
	}

	restored := &crawl.ProxyPool{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: "eu"}}
	if err := c.Delete(t.Context(), restored); err != nil {
		t.Fatal(err)
	}

	if err := c.Get(t.Context(), client.ObjectKeyFromObject(restored), restored); err != nil || restored.Released() {
		t.Fatalf("the deleted pool does not wait for a worker to delete its members: %v", err)
	}

	// With any other origin, a pool waits for further members.
	if got := kube.OriginOf(restored).UID; got != restored.UID {
		t.Errorf("the pool's origin is %q, want its own UID", got)
	}

	got := map[string]bool{}

	for _, o := range slices.Concat(saved[1:], earlier) {
		if err := c.Get(t.Context(), client.ObjectKeyFromObject(o), o); err != nil {
			t.Fatal(err)
		}

		got[o.GetName()] = metav1.IsControlledBy(o, restored)
	}

	want := map[string]bool{"member": true, "login": true, "resumed": true, "single": false, "list": false, "detached": false}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("controlled by the pool (-want +got):\n%s", diff)
	}
}
