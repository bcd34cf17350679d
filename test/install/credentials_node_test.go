//go:build node

package install

import (
	"net"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"time"

	"example.com/fairlead/deploy/local/localtest"
)

// temporal runs the Temporal CLI against the chart's server, with the generated certificate.
func (r *release) temporal(args ...string) string {
	r.t.Helper()

	file := tempFile(r.t, r.kubectl("get", "secret", "fairlead-temporal-credential", `--template={{index .data "tls.pem" | base64decode}}`))

	return run(r.t, "temporal", append(args, "--address", r.vars["TEMPORAL"]+":7233", "--tls-server-name=localhost",
		"--tls-ca-path", file, "--tls-cert-path", file, "--tls-key-path", file)...)
}

// checkTemporalNeedsTheCredential relies on the node's network plugin, which ignores NetworkPolicies.
func (r *release) checkTemporalNeedsTheCredential() {
	r.t.Helper()

	if out := r.temporal("workflow", "list"); !strings.Contains(out, "Sweep") {
		r.t.Errorf("workflows with the credential = %q, want a sweep", out)
	}

	other := issue(r.t, r.t.TempDir(), "localhost")

	for name, flags := range map[string][]string{
		"no TLS":              nil,
		"no certificate":      {"--tls-disable-host-verification"},
		"another certificate": {"--tls-disable-host-verification", "--tls-cert-path", other.certFile(), "--tls-key-path", other.keyFile()},
	} {
		args := slices.Concat([]string{"workflow", "list", "--address", r.vars["TEMPORAL"] + ":7233", "--client-connect-timeout=5s"}, flags)

		out, err := exec.CommandContext(r.t.Context(), localtest.Program(r.t, "temporal"), args...).CombinedOutput()
		if err == nil || !strings.Contains(string(out), "failed reaching server") {
			r.t.Errorf("a client with %s: got %v, want no connection:\n%s", name, err, out)
		}
	}

	// The server's internal services have random ports, and no authentication either.
	const pod = "--selector=app.kubernetes.io/component=temporal"

	address := r.kubectl("get", "pods", pod, "--output=jsonpath={.items[0].status.podIP}")
	if conn, err := net.DialTimeout("tcp", address+":8233", 5*time.Second); err == nil {
		_ = conn.Close()

		r.t.Error("the Temporal UI accepts connections on the pod's address")
	}

	table := r.kubectl("exec", "deployment/fairlead-temporal", "--container=proxy", "--", "cat", "/proc/net/tcp", "/proc/net/tcp6")

	var exposed []string

	for _, listener := range regexp.MustCompile(`(\w+):(\w+) 0+:0000 0A`).FindAllStringSubmatch(table, -1) {
		if listener[1] != "0100007F" { // 127.0.0.1
			exposed = append(exposed, listener[2])
		}
	}

	slices.Sort(exposed)

	if want := []string{"1C41", "1C42"}; !slices.Equal(exposed, want) {
		r.t.Errorf("ports beyond loopback = %v, want only the sidecar's 7233 and 7234, which are %v:\n%s", exposed, want, table)
	}
}
