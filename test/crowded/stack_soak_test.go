//go:build soak

package crowded_test

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"context"
	_ "embed"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strconv"
	"sync"
	"testing"
	"testing/fstest"
	"time"

	temporalclient "go.temporal.io/sdk/client"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/deploy"
	"example.com/fairlead/deploy/local/child"
	"example.com/fairlead/deploy/local/controlplane"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/deploy/local/temporal"
	"example.com/fairlead/deploy/local/testcluster"
	"example.com/fairlead/internal/pkg/ports"
	"example.com/fairlead/temporal/wire"
)

//go:embed testdata/app.yaml
var template []byte

// stack is one installation of Fairlead, which all runs share.
type stack struct {
	kube client.Client
	// cached serves the polls.
	cached    client.Reader
	temporal  temporalclient.Client
	chartsURL string
	// runs maps the name of an add-on, which is also its namespace, to its *run.
	runs sync.Map

	sweeping sync.Mutex
	// swept is when the last sweep started.
	swept time.Time
}

func startStack(t *testing.T) *stack {
	s := &stack{chartsURL: serveCharts(t)}
	dir := t.TempDir()
	cacheDir := t.TempDir()

	group, err := child.NewGroup(t.ArtifactDir())
	must(t, err)
	t.Cleanup(func() {
		must(t, group.Stop(context.Background()))
		must(t, group.Err())
	})

	plane, err := testcluster.Start(t.Context(), group, dir, localtest.Dir(t))
	must(t, err)
	must(t, controlplane.Apply(t.Context(), plane.Config, deploy.Files, "rbac/*.yaml"))

	free, err := ports.Reserve(1)
	must(t, err)
	t.Cleanup(free.Release)

	server, err := temporal.Start(t.Context(), group, temporal.Options{Dir: dir, BinDir: localtest.Dir(t), Port: free.Ports[0], Disposable: true})
	must(t, err)

	s.temporal = localtest.DialTemporal(t, server.Address, "default")

	// The runs start the sweeps, so that they know when one has ended.
	flags := []string{"--only=addons", "--kubeconfig", localtest.Kubeconfig(t, plane.Config), "--temporal-address", server.Address}
	for _, args := range [][]string{{"starter", "--addon-sweep-interval=24h"}, {"worker", "--cache-dir", cacheDir}} {
		_, err := group.Start(child.Spec{Name: args[0], Command: slices.Concat([]string{localtest.Fairlead(t)}, args, flags), Grace: time.Second, KeepsNothing: true})
		must(t, err)
	}

	config := rest.CopyConfig(plane.Config)
	config.QPS = -1
	config.WarningHandler = rest.NoWarnings{}
	s.kube = localtest.Client(t, config)
	s.cached = localtest.Cache(t, config)
	s.serveWebhook(t)

	return s
}

// sweep returns when a sweep that started after the call has ended. Concurrent callers share it.
func (s *stack) sweep(ctx context.Context) error {
	requested := time.Now()

	s.sweeping.Lock()
	defer s.sweeping.Unlock()

	if s.swept.After(requested) {
		return nil
	}

	s.swept = time.Now()

	sweep, err := s.temporal.ExecuteWorkflow(ctx, temporalclient.StartWorkflowOptions{TaskQueue: wire.QueueAddons}, wire.WorkflowAddonSweep)
	if err != nil {
		return err
	}

	return sweep.Get(ctx, nil)
}

// serveCharts returns the URL of a repository that has both versions of the chart.
func serveCharts(t *testing.T) string {
	index := &fstest.MapFile{Data: []byte("apiVersion: v1\nentries:\n  app:\n")}
	files := fstest.MapFS{"index.yaml": index}

	for _, version := range []string{installed, upgraded} {
		var packed bytes.Buffer

		metadata := "apiVersion: v2, name: app, version: " + version
		zipped := gzip.NewWriter(&packed)
		archive := tar.NewWriter(zipped)
		must(t, archive.AddFS(fstest.MapFS{"app/Chart.yaml": {Data: []byte("{" + metadata + "}")}, "app/templates/app.yaml": {Data: template}}))
		must(t, archive.Close())
		must(t, zipped.Close())

		name := "app-" + version + ".tgz"
		files[name] = &fstest.MapFile{Data: packed.Bytes()}
		index.Data = fmt.Appendf(index.Data, "  - {%s, urls: [%s]}\n", metadata, name)
	}

	server := httptest.NewServer(http.FileServerFS(files))
	t.Cleanup(server.Close)

	return server.URL
}

// setting reads a number from the environment.
func setting(t *testing.T, name string, fallback int) int {
	if os.Getenv(name) == "" {
		return fallback
	}

	n, err := strconv.Atoi(os.Getenv(name))
	if err != nil {
		t.Fatalf("read %s: %v", name, err)
	}

	return n
}

func must(t *testing.T, err error) {
	t.Helper()

	if err != nil {
		t.Fatal(err)
	}
}
