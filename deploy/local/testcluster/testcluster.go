// Package testcluster starts the API server that tests use.
package testcluster

import (
	"context"
	"os"

	"example.com/fairlead/deploy"
	"example.com/fairlead/deploy/local/child"
	"example.com/fairlead/deploy/local/controlplane"
	"example.com/fairlead/internal/pkg/ports"
)

// KubeconfigEnv names the kubeconfig of an API server that several packages share. If it is not set, each package
// starts its own.
const KubeconfigEnv = "FAIRLEAD_TEST_KUBECONFIG"

// sharedKubeconfig is set by Share.
var sharedKubeconfig string

// Share lets the package's tests use the API server that make starts for the whole run, at the same time as other
// packages. The tests must write only to their own namespaces and API groups, and must not depend on what else is in
// the cluster.
//
// Call it from TestMain. The variable differs in each run, so a test that read it would never have a cached result.
func Share() { sharedKubeconfig = os.Getenv(KubeconfigEnv) }

// Shared returns the kubeconfig of the shared API server, or "" if the package must start its own.
func Shared() string { return sharedKubeconfig }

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
