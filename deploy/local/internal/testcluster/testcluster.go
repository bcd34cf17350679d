// Package testcluster starts the API server that tests use.
package testcluster

import (
	"context"

	"example.com/fairlead/deploy"
	"example.com/fairlead/deploy/local/child"
	"example.com/fairlead/deploy/local/controlplane"
	"example.com/fairlead/deploy/local/ports"
)

// KubeconfigEnv names the kubeconfig of an API server that several packages share. If it is not set, each package
// starts its own.
const KubeconfigEnv = "FAIRLEAD_TEST_KUBECONFIG"

// Start runs a control plane with Fairlead's CRDs on free ports. Its state is in dir, and its programs in bin.
func Start(ctx context.Context, group *child.Group, dir, bin string) (*controlplane.ControlPlane, error) {
	if err := controlplane.CheckPrograms(bin, controlplane.Programs()...); err != nil {
		return nil, err
	}
	free, err := ports.Reserve(2)
	if err != nil {
		return nil, err
	}
	c, err := controlplane.Start(ctx, group, controlplane.Options{Dir: dir, BinDir: bin, Port: free.Ports[0], EtcdPort: free.Ports[1]})
	if err != nil {
		return nil, err
	}
	return c, controlplane.Apply(ctx, c.Config, deploy.Files, "crds/*.yaml")
}
