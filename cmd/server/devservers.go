package server

import (
	"context"
	"errors"
	"maps"
	"path/filepath"
)

// UpgradeServers finds the servers of `fairlead dev`, prepares the data for their versions, and returns their
// directory. It ignores Fairlead's own version, which changes with every commit.
func UpgradeServers(ctx context.Context, f BinaryFinder) (string, error) {
	previous, err := readRecorded(f.StateDir)
	if err := errors.Join(err, finishConversion(f.StateDir)); err != nil {
		return "", err
	}
	if previous == nil {
		// Earlier releases recorded no versions, but linked their servers. Find replaces those links.
		links := filepath.Join(f.StateDir, "bin")
		previous, _ = ReadVersions(ctx, "", links, f.Kubernetes, f.Temporal) // a new directory has no links
		delete(previous, "fairlead")
		if previous["etcd"] != "" {
			if err := ConvertEtcd(ctx, f.StateDir, links, f.Out); err != nil {
				return "", err
			}
		}
	}
	dir, err := f.Find(ctx)
	if err != nil {
		return "", err
	}
	found, err := ReadVersions(ctx, "", dir, f.Kubernetes, f.Temporal)
	if err != nil {
		return "", err
	}
	delete(found, "fairlead")
	// A server without a record counts as unchanged, and the record of one that does not run is retained.
	was := maps.Clone(found)
	maps.Copy(was, previous)
	next := maps.Clone(was)
	maps.Copy(next, found)
	err = record(f.StateDir, was)
	if err == nil && !maps.Equal(was, next) {
		err = UpgradeStateDir(f.StateDir, next, f.Out)
	}
	if err != nil || !f.Kubernetes {
		return dir, err
	}
	return dir, ConvertEtcd(ctx, f.StateDir, dir, f.Out)
}
