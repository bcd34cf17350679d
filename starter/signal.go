package starter

import (
	"context"
	"errors"
	"fmt"

	enumspb "go.temporal.io/api/enums/v1"
	"go.temporal.io/api/serviceerror"
	temporalclient "go.temporal.io/sdk/client"
	"go.temporal.io/sdk/temporal"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/temporal/wire"
	"example.com/fairlead/workflows/addon"
	"example.com/fairlead/workflows/proxy"
)

// Signaller starts and signals the workflows of Kubernetes objects.
type Signaller struct {
	Temporal temporalclient.Client
}

// Changed signals the workflow of ref, and starts it if it is not running.
func (s *Signaller) Changed(ctx context.Context, ref wire.ProxyRef) error {
	return s.signalWithStart(ctx, proxyWorkflow(ref), wire.SignalChanged, nil)
}

// Observed notifies the workflow of ref that the Proxy's actual instance, such as its VM or pod, may no longer
// match the Proxy's status.
func (s *Signaller) Observed(ctx context.Context, ref wire.ProxyRef) error {
	return s.signalWithStart(ctx, proxyWorkflow(ref), wire.SignalObserved, nil)
}

// Health sends a probe result to the workflow of ref. It also starts the workflow, because an idle proxy whose
// workflow was terminated gets no other event.
func (s *Signaller) Health(ctx context.Context, ref wire.ProxyRef, h wire.Health) error {
	return s.signalWithStart(ctx, proxyWorkflow(ref), wire.SignalHealth, h)
}

// OperationHealth sends a probe result to the operation with the given workflow ID. It fails if that has closed.
func (s *Signaller) OperationHealth(ctx context.Context, id string, h wire.Health) error {
	if err := s.Temporal.SignalWorkflow(ctx, id, "", wire.SignalHealth, h); err != nil {
		return fmt.Errorf("signal %s to the operation %s: %w", wire.SignalHealth, id, err)
	}

	return nil
}

// Gone signals the workflow of a deleted Proxy, if it is still running.
func (s *Signaller) Gone(ctx context.Context, ref wire.ProxyRef) error {
	return s.signalIfRunning(ctx, proxyWorkflow(ref), wire.SignalChanged)
}

// Lease notifies the workflow of ref, if it is running, that its leases have changed.
func (s *Signaller) Lease(ctx context.Context, ref wire.ProxyRef) error {
	return s.signalIfRunning(ctx, proxyWorkflow(ref), wire.SignalLease)
}

// AddonChanged signals the workflow of ref, and starts it if it is not running.
func (s *Signaller) AddonChanged(ctx context.Context, ref wire.AddonRef) error {
	return s.signalWithStart(ctx, addonWorkflow(ref), wire.SignalChanged, nil)
}

// AddonMoved notifies the workflow of ref that the add-on's source or values have changed, so that a failed
// add-on retries at once.
func (s *Signaller) AddonMoved(ctx context.Context, ref wire.AddonRef) error {
	return s.signalWithStart(ctx, addonWorkflow(ref), wire.SignalMoved, nil)
}

// AddonGone signals the workflow of a deleted Addon, if it is still running.
func (s *Signaller) AddonGone(ctx context.Context, ref wire.AddonRef) error {
	return s.signalIfRunning(ctx, addonWorkflow(ref), wire.SignalChanged)
}

// workflowSpec describes how to start the workflow of one object.
type workflowSpec struct {
	id, title, workflow, queue string
	attributes                 []temporal.SearchAttributeUpdate
	input                      any
	// priority is the task priority of the workflow and its activities. It applies only if the signal starts
	// the workflow.
	priority temporal.Priority
}

func proxyWorkflow(ref wire.ProxyRef) workflowSpec {
	return workflowSpec{
		id: wire.ProxyID(ref), title: "Proxy " + ref.String(), workflow: wire.WorkflowProxy, queue: wire.QueueMain,
		attributes: []temporal.SearchAttributeUpdate{
			wire.KeyKubeNamespace.ValueSet(ref.Namespace),
			wire.KeyKubeName.ValueSet(ref.Name),
			wire.KeyProxyPhase.ValueSet(wire.PhasePending),
		},
		input: proxy.Input{Proxy: ref, Version: proxy.Version},
	}
}

func addonWorkflow(ref wire.AddonRef) workflowSpec {
	return workflowSpec{
		id: wire.AddonID(ref), title: "Add-on " + ref.String(), workflow: wire.WorkflowAddon, queue: wire.QueueAddons,
		attributes: []temporal.SearchAttributeUpdate{
			wire.KeyKubeName.ValueSet(ref.Name),
			wire.KeyAddonPhase.ValueSet(string(addons.PhasePending)),
		},
		input: addon.Input{Addon: ref, Version: addon.Version},
	}
}

func (s *Signaller) signalWithStart(ctx context.Context, spec workflowSpec, signal string, arg any) error {
	_, err := s.Temporal.SignalWithStartWorkflow(ctx, spec.id, signal, arg, temporalclient.StartWorkflowOptions{
		TaskQueue:                spec.queue,
		WorkflowIDReusePolicy:    enumspb.WORKFLOW_ID_REUSE_POLICY_ALLOW_DUPLICATE,
		WorkflowIDConflictPolicy: enumspb.WORKFLOW_ID_CONFLICT_POLICY_USE_EXISTING,
		Memo:                     map[string]any{wire.MemoTitle: spec.title},
		Priority:                 spec.priority,
		StaticSummary:            spec.title,
		TypedSearchAttributes:    temporal.NewSearchAttributes(spec.attributes...),
	}, spec.workflow, spec.input)
	if err != nil {
		return fmt.Errorf("signal %s to the workflow of %s: %w", signal, spec.title, err)
	}
	return nil
}

func (s *Signaller) signalIfRunning(ctx context.Context, spec workflowSpec, signal string) error {
	err := s.Temporal.SignalWorkflow(ctx, spec.id, "", signal, nil)
	var notFound *serviceerror.NotFound
	if err != nil && !errors.As(err, &notFound) {
		return fmt.Errorf("signal %s to the workflow of %s: %w", signal, spec.title, err)
	}
	return nil
}
