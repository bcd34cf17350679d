package upkeep

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"syscall"

	"k8s.io/apimachinery/pkg/util/version"

	"example.com/fairlead/deploy/local/controlplane"
)

// retainedProgram is the name, in etcd's data directory, of a copy of the etcd that writes the data. An upgrade
// replaces the installed one, and etcd cannot skip minor versions: 3.7 panics on the version 2 entries in the log of
// a 3.4, unless a snapshot happens to cover them.
const retainedProgram = "program"

// ConvertEtcd prepares the data for the etcd in binDir. If that has another minor version than the one that wrote
// the data, ConvertEtcd copies the keys into a new data directory. It is safe to interrupt. Call it after Upgrade.
func ConvertEtcd(ctx context.Context, stateDir, binDir string, out io.Writer) error {
	dir := filepath.Join(stateDir, etcdDir)
	from := controlplane.EtcdData{Dir: dir, Program: filepath.Join(dir, retainedProgram)}
	to := controlplane.EtcdData{Dir: dir + ".new", Program: filepath.Join(binDir, "etcd")}
	if !exists(from.Program) {
		// `fairlead dev` of 0.5.0 retained no copy, but linked the etcd that it took from conda-forge or PATH.
		from.Program = filepath.Join(stateDir, "bin", "etcd")
	}
	if !exists(filepath.Join(dir, "member")) || !exists(from.Program) {
		return retain(to.Program, dir)
	}
	was, wasErr := readVersion(ctx, from.Program)
	is, isErr := readVersion(ctx, to.Program)
	if err := errors.Join(wasErr, isErr); err != nil {
		return fmt.Errorf("compare the versions of %s and %s: %w", from.Program, to.Program, err)
	}
	switch {
	case was == is && filepath.Dir(from.Program) == dir:
		return nil
	case version.MustParseMajorMinor(was).EqualTo(version.MustParseMajorMinor(is)):
		return retain(to.Program, dir)
	}

	_, _ = fmt.Fprintf(out, "copying the objects from etcd %s to etcd %s\n", was, is)
	if err := errors.Join(os.RemoveAll(to.Dir), os.RemoveAll(dir+".old")); err != nil {
		return err
	}
	if err := controlplane.CopyEtcd(ctx, stateDir, from, to); err != nil {
		return fmt.Errorf("copy the objects from etcd %s to etcd %s: %w", was, is, err)
	}
	if err := retain(to.Program, to.Dir); err != nil {
		return err
	}
	syscall.Sync()
	if err := os.Rename(dir, dir+".old"); err != nil {
		return err
	}
	return finishConversion(stateDir)
}

// finishConversion puts the converted data in place, if ConvertEtcd has moved the old data away.
func finishConversion(stateDir string) error {
	dir := filepath.Join(stateDir, etcdDir)
	if exists(dir) || !exists(dir+".old") || !exists(filepath.Join(dir+".new", retainedProgram)) {
		return nil
	}
	if err := os.Rename(dir+".new", dir); err != nil {
		return err
	}
	return os.RemoveAll(dir + ".old")
}

// retain copies program into a data directory, and syncs the copy to disk.
func retain(program, dir string) error {
	file := filepath.Join(dir, retainedProgram)
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	if err := copyPath(program, file+".new"); err != nil {
		return err
	}
	copied, err := os.Open(file + ".new") // #nosec G304 -- in the state directory
	if err != nil {
		return err
	}
	if err := errors.Join(copied.Sync(), copied.Close()); err != nil {
		return err
	}
	return os.Rename(file+".new", file)
}
