package addon

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/plan"
	"example.com/fairlead/internal/addons/storage"
	"example.com/fairlead/internal/pkg/kube"
)

// This file keeps a Job with a TTL from running twice when its sync does not finish.

// recordJobTimeout bounds the record of a Job, which continues after the sync is canceled.
const recordJobTimeout = 10 * time.Second

// jobRecorder returns apply.Applier.RecordJob for the running sync of o.
func (a *Activities) jobRecorder(o *addons.Addon) func(context.Context, plan.Owned) error {
	var mu sync.Mutex

	marked := o.DeepCopy()

	return func(ctx context.Context, job plan.Owned) error {
		mu.Lock()
		defer mu.Unlock()

		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), recordJobTimeout)
		defer cancel()

		// The patch has no lock, so that it cannot conflict with a status. Only this sync writes the annotation.
		storage.RecordJob(marked, job)

		if err := a.Client.Patch(ctx, marked.DeepCopy(), client.MergeFrom(o), kube.FieldOwner); err != nil {
			return fmt.Errorf("record the Job in Addon %s: %w", o.Name, err)
		}

		return nil
	}
}

// previousInventory returns the inventory that p was computed from, with the Jobs that earlier attempts have written since.
func previousInventory(ctx context.Context, sets storage.Sets, p storage.Plan) (storage.Inventory, error) {
	previous, err := sets.InputsOf(p).RequireInventory(ctx)
	if err != nil || !slices.ContainsFunc(p.Items, func(item plan.Item) bool { return item.Content != "" }) {
		return previous, err
	}

	current, err := sets.RequireInventory(ctx)

	return previous.WithJobs(current), err
}
