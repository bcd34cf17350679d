// Package node runs a Kubernetes node on this machine. containerd, kubelet and kube-proxy run in the node's own
// network namespace. containerd and kubelet also share a private mount namespace.
package node

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"example.com/fairlead/deploy/local/child"
	"example.com/fairlead/deploy/local/controlplane"
)

// MaxSubnet is the largest Options.Subnet.
const MaxSubnet = 255

// Options configures the node's state directory and addresses.
type Options struct {
	// Dir is the state directory. The node uses its subdirectory "node".
	Dir string
	// BinDir contains the executables, and image archives in its subdirectory "images".
	BinDir string
	// Subnet N gives the node 10.200.N.0/30, its pods 10.244.N.0/24 and its
	// Services 10.96.N.0/24, so that several nodes fit on a machine.
	Subnet int
	// SubnetFlag is the flag that sets Subnet, for error messages.
	SubnetFlag string
	// Progress, if set, receives start-up messages.
	Progress func(message string)
}

// Node is a Kubernetes node on this machine.
type Node struct {
	options Options
	dir     string
	name    string // the name of the node's network namespace, network interface and cgroup
	runtime *child.Process
}

// Open creates a node and its network namespace, after cleaning up any previous node that used the same state
// directory. The cluster's control plane must run in the new namespace.
func Open(ctx context.Context, o Options) (*Node, error) {
	if o.Progress == nil {
		o.Progress = func(string) {}
	}
	if o.Subnet < 0 || o.Subnet > MaxSubnet {
		return nil, fmt.Errorf("%s %d is not between 0 and %d", o.SubnetFlag, o.Subnet, MaxSubnet)
	}
	if err := checkRequirements(o.BinDir); err != nil {
		return nil, err
	}
	n, err := newNode(o)
	if err != nil {
		return nil, err
	}
	if err := n.clean(ctx); err != nil {
		return nil, fmt.Errorf("clean up after the previous node: %w", err)
	}
	if err := n.checkSubnet(ctx); err != nil {
		return nil, err
	}
	if err := n.prepare(ctx); err != nil {
		return nil, errors.Join(err, n.clean(context.WithoutCancel(ctx)))
	}
	return n, nil
}

// Clean cleans up any previous node that used o.Dir as its state directory. That node's child processes must have
// exited.
func Clean(ctx context.Context, o Options) error {
	if _, err := os.Stat(filepath.Join(o.Dir, "node")); errors.Is(err, os.ErrNotExist) {
		return nil
	}
	n, err := newNode(o)
	if err != nil {
		return err
	}
	return n.clean(ctx)
}

func newNode(o Options) (*Node, error) {
	dir, err := filepath.Abs(o.Dir)
	if err != nil {
		return nil, fmt.Errorf("find the state directory: %w", err)
	}
	// The name uses only three bytes of the hash, because a network interface name has at most 15 characters.
	sum := sha256.Sum256([]byte(dir))
	return &Node{options: o, dir: filepath.Join(dir, "node"), name: "fairlead" + hex.EncodeToString(sum[:3])}, nil
}

// prepare creates the node's directory, cgroups and network.
func (n *Node) prepare(ctx context.Context) error {
	if err := os.MkdirAll(n.dir, 0o700); err != nil {
		return fmt.Errorf("create the node's directory: %w", err)
	}
	if err := n.makeCgroups(ctx); err != nil {
		return err
	}
	return n.register(func() error { return n.makeNetwork(ctx) })
}

// StartRuntime runs containerd and loads the images.
func (n *Node) StartRuntime(ctx context.Context, group *child.Group) error {
	n.options.Progress("starting containerd")
	if err := n.writeFiles(templateData{Dir: n.dir, CNIPrograms: cniDir, PodCIDR: n.podCIDR()}, "containerd.toml", "cni/pods.conflist"); err != nil {
		return err
	}
	if err := n.startContainerd(group); err != nil {
		return err
	}
	return n.importImages(ctx, group)
}

// Join starts the node's Kubernetes components and waits until the node is ready. Call StartRuntime first.
func (n *Node) Join(ctx context.Context, group *child.Group, c *controlplane.ControlPlane) error {
	n.options.Progress("starting the node")
	if err := c.StartControllers("*"); err != nil {
		return err
	}
	if err := c.StartScheduler(); err != nil {
		return err
	}
	since := time.Now()
	if err := n.startKubelet(group, c); err != nil {
		return err
	}
	if err := n.startKubeProxy(group, c); err != nil {
		return err
	}
	return c.WaitNode(ctx, since)
}

// Close removes the node's processes, mounts, cgroups, network interface and routes. If no other node is running,
// it also restores the host's sysctls and mounts. Stop the child.Group before calling Close.
func (n *Node) Close(ctx context.Context) error {
	if err := n.clean(ctx); err != nil {
		return fmt.Errorf("stop the node: %w", err)
	}
	return nil
}
