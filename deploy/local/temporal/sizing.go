package temporal

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
)

// onePartitionFile marks a database whose task queues have always had one partition.
const onePartitionFile = "one-partition"

// gcPercent is the server's default GOGC. The heap of a burst stays in use, fragmented, while the server is idle.
const gcPercent = "50"

// smallServer holds the dynamic configuration for one shard and one client. Temporal's defaults are for a shared cluster.
var smallServer = []string{
	// The defaults start 2,240 goroutines, which share one database connection.
	"history.transferProcessorSchedulerWorkerCount=32",
	"history.timerProcessorSchedulerWorkerCount=16",
	"history.visibilityProcessorSchedulerWorkerCount=4",
	"history.memoryTimerProcessorSchedulerWorkerCount=4",
	"history.ReplicationProcessorSchedulerWorkerCount=1",
	"history.ReplicationLowPriorityProcessorSchedulerWorkerCount=1",

	// By default, a finished or idle run stays cached until 128,000 others displace it.
	`history.cacheTTL="1m"`,
	`history.cacheBackgroundEvict={"Enabled":true}`,
	// This cache serves only replication.
	"history.xdcCacheMaxSizeBytes=1",

	// A run that closes before this refresh misses the retention that `fairlead dev` sets at its first start.
	`system.namespaceCacheRefreshInterval="10s"`,
	// Fairlead uses none of the features that these poll for.
	`matching.nexusEndpointsRefreshInterval="10m"`,
	// Zero, which should disable this, makes the server spin once a task queue is unloaded.
	`matching.ephemeralDataUpdateInterval="1m"`,
	"system.enableParentClosePolicyWorker=false",
	"system.enableDeploymentVersions=false",
	"frontend.WorkerHeartbeatsEnabled=false",
	"worker.ScannerMaxConcurrentActivityTaskPollers=1",
	"worker.ScannerMaxConcurrentWorkflowTaskPollers=2",
}

// sizingFlags returns the flags that fit the server to one machine.
func (o Options) sizingFlags() (flags []string, err error) {
	for _, setting := range smallServer {
		flags = append(flags, "--dynamic-config-value="+setting)
	}
	// One partition saves polling four, and forwarding each task between them. In a database that was used with four,
	// it would strand tasks.
	marker := filepath.Join(o.Dir, onePartitionFile)
	if _, err := os.Stat(filepath.Join(o.Dir, databaseFile)); errors.Is(err, os.ErrNotExist) {
		if err := os.WriteFile(marker, nil, 0o600); err != nil {
			return nil, fmt.Errorf("mark Temporal's new database: %w", err)
		}
	}
	if _, err := os.Stat(marker); err == nil {
		flags = append(flags,
			"--dynamic-config-value=matching.numTaskqueueReadPartitions=1",
			"--dynamic-config-value=matching.numTaskqueueWritePartitions=1",
		)
	}
	return flags, nil
}
