package app

import (
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/spf13/pflag"
)

func TestLeaseStoreFlagErrors(t *testing.T) {
	dir := t.TempDir()
	dsn, invalidDSN := filepath.Join(dir, "postgres"), filepath.Join(dir, "odd")
	for path, text := range map[string]string{dsn: "host=127.0.0.1 dbname=fairlead password=c4nary\n", invalidDSN: "postgres://%zz:c4nary@"} {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for name, tt := range map[string]struct {
		settings leaseSettings
		wantErr  string
	}{
		"a file":                           {leaseSettings{file: "leases.db"}, ""},
		"a database":                       {leaseSettings{postgresFile: dsn, advertiseURL: "http://10.0.0.7:8090/"}, ""},
		"nothing":                          {leaseSettings{}, "--leases is empty"},
		"a URL without a database":         {leaseSettings{file: "leases.db", advertiseURL: "http://10.0.0.7:8090"}, "requires --leases-postgres"},
		"a database without URL":           {leaseSettings{postgresFile: dsn}, `--advertise-url is ""`},
		"a URL without a scheme":           {leaseSettings{postgresFile: dsn, advertiseURL: "10.0.0.7:8090"}, `--advertise-url is "10.0.0.7:8090"`},
		"a URL with an unsupported scheme": {leaseSettings{postgresFile: dsn, advertiseURL: "tcp://10.0.0.7:8090"}, "--advertise-url"},
		"a file that is missing":           {leaseSettings{postgresFile: filepath.Join(dir, "none"), advertiseURL: "http://10.0.0.7:8090"}, "--leases-postgres"},
		"an invalid connection string":     {leaseSettings{postgresFile: invalidDSN, advertiseURL: "http://10.0.0.7:8090"}, "--leases-postgres " + invalidDSN},
	} {
		t.Run(name, func(t *testing.T) {
			store, err := tt.settings.openStore(slog.New(slog.DiscardHandler))
			switch {
			case tt.wantErr == "" && (err != nil || store == nil):
				t.Errorf("%v", err)
			case tt.wantErr != "" && (err == nil || !strings.Contains(err.Error(), tt.wantErr)):
				t.Errorf("got %v, want an error with %q", err, tt.wantErr)
			case err != nil && strings.Contains(err.Error(), "c4nary"):
				t.Errorf("the error reveals a password: %v", err)
			}
		})
	}
}

func TestAdvertiseURLValidation(t *testing.T) {
	for text, wantErr := range map[string]string{
		"http://10.0.0.7:8090":        "",
		"https://api-0.fairlead/base": "",
		"http://[2001:db8::7]:8090/":  "",
		"http://10.0.0.7:99999":       "port",
		"http://10.0.0.7:0":           "port",
		"http://10.0.0.7:":            "port",
		"http://:8090":                "no host",
		"http://":                     "no host",
		"http://0.0.0.0:8090":         "wildcard",
		"http://[::]:8090":            "wildcard",
		"http://[::ffff:0.0.0.0]":     "wildcard",
		"http://u:c4nary@10.0.0.7":    "must not contain credentials",
		"http://u:c4nary@10.0.0.7:x":  "must not contain credentials",
		"http://10.0.0.7:8090?a=b":    "query",
		"http://10.0.0.7:8090/?":      "query",
		"http://10.0.0.7:8090#a":      "fragment",
		"tcp://10.0.0.7:8090":         "not an HTTP URL",
	} {
		t.Run(text, func(t *testing.T) {
			err := (&leaseSettings{postgresFile: "dsn", advertiseURL: text}).check()
			switch {
			case wantErr == "" && err != nil:
				t.Error(err)
			case wantErr != "" && (err == nil || !strings.Contains(err.Error(), wantErr) || !strings.Contains(err.Error(), "--advertise-url")):
				t.Errorf("got %v, want an error with %q", err, wantErr)
			case err != nil && strings.Contains(err.Error(), "c4nary"):
				t.Errorf("the error reveals a password: %v", err)
			}
		})
	}
}

func TestLeaseStoresAreExclusive(t *testing.T) {
	const both = "--leases and --leases-postgres are mutually exclusive"
	for name, tt := range map[string]struct {
		args    []string
		wantErr string
	}{
		"a database alone":             {[]string{"--leases-postgres", "dsn", "--advertise-url", "http://10.0.0.7:8090"}, ""},
		"a file beside it":             {[]string{"--leases", "x", "--leases-postgres", "dsn", "--advertise-url", "http://10.0.0.7:8090"}, both},
		"the default's name beside it": {[]string{"--leases", "fairlead-leases.db", "--leases-postgres", "dsn"}, both},
		"a file alone":                 {[]string{"--leases", "x"}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			var s leaseSettings
			f := pflag.NewFlagSet("api", pflag.ContinueOnError)
			s.addFlags(f)
			if err := f.Parse(tt.args); err != nil {
				t.Fatal(err)
			}
			if err := s.check(); (err == nil) != (tt.wantErr == "") || err != nil && !strings.Contains(err.Error(), tt.wantErr) {
				t.Errorf("got %v, want %q", err, tt.wantErr)
			}
		})
	}
}

func TestLeasePolicyFlagErrors(t *testing.T) {
	for flag, invalidate := range map[string]func(*apiSettings){
		"--cooldown":      func(s *apiSettings) { s.cooldown = 0 },
		"--session-idle":  func(s *apiSettings) { s.sessionIdle = -time.Second },
		"--max-lease-ttl": func(s *apiSettings) { s.maxLeaseTTL = time.Millisecond },
	} {
		s := defaultAPISettings()
		if err := s.check(); err != nil {
			t.Errorf("the defaults: %v", err)
		}
		invalidate(&s)
		if err := s.check(); err == nil || !strings.Contains(err.Error(), flag+" is ") {
			t.Errorf("%s: %v", flag, err)
		}
	}
}
