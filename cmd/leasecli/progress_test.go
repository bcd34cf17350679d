package leasecli_test

import (
	"net"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"
	"time"

	"example.com/fairlead/internal/pkg/testutil"
)

func TestCommandsRetryDuringAnOutage(t *testing.T) {
	for name, test := range map[string]struct {
		retryTimeout time.Duration
		args         []string
	}{
		"by the retry timeout": {time.Minute, []string{"get"}},
		"by --wait":            {time.Millisecond, []string{"get", "--wait", "60s"}},
	} {
		t.Run(name, func(t *testing.T) {
			s := newShell(t)
			s.retryTimeout = test.retryTimeout
			address := testutil.ReserveAddress(t)
			t.Setenv("FAIRLEAD_API_URL", "http://"+address)
			s.runAndTrigger("the outage is reported", func() bool { return s.err.String() != "" }, func() {
				l, err := net.Listen("tcp", address)
				if err != nil {
					t.Fatal(err)
				}
				server := &httptest.Server{Listener: l, Config: &http.Server{Handler: s.api, ReadHeaderTimeout: time.Minute}}
				server.Start()
				t.Cleanup(server.Close)
			}, test.args...)
			wantStderr := regexp.MustCompile(`^fairlead: the API at http://127.0.0.1:\d+ is unavailable; retrying until \d\d:\d\d:\d\d: .*connection refused\n$`)
			if !wantStderr.MatchString(s.err.String()) {
				t.Errorf("stderr is %q", s.err.String())
			}
			s.assertActive("lease-001")
		})
	}
}

func TestWaitingMessageIsPrinted(t *testing.T) {
	const wantStderr = "fairlead: waiting up to 30s for a proxy ...\n"
	for name, args := range map[string][]string{
		"of get":  {"get", "--wait", "30s"},
		"of exec": {"exec", "true"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newShell(t)
			s.mustRun("get", "--count", "2")
			s.runAndTrigger("the wait is reported", func() bool { return s.err.String() != "" }, func() { s.api.Forget("lease-002") }, args...)
			if got := s.err.String(); got != wantStderr {
				t.Errorf("stderr is %q, want %q", got, wantStderr)
			}
		})
	}
}

func TestSessionMoveAndLeakArePrinted(t *testing.T) {
	const grant = `{"leaseID":"lease-007","ttlSeconds":60,"session":"keep","sessionMoved":"draining","expiresAt":"2036-01-01T00:00:00Z",` +
		`"proxy":{"namespace":"default","name":"b","scheme":"http","host":"127.64.0.7","port":3128,"leaksClientAddress":true}}`

	for name, args := range map[string][]string{
		"by get":  {"get", "--session", "keep"},
		"by exec": {"exec", "--session", "keep", "true"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newShell(t)
			s.api.Instead = func(w http.ResponseWriter, r *http.Request) bool {
				if r.Method != http.MethodPost {
					return false
				}
				w.WriteHeader(http.StatusCreated)
				_, _ = w.Write([]byte(grant))
				return true
			}
			s.mustRun(args...)

			if got := s.err.String(); !strings.Contains(got, "session keep moved to default/b: draining\nfairlead: proxy default/b reveals your address") {
				t.Errorf("stderr is %q", got)
			}
		})
	}
}
