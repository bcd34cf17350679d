//go:build soak

package addons_test

import (
	"context"
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"k8s.io/client-go/rest"

	"example.com/fairlead/deploy/local/child"
	"example.com/fairlead/deploy/local/controlplane"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/ports"
)

const argoSettings = `
{apiVersion: v1, kind: ConfigMap, metadata: {name: argocd-cm, labels: {app.kubernetes.io/part-of: argocd}}}
---
{apiVersion: v1, kind: Secret, metadata: {name: argocd-secret, labels: {app.kubernetes.io/part-of: argocd}}, stringData: {server.secretkey: test}}
---
apiVersion: argoproj.io/v1alpha1
kind: AppProject
metadata: {name: default}
spec: {sourceRepos: ["*"], destinations: [{server: "*", namespace: "*"}], clusterResourceWhitelist: [{group: "*", kind: "*"}]}
`

// isolated reports whether the test runs in a network namespace of its own. If not, it runs the test again in one.
// Argo CD's application controller serves its metrics on every interface.
func isolated(t *testing.T) bool {
	const variable = "FAIRLEAD_TEST_ISOLATED"
	if os.Getenv(variable) != "" {
		return true
	}

	parallelUnlessLong(t)

	args := append([]string{"--user", "--map-root-user", "--net", "sh", "-c", `ip link set lo up && exec "$@"`, "sh"}, os.Args...)
	if !strings.Contains(flag.Lookup("test.run").Value.String(), "/") {
		args = append(args, "-test.run=^"+t.Name()+"$")
	}
	cmd := exec.CommandContext(t.Context(), "unshare", append(args, "-test.v=true")...)
	cmd.Env, cmd.Stdout, cmd.Stderr = append(os.Environ(), variable+"=1"), t.Output(), t.Output()
	env{T: t}.must(cmd.Run())
	return false
}

// newArgoCluster starts a cluster with a garbage collector, Fairlead and Argo CD's controllers, which use the
// namespace argocd and their default cache lifetimes.
func newArgoCluster(t *testing.T) operator {
	o := operator{env: envOf(t, startClusterForArgoCD(t)).subtest(t, "argocd")}
	o.start(localtest.Fairlead(t))
	o.startArgoCD(argoOptions{program: filepath.Join(localtest.Dir(t), "argocd", "argocd"), env: argoFastClient})
	return o
}

// startClusterForArgoCD starts a cluster that has both tools' CRDs and runs neither.
func startClusterForArgoCD(t *testing.T) *rest.Config {
	must := env{T: t}.must
	plane := startCluster(t)
	must(controlplane.Apply(t.Context(), plane.Config, os.DirFS("testdata/handover"), "argocd-crds.yaml"))
	must(plane.StartControllers(append(controlplane.EssentialControllers(), "persistentvolumeclaim-protection-controller")...))
	return plane.Config
}

// argoFastClient raises the rate limit of Argo CD's Kubernetes client.
var argoFastClient = []string{"ARGOCD_K8S_CLIENT_QPS=500", "ARGOCD_K8S_CLIENT_BURST=1000"}

// argoOptions configure Argo CD.
type argoOptions struct {
	program string
	// env is for all components, and flags for the application controller.
	env, flags []string
	api        bool
}

// startArgoCD starts Argo CD and Redis, and returns their process IDs by component. The name of o must be argocd.
func (o operator) startArgoCD(options argoOptions) map[string]int {
	o.createAll(argoSettings)
	// The controllers take their namespace from the kubeconfig.
	o.run("kubectl", "config", "set-context", "--current", "--namespace=argocd")
	tools, group, pids := filepath.Join(localtest.Dir(o), "argocd"), newGroup(o.T), map[string]int{}
	start := func(program, component string, args ...string) {
		process, err := group.Start(child.Spec{
			Name: component, Command: append([]string{program}, args...), Grace: time.Second, KeepsNothing: true,
			Env: append([]string{
				"ARGOCD_BINARY_NAME=argocd-" + component, "ARGOCD_FAKE_IN_CLUSTER=true", "ARGOCD_GPG_ENABLED=false",
				"KUBECONFIG=" + o.kubeconfig, "PATH=" + tools + ":" + os.Getenv("PATH"), "HOME=" + o.home, "TMPDIR=" + o.TempDir(),
				"ARGOCD_TLS_DATA_PATH=" + o.home, "ARGOCD_SSH_DATA_PATH=" + o.home, "ARGOCD_PLUGINSOCKFILEPATH=" + o.home,
				"ARGOCD_ASK_PASS_SOCK=" + filepath.Join(o.home, "askpass"),
			}, options.env...),
		})
		o.must(err)
		pids[component] = process.PID()
	}
	port := func() string { return strconv.Itoa(freePort(o.T)) }
	const host = "127.0.0.1:"
	redisPort, repoPort := port(), port()
	redis, repo := "--redis="+host+redisPort, "--repo-server="+host+repoPort
	start(filepath.Join(tools, "redis-server"), "redis", "--save", "", "--port", redisPort)
	start(options.program, "repo-server", redis, "--port="+repoPort, "--metrics-port="+port())
	start(options.program, "application-controller", append([]string{redis, repo, "--commit-server=" + host + port(), "--metrics-port=" + port()}, options.flags...)...)
	start(options.program, "applicationset-controller",
		"--argocd-repo-server="+host+repoPort, "--metrics-addr="+host+port(), "--probe-addr="+host+port(), "--webhook-addr="+host+port())
	if options.api {
		start(options.program, "server", redis, repo, "--insecure", "--staticassets="+o.home, "--port="+port(), "--metrics-port="+port())
	}
	return pids
}

// newGroup returns a group of processes that stop when the test ends.
func newGroup(t *testing.T) *child.Group {
	must := env{T: t}.must
	group, err := child.NewGroup(t.TempDir())
	must(err)
	t.Cleanup(func() { must(group.Stop(context.Background())) })
	return group
}

func freePort(t *testing.T) int {
	free, err := ports.Reserve(1)
	env{T: t}.must(err)
	return free.Ports[0]
}
