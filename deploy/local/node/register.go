package node

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// sharedDir is shared by all nodes on this host. It holds one file per running node, and the saved host state.
// That state includes the host's kernel settings from before the first node changed them. The last node to stop
// restores the host state. A reboot clears both the directory and the changes to the host.
const sharedDir = "/run/fairlead"

var (
	hostStateFile = filepath.Join(sharedDir, "machine.json")
	nodesDir      = filepath.Join(sharedDir, "nodes")
)

// register records the node in sharedDir and creates its network. The first node on the host also saves the host
// state. All of this happens under the host lock, because otherNodes would treat a registered node that has no
// network yet as stopped.
func (n *Node) register(makeNetwork func() error) error {
	return withHostLock(func() error {
		others, err := n.otherNodes()
		if err != nil {
			return err
		}
		if err := os.MkdirAll(nodesDir, 0o700); err != nil {
			return fmt.Errorf("register the node: %w", err)
		}
		if len(others) == 0 {
			if err := saveHostState(); err != nil {
				return err
			}
		}
		if err := os.WriteFile(filepath.Join(nodesDir, n.name), nil, 0o600); err != nil {
			return fmt.Errorf("register the node: %w", err)
		}
		return makeNetwork()
	})
}

// unregister removes the node's network and, if no other node is running, restores the host state. It is safe
// to call for a node that was never registered.
func (n *Node) unregister(removeNetwork func() error) error {
	return withHostLock(func() error {
		if err := removeNetwork(); err != nil {
			return err
		}
		if err := os.Remove(filepath.Join(nodesDir, n.name)); err != nil && !errors.Is(err, os.ErrNotExist) {
			return fmt.Errorf("unregister the node: %w", err)
		}
		others, err := n.otherNodes()
		if err != nil || len(others) > 0 {
			return err
		}
		if err := restoreHostState(); err != nil {
			return err
		}
		if err := os.RemoveAll(sharedDir); err != nil {
			return fmt.Errorf("delete the saved host settings: %w", err)
		}
		return nil
	})
}

// otherNodes returns the names of the other nodes that are running on this host. A registered node counts as
// running only if its network namespace exists.
func (n *Node) otherNodes() ([]string, error) {
	entries, err := os.ReadDir(nodesDir)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return nil, fmt.Errorf("list the nodes of this machine: %w", err)
	}
	var names []string
	for _, e := range entries {
		_, err := os.Stat(filepath.Join(namespaceDir, e.Name()))
		if e.Name() != n.name && err == nil {
			names = append(names, e.Name())
		}
	}
	return names, nil
}

// withHostLock calls f under a host-wide lock. It locks an existing directory, so that no lock file is left
// behind.
func withHostLock(f func() error) error {
	dir, err := os.Open(filepath.Dir(sharedDir))
	if err != nil {
		return fmt.Errorf("lock the machine's nodes: %w", err)
	}
	defer func() { _ = dir.Close() }()
	if err := unix.Flock(int(dir.Fd()), unix.LOCK_EX); err != nil {
		return fmt.Errorf("lock the machine's nodes: %w", err)
	}
	return f()
}
