package server

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// condaPackages are the server versions that `fairlead dev` uses for a new state directory. An existing state
// directory continues to use the packages that it recorded when it was created.
var condaPackages = []string{"kubernetes-server=1.34.3", "kubernetes-client=1.34.3", "etcd=3.4.16", "temporalio-cli=1.7.0"}

// condaErrorLines is how much of a failed client's output is shown. The cause follows its package list and progress.
const condaErrorLines = 20

// condaClient returns the path of a conda client, or "".
func condaClient() string {
	// With shell integration the clients are shell functions and may not be on PATH. Their paths are then in
	// MAMBA_EXE and CONDA_EXE.
	for _, name := range []string{"micromamba", "mamba", "conda", os.Getenv("MAMBA_EXE"), os.Getenv("CONDA_EXE")} {
		if path := locate("", name); path != "" {
			return path
		}
	}
	return ""
}

// installConda installs packages in the user's cache directory, once, and returns their bin directory.
func (f BinaryFinder) installConda(ctx context.Context, packages []string) (string, error) {
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", err
	}
	list := strings.Join(packages, " ")
	prefix := filepath.Join(cache, "fairlead", "servers", fmt.Sprintf("%.8x", sha256.Sum256([]byte(list))))
	bin := filepath.Join(prefix, "bin")
	if isPresent(bin) {
		return bin, nil
	}
	client := condaClient()
	if client == "" {
		return "", errors.New("micromamba, mamba or conda is required to reinstall them")
	}
	if err := os.MkdirAll(filepath.Dir(prefix), 0o750); err != nil {
		return "", err
	}
	// Install into a temporary directory and rename it, so that interrupted and concurrent installs are safe.
	// The server binaries still work after being moved.
	work, err := os.MkdirTemp(filepath.Dir(prefix), "partial-")
	if err != nil {
		return "", err
	}
	defer func() { _ = os.RemoveAll(work) }()
	env := filepath.Join(work, "env")
	_, _ = fmt.Fprintf(f.Out, "installing %s from conda-forge into %s ...\n", list, prefix)
	args := []string{"create", "--prefix", env, "--yes", "--override-channels", "--channel", "conda-forge"}

	// With --quiet, micromamba does not even print its errors. So collect the output, and show it only on failure.
	var output strings.Builder

	f.Out = &output

	if err := f.run(ctx, client, append(args, packages...)...); err != nil {
		lines := strings.Split(strings.TrimSpace(output.String()), "\n")
		cause := strings.Join(lines[max(len(lines)-condaErrorLines, 0):], "\n")

		return "", fmt.Errorf("%w\n%s\nThe download needs access to conda-forge (conda.anaconda.org)", err, cause)
	}

	if err := os.Rename(env, prefix); err != nil && !isPresent(bin) {
		return "", err
	}
	return bin, nil
}
