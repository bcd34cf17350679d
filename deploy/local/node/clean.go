package node

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"
)

const cleanTimeout = 30 * time.Second

// runtimeDirs are deleted and rebuilt at each start. kubelet recreates the pods from the objects in the API
// server.
var runtimeDirs = []string{"addresses", "cni", "containerd", "kubelet", "pod-logs", "private", "volume-plugins"}

// clean removes the node's processes, cgroups, network and runtimeDirs. If no other node is running, it also
// restores the host's sysctls and mounts. It may run after a crash, so it ignores anything that is already absent.
func (n *Node) clean(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, cleanTimeout)
	defer cancel()
	// Kill the processes first: mounts disappear with the last process in the mount namespace, and only empty
	// cgroups can be removed.
	if err := n.killProcesses(ctx); err != nil {
		return err
	}
	errs := []error{n.removeCgroups(ctx), n.unregister(func() error { return n.removeNetwork(ctx) })}
	for _, dir := range runtimeDirs {
		errs = append(errs, os.RemoveAll(filepath.Join(n.dir, dir)))
	}
	return errors.Join(errs...)
}

// killProcesses kills the processes in the node's network namespace (containerd's shims) and in its cgroups
// (containers), until none is left.
func (n *Node) killProcesses(ctx context.Context) error {
	tick := time.NewTicker(pollEvery)
	defer tick.Stop()
	for {
		pids, err := n.processes()
		if err != nil {
			return err
		}
		if len(pids) == 0 {
			return nil
		}
		for _, pid := range pids {
			if err := syscall.Kill(pid, syscall.SIGKILL); err != nil && !errors.Is(err, syscall.ESRCH) {
				return fmt.Errorf("kill process %d of the node: %w", pid, err)
			}
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("processes %v of the node did not exit: %w", pids, ctx.Err())
		case <-tick.C:
		}
	}
}

// processes lists the processes in the node's network namespace and cgroups. A zombie belongs to neither, so it is
// never listed.
func (n *Node) processes() ([]int, error) {
	pids, err := n.processesInNetwork()
	if err != nil {
		return nil, err
	}
	for _, dir := range n.cgroups() {
		err := filepath.WalkDir(dir, func(path string, entry os.DirEntry, err error) error {
			if err != nil || entry.Name() != "cgroup.procs" {
				return ignoreNotExist(err)
			}
			data, err := os.ReadFile(path) // #nosec G304 G122 -- a cgroup file
			if err != nil {
				return ignoreNotExist(err)
			}
			for _, word := range strings.Fields(string(data)) {
				if pid, err := strconv.Atoi(word); err == nil && pid > 0 {
					pids = append(pids, pid)
				}
			}
			return nil
		})
		if err != nil {
			return nil, fmt.Errorf("list processes of the node's control groups: %w", err)
		}
	}
	return pids, nil
}

func (n *Node) processesInNetwork() ([]int, error) {
	network, err := os.Stat(n.namespaceFile())
	if errors.Is(err, os.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("inspect the node's network namespace: %w", err)
	}
	links, err := filepath.Glob("/proc/[0-9]*/ns/net")
	if err != nil {
		return nil, fmt.Errorf("list processes: %w", err)
	}
	var pids []int
	for _, link := range links {
		info, err := os.Stat(link)
		if err != nil || !os.SameFile(info, network) {
			continue // the process has exited or is in another namespace
		}
		if pid, err := strconv.Atoi(strings.Split(link, "/")[2]); err == nil && pid != os.Getpid() {
			pids = append(pids, pid)
		}
	}
	return pids, nil
}

func ignoreNotExist(err error) error {
	if errors.Is(err, os.ErrNotExist) || errors.Is(err, syscall.ENODEV) {
		return nil
	}
	return err
}
