package worker_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/activities/provider"
	"example.com/fairlead/activities/provider/kubernetes"
	"example.com/fairlead/activities/sweep"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/testutil/eventually"
	"example.com/fairlead/worker"
)

// No sweep runs, so the edit itself starts the replacement.
func TestNarrowedListReplacesARunningPod(t *testing.T) {
	t.Parallel()

	w := newPodWorld(t)
	path := filepath.Join(t.TempDir(), "providers.yaml")
	write := func(settings string) {
		w.check(os.WriteFile(path, fmt.Appendf(nil, "providers: [{name: narrowed, type: kubernetes, kubernetes: {%s}}]", settings), 0o600))
	}

	write("")

	providers, err := provider.Load(path, map[string]provider.Builder{kubernetes.Type: kubernetes.Builder(localtest.ControlPlane(t), w.cluster)}, localtest.Quiet())
	w.check(err)

	metrics, err := sweep.NewMetrics(prometheus.NewRegistry())
	w.check(err)

	w.running.Go(func() {
		sweeps := &worker.SweepOptions{Cache: client.NewNamespacedClient(w.live, w.namespace), Workflows: w.signaller, Metrics: metrics}
		if err := worker.Run(t.Context(), worker.Options{Temporal: w.temporal, Kubernetes: w.live, Providers: providers, Sweeps: sweeps, Log: localtest.Quiet()}); err != nil {
			t.Error(err)
		}
	})
	w.probe(providers, localtest.Quiet(), w.signaller.Observed)

	key := w.createOn("narrowed")
	old := w.startPod(key, "")
	w.check(w.live.Patch(t.Context(), w.proxy(key), client.RawPatch(types.MergePatchType, []byte(`{"spec":{"replacement":{"drainTimeout":"0s"}}}`))))

	write("denyDestinations: [198.51.100.0/24]")
	providers.Reload()

	// No starter and no kubelet run here.
	eventually.Until(t, "a replacement is requested", func() bool { return w.proxy(key).ReplacePending() })
	w.check(w.signaller.Changed(t.Context(), key))
	eventually.Until(t, "the pod is terminating", func() bool {
		return w.live.Get(t.Context(), client.ObjectKeyFromObject(old), old) == nil && old.DeletionTimestamp != nil
	})
	w.check(w.live.Delete(t.Context(), old, client.GracePeriodSeconds(0)))

	conf := w.startPod(key, old.UID).Annotations["crawl.example.com/squid.conf"]
	if !strings.Contains(conf, "dst 198.51.100.0/24") || !strings.Contains(conf, "dst 10.0.0.0/8") {
		t.Errorf("the new pod must deny the range and the private networks:\n%s", conf)
	}
}
