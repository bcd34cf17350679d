//go:build soak && node

package local_test

import (
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"
	"k8s.io/client-go/tools/clientcmd"

	"example.com/fairlead/deploy/local/localtest"
)

func TestSoakNodePodRecoversAfterTheStackIsKilled(t *testing.T) {
	stateDir := localtest.AloneWithStack(t)
	before := hostSnapshot(t)
	o := options(t)
	o.StateDir = stateDir
	o.Node, o.NodeSubnet, o.Ports.Kubernetes = true, 78, 6443
	kill := startInSubprocess(t, o)
	config, err := clientcmd.BuildConfigFromFlags("", filepath.Join(o.StateDir, "kubeconfig"))
	if err != nil {
		t.Fatal(err)
	}
	createSquid(t, config)
	readyPod(t, config)
	kill()

	s := start(t, o)
	proxiesThroughPod(t, s)
	stop(t, s)
	checkNothingRuns(t, o.StateDir)
	if diff := cmp.Diff(before, hostSnapshot(t)); diff != "" {
		t.Errorf("the machine is not as before (-before +after):\n%s", diff)
	}
}
