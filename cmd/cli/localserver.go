package cli

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"syscall"
)

// This file, with localserver_*.go, lets commands find the `fairlead server` that runs on this machine.

const (
	// systemDir is the state directory of the systemd unit.
	systemDir = "/var/lib/fairlead"
	// devLock is the lock file of a `fairlead dev` in the working directory. Like fileName, it has the field "pid".
	devLock  = ".fairlead/lock"
	fileName = "server.json"
)

// LocalServer says how to reach a running server. It holds no secret.
type LocalServer struct {
	PID        int    `json:"pid"`
	URL        string `json:"url"`
	TokenFile  string `json:"tokenFile"`
	Kubeconfig string `json:"kubeconfig"`
	// Gateway is the URL that crawlers use as their proxy, without a login.
	Gateway string `json:"gateway"`
	// StateDir is an absolute path. Version 0.5.0 recorded neither it nor the following fields.
	StateDir string `json:"stateDir,omitempty"`
	// Settings are the flags, as --name=value, and the environment variables that configure the server, as $NAME.
	Settings []string `json:"settings,omitempty"`
	// Files are the absolute paths of the files that the flags name.
	Files []string `json:"files,omitempty"`
}

// AnnounceServer lets FindServer return s until withdraw is called or the process s.PID exits.
func AnnounceServer(stateDir string, s LocalServer) (withdraw func(), err error) {
	data, err := json.Marshal(s)
	if err != nil {
		return nil, err
	}
	file := filepath.Join(stateDir, fileName)
	if err := os.WriteFile(file, data, 0o600); err != nil {
		return nil, err
	}
	// The link is needed only for a directory other than systemDir, and a service may have no home to put it in.
	if link := userLink(); link != "" && stateDir != systemDir {
		_ = os.MkdirAll(filepath.Dir(link), 0o700)
		_ = os.Remove(link)
		_ = os.Symlink(file, link)
	}
	return func() { _ = os.Remove(file) }, nil // Find ignores a leftover file, whose process is gone
}

// FindServer returns the running server that this user started last, or else that of the systemd unit, if the user may
// read its state directory. It finds none while `fairlead dev` runs in the working directory, so that a command
// that is meant for the experiment never reaches the real fleet.
func FindServer() (LocalServer, bool) {
	dev, devRuns := readRunning(devLock)
	for _, file := range []string{userLink(), filepath.Join(systemDir, fileName)} {
		if s, ok := readRunning(file); ok && (!devRuns || dev.PID == s.PID) {
			return s, true
		}
	}

	return LocalServer{}, false
}

// ServerIn returns the server that runs in stateDir.
func ServerIn(stateDir string) (LocalServer, bool) {
	return readRunning(filepath.Join(stateDir, fileName))
}

// ServerKubeconfig returns the kubeconfig of the running server, unless the user chose one with flag or $KUBECONFIG. In
// every other case it returns flag.
func ServerKubeconfig(flag string) string {
	if s, ok := FindServer(); ok && flag == "" && os.Getenv("KUBECONFIG") == "" {
		return s.Kubeconfig
	}
	return flag
}

// userLink returns "" if the user has no configuration directory.
func userLink() string {
	dir, err := os.UserConfigDir()
	if err != nil {
		return ""
	}
	return filepath.Join(dir, "fairlead", fileName)
}

func readRunning(file string) (s LocalServer, ok bool) {
	data, err := os.ReadFile(file) // #nosec G304 -- one of this package's fixed paths
	if err != nil || json.Unmarshal(data, &s) != nil || s.PID <= 0 {
		return LocalServer{}, false
	}
	return s, !errors.Is(syscall.Kill(s.PID, 0), syscall.ESRCH)
}
