//go:build soak

package e2e

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"example.com/fairlead/deploy/local/fakes/gce"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/testutil"
	"example.com/fairlead/internal/pkg/testutil/compat"
)

// TestSoakCompatUpgradeOfPoolsVMsAndGitSync is the upgrade test for the features that release 775fbc1
// introduced.
func TestSoakCompatUpgradeOfPoolsVMsAndGitSync(t *testing.T) {
	t.Parallel()
	compat.Since(compat.V020).ByDefault(compat.V020, compat.Newest).Run(t, upgradeFleetFrom)
}

func upgradeFleetFrom(t *testing.T, release compat.Release) {
	t.Parallel()

	s := newStack(t)
	cloud := s.useExternalEmulator()
	s.flags = append(s.flags, "--addon-sweep-interval=2s")
	s.program = localtest.Program(t, release.Program())
	s.start()
	s.kubectl("apply", "-f", "test/e2e/testdata/compat-fleet.yaml", "-f", s.example("proxy-gcp.yaml"))
	vendor := startProxy(t).Host
	s.importWithRelease("vendor", vendor+":first:s3cret", vendor+":second:s3cret", startProxy(t).Host)
	repo := testutil.CloneGitRepo(t, s.example("gitops.git"))
	s.syncCommit(repo, map[string]string{
		"addons/chart.yaml":  fmt.Sprintf("name: chart\nnamespace: synced\ncreateNamespace: true\nprune: true\nhelm: {repo: %q, chart: generated, version: 1.0.0}\n", serveCompatChart(t)),
		"addons/folder.yaml": "name: folder\nnamespace: default\nprune: true\ngit: {path: folder}\n",
		"folder/rules.yaml":  "{apiVersion: v1, kind: ConfigMap, metadata: {name: rules}, data: {limit: '1'}}\n",
	})
	s.awaitPool("managed", "Ready ready=2 updated=2 draining=0")
	s.kubectl("wait", "--for=condition=Ready", "--timeout=3m", "proxies,radd", "--all")
	before := s.fleetInvariants(cloud)
	s.stop()

	s.program = program
	s.start()
	// Edit twice. The first edit may be handled by the workflow run that the released binary started, and the
	// second by the run that follows it.
	for _, n := range []string{"2", "3"} {
		s.patchAndReconcile("proxypool/managed", `{"spec":{"maxSurge":`+n+`}}`)
		s.patchAndReconcile("proxypool/vendor", `{"spec":{"list":{"refreshInterval":"`+n+`h"}}}`)
		for _, vm := range []string{"proxy/gcp-demo", "proxy/gcp-default"} {
			s.patchAndReconcile(vm, `{"spec":{"attributes":{"edited":"`+n+`"}}}`)
		}
		s.syncCommit(repo, map[string]string{"unrelated.txt": n})
	}
	s.awaitPool("managed", "Ready ready=2 updated=2 draining=0")
	s.awaitPool("vendor", "Ready ready=3 updated=3 draining=0")
	for _, options := range []string{"pool=managed", "pool=vendor", "kind=gcp"} {
		s.crawl(options, "curl", "-fsS", s.echo)
	}
	if diff := cmp.Diff(before, s.fleetInvariants(cloud)); diff != "" {
		t.Errorf("the upgrade changed state (-before +after):\n%s", diff)
	}

	// The current binary still manages the objects that the released one created.
	s.syncCommit(repo, map[string]string{"folder/rules.yaml": "{apiVersion: v1, kind: ConfigMap, metadata: {name: renamed}}\n"})
	s.kubectl("wait", "--for=delete", "--timeout=2m", "configmap/rules")
	s.kubectl("delete", "proxypools", "--all", "--timeout=3m")
	s.kubectl("delete", "proxies", "--all", "--timeout=3m")
	if processes, resources := s.processes(), cloud.Resources(); len(processes)+len(resources) > 0 {
		t.Errorf("left after deletion: processes %v, cloud resources %v", processes, resources)
	}
}

// useExternalEmulator gives the stack a Compute Engine emulator that runs in the test process. Unlike the one
// from --gcp-emulator, it keeps its VMs when the stack restarts.
func (s *stack) useExternalEmulator() *gce.Emulator {
	dir := s.t.TempDir()
	cloud, err := gce.Start(dir)
	if err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(cloud.Close)
	write(s.t, dir, map[string]string{"providers.yaml": fmt.Sprintf(`providers:
  - {name: process, type: process, process: {stateDir: %q}}
  - {name: gcp, type: gcp, gcp: %s}
`, proxiesDir(s.dir), cloud.Settings())})
	s.flags = append(s.flags, "--providers", filepath.Join(dir, "providers.yaml"))
	return cloud
}

func (s *stack) importWithRelease(pool string, list ...string) {
	cmd := exec.Command(s.program, "pool", "import", pool, "-", "--kubeconfig", s.kubeconfig, "--timeout=3m") // #nosec G204 -- the program under test
	cmd.Stdin = strings.NewReader(strings.Join(list, "\n"))
	if out, err := cmd.CombinedOutput(); err != nil {
		s.t.Fatalf("import pool %s: %v\n%s", pool, err, out)
	}
}

// syncCommit pushes the files and waits until the stack's GitSync has applied them.
func (s *stack) syncCommit(repo *testutil.GitRepo, files map[string]string) {
	s.t.Helper()
	commit := repo.Push("Edit files", files)
	s.kubectl("wait", "--for=jsonpath={.status.commit}="+commit, "--timeout=2m", "gitsync/local")
	s.kubectl("wait", "--for=condition=Ready", "--timeout=2m", "gitsync/local")
}

// fleetInvariants returns the state that an upgrade must not change.
func (s *stack) fleetInvariants(cloud *gce.Emulator) map[string]string {
	s.t.Helper()
	each := func(template string) string {
		return `jsonpath={range .items[*]}{.metadata.name} {.metadata.uid} ` + template + `{"\n"}{end}`
	}
	calls := cloud.Calls()
	return map[string]string{
		"processes":  strings.Join(s.processes(), "\n"),
		"instances":  s.kubectl("get", "proxies", "-o", each("{.metadata.deletionTimestamp} {.status.ip} {.status.specHash} {.status.instances[*].incarnation}")),
		"members":    s.kubectl("get", "proxies", "-l", "crawl.example.com/pool", "-o", each("{.spec}")),
		"VMs":        fmt.Sprint(cloud.VMs(), calls["instances.insert"], calls["instances.delete"]),
		"logins":     s.kubectl("get", "secrets", "-o", contents),
		"definition": s.kubectl("get", "radd", "-o", each("{.spec} {.status.history[*].at}")),
		"chart":      s.kubectl("-n", "synced", "get", "secret/generated", "configmap/hook", "-o", contents),
		"folder":     s.kubectl("get", "configmap/rules", "-o", "jsonpath={.metadata.uid} {.data}"),
	}
}
