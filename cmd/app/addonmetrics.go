package app

import (
	"fmt"
	"slices"

	"github.com/prometheus/client_golang/prometheus"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/client-go/tools/cache"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

// addonMetrics is an informer event handler that derives metrics from the status of Addons.
type addonMetrics struct {
	phase, ready, lastSync *prometheus.GaugeVec
	syncs                  *prometheus.CounterVec
}

// newAddonMetrics registers the add-on metrics.
func newAddonMetrics(registry prometheus.Registerer) (*addonMetrics, error) {
	gauge := func(name, help string, labels ...string) *prometheus.GaugeVec {
		return prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: name, Help: help}, labels)
	}

	m := &addonMetrics{
		phase:    gauge("fairlead_addon_phase", "1 for the current phase of each add-on.", "addon", "phase"),
		ready:    gauge("fairlead_addon_ready", "Whether the add-on's Ready condition is true.", "addon"),
		lastSync: gauge("fairlead_addon_last_sync_timestamp_seconds", "Time of the add-on's last successful sync.", "addon"),
		syncs: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "fairlead_addon_syncs_total", Help: "Completed add-on syncs, by outcome.",
		}, []string{"addon", "outcome"}),
	}
	for _, c := range []prometheus.Collector{m.phase, m.ready, m.lastSync, m.syncs} {
		if err := registry.Register(c); err != nil {
			return nil, fmt.Errorf("register the add-on metrics: %w", err)
		}
	}
	return m, nil
}

// OnAdd implements cache.ResourceEventHandler. It does not count the syncs that are already in the Addon's
// history.
func (m *addonMetrics) OnAdd(object any, _ bool) { m.OnUpdate(object, object) }

// OnUpdate implements cache.ResourceEventHandler.
func (m *addonMetrics) OnUpdate(oldObject, newObject any) {
	old, oldOK := oldObject.(*addons.Addon)
	a, ok := newObject.(*addons.Addon)
	if !oldOK || !ok {
		return
	}
	m.phase.WithLabelValues(a.Name, phaseOf(a)).Set(1)
	if phaseOf(old) != phaseOf(a) {
		m.phase.DeleteLabelValues(a.Name, phaseOf(old))
	}
	ready := 0.0
	if meta.IsStatusConditionTrue(a.Status.Conditions, addons.ConditionReady) {
		ready = 1
	}
	m.ready.WithLabelValues(a.Name).Set(ready)
	if at := a.Status.LastSynced; at != nil {
		m.lastSync.WithLabelValues(a.Name).Set(float64(at.Unix()))
	}
	m.countSyncs(old, a)
}

// OnDelete implements cache.ResourceEventHandler.
func (m *addonMetrics) OnDelete(object any) {
	name, err := cache.DeletionHandlingObjectToName(object)
	if err != nil {
		return
	}
	for _, vector := range []*prometheus.MetricVec{m.phase.MetricVec, m.ready.MetricVec, m.lastSync.MetricVec, m.syncs.MetricVec} {
		vector.DeletePartialMatch(prometheus.Labels{"addon": name.Name})
	}
}

func (m *addonMetrics) countSyncs(old, a *addons.Addon) {
	// A series must exist at zero, or increase() misses its first sync.
	for _, outcome := range []addons.Outcome{addons.OutcomeSucceeded, addons.OutcomeFailed, addons.OutcomeStopped} {
		m.syncs.WithLabelValues(a.Name, string(outcome))
	}
	for _, entry := range a.Status.History {
		counted := slices.ContainsFunc(old.Status.History, func(e addons.HistoryEntry) bool {
			return e.At.Equal(&entry.At) && e.PlanHash == entry.PlanHash && e.Outcome == entry.Outcome
		})
		if !counted {
			m.syncs.WithLabelValues(a.Name, string(entry.Outcome)).Inc()
		}
	}
}

func phaseOf(a *addons.Addon) string {
	if a.Status.Phase == "" {
		return string(addons.PhasePending)
	}
	return string(a.Status.Phase)
}
