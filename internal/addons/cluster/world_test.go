package cluster_test

import (
	"context"
	"net/http"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/addons/cluster"
)

func TestMain(m *testing.M) { os.Exit(localtest.Main(m)) }

// world is the test fixture: a Cluster with a fake clock, connected to a real API server.
type world struct {
	*cluster.Cluster

	t      *testing.T
	config *rest.Config
	admin  client.Client
	// discoveries counts the discovery requests.
	discoveries atomic.Int64
	now         atomic.Int64
}

func newWorld(t *testing.T) *world {
	t.Helper()
	w := &world{t: t, config: localtest.ControlPlane(t)}
	w.admin = localtest.Client(t, w.config)
	counted := rest.CopyConfig(w.config)
	counted.Wrap(func(next http.RoundTripper) http.RoundTripper { return &counter{next, &w.discoveries} })
	var err error
	w.Cluster, err = cluster.Open(counted, "")
	w.must(err)
	start := time.Now()
	w.SetClock(func() time.Time { return start.Add(time.Duration(w.now.Load())) })
	return w
}

func (w *world) advance(d time.Duration) { w.now.Add(int64(d)) }

type counter struct {
	http.RoundTripper

	discoveries *atomic.Int64
}

func (c *counter) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.URL.Path == "/apis" {
		c.discoveries.Add(1)
	}
	return c.RoundTripper.RoundTrip(r)
}

// create creates an object, and deletes it when the test ends.
func (w *world) create(text string) *unstructured.Unstructured {
	w.t.Helper()
	o := &unstructured.Unstructured{}
	w.must(yaml.Unmarshal([]byte(text), o))
	w.must(w.admin.Create(w.t.Context(), o))
	w.t.Cleanup(func() {
		if err := client.IgnoreNotFound(w.admin.Delete(context.WithoutCancel(w.t.Context()), o)); err != nil {
			w.t.Error(err)
		}
	})
	return o
}

// define creates a CRD. It does not wait until the kind is served.
func (w *world) define(kind string) {
	w.t.Helper()
	plural := strings.ToLower(kind) + "s"
	w.create(`
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: ` + plural + `.cluster.example.com}
spec:
  group: cluster.example.com
  scope: Cluster
  names: {plural: ` + plural + `, kind: ` + kind + `}
  versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}]
`)
}

func (w *world) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}
