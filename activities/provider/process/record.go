package process

import (
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"time"

	"example.com/fairlead/activities/provider"
)

// Files in the directory of an instance.
const (
	recordFile     = "instance.json"
	authFile       = "credentials"
	logFile        = "proxy.log"
	lockFilePrefix = "life-"
)

// Prefixes of the temporary directories of instances that are being created or removed.
const (
	newPrefix     = ".new-"
	removedPrefix = ".gone-"
)

// record is the stored state of an instance. It has no PID, because the kernel may reuse a PID for another
// process. Instead, the process locks LifeFile, and package forward asks the kernel which PID holds the lock.
type record struct {
	Owner       provider.Owner `json:"owner"`
	Incarnation int64          `json:"incarnation"`
	Hash        string         `json:"hash"`
	Address     netip.Addr     `json:"address"`
	Port        int32          `json:"port"`
	Auth        bool           `json:"auth"`
	// Exit is the address that the process dials from, if that is not Address. AllowDestinations applies only then.
	Exit              netip.Addr `json:"exit,omitzero"`
	AllowDestinations []string   `json:"allowDestinations,omitempty"`
	// LifeFile is the name of the process's lock file. It is random, so that a process started for a previous
	// instance of the same name cannot lock it.
	LifeFile  string    `json:"lifeFile"`
	CreatedAt time.Time `json:"createdAt"`
}

func (r *record) addrPort() netip.AddrPort {
	return netip.AddrPortFrom(r.Address, uint16(r.Port)) // #nosec G115 -- a TCP port
}

// validName keeps an instance name from escaping the state directory or colliding with a file such as .lock.
var validName = regexp.MustCompile(`^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?$`)

// dir validates an instance's name and returns its directory.
func (p *Provider) dir(id provider.ID) (string, error) {
	if !validName.MatchString(id.Name) {
		return "", fmt.Errorf("instance name %q is not a DNS label: %w", id.Name, provider.ErrPermanent)
	}
	return filepath.Join(p.stateDir, id.Name), nil
}

// errDamaged means that an instance's directory exists, but its record is missing, malformed or incomplete.
var errDamaged = errors.New("damaged instance record")

// readRecord returns ErrNotFound when there is no directory.
func readRecord(dir string) (*record, error) {
	path := filepath.Join(dir, recordFile)
	data, err := os.ReadFile(path) // #nosec G304 -- a path of the state directory
	if errors.Is(err, os.ErrNotExist) {
		if _, statErr := os.Stat(dir); errors.Is(statErr, os.ErrNotExist) {
			return nil, fmt.Errorf("instance %s: %w", filepath.Base(dir), provider.ErrNotFound)
		}
		return nil, fmt.Errorf("%w: %w", errDamaged, err)
	}
	if err != nil {
		return nil, diskError("read the record of an instance", err)
	}
	var r record
	if err := json.Unmarshal(data, &r); err != nil {
		return nil, fmt.Errorf("%w: %s: %w", errDamaged, path, err)
	}
	if !strings.HasPrefix(r.LifeFile, lockFilePrefix) || r.LifeFile != filepath.Base(r.LifeFile) || !r.Address.IsValid() {
		return nil, fmt.Errorf("%w: %s is incomplete", errDamaged, path)
	}
	return &r, nil
}

// writeDir creates an instance's directory atomically, so that a partial one is never visible.
func (p *Provider) writeDir(dir string, r *record, auth string) error {
	tmp, err := os.MkdirTemp(p.stateDir, newPrefix)
	if err != nil {
		return diskError("create the directory of an instance", err)
	}
	if err := writeInstanceFiles(tmp, r, auth); err != nil {
		return errors.Join(err, os.RemoveAll(tmp))
	}
	if err := os.Rename(tmp, dir); err != nil {
		return errors.Join(diskError("rename the directory of a new instance", err), os.RemoveAll(tmp))
	}
	return nil
}

func writeInstanceFiles(dir string, r *record, auth string) error {
	data, err := json.MarshalIndent(r, "", "  ")
	if err != nil {
		return fmt.Errorf("write the record of an instance: %w", err)
	}
	files := map[string]string{recordFile: string(data) + "\n", r.LifeFile: ""}
	if r.Auth {
		files[authFile] = auth
	}
	for name, content := range files {
		if err := writeSynced(filepath.Join(dir, name), content); err != nil {
			return diskError("write a file of an instance", err)
		}
	}
	return nil
}

// writeSynced creates a file and syncs it to disk.
func writeSynced(path, content string) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600) // #nosec G304 -- a path of the state directory
	if err != nil {
		return err
	}
	_, err = f.WriteString(content)
	return errors.Join(err, f.Sync(), f.Close())
}

// removeDir renames a directory before deleting it, so that the instance disappears atomically.
func (p *Provider) removeDir(dir string) error {
	gone := filepath.Join(p.stateDir, removedPrefix+filepath.Base(dir)+"-"+rand.Text())
	if err := os.Rename(dir, gone); err != nil {
		return diskError("remove the directory of an instance", err)
	}
	if err := os.RemoveAll(gone); err != nil {
		return diskError("remove the directory of an instance", err)
	}
	return nil
}

// removeTempDirs removes the temporary directories of interrupted calls. The caller must hold the lock from
// lockAddresses. New instance directories are written under that lock, so none is removed while it is being
// written.
func (p *Provider) removeTempDirs() error {
	for _, prefix := range []string{newPrefix, removedPrefix} {
		left, err := filepath.Glob(filepath.Join(p.stateDir, prefix+"*"))
		if err != nil {
			return fmt.Errorf("list leftovers of %s: %w", p.stateDir, err)
		}
		for _, dir := range left {
			if err := os.RemoveAll(dir); err != nil {
				return diskError("remove a leftover", err)
			}
		}
	}
	return nil
}

// instanceNames lists the names of the instance directories.
func (p *Provider) instanceNames() ([]string, error) {
	entries, err := os.ReadDir(p.stateDir)
	if errors.Is(err, os.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, diskError("list the state directory", err)
	}
	var names []string
	for _, e := range entries {
		if e.IsDir() && strings.HasPrefix(e.Name(), provider.NamePrefix) {
			names = append(names, e.Name())
		}
	}
	return names, nil
}

// addressOwners maps each assigned listening or exit address to the name of its instance, even of another
// cluster. It omits instances that Fairlead has stopped managing and left running, because Disown renames their
// directories and instanceNames then skips them.
func (p *Provider) addressOwners() (map[netip.Addr]string, error) {
	names, err := p.instanceNames()
	if err != nil {
		return nil, err
	}
	owners := map[netip.Addr]string{}
	for _, name := range names {
		// An unreadable record is skipped. Its address is still not assigned twice while it is in use, because
		// tryAddress test-listens on an address before it is assigned.
		if r, err := readRecord(filepath.Join(p.stateDir, name)); err == nil {
			owners[r.Address], owners[r.Exit] = name, name
		}
	}
	return owners, nil
}

// diskError prefixes a file system error with the operation, and marks it as a quota error or a transient error.
// It adds no path, because err already names it.
func diskError(operation string, err error) error {
	if errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) {
		return fmt.Errorf("%s: %w: free some disk space: %w", operation, err, provider.ErrQuotaExceeded)
	}
	return fmt.Errorf("%s: %w: %w", operation, err, provider.ErrTransient)
}
