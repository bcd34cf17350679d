package server

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"

	"k8s.io/apimachinery/pkg/util/version"

	"example.com/fairlead/deploy/local/controlplane"
	"example.com/fairlead/internal/pkg/fileutil"
)

// retainedProgram is the name, in etcd's data directory, of a copy of the etcd that writes the data. An upgrade
// replaces the installed one, and etcd cannot skip minor versions: 3.7 panics on the version 2 entries in the log of
// a 3.4, unless a snapshot happens to cover them.
const retainedProgram = "program"

// versionSuffix names the file with the version of a retained copy, so that only a conversion executes the copy. The
// state directory may be mounted noexec.
const versionSuffix = ".version"

// ConvertEtcd prepares the data for the etcd in binDir. If that has another minor version than the one that wrote
// the data, ConvertEtcd copies the keys into a new data directory. It is safe to interrupt. Call it after Upgrade.
func ConvertEtcd(ctx context.Context, stateDir, binDir string, out io.Writer) error {
	dir := filepath.Join(stateDir, etcdDir)
	from := controlplane.EtcdData{Dir: dir, Program: filepath.Join(dir, retainedProgram)}
	to := controlplane.EtcdData{Dir: dir + ".new", Program: filepath.Join(binDir, "etcd")}
	if !isPresent(from.Program) {
		// `fairlead dev` of 0.5.0 retained no copy, but linked the etcd that it took from conda-forge or PATH.
		from.Program = filepath.Join(stateDir, "bin", "etcd")
	}

	is, err := readVersion(ctx, to.Program)
	if err != nil {
		return fmt.Errorf("read the version of %s: %w", to.Program, err)
	}

	if !isPresent(filepath.Join(dir, "member")) || !isPresent(from.Program) {
		return retain(to.Program, is, dir)
	}

	// A missing or damaged record is no error, and 0.6.0 wrote none. The copy then has to report its version,
	// unless it is identical to the installed program.
	recorded, _ := os.ReadFile(from.Program + versionSuffix) // #nosec G304 -- in the state directory
	was := string(recorded)

	switch _, invalid := version.ParseSemantic(was); {
	case was == is:
		return nil
	case invalid != nil && sameContent(from.Program, to.Program):
		was = is
	case invalid != nil:
		if was, err = readVersion(ctx, from.Program); err != nil {
			return fmt.Errorf("read the version of %s: %w", from.Program, explainNoexec(err, stateDir))
		}
	}

	if version.MustParseMajorMinor(was).EqualTo(version.MustParseMajorMinor(is)) {
		return retain(to.Program, is, dir)
	}

	_, _ = fmt.Fprintf(out, "copying the objects from etcd %s to etcd %s\n", was, is)
	if err := errors.Join(os.RemoveAll(to.Dir), os.RemoveAll(dir+".old")); err != nil {
		return err
	}
	if err := controlplane.CopyEtcd(ctx, stateDir, from, to); err != nil {
		return fmt.Errorf("copy the objects from etcd %s to etcd %s: %w", was, is, explainNoexec(err, stateDir))
	}

	if err := retain(to.Program, is, to.Dir); err != nil {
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
	if isPresent(dir) || !isPresent(dir+".old") || !isPresent(filepath.Join(dir+".new", retainedProgram)) {
		return nil
	}
	if err := os.Rename(dir+".new", dir); err != nil {
		return err
	}
	return os.RemoveAll(dir + ".old")
}

// explainNoexec adds the remedy to an error that denied the execution of the retained copy.
func explainNoexec(err error, stateDir string) error {
	if denied, ok := errors.AsType[*fs.PathError](err); ok && denied.Op == "fork/exec" && errors.Is(denied, fs.ErrPermission) {
		return fmt.Errorf("%w; this upgrade runs the previous etcd once, so if %s is mounted noexec, remount it with exec for one start", err, stateDir)
	}

	return err
}

// sameContent reports whether both files are readable and equal. It does not hold them in memory.
func sameContent(a, b string) bool {
	return exec.Command("cmp", "-s", a, b).Run() == nil // #nosec G204 -- a fixed program
}

// retain copies program, which has the given version, into a data directory, and syncs the copy to disk.
func retain(program, number, dir string) error {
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

	// An interruption must not leave the version of one program beside another.
	if err := os.RemoveAll(file + versionSuffix); err != nil {
		return err
	}

	if err := os.Rename(file+".new", file); err != nil {
		return err
	}

	return fileutil.WriteAtomic(file+versionSuffix, []byte(number), 0o600)
}
