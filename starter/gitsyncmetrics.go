package starter

import (
	"context"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

var (
	gitSyncReady   = gitSyncDesc("fairlead_gitsync_ready", "Whether the GitSync's Ready condition is true.", "gitsync")
	gitSyncReason  = gitSyncDesc("fairlead_gitsync_reason", "1 for the reason of the GitSync's Ready condition.", "gitsync", "reason")
	gitSyncInvalid = gitSyncDesc("fairlead_gitsync_invalid_definitions", "Definition files that were skipped, up to 100.", "gitsync")
	gitSyncSynced  = gitSyncDesc("fairlead_gitsync_last_sync_timestamp_seconds", "Time at which the current commit was synced.", "gitsync")
)

func gitSyncDesc(name, help string, labels ...string) *prometheus.Desc {
	return prometheus.NewDesc(name, help, labels, nil)
}

// gitSyncMetrics derives metrics from the status of the cached GitSyncs.
type gitSyncMetrics struct{ cache client.Reader }

// Describe implements prometheus.Collector.
func (gitSyncMetrics) Describe(ch chan<- *prometheus.Desc) {
	for _, desc := range []*prometheus.Desc{gitSyncReady, gitSyncReason, gitSyncInvalid, gitSyncSynced} {
		ch <- desc
	}
}

// Collect implements prometheus.Collector.
func (m gitSyncMetrics) Collect(ch chan<- prometheus.Metric) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	var list addons.GitSyncList
	_ = m.cache.List(ctx, &list) // fails only until the cache has synced
	for _, g := range list.Items {
		gauge := func(desc *prometheus.Desc, value float64, labels ...string) {
			ch <- prometheus.MustNewConstMetric(desc, prometheus.GaugeValue, value, append([]string{g.Name}, labels...)...)
		}
		ready, reason := 0.0, "Pending"
		if c := meta.FindStatusCondition(g.Status.Conditions, addons.ConditionReady); c != nil {
			if reason = c.Reason; c.Status == metav1.ConditionTrue {
				ready = 1
			}
		}
		gauge(gitSyncReady, ready)
		gauge(gitSyncReason, 1, reason)
		gauge(gitSyncInvalid, float64(len(g.Status.Invalid)))
		if at := g.Status.SyncedAt; at != nil {
			gauge(gitSyncSynced, float64(at.Unix()))
		}
	}
}
