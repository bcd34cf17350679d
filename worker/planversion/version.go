// Package planversion restarts the workflows whose plan version this release does not support: a newer one after a
// downgrade, or one from before the previous release. Such a run fails every task on this worker.
//
// Each worker names its plan versions in the identity with which it polls, and a run's history has that of the run
// (version.go). A worker checks all runs when it starts, and any whose task fails (repair.go). It restarts a run that
// another worker may be executing only once those workers are gone (workers.go). The new run continues from the
// object's status (restart.go).
package planversion

import (
	"context"
	"fmt"
	"slices"

	commonpb "go.temporal.io/api/common/v1"
	enumspb "go.temporal.io/api/enums/v1"
	historypb "go.temporal.io/api/history/v1"
	temporalclient "go.temporal.io/sdk/client"
	"go.temporal.io/sdk/converter"

	"example.com/fairlead/temporal/wire"
	"example.com/fairlead/workflows/addon"
	"example.com/fairlead/workflows/gitsync"
	"example.com/fairlead/workflows/pool"
	"example.com/fairlead/workflows/proxy"
)

// objectKind is a kind of object that has a workflow.
type objectKind struct {
	name, workflow string
	// idPrefix begins the IDs of its workflows and operations. A task queue may have others, such as the sweeps.
	idPrefix string
	// oldest and newest are the plan versions that this release supports.
	oldest, newest int
	// versionInInput is false if a run records its version only in a marker, before its first activity.
	versionInInput bool
}

// kinds has the kind that each task queue serves.
var kinds = map[string]objectKind{
	wire.QueueAddons: {
		name: "Addon", workflow: wire.WorkflowAddon, idPrefix: "addon/",
		oldest: addon.Oldest, newest: addon.Version, versionInInput: true,
	},
	wire.QueueMain: {
		name: "Proxy", workflow: wire.WorkflowProxy, idPrefix: "proxy/",
		oldest: proxy.Oldest, newest: proxy.Version, versionInInput: true,
	},
	wire.QueuePools:   {name: "ProxyPool", workflow: wire.WorkflowPool, idPrefix: "pool/", oldest: pool.Oldest, newest: pool.Version},
	wire.QueueGitSync: {name: "GitSync", workflow: wire.WorkflowGitSync, idPrefix: "gitsync/", oldest: gitsync.Oldest, newest: gitsync.Version},
}

// history is what a run's events say about it.
type history struct {
	// versions has the plan version with which the run began, and each to which it has moved. It is empty for a pool
	// or GitSync that has not started to reconcile.
	versions []int
	// unwritten counts the sync requests that the run has received, but has not started to write to the Addon.
	unwritten int
}

// unsupported returns a version of the run that this worker cannot replay, if there is one.
func (h history) unsupported(kind objectKind) (version int, found bool) {
	if len(h.versions) == 0 {
		return 0, false
	}

	if latest := slices.Max(h.versions); latest > kind.newest {
		return latest, true
	}

	// A run that has moved up would still replay its first steps with the earlier version.
	return h.versions[0], h.versions[0] < kind.oldest
}

func readHistory(ctx context.Context, temporal temporalclient.Client, kind objectKind, run *commonpb.WorkflowExecution) (h history, err error) {
	events := temporal.GetWorkflowHistory(ctx, run.GetWorkflowId(), run.GetRunId(), false, enumspb.HISTORY_EVENT_FILTER_TYPE_ALL_EVENT)

	for events.HasNext() {
		e, err := events.Next()
		if err != nil {
			return h, err
		}

		h.add(kind, e)
	}

	return h, nil
}

func (h *history) add(kind objectKind, e *historypb.HistoryEvent) {
	started := e.GetWorkflowExecutionStartedEventAttributes()
	activity := e.GetActivityTaskScheduledEventAttributes()

	switch {
	case started != nil && kind.versionInInput:
		var in struct {
			Version int
			Asks    []struct{}
			// Run is in the input of an operation.
			Run struct{ Version int }
		}

		decode(started.GetInput(), &in)
		h.versions = []int{max(in.Version, in.Run.Version)}
		h.unwritten = len(in.Asks)
	case e.GetWorkflowExecutionSignaledEventAttributes().GetSignalName() == wire.SignalSync:
		h.unwritten++
	case activity.GetActivityType().GetName() == wire.ActivityAddonRequestSync:
		h.unwritten = max(h.unwritten-1, 0) // an update has this activity, but no signal
	case activity != nil && len(h.versions) == 0: // the first version recorded no marker
		h.versions = []int{0}
	default:
		if version := versionOfMarker(e.GetMarkerRecordedEventAttributes()); version > 0 {
			h.versions = append(h.versions, version)
		}
	}
}

// versionOfMarker returns the plan version that a call of workflow.GetVersion has recorded, or 0.
func versionOfMarker(marker *historypb.MarkerRecordedEventAttributes) (version int) {
	var change string

	decode(marker.GetDetails()["change-id"], &change)

	// Pools and GitSyncs have one change ID, whose value is the version. The others have an ID for each version.
	if change == "plan" {
		decode(marker.GetDetails()["version"], &version)
	} else {
		_, _ = fmt.Sscanf(change, "plan-%d", &version)
	}

	return version
}

// decode leaves value as it is if the payloads are missing, or have another type.
func decode[T any](payloads *commonpb.Payloads, value *T) {
	_ = converter.GetDefaultDataConverter().FromPayloads(payloads, value)
}
