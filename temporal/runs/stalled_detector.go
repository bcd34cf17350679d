package runs

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"time"

	"go.temporal.io/api/serviceerror"
	temporalclient "go.temporal.io/sdk/client"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

const (
	checkInterval = 10 * time.Second
	checkTimeout  = time.Minute
	// minFailures lets a task survive a worker's restart or overload. Three failures take about 20 seconds.
	minFailures = 3
)

// StallDetector maintains the record of stalled workflows. Every worker runs one, and all share the record.
type StallDetector struct {
	Suspects *StallSuspects
	Temporal temporalclient.Client
	// Namespace is Temporal's.
	Namespace string
	// Kubernetes must bypass the cache. Record names the ConfigMap.
	Kubernetes client.Client
	Record     client.ObjectKey
	// WillRestart, if set, reports whether a workflow fails only until this worker restarts it, so that it needs no attention.
	WillRestart func(id string) bool
	Log         *slog.Logger
}

// Run checks periodically until ctx is canceled.
func (d *StallDetector) Run(ctx context.Context) error {
	failing := false

	wait.UntilWithContext(ctx, func(ctx context.Context) {
		err := d.Check(ctx)
		if err != nil && !failing && ctx.Err() == nil && !apierrors.IsConflict(err) {
			d.Log.Warn("cannot check for stalled workflows; retrying", "error", err)
		}

		failing = err != nil
	}, checkInterval)

	return nil
}

// Check records the suspects that are stalled, and removes the workflows that have continued or closed. A workflow that
// cannot be inspected keeps its state.
func (d *StallDetector) Check(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()

	recorded, record, problem := ReadStalled(ctx, d.Kubernetes, d.Record)
	if problem != nil {
		return problem
	}

	next := map[string]StalledWorkflow{}
	maps.Copy(next, recorded)

	inspected := map[string]int{}

	for _, id := range slices.Concat(slices.Sorted(maps.Keys(recorded)), d.Suspects.besides(recorded)) {
		if d.WillRestart != nil && d.WillRestart(id) {
			delete(next, id)

			continue
		}

		inspected[WorkflowKind(id)]++
		if inspected[WorkflowKind(id)] > MaxStalledPerKind {
			continue
		}

		switch w, failures, err := d.inspect(ctx, id); {
		case err != nil && !errors.As(err, new(*serviceerror.NotFound)):
			problem = fmt.Errorf("inspect workflow %s: %w", id, err)
		case failures == 0:
			delete(next, id)
			d.Suspects.Forget(id)
		case failures >= minFailures && w.Cause != recorded[id].Cause:
			next[id] = w
		}
	}

	if maps.Equal(next, recorded) {
		return problem
	}

	return errors.Join(problem, write(ctx, d.Kubernetes, record, next))
}
