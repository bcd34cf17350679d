package postgres

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// shmemLine is the index of the line in postmaster.pid that holds the key and ID of the shared memory segment,
// to which every process of the server is attached.
const shmemLine = 6

// Remove deletes dir and any shared memory that a killed server left. The server must not be running.
func Remove(ctx context.Context, dir string) error {
	data := Options{Dir: dir}.dataDir()
	if err := waitDetached(ctx, data); err != nil {
		return err
	}
	id, found, err := leftoverSegment(data)
	if err != nil {
		return err
	}
	if found {
		if _, err := unix.SysvShmCtl(id, unix.IPC_RMID, nil); err != nil {
			return fmt.Errorf("remove shared memory %d of PostgreSQL: %w", id, err)
		}
	}
	if err := os.RemoveAll(dir); err != nil {
		return fmt.Errorf("remove PostgreSQL's data: %w", err)
	}
	return nil
}

// waitDetached waits until no process is attached to the shared memory of a killed server. The server's backend
// processes outlive it briefly and then exit on their own. Until they have, PostgreSQL refuses to start on the
// same data directory.
func waitDetached(ctx context.Context, data string) error {
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	tick := time.NewTicker(pollEvery)
	defer tick.Stop()
	for {
		id, found, err := leftoverSegment(data)
		if err != nil || !found || !attached(id) {
			return err
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("processes of a previous PostgreSQL server still use %s: %w", data, ctx.Err())
		case <-tick.C:
		}
	}
}

// leftoverSegment returns the ID of the shared memory segment that a killed server left. A clean shutdown
// removes both the segment and postmaster.pid.
func leftoverSegment(data string) (id int, found bool, err error) {
	text, err := os.ReadFile(filepath.Join(data, "postmaster.pid")) // #nosec G304 -- a fixed file name in the data directory
	if errors.Is(err, os.ErrNotExist) {
		return 0, false, nil
	}
	if err != nil {
		return 0, false, fmt.Errorf("check for a previous PostgreSQL server: %w", err)
	}
	lines := strings.Split(string(text), "\n")
	if len(lines) <= shmemLine {
		return 0, false, nil // killed before it created the segment
	}
	fields := strings.Fields(lines[shmemLine])
	if len(fields) != 2 {
		return 0, false, nil
	}
	if id, err = strconv.Atoi(fields[1]); err != nil {
		return 0, false, fmt.Errorf("parse the shared memory ID in postmaster.pid: %w", err)
	}
	var segment unix.SysvShmDesc
	if _, err := unix.SysvShmCtl(id, unix.IPC_STAT, &segment); err != nil {
		return 0, false, nil //nolint:nilerr // after a reboot the segment is missing or belongs to another user
	}
	return id, true, nil
}

func attached(id int) bool {
	var segment unix.SysvShmDesc
	_, err := unix.SysvShmCtl(id, unix.IPC_STAT, &segment)
	return err == nil && segment.Nattch > 0
}
