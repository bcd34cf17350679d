//go:build soak

package addons_test

import (
	"context"
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"example.com/fairlead/deploy"
	"example.com/fairlead/deploy/local/child"
	"example.com/fairlead/deploy/local/controlplane"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/deploy/local/ports"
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
	o, startArgoCD := newClusterForArgoCD(t)
	o.start(localtest.Fairlead(t))
	startArgoCD()
	return o
}

// newClusterForArgoCD returns the cluster alone, and a function that starts Argo CD with its controller's flags.
func newClusterForArgoCD(t *testing.T) (operator, func(flags ...string) (stop func())) {
	dir, must := t.TempDir(), env{T: t}.must
	free, err := ports.Reserve(3)
	must(err)
	group, err := child.NewGroup(filepath.Join(dir, "processes"))
	must(err)
	t.Cleanup(func() { must(group.Stop(context.Background())) })
	plane, err := controlplane.Start(t.Context(), group, controlplane.Options{Dir: dir, BinDir: localtest.Dir(t), Port: free.Ports[0], EtcdPort: free.Ports[1]})
	must(err)
	must(controlplane.Apply(t.Context(), plane.Config, deploy.Files, "crds/*.yaml"))
	must(controlplane.Apply(t.Context(), plane.Config, os.DirFS("testdata/handover"), "argocd-crds.yaml"))
	must(plane.StartControllers(append(controlplane.EssentialControllers(), "persistentvolumeclaim-protection-controller")...))
	o := operator{env: envOf(t, plane.Config).subtest(t, "argocd")}
	o.createAll(argoSettings)

	// The controllers take their namespace from the kubeconfig.
	o.run("kubectl", "config", "set-context", "--current", "--namespace=argocd")
	tools := filepath.Join(localtest.Dir(t), "argocd")
	argo, err := child.NewGroup(filepath.Join(dir, "argocd"))
	must(err)
	stop := sync.OnceFunc(func() { must(argo.Stop(context.Background())) })
	t.Cleanup(stop)
	start := func(program, component string, args ...string) {
		_, err := argo.Start(child.Spec{
			Name: component, Command: append([]string{filepath.Join(tools, program)}, args...), Grace: time.Second, KeepsNothing: true,
			Env: []string{
				"ARGOCD_BINARY_NAME=argocd-" + component, "ARGOCD_FAKE_IN_CLUSTER=true", "ARGOCD_GPG_ENABLED=false",
				"KUBECONFIG=" + o.kubeconfig, "PATH=" + tools + ":" + os.Getenv("PATH"), "HOME=" + o.home, "TMPDIR=" + t.TempDir(),
				"ARGOCD_TLS_DATA_PATH=" + o.home, "ARGOCD_SSH_DATA_PATH=" + o.home, "ARGOCD_PLUGINSOCKFILEPATH=" + o.home,
				"ARGOCD_ASK_PASS_SOCK=" + filepath.Join(o.home, "askpass"), "ARGOCD_K8S_CLIENT_QPS=500", "ARGOCD_K8S_CLIENT_BURST=1000",
			},
		})
		must(err)
	}
	return o, func(flags ...string) func() {
		start("redis-server", "redis", "--save", "")
		start("argocd", "repo-server", "--redis=127.0.0.1:6379")
		start("argocd", "application-controller", append(flags, "--redis=127.0.0.1:6379", "--repo-server=127.0.0.1:8081", "--commit-server=127.0.0.1:8086")...)
		start("argocd", "applicationset-controller", "--argocd-repo-server=127.0.0.1:8081", "--metrics-addr=127.0.0.1:8090", "--probe-addr=127.0.0.1:8091")
		return stop
	}
}
