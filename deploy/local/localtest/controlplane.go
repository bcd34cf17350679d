package localtest

import (
	"context"
	"testing"

	"k8s.io/client-go/rest"

	"example.com/fairlead/deploy/local/testcluster"
	"example.com/fairlead/internal/pkg/kube"
)

// ControlPlane returns administrator credentials for an API server with Fairlead's CRDs. The tests of a package
// share it, and in `make test` so do all packages that call testcluster.Share. The cluster has no node and no
// controllers, so namespace deletion never completes.
func ControlPlane(t testing.TB) *rest.Config {
	t.Helper()
	bin := Dir(t)
	return rest.CopyConfig(shared.controlPlane.get(t, func() (*rest.Config, error) { return shared.startControlPlane(bin) }))
}

func (e *environment) startControlPlane(bin string) (*rest.Config, error) {
	if kubeconfig := testcluster.Shared(); kubeconfig != "" {
		return kube.Load(kubeconfig)
	}
	group, dir, err := e.newGroup("control-plane")
	if err != nil {
		return nil, err
	}
	ctx := context.Background() // the server outlives the test that starts it
	c, err := testcluster.Start(ctx, group, dir, bin)
	if err != nil {
		return nil, err
	}
	return c.Config, nil
}
