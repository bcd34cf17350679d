package app

import (
	"fmt"
	"log/slog"
	"net/netip"
	"net/url"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"example.com/fairlead/internal/proxies/lease"
	"example.com/fairlead/internal/proxies/lease/bolt"
	"example.com/fairlead/internal/proxies/lease/postgres"
)

const (
	flagLeases         = "leases"
	flagLeasesPostgres = "leases-postgres"
	flagAdvertiseURL   = "advertise-url"
)

// leaseSettings select the lease store.
type leaseSettings struct {
	// file is the path of the local lease store, which only a single replica can use.
	file string
	// postgresFile is the path of a file that contains the connection string of a shared database. advertiseURL
	// is the URL at which the other replicas reach this one.
	postgresFile, advertiseURL string
	leaderLease                time.Duration
	// fileGiven reports whether --leases was set. It is nil if the command has no such flag.
	fileGiven func() bool
}

func (s *leaseSettings) addFlags(f *pflag.FlagSet) {
	s.fileGiven = func() bool { return f.Changed(flagLeases) }
	f.StringVar(&s.file, flagLeases, "fairlead-leases.db", "`file` that stores leases, sessions and cooldowns for a single replica")
	f.StringVar(&s.postgresFile, flagLeasesPostgres, "", "`file` containing a PostgreSQL connection string, read for each connection; replaces --leases and allows multiple replicas")
	f.StringVar(&s.advertiseURL, flagAdvertiseURL, "", "`URL` at which the other replicas reach this one; required with --"+flagLeasesPostgres)
	f.DurationVar(&s.leaderLease, "leases-leader-lease", postgres.DefaultLeaderLease, "`duration` after which another replica replaces a silent leader; raise it for a slow or distant database")
}

func (s *leaseSettings) check() error {
	if s.postgresFile == "" {
		if s.advertiseURL != "" {
			return fmt.Errorf("--%s requires --%s", flagAdvertiseURL, flagLeasesPostgres)
		}
		if s.file == "" {
			return fmt.Errorf("--%s is empty: pass a file path", flagLeases)
		}
		return nil
	}
	if s.fileGiven != nil && s.fileGiven() {
		return fmt.Errorf("--%s and --%s are mutually exclusive", flagLeases, flagLeasesPostgres)
	}
	if s.leaderLease != 0 && s.leaderLease < time.Second {
		return fmt.Errorf("--leases-leader-lease is %s: must be at least 1s", s.leaderLease)
	}
	return checkAdvertised(s.advertiseURL)
}

// checkAdvertised rejects URLs that other replicas cannot connect to.
func checkAdvertised(text string) error {
	const hint = "pass the URL at which the other replicas reach this one, such as http://10.0.0.7:8090"
	if strings.Contains(text, "@") { // do not quote the URL: it may contain a password
		return fmt.Errorf("--%s must not contain credentials: %s", flagAdvertiseURL, hint)
	}
	u, err := url.Parse(text)
	if err != nil || u.Scheme != "http" && u.Scheme != "https" {
		return fmt.Errorf("--%s is %q, which is not an HTTP URL: %s", flagAdvertiseURL, text, hint)
	}
	ip, _ := netip.ParseAddr(u.Hostname())
	switch {
	case u.Hostname() == "":
		return fmt.Errorf("--%s is %q, which has no host: %s", flagAdvertiseURL, text, hint)
	case ip.Unmap().IsUnspecified():
		return fmt.Errorf("--%s is %q, which is a wildcard address: %s", flagAdvertiseURL, text, hint)
	case !validPort(u):
		return fmt.Errorf("--%s is %q, whose port is not between 1 and 65535: %s", flagAdvertiseURL, text, hint)
	case strings.ContainsAny(text, "?#"):
		return fmt.Errorf("--%s is %q, which has a query or fragment: %s", flagAdvertiseURL, text, hint)
	}
	return nil
}

// validPort reports whether the port of u is valid or absent.
func validPort(u *url.URL) bool {
	if u.Port() == "" {
		return !strings.HasSuffix(u.Host, ":")
	}
	n, err := strconv.ParseUint(u.Port(), 10, 16)
	return err == nil && n > 0
}

// openStore returns the configured lease store.
func (s *leaseSettings) openStore(log *slog.Logger) (lease.Place, error) {
	if err := s.check(); err != nil {
		return nil, err
	}
	if s.postgresFile == "" {
		return bolt.New(s.file, log), nil
	}
	dsn, err := os.ReadFile(s.postgresFile)
	if err != nil {
		return nil, fmt.Errorf("read the connection string (--%s): %w", flagLeasesPostgres, err)
	}

	store, err := postgres.New(postgres.Options{
		DSN: strings.TrimSpace(string(dsn)), DSNFile: s.postgresFile,
		URL: strings.TrimSuffix(s.advertiseURL, "/"), LeaderLease: s.leaderLease,
	})
	if err != nil {
		return nil, fmt.Errorf("--%s %s: %w", flagLeasesPostgres, s.postgresFile, err)
	}
	return store, nil
}
