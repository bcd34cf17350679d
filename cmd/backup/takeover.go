package backup

import (
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"example.com/fairlead/internal/pkg/kube"
)

const (
	flagTakeOver     = "take-over"
	flagNewInstances = "new-instances"
)

// confirmPlan is confirm for the restore of a file. It also reports whether the user agrees to replace the
// installation's generated tokens and CA.
func (o *restoreOptions) confirmPlan(cmd *cobra.Command, p *plan) (proceed, replaceCredentials bool, err error) {
	switch {
	case o.newInstances:
		// The original may keep running, so its copy must not accept its tokens.
		proceed, err = o.confirm(cmd, "Every Managed proxy gets a new instance. Continue?")
		return proceed, false, err
	case p.takesOver():
		proceed, err = o.confirmTakeover(cmd, p.ClusterID)
		return proceed, true, err
	}

	proceed, err = o.confirm(cmd, "Continue?")
	if proceed && !o.yes && len(p.differing) > 0 {
		return true, ask(cmd, "Take over the saved credentials, replacing "+listIDs(p.differing)+"?"), nil
	}

	return proceed, o.takeOver, err
}

// confirmTakeover is confirm for a change of the cluster ID. --yes does not cover that, because the workers of a
// drill would then replace and delete production's instances.
func (o *restoreOptions) confirmTakeover(cmd *cobra.Command, clusterID string) (bool, error) {
	willAsk := !o.yes && canPrompt(cmd)
	if !willAsk && !o.takeOver && !o.dryRun {
		return false, fmt.Errorf("this would take over the instances of cluster %s, and may delete them; nothing was written. "+
			"If that installation is stopped, pass --%s. For a drill or a staging copy, restore a backup with --%s", clusterID, flagTakeOver, flagNewInstances)
	}

	return o.confirm(cmd, "Two installations must never manage the same instances. Is the old one stopped, and should this one take over?")
}

// setClusterID sets the cluster ID, so that workers adopt the instances of Proxies that another tool, such as
// Velero, has restored.
func (o *restoreOptions) setClusterID(cmd *cobra.Command) error {
	ctx := cmd.Context()

	c, host, err := o.cluster(cmd)
	if err != nil {
		return err
	}

	own, _, err := listOwn(ctx, c)
	if err != nil {
		return err
	}

	current, _, err := kube.ClusterID(ctx, c)
	if err != nil {
		return err
	}

	byCluster := map[string]int{}
	for _, p := range ofKind(own, kindProxy) {
		byCluster[kube.OriginOf(p).Cluster]++
	}

	if n := byCluster[current]; n > 0 && current != o.clusterID {
		return fmt.Errorf("the instances of %s have the current cluster ID %s, and would be abandoned; delete those Proxies first", proxyCount(n), current)
	}
	printLine(cmd, "Setting the cluster ID of %s to %s (recorded on %d of its Proxies).", host, o.clusterID, byCluster[o.clusterID])

	if proceed, err := o.confirmTakeover(cmd, o.clusterID); !proceed {
		return err
	}

	if err := kube.TakeOver(ctx, c, o.clusterID, time.Now()); err != nil {
		return err
	}
	printLine(cmd, "Workers adopt the instances within seconds.")

	return nil
}
