package starter

import (
	"context"
	"fmt"
	"time"

	enumspb "go.temporal.io/api/enums/v1"
	temporalclient "go.temporal.io/sdk/client"

	"example.com/fairlead/temporal/wire"
)

// The starter stores the activity timeline and the active alerts, and polls provider health for alerts.
// +kubebuilder:rbac:namespace=fairlead-system,groups="",resources=configmaps,verbs=get;list;create;update
// +kubebuilder:rbac:groups=crawl.example.com,resources=providerhealth,verbs=list

const notifyTimeout = 10 * time.Second

// Notify starts the workflow that delivers one notification to one receiver, unless that workflow has been started
// before.
func (s *Signaller) Notify(ctx context.Context, d wire.Delivery) error {
	ctx, cancel := context.WithTimeout(ctx, notifyTimeout)
	defer cancel()
	n := d.Notification
	_, err := s.Temporal.ExecuteWorkflow(ctx, temporalclient.StartWorkflowOptions{
		ID: wire.NotifyID(d.Receiver, n.ID), TaskQueue: wire.QueueNotifications,
		WorkflowIDReusePolicy: enumspb.WORKFLOW_ID_REUSE_POLICY_REJECT_DUPLICATE, // for a duplicate, the SDK returns the earlier run instead of an error
		Memo:                  map[string]any{wire.MemoTitle: fmt.Sprintf("%s of %s %s", n.Type, n.Kind, n.Name)},
	}, wire.WorkflowNotify, d)
	if err != nil {
		return fmt.Errorf("start the delivery to %s: %w", d.Receiver, err)
	}
	return nil
}
