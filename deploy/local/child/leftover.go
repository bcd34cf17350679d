package child

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/prometheus/procfs"
)

const (
	recordSuffix = ".json"
	pollEvery    = 20 * time.Millisecond
)

// record identifies a process, even if its pid is reused later.
type record struct {
	PID int `json:"pid"`
	// Started is the start time in clock ticks since boot.
	Started string `json:"started"`
	// Boot is the kernel's boot ID.
	Boot string `json:"boot"`
}

// EndLeftovers stops the children that a previous run of the group left running, and waits for them to exit.
func (g *Group) EndLeftovers(ctx context.Context) error {
	files, err := filepath.Glob(filepath.Join(g.runDir, "*"+recordSuffix))
	if err != nil {
		return fmt.Errorf("list child processes of the previous run: %w", err)
	}
	var alive []record
	for _, file := range files {
		rec, err := readRecord(file)
		if err != nil {
			return err
		}
		if rec.alive() {
			alive = append(alive, rec)
		}
	}
	if err := terminateAll(ctx, alive); err != nil {
		return fmt.Errorf("stop child processes of the previous run: %w", err)
	}
	var errs []error
	for _, file := range files {
		errs = append(errs, os.Remove(file))
	}
	return errors.Join(errs...)
}

// terminateAll sends SIGTERM to the processes and kills those that do not exit. The grace period is short because
// a process may hang if a server that it depends on has already exited. For example, kube-apiserver does not exit
// while etcd is down.
func terminateAll(ctx context.Context, alive []record) error {
	for _, rec := range alive {
		if err := signalGroup(rec.PID, syscall.SIGTERM); err != nil {
			return err
		}
	}
	graceCtx, cancel := context.WithTimeout(ctx, failedGrace)
	defer cancel()
	for _, rec := range alive {
		if rec.waitExited(graceCtx) == nil {
			continue
		}
		if err := signalGroup(rec.PID, syscall.SIGKILL); err != nil {
			return err
		}
		if err := rec.waitExited(ctx); err != nil {
			return err
		}
	}
	return nil
}

func (r record) waitExited(ctx context.Context) error {
	tick := time.NewTicker(pollEvery)
	defer tick.Stop()
	for r.alive() {
		select {
		case <-ctx.Done():
			return fmt.Errorf("process %d is still running: %w", r.PID, ctx.Err())
		case <-tick.C:
		}
	}
	return nil
}

// alive reports whether the recorded process is still running.
func (r record) alive() bool {
	now, err := identify(r.PID)
	return err == nil && now == r
}

// identify returns the record of a running process. It treats a zombie as exited.
func identify(pid int) (record, error) {
	boot, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
	if err != nil {
		return record{}, fmt.Errorf("read boot id: %w", err)
	}

	process, err := procfs.NewProc(pid)
	if err != nil {
		return record{}, fmt.Errorf("find process %d: %w", pid, err)
	}

	stat, err := process.Stat()
	if err != nil {
		return record{}, fmt.Errorf("read state of process %d: %w", pid, err)
	}

	if stat.State == "Z" || stat.State == "X" {
		return record{}, fmt.Errorf("process %d has ended", pid)
	}

	return record{PID: pid, Started: strconv.FormatUint(stat.Starttime, 10), Boot: strings.TrimSpace(string(boot))}, nil
}

// writeRecord saves the record of a process, unless the process has already exited.
func writeRecord(path string, pid int) error {
	rec, err := identify(pid)
	if err != nil {
		return nil //nolint:nilerr // the process has already exited, which Group.observe reports
	}
	data, err := json.Marshal(rec)
	if err != nil {
		return fmt.Errorf("record process %d: %w", pid, err)
	}

	// fileutil.WriteAtomic would wait for the disk, and a kill in that time would leave the process unrecorded.
	tmp := path + ".tmp"
	if err := os.WriteFile(tmp, data, 0o600); err != nil {
		return fmt.Errorf("record process %d: %w", pid, err)
	}
	if err := os.Rename(tmp, path); err != nil {
		return fmt.Errorf("record process %d: %w", pid, err)
	}
	return nil
}

func readRecord(path string) (record, error) {
	var rec record
	data, err := os.ReadFile(path) // #nosec G304 -- a path of the state directory
	if err != nil {
		return rec, fmt.Errorf("read process record: %w", err)
	}
	if json.Unmarshal(data, &rec) != nil {
		return record{}, nil // only a crash of the machine tears a record, and no process survives that
	}
	return rec, nil
}
