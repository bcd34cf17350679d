package cluster_test

import (
	"testing"
)

func TestOperatorsAreReadByTheirConventions(t *testing.T) {
	t.Parallel()

	const (
		ready  = "{type: Ready, status: 'True'}"
		volume = "apiVersion: longhorn.io/v1beta2\nkind: Volume\nstatus: "
	)

	boat := func(status string) string {
		return "apiVersion: example.com/v1\nkind: Boat\nmetadata: {generation: 2}\nstatus: {" + status + "}"
	}
	conditions := func(list string) string { return boat("conditions: [" + list + "]") }

	judge(t, []judgeCase{
		{"a state", boat("currentState: ConfigError, message: no sail"), degraded("status.currentState is ConfigError: no sail")},
		{"a sentence", boat("phase: Cluster is in an unrecoverable state"), degraded("status.phase is Cluster is in an unrecoverable state")},
		{"a flag", boat("healthy: false"), degraded("status.healthy is false")},
		{"an error", boat("failureMessage: aground"), degraded("status.failureMessage is aground")},
		{"a component", boat("masts: [{state: Up}, {state: FAILED}]"), degraded("status.masts[1].state is FAILED")},
		{"an explained warning", boat("state: Warning, reason: no port"), degraded("status.state is Warning: no port")},
		{"a true failure", conditions("{type: SpecError, status: 'True', message: no hull}"), degraded("status.conditions[SpecError] is True: no hull")},
		{"a false success", conditions("{type: Synced, status: 'False'}"), degraded("status.conditions[Synced] is False")},
		{"unready with an error", conditions("{type: Ready, status: 'False', reason: ErrLogin}"), degraded("status.conditions[Ready] is False: ErrLogin")},
		{"ready with the old spec", conditions(ready + ", {type: Synced, status: 'False', reason: ReconcileError}"), degraded("status.conditions[Synced] is False: ReconcileError")},

		{"a failure with an old generation", boat("observedGeneration: 1, phase: Failure"), degraded("status.phase is Failure")},
		{"stalled with an old generation", boat("observedGeneration: 1, conditions: [{type: Stalled, status: 'True', message: aground}]"), degraded("aground")},
		{"Rook retains Ready", boat("phase: Progressing, state: Error, conditions: [" + ready + "]"), degraded("status.state is Error")},
		{"Ceph fails in an upgrade", boat("observedGeneration: 1, ceph: {health: HEALTH_ERR}, conditions: [" + ready + "]"), degraded("status.ceph.health is HEALTH_ERR")},

		{"progress", boat("phase: Pending"), progressing("status.phase is Pending")},
		{"a failover", boat("phase: Failing over"), progressing("status.phase is Failing over")},
		{"progress explains a condition", boat("phase: Updating, conditions: [{type: Healthy, status: 'False'}]"), progressing("status.phase is Updating")},

		{"a pause explains a condition", boat("phase: Paused, conditions: [{type: Healthy, status: 'False'}]"), healthy},
		{"a finished rollout", conditions("{type: Progressing, status: 'True', reason: NewReplicaSetAvailable}"), healthy},
		{"a disabled feature", conditions("{type: BackupHealthy, status: 'False', reason: Disabled}"), healthy},
		{"negations", boat("state: NoError, error: none, conditions: [{type: NotDegraded, status: 'True'}, {type: Failed, status: 'False', reason: Failed}]"), healthy},
		{"the past", boat("history: [{phase: Failed}], lastRun: {state: Error}, ceph: {previousHealth: HEALTH_ERR}"), healthy},
		{"names and counts", boat("name: error-pages, failed: 3, errors: [], labels: {state: failed}"), healthy},
		{"Ready outweighs details", boat("masts: [{state: Failed}], conditions: [{type: BackupFailed, status: 'True'}, " + ready + "]"), healthy},
		{"a component outweighs its details", boat("byPod: [{enforced: true, enforcementPointsStatus: [{state: error}]}]"), healthy},
		{"a component's own error", boat("byPod: [{enforced: true, error: no hull}]"), degraded("status.byPod[0].error is no hull")},
		{"a drain after a failed backup", boat("phase: Waiting, conditions: [{type: LastBackupSucceeded, status: 'False', reason: LastBackupFailed}]"), progressing("status.phase is Waiting")},
		{"one member is drained", boat("phase: Running, health: yellow, members: [{state: Unhealthy}]"), healthy},
		{"a former ancestor", boat("ancestors: [{conditions: [{type: Accepted, status: 'False', observedGeneration: 1}]}]"), healthy},
		{"a built-in kind", "apiVersion: autoscaling/v2\nkind: HorizontalPodAutoscaler\nstatus: {conditions: [{type: Failed, status: 'True'}]}", healthy},

		{"a volume in a drain", volume + "{robustness: degraded, conditions: [{type: Scheduled, status: 'False', reason: ReplicaSchedulingFailure}]}", healthy},
		{"a lost volume", volume + "{robustness: faulted}", degraded("status.robustness is faulted")},
	})
}
