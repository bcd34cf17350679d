package probe

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"golang.org/x/time/rate"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"

	api "example.com/fairlead/api/client"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
)

// This file counts the bytes of health probes, and decides which proxies are probed sparingly.
//
// The prober adds its bytes to daily totals in a ConfigMap, and the API's leader copies those totals to the usage
// ledger. The prober cannot send them to the API, because the worker's token may only read.

const (
	syncEvery, syncTimeout = 10 * time.Second, 5 * time.Second
	// retainedDays is how many days before today the ConfigMap holds, for an API that was down.
	retainedDays = 2
	dataKey      = "usage.json"
)

// UsageMeter is the prober's side of the accounting. It is safe for concurrent use.
type UsageMeter struct {
	// Kubernetes must not be cached, because the worker may not list or watch ProxyPools.
	Kubernetes client.Client
	// Totals names the ConfigMap.
	Totals client.ObjectKey
	// Limits returns the state of the byte limits. If it is nil, no limit counts as reached.
	Limits func(context.Context) ([]api.ByteLimit, error)
	Log    *slog.Logger

	mu sync.Mutex
	// unsaved holds the bytes that are not in the ConfigMap yet.
	unsaved []api.UsageRow
	// wanted holds the pools that PlanOf has seen since the last sync, and metered has an entry for each that it read.
	wanted, metered map[client.ObjectKey]bool
	reached         []api.ByteLimit
}

// Add counts bytes for a pool, given as namespace/name.
func (m *UsageMeter) Add(pool string, sent, received int64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.unsaved = add(m.unsaved, api.UsageRow{
		Day: time.Now().UTC().Format(time.DateOnly), Pool: pool, UsageCounts: api.UsageCounts{BytesSent: sent, BytesReceived: received},
	})
}

// PlanOf returns the plan of p. Until the first Sync, every pool is probed sparingly, so that a restart costs no bytes.
func (m *UsageMeter) PlanOf(p *crawl.Proxy) Plan {
	pool := client.ObjectKey{Namespace: p.Namespace, Name: p.Labels[crawl.LabelPool]}
	if pool.Name == "" {
		return EveryInterval
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.wanted == nil {
		m.wanted = map[client.ObjectKey]bool{}
	}
	m.wanted[pool] = true
	switch {
	case len(m.metered) == 0:
		return Sparing
	case !m.metered[pool]:
		return EveryInterval
	case slices.ContainsFunc(m.reached, func(l api.ByteLimit) bool { return l.Pool == pool.String() && time.Now().Before(l.ResetsAt) }):
		return LimitReached
	case p.Spec.HealthCheck != nil && p.Spec.HealthCheck.Interval != nil:
		return EveryInterval
	}

	return Sparing
}

// Run calls Sync periodically until ctx is canceled, and then saves the remaining bytes.
func (m *UsageMeter) Run(ctx context.Context) {
	warning := rate.Sometimes{Interval: time.Minute}
	for ctx.Err() == nil {
		var err error
		select {
		case <-ctx.Done():
			err = m.save(context.WithoutCancel(ctx))
		case <-time.After(syncEvery):
			err = m.Sync(ctx)
		}
		if err != nil {
			warning.Do(func() { m.Log.Warn("cannot account for the bytes of probes; retrying", "error", err) })
		}
	}
}

// Sync saves the counted bytes, and reads the pools and their limits. A failed read retains the previous state.
func (m *UsageMeter) Sync(ctx context.Context) error {
	m.mu.Lock()
	wanted, before, reached := m.wanted, m.metered, m.reached
	m.wanted = nil
	m.mu.Unlock()

	errs := []error{m.save(context.WithoutCancel(ctx))} // a canceled write might land, and would then count twice
	ctx, cancel := context.WithTimeout(ctx, syncTimeout)
	defer cancel()
	metered := map[client.ObjectKey]bool{}
	for key := range wanted {
		var pool crawl.ProxyPool
		err := client.IgnoreNotFound(m.Kubernetes.Get(ctx, key, &pool))
		metered[key] = IsMetered(&pool) || err != nil && before[key]
		errs = append(errs, err)
	}
	if m.Limits != nil && slices.Contains(slices.Collect(maps.Values(metered)), true) {
		limits, err := m.Limits(ctx)
		if err == nil {
			reached = slices.DeleteFunc(limits, func(l api.ByteLimit) bool { return !l.Reached() })
		}
		errs = append(errs, err)
	}

	m.mu.Lock()
	defer m.mu.Unlock()
	m.metered, m.reached = metered, reached
	return errors.Join(errs...)
}

// ReadUsage returns the totals in the ConfigMap, by day and pool.
func ReadUsage(ctx context.Context, c client.Reader, key client.ObjectKey) ([]api.UsageRow, error) {
	var stored corev1.ConfigMap
	if err := c.Get(ctx, key, &stored); client.IgnoreNotFound(err) != nil {
		return nil, fmt.Errorf("read ConfigMap %s: %w", key, err)
	}
	return decode(&stored), nil
}

func (m *UsageMeter) save(ctx context.Context) error {
	m.mu.Lock()
	rows := m.unsaved
	m.unsaved = nil
	m.mu.Unlock()
	if len(rows) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, syncTimeout)
	defer cancel()
	oldest := time.Now().UTC().AddDate(0, 0, -retainedDays).Format(time.DateOnly)
	stored := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: m.Totals.Namespace, Name: m.Totals.Name}}
	_, err := controllerutil.CreateOrUpdate(ctx, m.Kubernetes, stored, func() error {
		data, err := json.Marshal(slices.DeleteFunc(add(decode(stored), rows...), func(r api.UsageRow) bool { return r.Day < oldest }))
		stored.Data = map[string]string{dataKey: string(data)}
		return err
	})
	if err != nil {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.unsaved = add(m.unsaved, rows...)
		return fmt.Errorf("write ConfigMap %s: %w", m.Totals, err)
	}
	return nil
}

// decode treats damaged content as empty, so that the next write repairs it.
func decode(stored *corev1.ConfigMap) (rows []api.UsageRow) {
	if json.Unmarshal([]byte(stored.Data[dataKey]), &rows) != nil {
		return nil
	}
	return rows
}

func add(totals []api.UsageRow, rows ...api.UsageRow) []api.UsageRow {
	for _, row := range rows {
		i := slices.IndexFunc(totals, func(r api.UsageRow) bool { return r.Day == row.Day && r.Pool == row.Pool })
		if i < 0 {
			totals = append(totals, row)
			continue
		}
		totals[i].BytesSent += row.BytesSent
		totals[i].BytesReceived += row.BytesReceived
	}
	return totals
}
