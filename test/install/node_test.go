//go:build node

package install

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	fairlead "example.com/fairlead/api/client"
	"example.com/fairlead/deploy"
	"example.com/fairlead/deploy/local"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

func TestNodeHelmInstallAndUpgrade(t *testing.T) {
	r := newRelease(t)
	r.helm("install")
	r.kubectl("apply", "--namespace=default", "--filename", tempFile(t, guidePool(t)), "--filename", r.expand("testdata/workload.yaml"))
	r.kubectl("wait", "--namespace=default", "--for=condition=Ready", "--timeout=3m", "proxy/squid", "proxypool/first", "radd/hello")
	r.kubectl("wait", "--for=jsonpath={.status.conditions[0].reason}=FetchFailed", "--timeout=3m", "gitsync/missing")

	token := r.token("crawler")
	api, err := fairlead.New(fairlead.Options{URL: "http://" + r.vars["API"] + ":8090", Token: token})
	check(t, err)
	lease, err := api.Acquire(t.Context(), fairlead.Request{Selector: map[string]string{"name": "squid"}, TTL: time.Hour, Wait: 30 * time.Second})
	check(t, err)
	lease.Detach()
	if code, body := get(through(lease.Proxy().URL()), r.vars["TARGET"]); code != http.StatusOK || !strings.Contains(body, lease.Proxy().URL().Hostname()) {
		t.Errorf("request through the leased proxy: got %d %s, want the Squid pod's address", code, body)
	}
	gateway := through(&url.URL{Scheme: "http", User: url.UserPassword("any", token), Host: r.vars["GATEWAY"] + ":8091"})
	awaitOK(t, gateway, r.vars["TARGET"])
	r.crawlThroughPool(token)
	r.checkConsole()
	r.checkMetrics()
	r.approveWithOnlyAKubeconfig("1")
	r.readWithoutTheOperatorToken()

	r.checkTemporalNeedsTheCredential()

	operator := r.newWorkstation("fairlead-operator")
	operator.approveBySignal()
	r.checkPermissions()

	// The upgrade enables TLS and narrows RBAC. It must retain the token, lease and instance.
	cert := issue(t, t.TempDir(), "fairlead-api.egress.svc")
	r.kubectl("create", "secret", "generic", "api-tls", "--from-file", cert.dir, "--from-file=ca.crt="+cert.certFile())
	r.helm("upgrade", "--set=api.tls.secret=api-tls,namespaces={default}")
	api, err = fairlead.New(fairlead.Options{URL: "https://" + r.vars["API"] + ":8090", Token: token, HTTPClient: cert.client()})
	check(t, err)
	_, err = api.Renew(t.Context(), lease.ID(), time.Hour)
	check(t, err)
	awaitOK(t, through(lease.Proxy().URL()), r.vars["TARGET"])
	awaitOK(t, gateway, r.vars["TARGET"])
	check(t, api.Release(t.Context(), lease.ID()))
	r.approveWithOnlyAKubeconfig("2")
	operator.useTheNextPod()
	r.kubectl("delete", "--namespace=default", "--timeout=3m", "--filename", tempFile(t, guidePool(t)), "--filename", r.expand("testdata/workload.yaml"))
	r.checkPermissions()
}

// release is a Helm release of the chart, in the namespace "egress" of the single-node cluster.
type release struct {
	t          *testing.T
	kubeconfig string
	// vars are substituted in testdata files.
	vars map[string]string
	// values are the files that Helm reads before testdata/node.yaml.
	values []string
}

// temporalImage is the chart's default, under whose name the node has a substitute.
const temporalImage = "docker.io/temporalio/temporal:1.7.0"

// temporalImages are loaded once, because the tests share a node.
var temporalImages sync.Once

func newRelease(t *testing.T) *release {
	cluster := localtest.Node(t)
	disableBridgeNetfilter(t, cluster)
	services := strings.TrimSuffix(cluster.Node.ServiceCIDR(), "0/24")
	r := &release{t: t, kubeconfig: localtest.Kubeconfig(t, cluster.Config), vars: map[string]string{
		"API": services + "11", "GATEWAY": services + "12", "TEMPORAL": services + "13", "WORKER": services + "14",
		"TARGET": serveTarget(t, cluster), "VOLUME": t.TempDir(), "NODE": cluster.Node.Address(),
	}}
	check(t, os.Chmod(r.vars["VOLUME"], 0o777)) // fsGroup does not apply to hostPath volumes
	loadFairleadImage(t, localtest.Fairlead(t), "dev")
	temporalImages.Do(func() {
		loadTemporalImage(t)
		loadProxyImage(t)
	})
	r.removePrevious()
	// Remove what the local cluster preinstalls, so that the chart has to provide it.
	r.kubectl("delete", "--ignore-not-found", "--filename=../../deploy/crds")
	r.kubectl("delete", "--ignore-not-found", "clusterrolebinding", "rendimiento-addons")
	r.kubectl("apply", "--filename", r.expand("testdata/cluster.yaml"))
	t.Cleanup(func() {
		if !t.Failed() {
			return
		}
		for _, args := range []string{"get pods,proxies,proxypools,radd -A -o wide", "events -A --types=Warning", "logs -l app.kubernetes.io/name=fairlead --prefix --tail=15"} {
			out, _ := exec.Command(localtest.Program(t, "kubectl"), r.scoped(strings.Fields(args))...).CombinedOutput()
			t.Logf("kubectl %s\n%s", args, out)
		}
	})
	return r
}

// removePrevious removes the release of an earlier test, which used the same cluster.
func (r *release) removePrevious() {
	if r.kubectl("get", "namespace", "egress", "--ignore-not-found") == "" {
		return
	}

	run(r.t, "helm", r.scoped([]string{"uninstall", "fairlead", "--ignore-not-found"})...)
	run(r.t, "kubectl", "--kubeconfig", r.kubeconfig, "delete", "pods", "--all", "--all-namespaces", "--now")

	// No worker is left to remove the finalizers.
	const objects = `{{range .items}}{{.kind}}/{{.metadata.name}} --namespace={{.metadata.namespace}}{{"\n"}}{{end}}`
	for object := range strings.Lines(r.kubectl("get", "proxies,proxypools", "--all-namespaces", "--template", objects)) {
		r.kubectl(append([]string{"patch", "--type=merge", `--patch={"metadata":{"finalizers":null}}`}, strings.Fields(object)...)...)
	}

	r.kubectl("delete", "--timeout=2m", "--filename", r.expand("testdata/cluster.yaml"))
}

// disableBridgeNetfilter makes the node behave as on a kernel without br_netfilter, such as that of GitHub's runners.
// The setting belongs to the node's network namespace.
func disableBridgeNetfilter(t *testing.T, cluster *local.Cluster) {
	command := append(cluster.Node.Prefix(), "sh", "-c", `[ ! -e "$0" ] || echo 0 > "$0"`, "/proc/sys/net/bridge/bridge-nf-call-iptables")
	run(t, command[0], command[1:]...)
}

func loadFairleadImage(t *testing.T, binary, tag string) {
	image := filepath.Join(t.TempDir(), "image.tar")
	run(t, "bash", "../../deploy/image.sh", binary, "localhost/fairlead:"+tag, image)
	check(t, localtest.Node(t).Node.LoadImage(t.Context(), image))
}

// loadTemporalImage builds a substitute for Temporal's official image, with the Temporal CLI as its entrypoint too.
// It includes the dynamic loader, which a position-independent build of the CLI needs.
func loadTemporalImage(t *testing.T) {
	loaders, err := filepath.Glob("/lib*/ld-linux-*")
	check(t, err)
	rootfs, image := filepath.Join(t.TempDir(), "rootfs.tar"), filepath.Join(t.TempDir(), "image.tar")
	run(t, "tar", append([]string{"--dereference", "--mode=755", "-cf", rootfs, "-C", filepath.Dir(localtest.Program(t, "temporal")), "temporal"}, loaders...)...)
	run(t, "bash", "../../deploy/images/archive.sh", temporalImage, rootfs, image, `{"Entrypoint":["/temporal"]}`)
	check(t, localtest.Node(t).Node.LoadImage(t.Context(), image))
}

// loadProxyImage builds a substitute for HAProxy's official image from the host's programs.
func loadProxyImage(t *testing.T) {
	loadHostPrograms(t, "docker.io/library/haproxy:3.2-alpine", `{"Env":["PATH=/usr/sbin:/usr/bin:/bin"]}`,
		"/usr/sbin/haproxy", "/bin/sh", "/bin/cp", "/bin/cat", "/usr/bin/cmp")
}

// loadHostPrograms builds an image of some programs of the host, with their libraries.
func loadHostPrograms(t *testing.T, name, config string, programs ...string) {
	files := slices.Clone(programs)
	for _, program := range programs {
		files = append(files, regexp.MustCompile(`/\S+`).FindAllString(run(t, "ldd", program), -1)...)
	}

	slices.Sort(files)

	rootfs := filepath.Join(t.TempDir(), "rootfs.tar")
	image := filepath.Join(t.TempDir(), "image.tar")

	run(t, "tar", append([]string{"--dereference", "--hard-dereference", "--mode=755", "-cf", rootfs}, slices.Compact(files)...)...)
	run(t, "bash", "../../deploy/images/archive.sh", name, rootfs, image, config)
	check(t, localtest.Node(t).Node.LoadImage(t.Context(), image))
}

// serveTarget serves the echo target and the example charts in the node's network namespace.
func serveTarget(t *testing.T, cluster *local.Cluster) string {
	listener, err := cluster.Node.Listen(0)
	check(t, err)
	examples := local.Samples{Dir: t.TempDir(), Files: deploy.Examples, URL: "http://" + listener.Addr().String()}
	check(t, examples.Write())
	mux := http.NewServeMux()
	mux.Handle("/", local.EchoHandler())
	mux.Handle(local.SampleChartsPath, http.FileServer(http.Dir(examples.Dir)))
	server := &httptest.Server{Listener: listener, Config: &http.Server{Handler: mux}}
	server.Start()
	t.Cleanup(server.Close)
	return server.URL
}

// onNode returns the command that runs a program in the node's network namespace.
func onNode(t *testing.T, program string, args ...string) []string {
	return append(append(localtest.Node(t).Node.Prefix(), program), args...)
}

func through(proxy *url.URL) *http.Client {
	return &http.Client{Timeout: 15 * time.Second, Transport: &http.Transport{Proxy: http.ProxyURL(proxy), DisableKeepAlives: true}}
}

func (r *release) expand(file string) string {
	return tempFile(r.t, os.Expand(readFile(r.t, file), func(name string) string { return r.vars[name] }))
}

func (r *release) scoped(args []string) []string {
	return append([]string{"--kubeconfig", r.kubeconfig, "--namespace=egress"}, args...)
}

func (r *release) kubectl(args ...string) string {
	r.t.Helper()
	return run(r.t, "kubectl", r.scoped(args)...)
}

func (r *release) helm(verb string, args ...string) {
	r.t.Helper()
	run(r.t, "helm", r.helmArgs(verb, chartDir, args...)...)
}

func (r *release) helmArgs(verb, chart string, args ...string) []string {
	values := strings.Join(append(r.values, r.expand("testdata/node.yaml")), ",")

	// The target is on the node's private address. The chart of 0.12.0 lacks allowDestinations.
	openTarget := "--set=allowDestinations={" + r.vars["NODE"] + "}"
	if !strings.Contains(readFile(r.t, filepath.Join(chart, "values.yaml")), "allowDestinations") {
		openTarget = "--set=denyDestinations={192.168.0.0/16}"
	}

	return r.scoped(append([]string{verb, "fairlead", chart, "--values", values, openTarget, "--wait", "--timeout=3m"}, args...))
}

func (r *release) token(scope string) string {
	return r.kubectl("get", "secret", "fairlead-tokens", "--template={{.data."+scope+" | base64decode}}")
}

// crawlThroughPool fetches pages with the install guide's gateway login, and expects every member to serve some.
func (r *release) crawlThroughPool(token string) {
	gateway := through(&url.URL{Scheme: "http", User: url.UserPassword("pool=first", token), Host: r.vars["GATEWAY"] + ":8091"})
	awaitOK(r.t, gateway, r.vars["TARGET"])
	var pages string
	for range 20 {
		code, body := get(gateway, r.vars["TARGET"])
		if code != http.StatusOK {
			r.t.Fatalf("request through the pool: got %d %s", code, body)
		}
		pages += body
	}
	members := strings.Fields(r.kubectl("get", "proxies", "--namespace=default", "--selector=crawl.example.com/pool=first", "--output=jsonpath={.items[*].status.ip}"))
	if len(members) != 2 || !strings.Contains(pages, members[0]) || !strings.Contains(pages, members[1]) {
		r.t.Errorf("want requests from both members %v, got:\n%s", members, pages)
	}
}

// approveWithOnlyAKubeconfig reviews and approves a change as docs/first-addon.md does, without a URL or a token.
func (r *release) approveWithOnlyAKubeconfig(version string) {
	r.t.Helper()

	expect := func(want string, args ...string) {
		r.t.Helper()

		cmd := exec.CommandContext(r.t.Context(), localtest.Fairlead(r.t), append([]string{"--context", "test"}, args...)...)
		cmd.Env = []string{"KUBECONFIG=" + r.kubeconfig}

		if out, err := cmd.CombinedOutput(); err != nil || !regexp.MustCompile(want).Match(out) {
			r.t.Fatalf("fairlead %v: %v, want output that matches %q:\n%s", args, err, want, out)
		}
	}

	r.kubectl("patch", "radd/hello", "--type=merge", `--patch={"spec":{"manualSync":true,"values":"greeting: number-`+version+`"}}`)
	r.kubectl("wait", "--for=jsonpath={.status.phase}=OutOfSync", "--timeout=1m", "radd/hello")

	expect(`(?m)^\+.*number-`+version, "addon", "diff", "hello")
	expect(`(?s)approved plan .*Synced`, "addon", "sync", "hello", "--wait")
	expect(`sync .* operator \(Kubernetes user \S+, unverified\)`, "activity", "hello", "--who", "operator")
}

func (r *release) checkConsole() {
	token := r.token("operator")
	for path, want := range map[string]string{
		"/proxies/default/squid": "Ready", "/pools/default/first": "Ready", "/addons/hello": "Synced", "/providers": "Providers", "/git": "missing",
		"/activity": "hello", "/addons/hello/objects/Namespace/hello": "Live YAML",
	} {
		code, body := get(http.DefaultClient, "http://"+r.vars["API"]+":8090"+path, "Fairlead-Token", token)
		if code != http.StatusOK || !strings.Contains(body, want) || strings.Contains(body, "forbidden") {
			r.t.Errorf("console page %s: got %d, want %q and no RBAC error:\n%s", path, code, want, body)
		}
	}
}

// checkMetrics verifies that the pods export every metric that the dashboard and alerts use.
func (r *release) checkMetrics() {
	queries := strings.Join(dashboardQueries(r.t), " ") + readFile(r.t, chartDir+"/files/alerts.yaml")
	pods := strings.Fields(r.kubectl("get", "pods", "--selector=app.kubernetes.io/component in (starter,worker,gateway)", "--output=jsonpath={.items[*].status.podIP}"))
	token := r.token("read")
	eventually.Sees(r.t, "every queried metric is exported", timeout, func() (bool, string) {
		_, scrape := get(http.DefaultClient, "http://"+r.vars["API"]+":8090/metrics", "Authorization", "Bearer "+token)
		for _, ip := range pods {
			_, body := get(http.DefaultClient, "http://"+ip+":9102/metrics")
			scrape += body
		}
		var missing []string
		for _, match := range regexp.MustCompile(`(\w+_\w+)\{job=`).FindAllStringSubmatch(queries, -1) {
			if name := "\n" + match[1]; !strings.Contains(scrape, name+"{") && !strings.Contains(scrape, name+" ") {
				missing = append(missing, match[1])
			}
		}
		if synced := `fairlead_addon_syncs_total{addon="hello",outcome="Succeeded"} 1`; !strings.Contains(scrape, synced) {
			missing = append(missing, synced)
		}
		return len(missing) == 0, fmt.Sprint("missing: ", missing)
	})
}

// checkPermissions verifies that RBAC denied no request of the current pods.
func (r *release) checkPermissions() {
	const current = `{{range .items}}{{if not .metadata.deletionTimestamp}}{{.metadata.name}} {{end}}{{end}}`
	for pod := range strings.FieldsSeq(r.kubectl("get", "pods", "--template", current)) {
		for line := range strings.Lines(r.kubectl("logs", pod)) {
			if strings.Contains(line, "is forbidden: User") {
				r.t.Errorf("%s: %s", pod, line)
			}
		}
	}
}
