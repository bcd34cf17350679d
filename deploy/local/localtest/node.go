package localtest

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"example.com/fairlead/deploy/local"
	"example.com/fairlead/deploy/local/child"
	"example.com/fairlead/deploy/local/controlplane"
	"example.com/fairlead/deploy/local/node"
)

// These ports are in the node's own network namespace, so they are always free.
const (
	nodeAPIPort  = 6443
	nodeEtcdPort = 2379
)

// Node returns a shared single-node cluster that runs pods. It is separate from the cluster that the ControlPlane
// function returns. Tests that call Node need the build tag "node".
func Node(t testing.TB) *local.Cluster {
	t.Helper()
	bin := Dir(t)
	return shared.node.get(t, func() (*local.Cluster, error) { return shared.startNode(bin) })
}

func (e *environment) startNode(bin string) (*local.Cluster, error) {
	unlock, err := lockNodes(unix.LOCK_SH)
	if err != nil {
		return nil, err
	}
	e.onStop(func(context.Context) error { return unlock() })
	subnet, dir, err := e.reserveSubnet()
	if err != nil {
		return nil, err
	}
	group, err := child.NewGroup(dir)
	if err != nil {
		return nil, err
	}
	ctx := context.Background() // the cluster outlives the test that starts it
	if err := group.EndLeftovers(ctx); err != nil {
		return nil, err
	}
	if err := os.RemoveAll(filepath.Join(dir, "etcd")); err != nil {
		return nil, fmt.Errorf("delete the etcd data of a previous test run: %w", err)
	}
	c, err := local.StartCluster(ctx, group, local.ClusterOptions{
		ControlPlane: controlplane.Options{Dir: dir, BinDir: bin, Port: nodeAPIPort, EtcdPort: nodeEtcdPort},
		Node:         &node.Options{Dir: dir, BinDir: bin, Subnet: subnet, SubnetFlag: "the subnet of localtest"},
	})
	e.onStop(func(ctx context.Context) error {
		return errors.Join(group.Stop(ctx), c.Close(context.WithoutCancel(ctx)), os.RemoveAll(dir))
	})
	return c, err
}

// Alone gives a test exclusive use of the host state that nodes share, so that the test can inspect or modify it.
// Alone first waits until every test binary that has called Node has stopped its node. From then until the test
// ends, other calls to Alone and Node block.
//
// Alone deadlocks if this test binary has already called Node.
func Alone(t testing.TB) {
	t.Helper()
	unlock, err := lockNodes(unix.LOCK_EX)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := unlock(); err != nil {
			t.Error(err)
		}
	})
}

// lockNodes takes the lock that coordinates test binaries: Node takes it in shared mode, and Alone in
// exclusive mode. It locks an existing directory, so that no lock file is left behind.
func lockNodes(mode int) (unlock func() error, err error) {
	dir, err := os.Open(os.TempDir())
	if err != nil {
		return nil, fmt.Errorf("take the test node lock: %w", err)
	}
	if err := unix.Flock(int(dir.Fd()), mode); err != nil {
		return nil, errors.Join(fmt.Errorf("take the test node lock: %w", err), dir.Close())
	}
	return dir.Close, nil
}

// reserveSubnet reserves a subnet that no other test binary uses. Each subnet has a fixed state directory. If a
// test binary is killed, the next run that reserves the same subnet finds the leftovers there and removes them.
func (e *environment) reserveSubnet() (subnet int, dir string, err error) {
	if e.dir == "" {
		return 0, "", errNoMain
	}
	for subnet := node.MaxSubnet; subnet > 0; subnet-- {
		// An abstract unix socket is a lock that is released when its process exits and leaves no file.
		lock, err := net.Listen("unix", fmt.Sprintf("@fairlead-test-subnet-%d", subnet))
		if err != nil {
			continue
		}
		e.onStop(func(context.Context) error { return lock.Close() })
		dir := filepath.Join(os.TempDir(), fmt.Sprintf("fairlead-test-node-%d", subnet))
		return subnet, dir, os.MkdirAll(dir, 0o700)
	}
	return 0, "", errors.New("all subnets for nodes are used by other test programs")
}
