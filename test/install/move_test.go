//go:build soak && node

package install

import (
	"fmt"
	"net/http"
	"net/url"
	"path/filepath"
	"strings"
	"testing"

	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/testutil"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

// The test follows "Move to a cluster" in docs/operations/server.md. Squid pods take the place of virtual machines,
// as instances that both installations can manage. The chart is not in the namespace that `fairlead server` uses.
func TestSoakNodeServerBackupMovesToTheChart(t *testing.T) {
	r, program, state := newRelease(t), localtest.Fairlead(t), t.TempDir()
	const provider = `providers: [{name: squid, type: kubernetes, kubernetes: {image: "localhost/squid:dev", allowDestinations: [10.200.0.0/16], kubeconfig: %q}}]`
	api := testutil.ReserveAddress(t)
	server := startDaemon(t, "server", []string{"XDG_CONFIG_HOME=" + t.TempDir()}, program, "server", "--state-dir", state, "--bin-dir", localtest.Dir(t),
		"--providers", tempFile(t, fmt.Sprintf(provider, r.kubeconfig)), "--default-probe-url", r.vars["TARGET"], "--http-address", api, "--gateway-address", testutil.ReserveAddress(t),
		"--kubernetes-port", testutil.ReservePort(t), "--etcd-port", testutil.ReservePort(t), "--temporal-port", testutil.ReservePort(t))
	awaitOK(t, http.DefaultClient, "http://"+api+"/readyz")
	oldCluster := "--kubeconfig=" + filepath.Join(state, "kubeconfig")
	oldAPI := []string{"--api-url=http://" + api, "--token-file=" + filepath.Join(state, "operator.token")}
	run(t, "kubectl", oldCluster, "apply", "--filename", tempFile(t, guidePool(t)))
	run(t, "kubectl", oldCluster, "wait", "--for=jsonpath={.status.readyReplicas}=2", "--timeout=3m", "proxypool/first")
	vendor := run(t, "kubectl", oldCluster, "get", "proxies", "--output=jsonpath={.items[0].status.ip}:{.items[0].status.port}")
	run(t, program, "pool", "import", oldCluster, "vendor", tempFile(t, vendor))
	run(t, "kubectl", oldCluster, "--namespace=fairlead-system", "create", "secret", "generic", "pager", "--from-literal=url="+r.vars["TARGET"])
	run(t, program, append([]string{"pool", "scale", "first", "3"}, oldAPI...)...)
	run(t, "kubectl", oldCluster, "wait", "--for=jsonpath={.status.readyReplicas}=3", "--timeout=3m", "proxypool/first")
	awaitScaling(t, oldAPI)

	const proxies = `--output=jsonpath={range .items[*]}{.metadata.name} {.status.ip} {.status.instances[*].name}{"\n"}{end}`
	pods := func() string {
		return r.kubectl("get", "pods", "--namespace=default", `--output=jsonpath={range .items[*]}{.metadata.uid} {.metadata.deletionTimestamp}{"\n"}{end}`)
	}
	before := run(t, "kubectl", oldCluster, "get", "proxies", proxies) + pods()
	backup := filepath.Join(t.TempDir(), "move.backup")
	run(t, program, append([]string{"backup", backup, oldCluster}, oldAPI...)...)
	server.stop()

	r.kubectl("create", "secret", "generic", "pods", "--from-file=kubeconfig="+r.kubeconfig)
	const mount = `{volumes: [{name: pods, secret: {secretName: pods}}], volumeMounts: [{name: pods, mountPath: /mnt/pods}]}`
	r.helm("install", "--values", tempFile(t, fmt.Sprintf(provider+"\nworker: %[2]s\nstarter: %[2]s\n", "/mnt/pods/kubeconfig", mount)))
	newAPI := []string{"--api-url=http://" + r.vars["API"] + ":8090", "--token-file=" + tempFile(t, r.token("operator"))}
	t.Log(run(t, program, append([]string{"restore", "--take-over", backup, "--kubeconfig", r.kubeconfig}, newAPI...)...))

	r.kubectl("wait", "--namespace=default", "--for=condition=Ready", "--timeout=3m", "proxies,proxypools", "--all")
	for _, pool := range []string{"first", "vendor"} {
		awaitOK(t, through(&url.URL{Scheme: "http", User: url.UserPassword("pool="+pool, r.token("crawler")), Host: r.vars["GATEWAY"] + ":8091"}), r.vars["TARGET"])
	}
	if after := r.kubectl("get", "proxies", "--namespace=default", proxies) + pods(); after != before {
		t.Errorf("proxies and pods:\n%s\nwant:\n%s", after, before)
	}
	r.kubectl("get", "secret", "pager")
	awaitScaling(t, newAPI)

	// The pods are deleted only if the new installation has taken them over.
	r.kubectl("delete", "--namespace=default", "--timeout=3m", "--cascade=foreground", "proxypools", "--all")
	eventually.Sees(t, "the pods are deleted", timeout, func() (bool, string) { return pods() == "", pods() })
}

// awaitScaling waits until the timeline of an installation shows that a pool was scaled.
func awaitScaling(t *testing.T, api []string) {
	t.Helper()
	eventually.Sees(t, "the timeline has the scaling", timeout, func() (bool, string) {
		out := run(t, localtest.Fairlead(t), append([]string{"activity", "--action=scale"}, api...)...)
		return strings.Contains(out, "first"), out
	})
}
