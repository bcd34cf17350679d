package leasecli_test

import (
	"bytes"
	"context"
	"encoding/json"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"example.com/fairlead/api/client/clienttest"
	"example.com/fairlead/cmd/leasecli"
	"example.com/fairlead/internal/pkg/testutil"
)

// output is a buffer that is safe for concurrent use.
type output struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (o *output) Write(p []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.b.Write(p)
}

func (o *output) String() string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.b.String()
}

// shell runs `fairlead lease` in a temporary directory.
type shell struct {
	t            *testing.T
	api          *clienttest.API
	url          string
	retryTimeout time.Duration
	out, err     output
}

// newShell starts a fake API with two proxies and a required token, and points the environment at it.
func newShell(t *testing.T) *shell {
	t.Helper()
	s := &shell{t: t, retryTimeout: 2 * time.Second, api: clienttest.New(proxyNamed("a"), proxyNamed("b"))}
	s.api.Token = "secret"
	server := httptest.NewServer(s.api)
	t.Cleanup(server.Close)
	s.url = server.URL
	t.Chdir(t.TempDir())
	t.Setenv(leasecli.EnvURL, s.url)
	t.Setenv(leasecli.EnvTokenFile, "")
	s.writeToken(".fairlead/operator.token", "secret")
	return s
}

func proxyNamed(name string) *clienttest.Proxy {
	return &clienttest.Proxy{
		Namespace: "crawl", Name: name, Scheme: "http", Host: "127.64.0.7", Port: 3128, URL: "http://127.64.0.7:3128",
		Attributes: map[string]string{"region": "local", "name": name}, Username: "crawler", Password: "c4nary",
	}
}

func (s *shell) writeToken(file, token string) {
	s.t.Helper()
	if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
		s.t.Fatal(err)
	}
	if err := os.WriteFile(file, []byte(token+"\n"), 0o600); err != nil {
		s.t.Fatal(err)
	}
}

// run runs `fairlead lease`.
func (s *shell) run(args ...string) error {
	s.t.Helper()
	cmd := leasecli.CommandOf(s.retryTimeout)
	cmd.SilenceErrors, cmd.SilenceUsage = true, true // as fairlead does
	cmd.SetArgs(args)
	cmd.SetIn(strings.NewReader(""))
	cmd.SetOut(&s.out)
	cmd.SetErr(&s.err)
	return cmd.ExecuteContext(context.WithoutCancel(s.t.Context()))
}

// mustRun runs a command that must succeed, and returns its standard output.
func (s *shell) mustRun(args ...string) string {
	s.t.Helper()
	s.out.b.Reset()
	if err := s.run(args...); err != nil {
		s.t.Fatalf("%v: %v", args, err)
	}
	return s.out.String()
}

func (s *shell) assertActive(want ...string) {
	s.t.Helper()
	if diff := cmp.Diff(append([]string{}, want...), s.api.Active()); diff != "" {
		s.t.Errorf("active leases (-want +got):\n%s", diff)
	}
}

// seconds matches the part of a duration that varies on a slow machine.
var seconds = regexp.MustCompile(`m\d+s`)

func TestGetPrints(t *testing.T) {
	const withCredentials = "http://crawler:c4nary@127.64.0.7:3128\n"
	for name, test := range map[string]struct {
		args []string
		want string
	}{
		"a table without credentials": {nil, "LEASE       PROXY     ADDRESS                  EXPIRES\nlease-001   crawl/a   http://127.64.0.7:3128   in 4m…\n"},
		"a URL with them":             {[]string{"-o", "url"}, withCredentials},
		"as many as are asked for":    {[]string{"-o", "url", "--count", "2"}, withCredentials + withCredentials},
		"at least the minimum":        {[]string{"-o", "url", "--count", "3", "--at-least", "1"}, withCredentials + withCredentials},
	} {
		t.Run(name, func(t *testing.T) {
			s := newShell(t)
			got := seconds.ReplaceAllString(s.mustRun(append([]string{"get"}, test.args...)...), "m…")
			if diff := cmp.Diff(test.want, got); diff != "" {
				t.Errorf("(-want +got):\n%s", diff)
			}
			if len(s.api.Active()) == 0 {
				t.Error("the lease did not outlive the command")
			}
		})
	}
}

func TestGetPrintsJSONAsTheAPIDoes(t *testing.T) {
	s := newShell(t)
	var one struct {
		LeaseID    string
		TTLSeconds int
		Proxy      struct{ Name, Password string }
	}
	if err := json.Unmarshal([]byte(s.mustRun("get", "--selector", "region=local,name=b", "--ttl", "90s", "-o", "json")), &one); err != nil {
		t.Fatal(err)
	}
	if one.LeaseID != "lease-001" || one.TTLSeconds != 90 || one.Proxy.Name != "b" || one.Proxy.Password != "c4nary" {
		t.Errorf("one: %+v", one)
	}
	var many struct {
		Count  int
		Leases []struct{ LeaseID string }
	}
	if err := json.Unmarshal([]byte(s.mustRun("get", "--count", "1", "-o", "json")), &many); err != nil {
		t.Fatal(err)
	}
	if many.Count != 1 || many.Leases[0].LeaseID != "lease-002" {
		t.Errorf("many: %+v", many)
	}
}

func TestGetSendsItsFlags(t *testing.T) {
	s := newShell(t)
	s.mustRun("get", "--target", "shop.example", "--ttl", "10m", "--wait", "5s", "--session", "s", "--exclusive", "--priority", "2")
	var got map[string]any
	if err := json.Unmarshal([]byte(s.api.Asked("POST /v1/leases")[0].Body), &got); err != nil {
		t.Fatal(err)
	}
	want := map[string]any{"target": "shop.example", "ttlSeconds": 600.0, "waitSeconds": 5.0, "session": "s", "exclusive": true, "priority": 2.0}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestLeasesAreListed(t *testing.T) {
	s := newShell(t)
	s.mustRun("get", "--target", "shop.example", "--ttl", "1h")
	s.mustRun("get", "--ttl", "1h")
	lines := strings.Split(strings.TrimSpace(s.mustRun("ls")), "\n")
	var got [][]string
	for _, line := range lines {
		got = append(got, strings.Fields(line)[:4])
	}
	want := [][]string{{"LEASE", "PROXY", "CLIENT", "TARGET"}, {"lease-001", "crawl/a", "tester", "shop.example"}, {"lease-002", "crawl/b", "tester", "-"}}
	if diff := cmp.Diff(want, got); diff != "" || !regexp.MustCompile(` in (1h0m0s|59m5\ds)$`).MatchString(lines[1]) {
		t.Errorf("%s\n(-want +got):\n%s", strings.Join(lines, "\n"), diff)
	}
	var listed struct{ Count int }
	if err := json.Unmarshal([]byte(s.mustRun("ls", "-o", "json")), &listed); err != nil || listed.Count != 2 {
		t.Errorf("as JSON: %+v, %v", listed, err)
	}
}

func TestALeaseIsRenewedReportedOnAndReleased(t *testing.T) {
	s := newShell(t)
	s.mustRun("get", "--ttl", "1m")
	if got := s.mustRun("renew", "lease-001", "--ttl", "10m"); !regexp.MustCompile(`^lease lease-001 expires in (10m0s|9m5\ds)\n$`).MatchString(got) {
		t.Errorf("renew prints %q", got)
	}
	s.mustRun("report", "lease-001", "rate_limited", "--retry-after", "2m", "--target", "shop.example")
	want := `{"result":"rate_limited","target":"shop.example","retryAfterSeconds":120}`
	if got := s.api.Asked("POST /v1/leases/lease-001/report")[0].Body; got != want {
		t.Errorf("reported %s", got)
	}
	s.assertActive("lease-001")
	s.mustRun("release", "lease-001", "lease-007")
	s.assertActive()
}

func TestInvalidArgumentsAreRejected(t *testing.T) {
	s := newShell(t)
	for wantMessage, args := range map[string][]string{
		"use one of text, json, url":                                        {"get", "-o", "yaml"},
		"use one of text, json":                                             {"ls", "-o", "url"},
		"use one of [ok rate_limited":                                       {"report", "x", "fine"},
		"only valid with rate_limited":                                      {"report", "x", "banned", "--retry-after", "1m"},
		"--retry-after is 1.5s; it must be a whole number of seconds":       {"report", "x", "rate_limited", "--retry-after", "1500ms"},
		"--at-least requires --count":                                       {"get", "--at-least", "1"},
		"--count is 0; it must be between 1 and 100":                        {"get", "--count", "0"},
		"--count is 101; it must be between 1 and 100":                      {"get", "--count", "101"},
		"--at-least is 3; it must be between 1 and 2":                       {"get", "--count", "2", "--at-least", "3"},
		"--at-least is 0; it must be between 1 and 2":                       {"get", "--count", "2", "--at-least", "0"},
		"--wait is -1s; it must be a whole number of seconds, at least 0s":  {"get", "--wait", "-1s"},
		"--wait is 1.5s; it must be a whole number of seconds":              {"exec", "--wait", "1500ms", "true"},
		"--ttl is 100ms; it must be a whole number of seconds, at least 1s": {"get", "--ttl", "100ms"},
		"--ttl is 1m0.5s; it must be a whole number of seconds":             {"exec", "--ttl", "60500ms", "true"},
		"--ttl is 0s; it must be a whole number of seconds, at least 1s":    {"renew", "x", "--ttl", "0s"},
		"missing lease ID: fairlead lease release LEASE;":                   {"release"},
		"missing lease ID: fairlead lease renew LEASE;":                     {"renew"},
		"missing lease ID and result: ":                                     {"report"},
		"missing result: ":                                                  {"report", "x"},
		"missing command: fairlead lease exec":                              {"exec"},
		`unexpected argument "y"; usage: lease renew LEASE`:                 {"renew", "x", "y"},
		"use a URL such as http:":                                           {"ls", "--api-url", "127.0.0.1:8090"},
	} {
		if err := s.run(args...); err == nil || !strings.Contains(err.Error(), wantMessage) {
			t.Errorf("%v: %v, want %q", args, err, wantMessage)
		}
	}
	if asked := s.api.Asked(""); len(asked) != 0 {
		t.Errorf("asked %v", asked)
	}
}

func TestErrorsNameTheRemedy(t *testing.T) {
	closed := "http://" + testutil.ReserveAddress(t)
	for name, test := range map[string]struct {
		arrange     func(*shell)
		args        []string
		wantMessage string
	}{
		"connection refused": {
			args:        []string{"ls", "--api-url", closed},
			wantMessage: "nothing listens at " + closed + "; start `fairlead dev` or `fairlead api`, or set --api-url",
		},
		"no token": {
			arrange:     func(s *shell) { _ = os.RemoveAll(".fairlead") },
			args:        []string{"ls"},
			wantMessage: "requires a token; set --token-file (`fairlead dev` writes one to .fairlead/operator.token)",
		},
		"an outdated token": {
			arrange:     func(s *shell) { s.writeToken("former", "former") },
			args:        []string{"ls", "--token-file", "former"},
			wantMessage: "rejected the token in former; check --token-file",
		},
		"no such file": {
			args:        []string{"ls", "--token-file", "missing"},
			wantMessage: "no such file or directory; check --token-file",
		},
		"all proxies are busy": {
			arrange:     func(s *shell) { s.mustRun("get", "--count", "2") },
			args:        []string{"get"},
			wantMessage: "--wait 30s",
		},
		"an unknown lease": {
			args:        []string{"renew", "lease-007"},
			wantMessage: "unknown_lease",
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := newShell(t)
			if test.arrange != nil {
				test.arrange(s)
			}
			if err := s.run(test.args...); err == nil || !strings.Contains(err.Error(), test.wantMessage) {
				t.Errorf("error = %v, want %q", err, test.wantMessage)
			}
		})
	}
}

func TestTheEnvironmentNamesTheTokenFile(t *testing.T) {
	s := newShell(t)
	s.writeToken("elsewhere/token", "secret")
	s.writeToken(".fairlead/operator.token", "another")
	t.Setenv(leasecli.EnvTokenFile, "elsewhere/token")
	s.mustRun("ls")
}
