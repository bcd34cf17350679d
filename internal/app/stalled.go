package app

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/internal/pkg/runs/downgrade"
	"example.com/fairlead/internal/pkg/runs/stalled"
	"example.com/fairlead/internal/pkg/status/timeline"
	"example.com/fairlead/starter"
)

func (r *runner) stalledRecord() client.ObjectKey {
	return client.ObjectKey{Namespace: r.addons.system, Name: r.manager.scopedName("fairlead-stalled-workflows")}
}

func (r *runner) stallDetector() *stalled.Detector {
	return &stalled.Detector{
		Suspects: r.suspects, Temporal: r.temporal, Namespace: r.temporalOptions.Namespace,
		Kubernetes: r.live, Record: r.stalledRecord(), Log: r.log,
	}
}

// addDowngradeRepair restarts the workflows that a newer release has left behind, and records that in the timeline.
func (r *runner) addDowngradeRepair(signaller *starter.Signaller) error {
	recorder := &timeline.Recorder{Store: r.timelineStore(), Now: time.Now, Log: r.log}
	repairer := &downgrade.Repairer{Suspects: r.suspects, Temporal: r.temporal, Starter: signaller, Record: recorder.Record, Now: time.Now, Log: r.log}

	return errors.Join(r.mgr.Add(anyReplica(repairer.Run)), r.mgr.Add(anyReplica(func(ctx context.Context) error {
		recorder.Run(ctx)

		return nil
	})))
}

// cliFlags returns the flags with which the Temporal CLI reaches the installation's workflows. Without a state directory,
// they omit the address, because a pod's is not the one that a person uses.
func (c *connections) cliFlags(s *settings) string {
	flags := "--namespace " + s.temporalOptions.Namespace
	if s.stateDir != "" {
		flags += " --address " + s.temporalOptions.Address
	}

	if c.localTLS != nil {
		file := filepath.Join(s.stateDir, "temporal", "tls.pem")
		flags += fmt.Sprintf(" --tls-server-name %s --tls-ca-path %[2]q --tls-cert-path %[2]q --tls-key-path %[2]q", c.localTLS.ServerName, file)
	}

	return flags
}
