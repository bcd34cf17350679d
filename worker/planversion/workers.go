package planversion

import (
	"context"
	"fmt"
	"os"
	"strings"
	"time"

	enumspb "go.temporal.io/api/enums/v1"
)

const (
	// quietPeriod is how long no worker that supports a run may have polled. Temporal notes when a poll begins, and holds
	// an idle one open for a minute, so the period is a little longer.
	quietPeriod = 70 * time.Second
	// maxGap is the longest time between two checks of one quiet period.
	maxGap = 3 * checkInterval
)

// These precede the plan versions in a worker's identity. Other releases read them.
const (
	identityOldest = " oldest-plan-version="
	identityNewest = " plan-version="
)

// Identity returns the identity of this process on a task queue: that of the SDK, followed by the plan versions. It is
// empty for a task queue without plan versions.
func Identity(queue string) string {
	kind, versioned := kinds[queue]
	if !versioned {
		return ""
	}

	host, _ := os.Hostname() // the name is only for people

	return fmt.Sprintf("%d@%s@%s%d%s%d", os.Getpid(), host, identityOldest, kind.oldest, identityNewest, kind.newest)
}

// need is a plan version that a run requires, and that this worker does not support.
type need struct {
	queue   string
	version int
}

func (n need) isOlder() bool { return n.version < kinds[n.queue].oldest }

// isMetBy reports whether a worker may execute the run. A worker of 0.12.0 names no oldest version, and earlier ones
// name none at all.
func (n need) isMetBy(identity string) bool {
	if n.isOlder() {
		return versionAfter(identityOldest, identity) <= n.version
	}

	return versionAfter(identityNewest, identity) >= n.version
}

// versionAfter returns the number that follows a label in a worker's identity, or 0.
func versionAfter(label, identity string) (version int) {
	_, number, _ := strings.Cut(identity, label)
	_, _ = fmt.Sscan(number, &version)

	return version
}

// quiet is a period in which no worker that meets a need has polled.
type quiet struct {
	// lastPoll is by Temporal's clock, which may differ from ours.
	lastPoll       time.Time
	since, checked time.Time
}

// workersAreGone reports whether no worker that meets a need has polled for quietPeriod. Temporal forgets the pollers when
// it restarts, so the period counts only while it is being observed.
func (r *Repairer) workersAreGone(ctx context.Context, n need) (bool, error) {
	if r.Alone {
		return true, nil
	}

	// All older runs of a queue share one period.
	n.version = max(n.version, kinds[n.queue].oldest-1)

	queue, err := r.Temporal.DescribeTaskQueue(ctx, n.queue, enumspb.TASK_QUEUE_TYPE_WORKFLOW)
	if err != nil {
		clear(r.quiet)

		return false, err
	}

	now := r.Now()

	period, known := r.quiet[n]
	if !known || now.Sub(period.checked) > maxGap {
		period.since = now
	}

	for _, poller := range queue.GetPollers() {
		if at := poller.GetLastAccessTime().AsTime(); n.isMetBy(poller.GetIdentity()) && at.After(period.lastPoll) {
			period = quiet{lastPoll: at, since: now}
		}
	}

	period.checked = now
	r.quiet[n] = period

	return now.Sub(period.since) >= quietPeriod, nil
}
