package server

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"

	"example.com/fairlead/deploy/local/controlplane"
	"example.com/fairlead/deploy/local/temporal"
)

// BinaryFinder finds or installs the Kubernetes and Temporal binaries for one state directory.
//
// Older servers cannot open the data of newer ones, so a state directory records where its
// servers came from, and every later start of `fairlead dev` uses the same source.
type BinaryFinder struct {
	// StateDir must exist and be locked by the caller.
	StateDir string
	// BinDir is the absolute path of the directory for compiled servers and node images.
	BinDir string
	// BinDirOnly restricts Find to the servers that are already in BinDir.
	BinDirOnly bool
	// BuildScript, if set, compiles the programs named by its arguments into BinDir.
	BuildScript string
	// Kubernetes, Node and Temporal select the servers that are needed.
	Kubernetes, Node, Temporal bool
	// PrivateTemporal prefers BinDir's temporal-devserver even if the other servers come from elsewhere, because the
	// Temporal CLI's server accepts every local user.
	PrivateTemporal bool
	// Upgrade ignores the recorded source. The caller must then check that the servers can open the data.
	Upgrade bool
	// Out receives the output of installers.
	Out io.Writer
}

// Find returns a directory that contains the servers. For a new state directory it tries BinDir,
// PATH, conda-forge and BuildScript, in that order, and records the one that succeeded.
func (f BinaryFinder) Find(ctx context.Context) (string, error) {
	if !f.Kubernetes && !f.Temporal {
		return f.BinDir, nil
	}
	from, err := f.recorded()
	if err != nil {
		return "", err
	}
	if from.Kind != "" {
		dir, err := f.provide(ctx, from)
		if err != nil {
			return "", fmt.Errorf("%s was created with servers from %s: %w\nTo switch servers, use another --state-dir, or delete the state with --clean", f.StateDir, from.Kind, err)
		}
		return dir, nil
	}
	from = f.choose()
	dir, err := f.provide(ctx, from)

	// No data depends on conda-forge's versions yet, so the compiled servers can take their place.
	downloadFailed := err != nil && from.Kind == fromConda && ctx.Err() == nil
	if downloadFailed && f.BuildScript != "" {
		_, _ = fmt.Fprintf(f.Out, "%v\ncompiling the servers instead ...\n", err)
		from = source{Kind: fromBinDir}
		dir, err = f.provide(ctx, from)
	}

	if err != nil {
		return "", fmt.Errorf("%w\n%s", err, alternatives())
	}
	return dir, f.record(from)
}

// alternatives lists the ways to provide the servers after a source has failed.
func alternatives() string {
	conda := "\n  - install micromamba, mamba or conda, and fairlead downloads them from conda-forge"
	if condaClient() != "" {
		conda = ""
	}

	return `Provide the servers in one of these ways:` + conda + `
  - put etcd, kube-apiserver, kube-controller-manager and temporal on PATH
  - compile them with "make tools" in a checkout, and pass its .bin directory as --bin-dir
  - use running servers with --kubeconfig and --temporal-address`
}

const (
	fromBinDir = "bin-dir"
	fromPath   = "PATH"
	fromConda  = "conda-forge"

	recordFile = "servers.json"
)

// source says where the servers came from. It is stored in recordFile.
type source struct {
	Kind string `json:"source"`
	// Packages are the pinned conda-forge packages.
	Packages []string `json:"packages,omitempty"`
}

// recorded returns the source of the servers that created the state directory, or the zero value if the
// directory holds no server data yet or f.Upgrade is set.
func (f BinaryFinder) recorded() (source, error) {
	if f.Upgrade || !isPresent(filepath.Join(f.StateDir, "etcd")) && !isPresent(filepath.Join(f.StateDir, "temporal")) {
		return source{}, nil
	}
	path := filepath.Join(f.StateDir, recordFile)
	data, err := os.ReadFile(path) // #nosec G304 -- in the state directory
	if errors.Is(err, fs.ErrNotExist) {
		return source{Kind: fromBinDir}, nil // Fairlead 0.1.0 always used BinDir and wrote no record
	}
	if err != nil {
		return source{}, err
	}
	var from source
	if json.Unmarshal(data, &from) != nil || !slices.Contains([]string{fromBinDir, fromPath, fromConda}, from.Kind) {
		return source{}, fmt.Errorf("%s is corrupt; restore it, or delete the state with --clean", path)
	}
	return from, nil
}

func (f BinaryFinder) record(from source) error {
	data, err := json.Marshal(from)
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(f.StateDir, recordFile), append(data, '\n'), 0o600)
}

func (f BinaryFinder) choose() source {
	switch {
	case f.BinDirOnly || f.check(f.BinDir) == nil:
	case f.check("") == nil:
		return source{Kind: fromPath}
	case condaClient() != "":
		return source{Kind: fromConda, Packages: condaPackages}
	}
	return source{Kind: fromBinDir}
}

func (f BinaryFinder) provide(ctx context.Context, from source) (string, error) {
	switch {
	case from.Kind == fromBinDir:
		if err := f.compile(ctx); err != nil {
			return "", err
		}
		return f.BinDir, f.check(f.BinDir)
	case f.BinDirOnly:
		return "", errors.New("omit --bin-dir, which selects a different source")
	case from.Kind == fromPath:
		return f.link("")
	}
	dir, err := f.installConda(ctx, from.Packages)
	if err != nil {
		return "", err
	}
	return f.link(dir)
}

func (f BinaryFinder) compile(ctx context.Context) error {
	if f.BuildScript == "" || f.BinDirOnly {
		return nil
	}
	names := f.programs(temporal.Program)
	if locate("", "kubectl") == "" {
		names = append(names, "kubectl")
	}
	return f.run(ctx, f.BuildScript, names...)
}

// programs lists the required executables, given the name of the Temporal server.
func (f BinaryFinder) programs(temporalServer string) []string {
	var names []string
	if f.Kubernetes {
		names = append(controlplane.Programs(), "kube-controller-manager")
	}
	if f.Node {
		names = append(names, "kube-scheduler", "kubelet", "kube-proxy")
	}
	if f.Temporal {
		names = append(names, temporalServer)
	}
	return names
}

// temporalServer returns the name of the Temporal server to use with the other servers in dir.
func (f BinaryFinder) temporalServer(dir string) string {
	if f.locateServer(dir, temporal.Program) != "" {
		return temporal.Program
	}

	return temporal.CLI
}

// locateServer is locate, except that it applies PrivateTemporal.
func (f BinaryFinder) locateServer(dir, name string) string {
	if f.PrivateTemporal && name == temporal.Program {
		return cmp.Or(locate(f.BinDir, name), locate(dir, name))
	}

	return locate(dir, name)
}

// check reports the servers that are missing from dir, or from PATH if dir is empty.
func (f BinaryFinder) check(dir string) error {
	missing := slices.DeleteFunc(f.programs(f.temporalServer(dir)), func(name string) bool { return f.locateServer(dir, name) != "" })
	switch {
	case len(missing) == 0:
		return nil
	case dir == "":
		return fmt.Errorf("%v not found on PATH", missing)
	}
	return fmt.Errorf("%v not found in %s", missing, dir)
}

// link fills StateDir/bin with symlinks to the servers, their clients and the node images, and returns its path. It
// looks for the servers and clients in dir, or on PATH if dir is empty.
func (f BinaryFinder) link(dir string) (string, error) {
	// Remove the old links before looking for the servers. If the user has added StateDir/bin to PATH, the
	// search would otherwise find the links themselves.
	bin := filepath.Join(f.StateDir, "bin")
	if err := errors.Join(os.RemoveAll(bin), os.Mkdir(bin, 0o750), f.check(dir)); err != nil {
		return "", err
	}
	errs := []error{os.Symlink(filepath.Join(f.BinDir, "images"), filepath.Join(bin, "images"))}
	// The Temporal CLI is also a client. If it is the server, it is listed twice in a row.
	for _, name := range slices.Compact(append(f.programs(f.temporalServer(dir)), temporal.CLI, "kubectl")) {
		if path := f.locateServer(dir, name); path != "" {
			errs = append(errs, os.Symlink(path, filepath.Join(bin, name)))
		}
	}
	return bin, errors.Join(errs...)
}

func (f BinaryFinder) run(ctx context.Context, program string, args ...string) error {
	cmd := exec.CommandContext(ctx, program, args...) // #nosec G204 -- the user's conda client or build script
	cmd.Stdout, cmd.Stderr = f.Out, f.Out
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) }
	if err := cmd.Run(); err != nil {
		return fmt.Errorf("install the servers with %s: %w", program, err)
	}
	return nil
}

// locate returns the path of an executable in dir, or on PATH if dir is empty. It returns "" if there is none.
func locate(dir, name string) string {
	path, err := exec.LookPath(filepath.Join(dir, name))
	if err != nil {
		return ""
	}
	return path
}
