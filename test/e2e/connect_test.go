//go:build verify

package e2e

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"

	"example.com/fairlead/deploy/local"
)

// checkConnect runs shell commands through `fairlead connect`. It requires the demo pool. test/server has the real
// crawlers, on another machine.
func (s *stack) checkConnect() {
	exits := slices.Sorted(slices.Values(s.members("demo", "{.status.ip}")))
	sites := s.serveSites(local.EchoHandler())
	upload := s.serveSites(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		_, _ = io.WriteString(w, string(body)+r.Header.Get("Proxy-Authorization"))
	}))[0]

	var refusals atomic.Int32

	refuses := s.serveSites(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		http.Error(w, fmt.Sprint(refusals.Add(1)), http.StatusTooManyRequests)
	}))[0]
	temporary := s.t.TempDir()
	for _, tt := range []struct {
		name, script, want string
		code               int
	}{
		{"one connection rotates", `connect -- curl -fsS -w '%{num_connects}\n' $HTTP $HTTP $HTTP | sort`, "0 0 1 " + strings.Join(exits, " "), 0},
		{"a session stays", `connect --pool demo --session a --opaque -- curl -fsSk $HTTP $HTTPS $HTTP | uniq | wc -l`, "1", 0},
		{"plain mode repeats nothing", `connect --plain -- curl -sS $REFUSES $REFUSES 2> /dev/null`, "1 2", 0},
		{"the user name adds options", `connect -- sh -c 'curl -fsS -x "http://session=b:${http_proxy#*any:}" $HTTP $HTTP' | uniq | wc -l`, "1", 0},
		// The gateway does not trust the site, and says so inside the intercepted tunnel.
		{"the bundle has the gateway's CA", `connect -- curl -sS -o /dev/null -w '%header{fairlead-error}' $HTTPS 2> /dev/null`, "bad_certificate", 0},
		{"a rejected certificate is explained", `connect -- curl -sS -o /dev/null $HTTPS`, "--gateway-target-ca", 0},
		{"a host that only failed is named", `connect -- curl -sS -o /dev/null http://127.0.0.1:1/`, "every request failed for", 0},
		{"bodies arrive", `connect -- curl -fsS -d a $UPLOAD --next -H 'Transfer-Encoding: chunked' -H 'Expect: 100-continue' -d b $UPLOAD --next -d c $UPLOAD`, "abc", 0},
		{"earlier variables are replaced", `NO_PROXY='*' ALL_PROXY=x http_proxy=x connect -- curl -fsS $HTTP 2> /dev/null | grep -vc '^127.0.0.1$'`, "1", 0},
		{"the password is required", `connect -- sh -c 'curl -s -x "${http_proxy#*@}" $HTTP; exit 3'`, "password of this run is missing", 3},
		{"or dropped", `connect --no-password -- sh -c 'curl -fsS -o /dev/null $HTTP && echo ${http_proxy%:*}'`, "http://127.0.0.1", 0},
		{"the API is optional", `connect --api-url http://127.0.0.1:1 --gateway $GATEWAY -- curl -fsS --noproxy none -o /dev/null -w '%{http_code}' $HTTP`, "200", 0},
		{"the proxy outlasts a signal", `connect -- sh -c 'trap "curl -fsS -o /dev/null $HTTP && exit 7" TERM; kill $PPID; while :; do sleep 0.05; done'`, "", 7},
		{"a signal to the group arrives once", `setsid -w $FAIRLEAD connect -- sh -c 'trap "echo TERM" TERM; trap "exit 5" USR1
			until [ "$(cat /proc/$PPID/task/*/children 2> /dev/null | wc -w)" = 2 ]; do sleep 0.05; done
			kill 0; sleep 1; kill -USR1 $PPID; while :; do sleep 0.05; done'`, "TERM", 5},
		{"a fatal signal", `connect -- sh -c 'kill -KILL $$'`, "", 137},
		{"nohup is retained", `trap '' HUP; connect -- sh -c 'kill -HUP $PPID $$; exit 4'`, "", 4},
		{"no such program", `connect -- no-such-program`, "run no-such-program", 127},
		{"a program that ignores the proxy", `connect -- true`, "sent no request through the gateway", 0},
		{"a wrong token", `echo wrong | connect --token-file /dev/stdin -- true`, "rejected the token", 1},
		{"a wrong token without the API", `echo wrong | connect --token-file /dev/stdin --gateway $GATEWAY -- true`, "refused the login", 1},
		{"a wrong pool", `connect --pool 'demo>dmeo' -- true`, "pool dmeo: no proxy and no pool matches", 1},
		{"without a command", `mkfifo url; $FAIRLEAD connect > url & curl -fsS -o /dev/null -x "$(head -n 1 url)" $HTTP && rm url && kill $! && wait $!`, "CA bundle", 0},
	} {
		cmd := exec.CommandContext(s.t.Context(), "sh", "-c", `connect() { $FAIRLEAD connect "$@"; }; `+tt.script)
		cmd.Dir = temporary
		cmd.Env = []string{
			"PATH=" + os.Getenv("PATH"), "TMPDIR=" + temporary, "FAIRLEAD=" + program, "HTTP=" + sites[0], "HTTPS=" + sites[1], "UPLOAD=" + upload,
			"REFUSES=" + refuses,
			"FAIRLEAD_API_URL=" + s.http, "FAIRLEAD_TOKEN_FILE=" + filepath.Join(s.dir, "operator.token"), "GATEWAY=http://" + s.gatewayURL("any").Host,
		}
		out, _ := cmd.CombinedOutput()
		got := strings.Join(strings.Fields(string(out)), " ")
		// Only a message may have more text than is wanted.
		matches := got == tt.want || strings.HasPrefix(got, "fairlead") && tt.want != "" && strings.Contains(got, tt.want)
		if code := cmd.ProcessState.ExitCode(); code != tt.code || !matches {
			s.t.Errorf("connect, %s: exit code %d and %q, want %d and %q", tt.name, code, got, tt.code, tt.want)
		}
	}
	if left, _ := os.ReadDir(temporary); len(left) > 0 {
		s.t.Errorf("connect left temporary files: %v", left)
	}
}
