// Package downgrade restarts the workflows that a newer release has left behind. A run that has moved to a newer plan
// version fails every task on this worker.
//
// Each worker names its plan version in the identity with which it polls, and a run's history has that of the run
// (version.go). Once no worker that supports the run has polled for a minute, the run is terminated (repair.go).
package downgrade

import (
	"fmt"
	"os"
	"strings"

	commonpb "go.temporal.io/api/common/v1"
	historypb "go.temporal.io/api/history/v1"
	"go.temporal.io/sdk/converter"

	"example.com/fairlead/temporal/wire"
	"example.com/fairlead/workflows/addon"
	"example.com/fairlead/workflows/gitsync"
	"example.com/fairlead/workflows/pool"
	"example.com/fairlead/workflows/proxy"
)

// identityVersion precedes the plan version in a worker's identity. Other releases read it.
const identityVersion = " plan-version="

// objectKind is a kind of object that has a workflow.
type objectKind struct {
	name string
	// idPrefix begins the IDs of its workflows and operations. A task queue may have others, such as the sweeps.
	idPrefix string
	// version is the newest plan version that this release supports.
	version int
}

// kinds has the kind that each task queue serves.
var kinds = map[string]objectKind{
	wire.QueueAddons:  {name: "Addon", idPrefix: "addon/", version: addon.Version},
	wire.QueueMain:    {name: "Proxy", idPrefix: "proxy/", version: proxy.Version},
	wire.QueuePools:   {name: "ProxyPool", idPrefix: "pool/", version: pool.Version},
	wire.QueueGitSync: {name: "GitSync", idPrefix: "gitsync/", version: gitsync.Version},
}

// Identity returns the identity of this process on a task queue: that of the SDK, followed by the plan version. It is
// empty for a task queue without plan versions.
func Identity(queue string) string {
	kind, versioned := kinds[queue]
	if !versioned {
		return ""
	}

	host, _ := os.Hostname() // the name is only for people

	return fmt.Sprintf("%d@%s@%s%d", os.Getpid(), host, identityVersion, kind.version)
}

// versionOfWorker returns the plan version in a worker's identity. It is 0 for 0.11.0 and earlier.
func versionOfWorker(identity string) (version int) {
	_, number, _ := strings.Cut(identity, identityVersion)
	_, _ = fmt.Sscan(number, &version)

	return version
}

// versionOfEvent returns the plan version that a history event records, or 0. A run starts with the version in its input,
// and moves up with workflow.GetVersion.
func versionOfEvent(e *historypb.HistoryEvent) (version int) {
	if started := e.GetWorkflowExecutionStartedEventAttributes(); started != nil {
		var in struct {
			Version int
			// Run is in the input of an operation.
			Run struct{ Version int }
		}

		decode(started.GetInput(), &in)

		return max(in.Version, in.Run.Version)
	}

	var change string

	details := e.GetMarkerRecordedEventAttributes().GetDetails()
	decode(details["change-id"], &change)

	// Pools and GitSyncs have one change ID, whose value is the version. The others have an ID for each version.
	if change == "plan" {
		decode(details["version"], &version)
	} else {
		_, _ = fmt.Sscanf(change, "plan-%d", &version)
	}

	return version
}

// decode leaves value as it is if the payloads are missing, or have another type.
func decode[T any](payloads *commonpb.Payloads, value *T) {
	_ = converter.GetDefaultDataConverter().FromPayloads(payloads, value)
}
