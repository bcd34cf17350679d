//go:build soak

package install

import (
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestSoakRecoversWhenTemporalLosesItsDatabase(t *testing.T) {
	t.Parallel()
	server, address := startEmptyTemporal(t)
	in := newInstallation(t, "TEMPORAL_ADDRESS="+address)
	in.controller("starter", "--leader-elect")
	in.controller("worker")
	idle := in.awaitReady(in.createProxy("idle"))
	instance := idle.Status.Current()

	server.stop()
	server.start()
	in.awaitReady(in.createProxy("new"))
	awaitWorkflow(t, address, "KubeName = 'idle' AND ExecutionStatus = 'Running'")
	awaitWorkflow(t, address, "TemporalScheduledById = 'sweep/"+in.namespace+"'")

	if diff := cmp.Diff(instance, in.awaitReady(idle).Status.Current()); diff != "" {
		t.Errorf("the idle Proxy's instance changed:\n%s", diff)
	}
}
