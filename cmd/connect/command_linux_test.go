//go:build verify

package connect

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/proxies/gateway"
)

// interruptedConnect suspends `fairlead connect`, so that a signal arrives before the call has been received.
const interruptedConnect = `
import glob, os, signal, urllib.request
os.kill(os.getppid(), signal.SIGSTOP)
while not all("stopped" in open(f).read() for f in glob.glob("/proc/%d/task/*/status" % os.getppid())): pass
signal.signal(signal.SIGALRM, lambda *_: os.kill(os.getppid(), signal.SIGCONT))
opener = urllib.request.build_opener()
signal.alarm(1)
print(opener.open(os.environ["OWN"], timeout=60).read().decode())`

// withoutLogin uses the proxy as Sentry's SDK does. urllib3 ignores the login in a proxy's URL.
const withoutLogin = `
import os, urllib3
print(urllib3.ProxyManager(os.environ["http_proxy"]).request("POST", "http://errors.com/").data.decode())`

// TestMain lets the test binary stand for fairlead.
func TestMain(m *testing.M) {
	if len(os.Args) < 2 || os.Args[1] != "connect" {
		os.Exit(m.Run())
	}

	root := &cobra.Command{SilenceUsage: true}
	root.AddCommand(Command())

	if root.Execute() != nil {
		os.Exit(1)
	}
}

func TestProgramsUnderConnect(t *testing.T) {
	env := scriptEnvironment(t)

	for name, tt := range map[string]struct{ script, want, notice string }{
		"a daemon uses loopback": {
			script: `mkfifo exited; connect -- sh -c '(read _ < exited; curl -sS $OWN) & exit 1'; echo > exited`, want: "direct",
		},
		"a daemon does not retain the caller's lock": {
			script: `mkfifo exited; (flock 9; connect -- sh -c 'exec 9>&-; cat exited & exit 1') 9> lock; flock -n lock echo free; echo > exited`, want: "free",
		},
		"a signal interrupts Python": {script: `connect --opaque -- $PYTHON -c '` + interruptedConnect + `'`, want: "direct"},
		"Python's own customization": {
			script: `echo 'print("loaded")' > sitecustomize.py; PYTHONPATH=$PWD connect -- $PYTHON -c ''`, want: "loaded",
		},
		"urllib3 sends no login": {script: `connect -- $PYTHON -c '` + withoutLogin + `'`, want: "POST http://errors.com/ intercept"},
		"a client waits to be asked for its options": {
			script: `connect -- sh -c 'curl -sS --proxy-anyauth -x "http://country=de:${http_proxy#*any:}" http://shop.com/'`,
			want:   "GET http://shop.com/ country=de,intercept",
		},
		"a site's subdomain": {script: `connect --site Shop.com --site news.com -- curl -sS http://www.shop.com/`, want: "GET http://www.shop.com/ any,intercept"},
		"another host": {
			script: `connect --proxy-private --site shop.com -- curl -sS --noproxy none $OWN`, want: "direct", notice: "--site does not name it",
		},
		"the client's timeout": {script: `connect --opaque --client-timeout 90s -- curl -sS http://shop.com/`, want: "GET http://shop.com/ timeout-1m30s,any"},
		"a selector": {
			script: `connect --opaque --selector country=de,pool=eu --selector 'tag=a,b:c|d%' -- curl -sS http://shop.com/`,
			want:   "GET http://shop.com/ country=de,tag=a%2Cb%3Ac%7Cd%25,pool=eu,any",
		},
		"two flags name a pool": {script: `connect --pool a --selector pool=b -- true || echo refused`, want: "refused", notice: "both name a pool"},
		"a selector names a fallback": {
			script: `connect --selector 'pool=a>b' -- true || echo refused`, want: "refused", notice: "for several, use --pool",
		},
		"a selector names a session": {script: `connect --selector session=a -- true || echo refused`, want: "refused", notice: "use --session"},
		"an uncaptured command is refused": {
			script: `connect -- $NESTED -- echo started || echo refused`, want: "refused", notice: "pass --no-capture, or set FAIRLEAD_ALLOW_UNCAPTURED=1",
		},
		"the flag permits an uncaptured command": {script: `connect -- $NESTED --no-capture -- echo started`, want: "started"},
		"so does the variable": {
			script: `export FAIRLEAD_ALLOW_UNCAPTURED=1; connect -- $NESTED -- echo started`, want: "started", notice: "cannot capture connections",
		},
		"the variable turns no capture off": {
			script: `export FAIRLEAD_ALLOW_UNCAPTURED=1; connect -- true`, notice: "if it used a browser or a proxy that it did not start",
		},
		"a failed host is named without a terminal": {script: `connect -- true`, notice: "every request failed for store.example"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			var notices strings.Builder

			// A process has one seccomp listener, so a nested connect cannot capture.
			const prelude = `NESTED="$FAIRLEAD connect --gateway $GATEWAY --token-file $TOKEN"; connect() { $NESTED "$@"; }; `

			shell := exec.CommandContext(t.Context(), "sh", "-c", prelude+tt.script)
			shell.Dir = t.TempDir()
			shell.Env = env
			shell.Stderr = &notices

			out, err := shell.Output()
			if got := strings.TrimSuffix(strings.TrimSpace(string(out)), ":secret"); err != nil || strings.TrimRight(got, ",") != tt.want {
				t.Errorf("output = %q (%v), want %q\n%s", out, err, tt.want, &notices)
			}

			if !strings.Contains(notices.String(), tt.notice) {
				t.Errorf("notices = %q, want %q", &notices, tt.notice)
			}
		})
	}
}

// scriptEnvironment starts a gateway that describes each request, and a service of the crawler's own.
func scriptEnvironment(t *testing.T) []string {
	fake := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.RequestURI {
		case gateway.PathCA:
			w.Header().Set("Content-Type", gateway.ContentTypeCA)
		case gateway.PathRun:
			w.Header().Set("Content-Type", "application/json")
			_, _ = io.WriteString(w, `{"requests": 1, "hosts": {"store.example": {"failed": true}}}`)
		default:
			_, _ = io.WriteString(w, describeRequest(r))
		}
	}))
	t.Cleanup(fake.Close)

	own := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "direct") }))
	t.Cleanup(own.Close)

	// Scrapy's environment has urllib3.
	scrapy, err := filepath.EvalSymlinks(localtest.Program(t, "scrapy"))
	if err != nil {
		t.Fatal(err)
	}

	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}

	return []string{
		"PATH=" + os.Getenv("PATH"), "FAIRLEAD=" + self, "PYTHON=" + filepath.Join(filepath.Dir(scrapy), "python"),
		"GATEWAY=" + fake.URL, "OWN=" + own.URL, "TOKEN=" + writeFile(t, "secret"),
	}
}
