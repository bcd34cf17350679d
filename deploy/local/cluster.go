package local

import (
	"context"

	"golang.org/x/sync/errgroup"

	"example.com/fairlead/deploy"
	"example.com/fairlead/deploy/local/child"
	"example.com/fairlead/deploy/local/controlplane"
	"example.com/fairlead/deploy/local/node"
)

// ClusterOptions configures StartCluster.
type ClusterOptions struct {
	// ControlPlane configures the control plane. If Node is set, the node overrides Prefix, Address and
	// ServiceCIDR.
	ControlPlane controlplane.Options
	// Node is nil for a cluster without nodes.
	Node *node.Options
}

// Cluster is a running Kubernetes cluster with Fairlead's CRDs installed.
type Cluster struct {
	*controlplane.ControlPlane
	// Node is nil in a cluster without nodes.
	Node *node.Node
}

// StartCluster starts a cluster whose servers run as children of group. It returns a non-nil Cluster even on
// error. In that case, the caller must stop the group and then call Close.
func StartCluster(ctx context.Context, group *child.Group, o ClusterOptions) (*Cluster, error) {
	c := &Cluster{}
	if o.Node == nil {
		return c, c.start(ctx, group, o)
	}
	var err error
	if c.Node, err = node.Open(ctx, *o.Node); err != nil {
		return c, err
	}
	o.ControlPlane.Prefix = c.Node.Prefix()
	o.ControlPlane.Address = c.Node.Address()
	o.ControlPlane.ServiceCIDR = c.Node.ServiceCIDR()

	tasks, tasksCtx := errgroup.WithContext(ctx)
	tasks.Go(func() error { return c.Node.StartRuntime(tasksCtx, group) })
	tasks.Go(func() error { return c.start(tasksCtx, group, o) })
	if err := tasks.Wait(); err != nil {
		return c, err
	}
	return c, c.Node.Join(ctx, group, c.ControlPlane)
}

// start runs the control plane and installs Fairlead's CRDs and RBAC manifests.
func (c *Cluster) start(ctx context.Context, group *child.Group, o ClusterOptions) error {
	var err error
	if c.ControlPlane, err = controlplane.Start(ctx, group, o.ControlPlane); err != nil {
		return err
	}
	if c.Node == nil {
		if err := c.StartControllers(controlplane.EssentialControllers()...); err != nil {
			return err
		}
	}
	return controlplane.Apply(ctx, c.Config, deploy.Files, manifests...)
}

// Close reverts the node's changes to the host. Call it after the group has stopped.
func (c *Cluster) Close(ctx context.Context) error {
	if c.Node == nil {
		return nil
	}
	return c.Node.Close(ctx)
}

// manifests matches the files of deploy.Files that are applied to every cluster.
var manifests = []string{"crds/*.yaml", "rbac/*.yaml"}
