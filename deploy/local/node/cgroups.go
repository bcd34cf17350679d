package node

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"
)

// This file prepares the cgroup v2 hierarchy for child cgroups that have resource limits.

const (
	// cgroupRoot has a cgroup.controllers file only on a host that uses cgroup v2 alone.
	cgroupRoot = "/sys/fs/cgroup"
	// initCgroup receives the processes of a container's root cgroup. Docker-in-Docker uses the same name.
	initCgroup         = "init"
	delegateTimeout    = 10 * time.Second
	cgroupPollInterval = 50 * time.Millisecond
)

// DelegateCgroups makes every controller available below the root cgroup, and below the named children of the root. A
// container delegates none by default, and systemd only those that its units use. Nothing disables the root's
// controllers afterwards, because other cgroups may have started to use them. On cgroup v1, DelegateCgroups does nothing.
func DelegateCgroups(ctx context.Context, children ...string) error {
	available, err := os.ReadFile(filepath.Join(cgroupRoot, "cgroup.controllers"))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}

	if err != nil {
		return err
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
		case <-time.After(cgroupPollInterval):
		}
		err = enable(cgroupRoot)
	}
	if err != nil {
		return err
	}

	// systemd disables the controllers that it does not use whenever it reloads. The kernel refuses that while a
	// child delegates them too.
	for _, child := range children {
		if err := enable(filepath.Join(cgroupRoot, child)); err != nil {
			return err
		}
	}

	return nil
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
