package node

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/prometheus/procfs"
	"golang.org/x/sys/unix"
)

// kernelSettings are the host-wide sysctls that kubelet changes.
var kernelSettings = []string{
	"kernel/keys/root_maxbytes",
	"kernel/keys/root_maxkeys",
	"kernel/panic",
	"kernel/panic_on_oops",
	"vm/overcommit_memory",
	"vm/panic_on_oom",
}

// hostState is the state of the host before its first node started.
type hostState struct {
	Settings map[string]string `json:"settings"`
	// MadeDirs lists the privateDirs, such as /var/lib/kubelet, that the host lacked. saveHostState creates them as
	// mount points for the node.
	MadeDirs []string `json:"madeDirs"`
	// NamespaceMount is true if namespaceDir (/run/netns) was already a mount point. iproute2 mounts it when it
	// creates the host's first network namespace, and never unmounts it.
	NamespaceMount bool `json:"namespaceMount"`
}

// saveHostState writes the host's state to hostStateFile. It then creates the missing privateDirs, which the node
// needs as mount points.
func saveHostState() error {
	state := hostState{Settings: map[string]string{}}
	for _, name := range kernelSettings {
		value, err := os.ReadFile(settingFile(name))
		if errors.Is(err, os.ErrNotExist) {
			continue // not in this kernel
		}
		if err != nil {
			return fmt.Errorf("read kernel setting: %w", err)
		}
		state.Settings[name] = strings.TrimSpace(string(value))
	}
	for _, dir := range privateDirs {
		if _, err := os.Stat(dir); errors.Is(err, os.ErrNotExist) {
			state.MadeDirs = append(state.MadeDirs, dir)
		}
	}
	var err error
	if state.NamespaceMount, err = mounted(namespaceDir); err != nil {
		return err
	}
	data, err := json.MarshalIndent(state, "", "  ")
	if err != nil {
		return fmt.Errorf("save the host settings: %w", err)
	}
	if err := os.WriteFile(hostStateFile, data, 0o600); err != nil {
		return fmt.Errorf("save the host settings: %w", err)
	}
	for _, dir := range state.MadeDirs {
		if err := os.MkdirAll(dir, 0o755); err != nil { // #nosec G301 -- the mode that the Debian packages use
			return fmt.Errorf("create mount point: %w", err)
		}
	}
	return nil
}

// restoreHostState reverts the changes of saveHostState, kubelet and iproute2.
func restoreHostState() error {
	data, err := os.ReadFile(hostStateFile)
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("read the saved host settings: %w", err)
	}
	var state hostState
	if err := json.Unmarshal(data, &state); err != nil {
		return fmt.Errorf("read the saved host settings: %s is corrupt; delete it: %w", hostStateFile, err)
	}
	for name, value := range state.Settings {
		if err := restoreSetting(name, value); err != nil {
			return err
		}
	}
	for _, dir := range state.MadeDirs {
		// Remove fails, as intended, if the directory is now in use.
		_ = os.Remove(dir)
	}
	if state.NamespaceMount {
		return nil
	}
	return unmountNamespaceDir()
}

// unmountNamespaceDir undoes iproute2's mount, unless other network namespaces now use it.
func unmountNamespaceDir() error {
	isMount, err := mounted(namespaceDir)
	if err != nil || !isMount {
		return err
	}
	others, err := os.ReadDir(namespaceDir)
	if err != nil {
		return fmt.Errorf("list network namespaces: %w", err)
	}
	if len(others) > 0 {
		return nil
	}
	if err := unix.Unmount(namespaceDir, 0); err != nil {
		return fmt.Errorf("unmount %s: %w", namespaceDir, err)
	}
	return nil
}

// mounted reports whether dir is a mount point.
func mounted(dir string) (bool, error) {
	mounts, err := procfs.GetMounts()
	if err != nil {
		return false, fmt.Errorf("list mounts: %w", err)
	}

	return slices.ContainsFunc(mounts, func(m *procfs.MountInfo) bool { return m.MountPoint == dir }), nil
}

func restoreSetting(name, value string) error {
	now, err := os.ReadFile(settingFile(name))
	if err != nil {
		return fmt.Errorf("read kernel setting: %w", err)
	}
	if strings.TrimSpace(string(now)) == value {
		return nil
	}
	if err := os.WriteFile(settingFile(name), []byte(value), 0o600); err != nil {
		return fmt.Errorf("restore kernel setting: %w", err)
	}
	return nil
}

func settingFile(name string) string { return filepath.Join("/proc/sys", name) }
