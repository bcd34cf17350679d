package node

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"github.com/prometheus/procfs"
)

// cgroups returns the node's root cgroup in each hierarchy of the host. kubelet creates all of its cgroups
// below these.
func (n *Node) cgroups() []string {
	hierarchies, err := hierarchies(procfs.GetMounts)
	if err != nil {
		return nil // makeCgroups reports this error
	}
	var dirs []string
	for _, h := range hierarchies {
		dirs = append(dirs, filepath.Join(h, n.name))
	}
	return dirs
}

func (n *Node) makeCgroups(ctx context.Context) error {
	if _, err := hierarchies(procfs.GetMounts); err != nil {
		return err
	}
	for _, dir := range n.cgroups() {
		if err := os.MkdirAll(dir, 0o750); err != nil {
			return fmt.Errorf("create the node's control group: %w", err)
		}
	}
	// Without the controllers, kubelet exits with "missing controllers".
	if err := DelegateCgroups(ctx, n.name); err != nil {
		return fmt.Errorf("delegate the cgroup v2 controllers to the node: %w", err)
	}
	return nil
}

// removeCgroups removes the node's cgroups, deepest first. It retries on EBUSY, because a cgroup stays busy for
// a moment after its last process exits.
func (n *Node) removeCgroups(ctx context.Context) error {
	tick := time.NewTicker(pollEvery)
	defer tick.Stop()
	for _, root := range n.cgroups() {
		for {
			err := removeTree(root)
			if err == nil {
				break
			}
			if !errors.Is(err, syscall.EBUSY) {
				return fmt.Errorf("remove the node's control group: %w", err)
			}
			select {
			case <-ctx.Done():
				return fmt.Errorf("remove the node's control group: %w (last error: %w)", ctx.Err(), err)
			case <-tick.C:
			}
		}
	}
	return nil
}

func removeTree(root string) error {
	var dirs []string
	err := filepath.WalkDir(root, func(path string, entry fs.DirEntry, err error) error {
		if err == nil && entry.IsDir() {
			dirs = append(dirs, path)
		}
		return ignoreNotExist(err)
	})
	if err != nil {
		return fmt.Errorf("list control groups: %w", err)
	}
	for _, dir := range slices.Backward(dirs) {
		// Use rmdir, not os.RemoveAll: a cgroup's files cannot be unlinked, and disappear with the directory.
		if err := syscall.Rmdir(dir); err != nil && !errors.Is(err, syscall.ENOENT) {
			return &fs.PathError{Op: "rmdir", Path: dir, Err: err}
		}
	}
	return nil
}

// hierarchies returns the mount points of cgroup v1 controllers and of cgroup v2.
func hierarchies(getMounts func() ([]*procfs.MountInfo, error)) ([]string, error) {
	mounts, err := getMounts()
	if err != nil {
		return nil, fmt.Errorf("list mounts: %w", err)
	}
	var found []string
	for _, m := range mounts {
		if m.FSType == "cgroup" || m.FSType == "cgroup2" {
			found = append(found, m.MountPoint)
		}
	}
	if len(found) == 0 {
		return nil, errors.New("no control groups are mounted: a node needs them under /sys/fs/cgroup")
	}
	return found, nil
}
