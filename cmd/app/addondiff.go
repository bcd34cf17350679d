package app

import (
	"context"
	"errors"
	"time"

	temporalclient "go.temporal.io/sdk/client"
	"go.temporal.io/sdk/temporal"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/temporal/wire"
)

// diffTimeout ends a diff that no worker takes.
const diffTimeout = 90 * time.Second

// PlanSuspended has a worker make the plan, because the API cannot render. Concurrent requests share one run.
func (s *addonSets) PlanSuspended(ctx context.Context, a *addons.Addon) (digest, hash string, err error) {
	ctx, cancel := context.WithTimeout(ctx, diffTimeout)
	defer cancel()
	ref := wire.AddonRef{Name: a.Name, UID: string(a.UID)}
	options := temporalclient.StartWorkflowOptions{ID: "diff/" + wire.AddonID(ref), TaskQueue: wire.QueueAddons, WorkflowExecutionTimeout: diffTimeout}
	run, err := s.temporal.ExecuteWorkflow(ctx, options, wire.WorkflowAddonDiff, ref)
	if err != nil {
		return "", "", err
	}
	var preview wire.AddonPreview
	err = run.Get(ctx, &preview)
	if cause, ok := errors.AsType[*temporal.ApplicationError](err); ok {
		err = errors.New(cause.Message())
	}
	return preview.Plan, preview.PlanHash, err
}
