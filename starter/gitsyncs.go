package starter

import (
	"context"
	"errors"
	"log/slog"
	"time"

	enumspb "go.temporal.io/api/enums/v1"
	temporalclient "go.temporal.io/sdk/client"
	"go.temporal.io/sdk/temporal"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/manager"
	"sigs.k8s.io/controller-runtime/pkg/metrics"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/temporal/wire"
)

// AddGitSyncs watches GitSyncs once their CRD is installed, and restarts within a minute any
// workflow that was terminated or lost.
func AddGitSyncs(mgr manager.Manager, s *Signaller, log *slog.Logger) error {
	// The metrics collector is registered inside the check function, which runs only on the elected leader. If
	// every replica exported the metrics, sums across replicas would be too high.
	watching, collector := false, gitSyncMetrics{mgr.GetClient()}
	check := func(ctx context.Context) error {
		var list addons.GitSyncList
		err := mgr.GetAPIReader().List(ctx, &list)
		if err == nil && !watching {
			err = addWatch(mgr, gitSyncKind(s))
			if watching = err == nil; watching {
				err = metrics.Registry.Register(collector)
			}
		}
		for i := range list.Items {
			err = errors.Join(err, s.ensureGitSync(ctx, gitSyncWorkflow(keyOf(&list.Items[i]))))
		}
		return err
	}
	return mgr.Add(manager.RunnableFunc(func(ctx context.Context) error {
		defer metrics.Registry.Unregister(collector)
		wait.UntilWithContext(ctx, func(ctx context.Context) {
			if err := check(ctx); err != nil && !meta.IsNoMatchError(err) && ctx.Err() == nil {
				log.WarnContext(ctx, "cannot check GitSync workflows; retrying in a minute", "error", err)
			}
		}, time.Minute)
		return nil
	}))
}

func gitSyncKind(s *Signaller) kind[*addons.GitSync] {
	return kind[*addons.GitSync]{
		resend:    time.Minute,
		name:      "GitSync",
		newObject: func() *addons.GitSync { return &addons.GitSync{} },
		inputs:    func(_ context.Context, _ client.Reader, g *addons.GitSync) (string, error) { return g.Inputs(), nil },
		observed:  func(g *addons.GitSync) string { return g.Status.ObservedInputs },
		changed: func(ctx context.Context, k key) error {
			return s.signalWithStart(ctx, gitSyncWorkflow(k), wire.SignalChanged, nil)
		},
		gone: func(ctx context.Context, k key) error {
			return s.signalIfRunning(ctx, gitSyncWorkflow(k), wire.SignalChanged)
		},
	}
}

func gitSyncWorkflow(k key) workflowSpec {
	ref := wire.GitSyncRef{Name: k.Name, UID: string(k.UID)}
	return workflowSpec{
		id: wire.GitSyncID(ref), title: "GitSync " + k.Name, workflow: wire.WorkflowGitSync, queue: wire.QueueGitSync,
		attributes: []temporal.SearchAttributeUpdate{wire.KeyKubeName.ValueSet(k.Name)},
		input:      ref,
	}
}

// ensureGitSync starts a GitSync's workflow unless it is running. Unlike a signal, this adds no event to the
// history of a running workflow.
func (s *Signaller) ensureGitSync(ctx context.Context, spec workflowSpec) error {
	_, err := s.Temporal.ExecuteWorkflow(ctx, temporalclient.StartWorkflowOptions{
		ID: spec.id, TaskQueue: spec.queue,
		WorkflowIDConflictPolicy: enumspb.WORKFLOW_ID_CONFLICT_POLICY_USE_EXISTING,
		Memo:                     map[string]any{wire.MemoTitle: spec.title},
		TypedSearchAttributes:    temporal.NewSearchAttributes(spec.attributes...),
	}, spec.workflow, spec.input)
	return err
}
