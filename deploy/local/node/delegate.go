package node

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"
)

const (
	// cgroupRoot has a cgroup.controllers file only on a host that uses cgroup v2 alone.
	cgroupRoot = "/sys/fs/cgroup"
	// initCgroup receives the processes of a container's root cgroup. Docker-in-Docker uses the same name.
	initCgroup      = "init"
	delegateTimeout = 10 * time.Second
)

// delegateControllers makes every cgroup v2 controller available to the node's cgroup. Without them, kubelet exits
// with "missing controllers": a container delegates none, and systemd only those that its units use. The root's
// controllers stay enabled after the node stops, because other cgroups may have started to use them.
func (n *Node) delegateControllers(ctx context.Context) error {
	available, err := os.ReadFile(filepath.Join(cgroupRoot, "cgroup.controllers"))
	if err != nil {
		return ignoreNotExist(err)
	}
	// Enable all controllers in one write. On their own, cpu and pids would be accepted in a cgroup that has
	// processes, and make it a threaded one.
	var request []byte
	for controller := range strings.FieldsSeq(string(available)) {
		request = fmt.Appendf(request, "+%s ", controller)
	}
	enable := func(dir string) error {
		return os.WriteFile(filepath.Join(dir, "cgroup.subtree_control"), request, 0o600)
	}

	// Only the host's root cgroup may both delegate and have processes. A container's root returns EBUSY until it is
	// empty, which can take several rounds because its processes fork.
	ctx, cancel := context.WithTimeout(ctx, delegateTimeout)
	defer cancel()
	err = enable(cgroupRoot)
	for errors.Is(err, syscall.EBUSY) {
		if err := moveProcesses(cgroupRoot, filepath.Join(cgroupRoot, initCgroup)); err != nil {
			return fmt.Errorf("move the container's processes out of its root cgroup: %w", err)
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("%s still has processes: %w", cgroupRoot, err)
		case <-time.After(pollEvery):
		}
		err = enable(cgroupRoot)
	}
	if err != nil {
		return err
	}

	// systemd disables the controllers that it does not use whenever it reloads. The kernel refuses that while a
	// child delegates them too.
	return enable(filepath.Join(cgroupRoot, n.name))
}

func moveProcesses(from, to string) error {
	if err := os.MkdirAll(to, 0o755); err != nil { // #nosec G301 -- processes of every user read their own limits
		return err
	}
	pids, err := os.ReadFile(filepath.Join(from, "cgroup.procs")) // #nosec G304 -- a cgroup file
	if err != nil {
		return err
	}
	for pid := range strings.FieldsSeq(string(pids)) {
		err := os.WriteFile(filepath.Join(to, "cgroup.procs"), []byte(pid), 0o600) // #nosec G703 -- a cgroup file
		if err != nil && !errors.Is(err, syscall.ESRCH) {
			return err
		}
	}
	return nil
}
