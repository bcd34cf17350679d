package server

import (
	"context"
	"debug/buildinfo"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime/debug"
	"slices"
	"strings"
	"syscall"
	"time"

	"k8s.io/apimachinery/pkg/util/version"

	"example.com/fairlead/deploy/local/temporal"
	"example.com/fairlead/internal/pkg/fileutil"
)

const (
	versionsFile = "versions.json"
	copyPrefix   = "before-upgrade-"
	// keepCopies is the number of upgrades whose copy of the data is retained.
	keepCopies = 2

	etcdDir, temporalDir = "etcd", "temporal"
	leasesFile           = "leases.db"
	programTemporal      = "temporal"
)

// serverVersion finds the number in the --version output of etcd, kube-apiserver and the Temporal CLI.
var serverVersion = regexp.MustCompile(`(?:etcd Version: |Kubernetes v|Server )(\d+\.\d+\.\d+)`)

// sameTemporalSchema lists, in ascending order, minor versions of the Temporal server whose schema/sqlite is identical.
var sameTemporalSchema = []string{"1.31", "1.32"}

// Versions maps the programs that use a state directory to their versions.
type Versions map[string]string

func (v Versions) String() string {
	var all []string
	for _, name := range slices.Sorted(maps.Keys(v)) {
		all = append(all, name+" "+v[name])
	}
	return strings.Join(all, ", ")
}

// ReadVersions returns the version of Fairlead, and those of the selected servers in binDir.
func ReadVersions(ctx context.Context, fairlead, binDir string, withKubernetes, withTemporal bool) (Versions, error) {
	v := Versions{"fairlead": fairlead}
	var programs []string
	if withKubernetes {
		programs = []string{"etcd", "kube-apiserver"}
	}
	if withTemporal {
		programs = append(programs, temporal.ProgramIn(binDir))
	}
	for _, name := range programs {
		number, err := readVersion(ctx, filepath.Join(binDir, name))
		if err != nil {
			return nil, fmt.Errorf("read the version of %s in %s: %w", name, binDir, err)
		}
		if name == temporal.Program {
			name = programTemporal
		}
		v[name] = number
	}
	return v, nil
}

// UpgradeStateDir prepares a state directory, on which no server may be running, for the given versions. If they differ from
// those of the last start, it first copies the data. It refuses a downgrade to an earlier minor version.
func UpgradeStateDir(stateDir string, next Versions, out io.Writer) error {
	previous, err := readRecorded(stateDir)
	if err := errors.Join(err, finishConversion(stateDir)); err != nil {
		return err
	}
	// With an external cluster, the leases are the only data.
	data := filepath.Join(stateDir, leasesFile)
	if next["etcd"] != "" {
		data = filepath.Join(stateDir, etcdDir, "member")
	}

	empty := !isPresent(data)
	if !empty && !maps.Equal(previous, next) {
		if err := checkNoDowngrade(stateDir, previous, next); err != nil {
			return err
		}
		saved, err := copyData(stateDir, time.Now())
		if err != nil {
			return fmt.Errorf("back up the data before the upgrade, which has not started: %w", err)
		}
		_, _ = fmt.Fprintf(out, "upgrading to %s; the previous data is in %s\n", next, saved)
	}
	// The workflows of a cluster that was deleted must not act on the instances that a restore is about to adopt.
	if empty || !opensHistory(previous[programTemporal], next[programTemporal]) {
		if err := os.RemoveAll(filepath.Join(stateDir, temporalDir)); err != nil {
			return err
		}
	}
	// The versions are recorded before the servers start. Otherwise an upgrade that fails, and that systemd retries,
	// would rotate the good copy away.
	return record(stateDir, next)
}

// opensHistory reports whether Temporal version next can open the database of version previous. Temporal cannot
// migrate a SQLite database, which holds only work in progress, so any other version starts with an empty one.
func opensHistory(previous, next string) bool {
	was := slices.Index(sameTemporalSchema, minorOf(previous))
	is := slices.Index(sameTemporalSchema, minorOf(next))

	return previous == next || was >= 0 && is >= was
}

// minorOf returns "1.32" for "1.32.4".
func minorOf(number string) string { return strings.TrimSuffix(number, filepath.Ext(number)) }

func readVersion(ctx context.Context, program string) (string, error) {
	if filepath.Base(program) == temporal.Program { // it has no --version
		info, err := buildinfo.ReadFile(program)
		if err != nil {
			return "", err
		}
		if i := slices.IndexFunc(info.Deps, func(m *debug.Module) bool { return m.Path == "go.temporal.io/server" }); i >= 0 {
			return strings.TrimPrefix(info.Deps[i].Version, "v"), nil
		}
		return "", errors.New("it does not contain the Temporal server")
	}
	out, err := exec.CommandContext(ctx, program, "--version").Output() // #nosec G204 -- a server that is about to run
	if err != nil {
		return "", err
	}
	match := serverVersion.FindSubmatch(out)
	if match == nil {
		return "", fmt.Errorf("unexpected output %q", out)
	}
	return string(match[1]), nil
}

// readRecorded returns nil for a new directory, and for one that only `fairlead dev` has used.
func readRecorded(stateDir string) (v Versions, err error) {
	file := filepath.Join(stateDir, versionsFile)
	data, err := os.ReadFile(file) // #nosec G304 -- in the state directory
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err == nil {
		err = json.Unmarshal(data, &v)
	}
	if err != nil {
		return nil, fmt.Errorf("read %s (if it is damaged, delete it): %w", file, err)
	}
	return v, nil
}

func record(stateDir string, v Versions) error {
	data, err := json.Marshal(v)
	if err != nil {
		return err
	}

	return fileutil.WriteAtomic(filepath.Join(stateDir, versionsFile), data, 0o600)
}

func checkNoDowngrade(stateDir string, previous, next Versions) error {
	for _, name := range slices.Sorted(maps.Keys(next)) {
		was, wasErr := version.ParseMajorMinor(previous[name])
		is, isErr := version.ParseMajorMinor(next[name])
		// A development build has no comparable version, and an older Temporal gets a new database.
		if wasErr == nil && isErr == nil && name != programTemporal && is.LessThan(was) {
			return fmt.Errorf("%s was last used by %s %s, whose data %s cannot safely open: install the newer version again, "+
				`or see "Undo an upgrade" in docs/operations/server.md`, stateDir, name, previous[name], next[name])
		}
	}
	return nil
}

// copyData copies the files that an upgrade may convert, and returns the directory of the copy.
func copyData(stateDir string, now time.Time) (string, error) {
	// The copy gets its name when it is complete.
	partial := filepath.Join(stateDir, backupsDir, "partial")
	defer func() { _ = os.RemoveAll(partial) }() // frees a full disk; the next attempt retries
	if err := errors.Join(os.RemoveAll(partial), os.MkdirAll(partial, 0o700)); err != nil {
		return "", err
	}
	for _, name := range []string{etcdDir, leasesFile, versionsFile} {
		if from := filepath.Join(stateDir, name); isPresent(from) {
			if err := copyPath(from, partial); err != nil {
				return "", err
			}
		}
	}
	saved := filepath.Join(stateDir, backupsDir, copyPrefix+now.UTC().Format("2006-01-02T150405Z"))
	syscall.Sync()
	if err := os.Rename(partial, saved); err != nil {
		return "", err
	}
	return saved, rotate(saved, copyPrefix+"*", keepCopies)
}

// copyPath copies a file or directory. If from is a symbolic link, it copies the target.
func copyPath(from, to string) error {
	if out, err := exec.Command("cp", "-RHf", from, to).CombinedOutput(); err != nil { // #nosec G204 -- a fixed program
		return fmt.Errorf("copy %s: %w: %s", from, err, out)
	}
	return nil
}

func isPresent(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}
