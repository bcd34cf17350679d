package postgres

import (
	"context"
	"crypto/rand"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
)

// debianPackage provides the server.
const debianPackage = "postgresql"

// serverGlob matches the server executable of each installed Debian version.
const serverGlob = "/usr/lib/postgresql/*/bin/postgres"

// hbaConfig is pg_hba.conf. It allows password logins from any address; the listen addresses limit who can
// connect.
const hbaConfig = "host all all all scram-sha-256\n"

// findBinDir returns the bin directory of Debian's newest installed version, or else that of initdb on PATH.
func findBinDir() (string, error) {
	found, err := filepath.Glob(serverGlob)
	if err != nil {
		return "", fmt.Errorf("find PostgreSQL: %w", err)
	}
	newest, dir := -1.0, ""
	for _, path := range found {
		bin := filepath.Dir(path)
		version, err := strconv.ParseFloat(filepath.Base(filepath.Dir(bin)), 64)
		if err == nil && version > newest {
			newest, dir = version, bin
		}
	}
	if dir != "" {
		return dir, nil
	}
	initdb, err := exec.LookPath("initdb")
	if err != nil {
		return "", fmt.Errorf("PostgreSQL is not installed (nothing matches %s, and initdb is not on PATH): install Debian's package %s", serverGlob, debianPackage)
	}
	return filepath.Dir(initdb), nil
}

// ensureData creates the data directory if it does not exist. It initializes the directory under a temporary
// name, so that an interrupted start leaves no partial one.
func ensureData(ctx context.Context, bin string, who account, o Options) error {
	if _, err := os.Stat(o.dataDir()); err == nil {
		return nil
	}
	o.Progress("creating PostgreSQL's data directory")
	if err := os.MkdirAll(o.Dir, 0o750); err != nil {
		return fmt.Errorf("create directory of PostgreSQL: %w", err)
	}
	fresh := o.dataDir() + ".new"
	if err := os.RemoveAll(fresh); err != nil {
		return fmt.Errorf("remove a partial data directory: %w", err)
	}
	if err := os.Mkdir(fresh, 0o700); err != nil {
		return fmt.Errorf("create data directory of PostgreSQL: %w", err)
	}
	if err := os.WriteFile(passwordFile(o.Dir), []byte(rand.Text()), 0o600); err != nil {
		return fmt.Errorf("save the PostgreSQL password: %w", err)
	}
	for _, path := range []string{o.Dir, fresh, passwordFile(o.Dir)} {
		if err := who.chown(path); err != nil {
			return err
		}
	}
	if err := who.checkAccess(o.Dir); err != nil {
		return err
	}
	if err := initialize(ctx, bin, who, o.Dir, fresh); err != nil {
		return err
	}
	if err := os.Rename(fresh, o.dataDir()); err != nil {
		return fmt.Errorf("finish the data directory of PostgreSQL: %w", err)
	}
	return nil
}

func initialize(ctx context.Context, bin string, who account, dir, data string) error {
	line := who.command(filepath.Join(bin, "initdb"), "--pgdata="+data, "--no-sync", "--username="+role,
		"--pwfile="+passwordFile(dir), "--auth=scram-sha-256", "--encoding=UTF8", "--locale=C")
	cmd := exec.CommandContext(ctx, line[0], line[1:]...) // #nosec G204 -- a program of PostgreSQL
	cmd.Dir = dir
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("initialize PostgreSQL in %s: %w: %s", data, err, out)
	}
	// No chown is needed: initdb created pg_hba.conf as the server's user, and overwriting it preserves the owner.
	if err := os.WriteFile(filepath.Join(data, "pg_hba.conf"), []byte(hbaConfig), 0o600); err != nil {
		return fmt.Errorf("write pg_hba.conf: %w", err)
	}
	return nil
}

func passwordFile(dir string) string { return filepath.Join(dir, "password") }

func readPassword(dir string) (string, error) {
	data, err := os.ReadFile(passwordFile(dir))
	if err != nil {
		return "", fmt.Errorf("read the password of PostgreSQL: %w", err)
	}
	return strings.TrimSpace(string(data)), nil
}
