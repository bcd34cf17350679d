//go:build soak

package addons_test

import (
	"testing"

	"example.com/fairlead/deploy"
	"example.com/fairlead/deploy/local/controlplane"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/testutil"
)

// parallelUnlessLong lets a test run beside others. At its long size, one test can keep a small machine busy.
func parallelUnlessLong(t *testing.T) {
	if !testutil.IsLongRun() {
		t.Parallel()
	}
}

// ownEnv is newEnv for a parallel test, which needs its own cluster because a worker reconciles every Addon.
func ownEnv(t *testing.T) env { return envOf(t, startCluster(t).Config) }

// startCluster starts an API server with Fairlead's CRDs, which stops when the test ends.
func startCluster(t *testing.T) *controlplane.ControlPlane {
	must := env{T: t}.must
	plane, err := controlplane.Start(t.Context(), newGroup(t), controlplane.Options{Dir: t.TempDir(), BinDir: localtest.Dir(t), Port: freePort(t), EtcdPort: freePort(t)})
	must(err)
	must(controlplane.Apply(t.Context(), plane.Config, deploy.Files, "crds/*.yaml"))

	return plane
}
