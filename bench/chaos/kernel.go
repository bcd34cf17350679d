package main

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
)

// instance is an instance as stored by the provider's backend.
type instance struct {
	provider    string
	name        string
	dir         string
	namespace   string
	object      string
	uid         string
	incarnation int64
	// lockFile is the base name of the instance's lock file, and identifies the instance. A VM has no lock file
	// and gets a synthetic name.
	lockFile string
	// place is the instance's location, formatted as in status.instances: "STATEDIR#IDENTITY" for a process, or
	// "PROJECT/ZONE" for a VM. IDENTITY is the content of the state directory's .identity file.
	place string
}

// entry returns the instance's status.instances entry.
func (i instance) entry() crawl.InstanceRecord {
	return crawl.InstanceRecord{Provider: i.provider, Place: i.place, Name: i.name, Incarnation: i.incarnation}
}

// readInstance reads an instance's directory. found is false if the directory has no readable instance.json,
// for example because it is being deleted.
func readInstance(prov, stateDir, name string) (i instance, found bool) {
	i = instance{provider: prov, name: name, dir: filepath.Join(stateDir, name)}
	data, err := os.ReadFile(filepath.Join(i.dir, "instance.json")) // #nosec G304 -- a path of this run
	if err != nil {
		return i, false
	}
	var record struct {
		Owner       struct{ Namespace, Name, UID string }
		Incarnation int64
		LifeFile    string
	}
	if json.Unmarshal(data, &record) != nil {
		return i, false
	}
	i.namespace, i.object, i.uid = record.Owner.Namespace, record.Owner.Name, record.Owner.UID
	i.incarnation, i.lockFile = record.Incarnation, record.LifeFile
	identity, _ := os.ReadFile(filepath.Join(stateDir, ".identity")) // #nosec G304 -- if the file is missing, i.place matches nothing in status.instances
	i.place = stateDir + "#" + strings.TrimSpace(string(identity))
	return i, true
}

// readInstances reads all instance directories of a provider.
func readInstances(prov, stateDir string) ([]instance, error) {
	entries, err := os.ReadDir(stateDir)
	if errors.Is(err, os.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("list the instances of provider %s: %w", prov, err)
	}
	var all []instance
	for _, e := range entries {
		if !e.IsDir() || strings.HasPrefix(e.Name(), ".") {
			continue
		}
		if i, found := readInstance(prov, stateDir, e.Name()); found {
			all = append(all, i)
		}
	}
	return all, nil
}

// exists reports whether this instance, not just one of the same name, is still on disk.
func (i instance) exists() bool {
	now, found := readInstance(i.provider, filepath.Dir(i.dir), i.name)
	return found && now.lockFile == i.lockFile
}

func (i instance) String() string {
	return fmt.Sprintf("instance %s of provider %s, incarnation %d (%s)", i.name, i.provider, i.incarnation, i.lockFile)
}

// proxyProcess is a running proxy according to the kernel, whether or not its directory still exists.
type proxyProcess struct {
	pid       int
	lockFile  string // the path on its command line
	listening bool
}

// name returns the name of the instance that the process was started for.
func (p proxyProcess) name() string { return filepath.Base(filepath.Dir(p.lockFile)) }

// fakeReboot replaces the boot ID in the process's lock file, as if the process had started before a reboot. It
// returns false if that fails, usually because the file no longer exists.
func (p proxyProcess) fakeReboot() bool {
	boot, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
	if err != nil {
		return false
	}
	note, err := os.ReadFile(p.lockFile)
	if err != nil {
		return false
	}
	former := bytes.ReplaceAll(note, bytes.TrimSpace(boot), []byte("a-former-boot"))
	return os.WriteFile(p.lockFile, former, 0o600) == nil // #nosec G703 -- a file of this run
}

// Offsets in the lock file. A proxy process locks aliveByte while it runs, and listeningByte while it listens.
const (
	aliveByte     = "0"
	listeningByte = "1"
)

// readProcesses finds the proxies of this chaos run among the lock holders in /proc/locks. `owner` is the pid of
// the chaos process, which each of its proxies has on its command line.
func readProcesses(owner int) ([]proxyProcess, error) {
	data, err := os.ReadFile("/proc/locks")
	if err != nil {
		return nil, fmt.Errorf("list the locks: %w", err)
	}
	var all []proxyProcess
	for pid, listening := range parseLocks(data) {
		if path, ok := lockFileOf(pid, owner); ok {
			all = append(all, proxyProcess{pid: pid, lockFile: path, listening: listening})
		}
	}
	return all, nil
}

// parseLocks parses the content of /proc/locks. The result has a key for each pid that locks aliveByte; the
// value is true if that process also locks listeningByte.
func parseLocks(text []byte) map[int]bool {
	alive, listening := map[int]bool{}, map[int]bool{}
	lines := bufio.NewScanner(bytes.NewReader(text))
	for lines.Scan() {
		pid, first, last := parseLock(lines.Text())
		if pid == 0 {
			continue
		}
		alive[pid] = alive[pid] || first == aliveByte
		listening[pid] = listening[pid] || last == listeningByte
	}
	found := map[int]bool{}
	for pid, yes := range alive {
		if yes {
			found[pid] = listening[pid]
		}
	}
	return found
}

// parseLock parses a line such as
//
//	1: POSIX  ADVISORY  WRITE 14425 fe:00:10945169 0 1
//
// pid is 0 for other kinds of lock and for blocked waiters.
func parseLock(line string) (pid int, first, last string) {
	f := strings.Fields(line)
	if len(f) != 8 || f[1] != "POSIX" || f[3] != "WRITE" {
		return 0, "", ""
	}
	pid, err := strconv.Atoi(f[4])
	if err != nil || pid < 0 {
		return 0, "", ""
	}
	return pid, f[6], f[7]
}

// lockFileOf returns the --lock-file argument of a process, if it is a proxy of this run.
func lockFileOf(pid, owner int) (string, bool) {
	data, err := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/cmdline")
	if err != nil {
		return "", false
	}
	args := strings.Split(string(data), "\x00")
	if len(args) < 3 || args[1] != roleProxy || args[2] != strconv.Itoa(owner) {
		return "", false
	}
	for _, a := range args {
		if path, ok := strings.CutPrefix(a, "--lock-file="); ok {
			return path, true
		}
	}
	return "", false
}
