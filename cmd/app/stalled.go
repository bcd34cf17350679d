package app

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/pkg/text"
	"example.com/fairlead/internal/status/timeline"
	"example.com/fairlead/starter"
	"example.com/fairlead/temporal/runs"
	"example.com/fairlead/temporal/wire"
	"example.com/fairlead/worker/planversion"
)

func (r *runner) stalledRecord() client.ObjectKey {
	return client.ObjectKey{Namespace: r.addons.system, Name: r.manager.scopedName("fairlead-stalled-workflows")}
}

// addWorkflowRepair restarts the workflows that other releases have left behind, and records that in the timeline.
// It also records the workflows that are stalled for any other cause.
// Restarts begin once polling is closed. Until then, as while the CRDs are too old, only an older worker may be running, and
// that could not execute the new runs.
func (r *runner) addWorkflowRepair(signaller *starter.Signaller, polling <-chan struct{}) error {
	recorder := &timeline.Recorder{Store: r.timelineStore(), Now: time.Now, Log: r.log}
	repairer := &planversion.Repairer{
		Suspects: r.suspects, Temporal: r.temporal, Starter: signaller, Record: recorder.Record, RefuseSync: r.refuseSync, Alone: r.alone, Now: time.Now, Log: r.log,
	}
	detector := &runs.StallDetector{
		Suspects: r.suspects, Temporal: r.temporal, Namespace: r.temporalOptions.Namespace,
		Kubernetes: r.live, Record: r.stalledRecord(), WillRestart: repairer.WillRestart, Log: r.log,
	}

	// Add-ons come first, because people wait for them, and there may be thousands of proxies.
	if r.manager.managesAddons() {
		repairer.Queues = []string{wire.QueueAddons, wire.QueueGitSync}
	}

	if r.manager.managesProxies() {
		repairer.Queues = append(repairer.Queues, wire.QueuePools, wire.QueueMain)
	}

	repair := func(ctx context.Context) error {
		select {
		case <-polling:
			return repairer.Run(ctx)
		case <-ctx.Done():
			return nil
		}
	}

	return errors.Join(r.mgr.Add(anyReplica(detector.Run)), r.mgr.Add(anyReplica(repair)), r.mgr.Add(anyReplica(func(ctx context.Context) error {
		recorder.Run(ctx)

		return nil
	})))
}

// refuseSync emits the Event with which an Addon's workflow would refuse a sync request.
func (r *runner) refuseSync(ctx context.Context, addon wire.AddonRef, message string) error {
	now := metav1.Now()

	return r.live.Create(ctx, &corev1.Event{
		ObjectMeta:     metav1.ObjectMeta{Namespace: metav1.NamespaceDefault, GenerateName: addon.Name + "-"},
		InvolvedObject: corev1.ObjectReference{APIVersion: addons.GroupVersion.String(), Kind: "Addon", Name: addon.Name, UID: types.UID(addon.UID)},
		Source:         corev1.EventSource{Component: "fairlead"},
		Type:           corev1.EventTypeWarning, Reason: "SyncRefused", Message: message,
		FirstTimestamp: now, LastTimestamp: now, Count: 1,
	})
}

// cliFlags returns the flags with which the Temporal CLI reaches the installation's workflows. Without a state directory,
// they omit the address, because a pod's is not the one that a person uses.
func (c *connections) cliFlags(s *settings) string {
	flags := "--namespace " + text.ShellWord(s.temporalOptions.Namespace)
	if s.stateDir != "" {
		flags += " --address " + text.ShellWord(s.temporalOptions.Address)
	}

	if c.localTLS != nil {
		file := filepath.Join(s.stateDir, "temporal", "tls.pem")
		flags += fmt.Sprintf(" --tls-server-name %s --tls-ca-path %[2]s --tls-cert-path %[2]s --tls-key-path %[2]s", c.localTLS.ServerName, text.ShellWord(file))
	}

	return flags
}
