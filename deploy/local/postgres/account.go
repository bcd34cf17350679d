package postgres

import (
	"errors"
	"fmt"
	"os"
	"os/user"
	"path/filepath"
	"strconv"
	"syscall"
)

// serverUser is the user that Debian's package creates. PostgreSQL refuses to run as root.
const serverUser = "postgres"

// account is the user that the server runs as.
type account struct {
	// uid and gid are -1 if the server runs as the current user.
	uid, gid int
}

func chooseAccount() (account, error) {
	if os.Geteuid() != 0 {
		return account{uid: -1, gid: -1}, nil
	}
	u, err := user.Lookup(serverUser)
	if err != nil {
		return account{}, fmt.Errorf("run PostgreSQL as a non-root user: %w: install Debian's package %s", err, debianPackage)
	}
	uid, uidErr := strconv.Atoi(u.Uid)
	gid, gidErr := strconv.Atoi(u.Gid)
	return account{uid: uid, gid: gid}, errors.Join(uidErr, gidErr)
}

// command wraps a command line so that it runs as the account. --pdeathsig=keep preserves the parent-death
// signal, which a change of user would clear.
func (a account) command(line ...string) []string {
	if a.uid < 0 {
		return line
	}
	return append([]string{
		"setpriv", "--reuid=" + strconv.Itoa(a.uid), "--regid=" + strconv.Itoa(a.gid), "--clear-groups", "--pdeathsig=keep", "--",
	}, line...)
}

// chown makes the account the owner of path.
func (a account) chown(path string) error {
	if err := os.Chown(path, a.uid, a.gid); err != nil {
		return fmt.Errorf("change the owner of %s to the PostgreSQL user: %w", path, err)
	}
	return nil
}

// checkAccess returns an error if the account cannot traverse an ancestor of dir. The error names that ancestor,
// which PostgreSQL's own error would not do.
func (a account) checkAccess(dir string) error {
	if a.uid < 0 {
		return nil
	}
	for dir != filepath.Dir(dir) {
		dir = filepath.Dir(dir)
		info, err := os.Stat(dir)
		if err != nil {
			return fmt.Errorf("check access to PostgreSQL's data: %w", err)
		}
		stat, ok := info.Sys().(*syscall.Stat_t)
		if ok && int(stat.Uid) != a.uid && info.Mode()&0o001 == 0 {
			return fmt.Errorf("PostgreSQL runs as user %s, which cannot traverse %s: chmod o+x it, or store the data elsewhere", serverUser, dir)
		}
	}
	return nil
}
