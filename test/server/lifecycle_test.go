//go:build soak && node

package server

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"example.com/fairlead/deploy/local/child"
	"example.com/fairlead/deploy/local/controlplane"
	"example.com/fairlead/deploy/local/localtest"
)

// documented returns the first shell block after a heading of the guide, without the lines that call systemctl.
func documented(t *testing.T, heading string) (script string) {
	guide, err := os.ReadFile("../../docs/operations/server.md")
	check(t, err)
	_, rest, _ := strings.Cut(string(guide), "# "+heading+"\n")
	_, rest, found := strings.Cut(rest, "```sh\n")
	if !found {
		t.Fatalf("the guide has no commands under %q", heading)
	}
	block, _, _ := strings.Cut(rest, "```")
	for line := range strings.Lines(block) {
		if !strings.HasPrefix(line, "systemctl") {
			script += line
		}
	}
	return "set -e\n" + script
}

func TestSoakNodeUnitIsValid(t *testing.T) {
	// systemd-analyze checks that the program exists. It reports unknown settings, but still succeeds.
	if out := shell(t, "unshare --mount sh -ec 'mount --bind %s /usr/local; systemd-analyze verify /usr/local/lib/systemd/system/fairlead.service'", prefix); out != "" {
		t.Error(out)
	}
}

func TestSoakNodePrebuiltServersUpgradeToThePinnedOnes(t *testing.T) {
	m := newMachine(t, "")
	// deploy/tools/packages.txt defines the directory. The service's user may not be able to read the original.
	shell(t, "mkdir %s/conda; cd %s/conda-servers; cp -L etcd kube-apiserver kube-controller-manager temporal %[1]s/conda", m.dir, localtest.Dir(t))
	prebuilt := "--bin-dir=" + m.dir + "/conda"
	m.start(prebuilt)
	m.importVendors("vendor", 4)
	m.addOwnAddresses()
	objects, processes := m.objects(), m.proxyProcesses()
	m.run("kubectl create configmap last")
	m.run("kill -KILL %d %d", m.cmd.Process.Pid, m.pid("etcd")) // the newest writes may then be only in etcd's log
	m.stop(syscall.SIGKILL)
	t.Log(m.run("cat %s/versions.json", stateDir))

	verify := func() {
		m.t.Helper()
		m.awaitWorking(settle)
		m.run("kubectl get configmap last")
		m.awaitOwnAddresses()
		m.sources("pool=vendor")
		if now := m.objects(); now != objects {
			m.t.Errorf("objects:\n%s\nwant:\n%s", now, objects)
		}
	}
	m.step("upgrade after a crash", func(t *testing.T) {
		m.start()
		verify()
		t.Log(m.run("cat %[1]s/versions.json; ls %[1]s/backups", stateDir))
	})
	m.step("a downgrade is refused", func(t *testing.T) {
		m.stop(syscall.SIGTERM)
		if err := m.tryStart(prebuilt); err == nil || !strings.Contains(err.Error(), "was last used by etcd 3.") {
			t.Fatalf("error = %v", err)
		}
		m.start()
		verify()
	})
	m.step("undo the upgrade, and upgrade again", func(t *testing.T) {
		m.stop(syscall.SIGTERM)
		m.run("%s", documented(t, "Undo an upgrade"))
		m.start(prebuilt)
		verify()
		m.stop(syscall.SIGTERM)
		m.start()
		verify()
		if now := m.proxyProcesses(); now != processes {
			t.Errorf("proxy processes = %s, want %s", now, processes)
		}
	})
}

func (m *machine) addOwnAddresses() {
	m.t.Helper()
	m.run("echo 'providers: [{name: own, type: process, process: {stateDir: %s/own, exits: [%s]}}]' > %[1]s/providers.yaml", stateDir, ownExits)
	m.run("grep -v -e healthCheck: -e url: %s/share/doc/fairlead/deploy/examples/pool-own-addresses.yaml | kubectl apply -f -", prefix)
	m.awaitOwnAddresses()
}

func (m *machine) awaitOwnAddresses() {
	m.t.Helper()
	m.await(settle, `test "$(ss -Hltnp | grep -c :3128)" = 5 && test "$(fairlead status | grep -c 'default/own-.* Ready ')" = 5`)
	if seen := m.sources("pool=own"); len(seen) != 5 {
		m.t.Errorf("the site saw %v, want the five addresses %s", seen, ownExits)
	}
}

func (m *machine) proxyProcesses() string {
	m.t.Helper()
	return m.run("ss -Hltnp | grep :3128 | grep -o 'pid=[0-9]*' | sort | xargs")
}

func TestSoakNodeBackupRestoresWithoutReplacingAnInstance(t *testing.T) {
	m := newMachine(t, "")
	m.start()
	m.importVendors("vendor", 4)
	m.addOwnAddresses()
	const list = `get proxies -o jsonpath='{range .items[*]}{.metadata.name} {.status.exitIP}{"\n"}{end}'`
	proxies, processes := m.run("kubectl "+list), m.proxyProcesses()
	// Today's backup may be older than the pools. The server writes it again.
	m.run("rm -f %s/backups/*.backup", stateDir)
	m.await(settle, "cp %s/backups/*.backup daily.backup", stateDir)

	verify := func(kubectl string) {
		m.t.Helper()
		m.await(settle, "%s wait --for=condition=Ready proxypool/own proxypool/vendor --timeout=5s", kubectl)
		m.awaitOwnAddresses()
		m.sources("pool=vendor")
		if now, running := m.run("%s %s", kubectl, list), m.proxyProcesses(); now != proxies || running != processes {
			m.t.Errorf("proxies:\n%s\n%s\nwant:\n%s\n%s", now, running, proxies, processes)
		}
	}
	m.step("after etcd is damaged and the token is lost", func(t *testing.T) {
		m.stop(syscall.SIGTERM)
		m.run("cd %s && shred -n 1 -s 1M etcd/member/snap/db etcd/member/wal/*.wal && rm operator.token", stateDir)
		if err := m.tryStart(); err == nil || !strings.Contains(err.Error(), `see "Restore a backup"`) {
			t.Fatalf("error = %v", err)
		}
		m.run("mv %[1]s/etcd %[1]s/etcd.damaged", stateDir)
		m.start()
		m.run("fairlead restore --take-over daily.backup")
		verify("kubectl")
	})
	m.step("into another cluster", func(t *testing.T) {
		m.run("fairlead backup move.backup")
		m.stop(syscall.SIGTERM)
		kubeconfig := m.startCluster()
		// The process provider's instances are on this machine, so the new installation has to run here too.
		m.run("cd %s && rm -rf etcd pki kubeconfig temporal leases.db", stateDir)
		m.start("--kubeconfig=" + kubeconfig)
		m.run("fairlead restore --take-over move.backup && fairlead addon list")
		verify(prefix + "/libexec/fairlead/kubectl --kubeconfig " + kubeconfig)
	})
}

func TestSoakNodeNewestBackupRestoresOnANewMachine(t *testing.T) {
	m := newMachine(t, "")
	m.start()
	m.importVendors("vendor", 4)
	m.addOwnAddresses()
	m.run("rm -f %[1]s/backups/*.backup", stateDir) // the server writes it again
	m.await(settle, "ls %s/backups/*.backup", stateDir)
	m.run("%s", strings.ReplaceAll(documented(t, "Back up"), "MACHINE:", ""))
	m.stop(syscall.SIGKILL)
	m.killAll()
	m.run("cp %s/operator.token . && find %[1]s -mindepth 1 -delete", stateDir)
	m.start()
	m.run("%s", strings.ReplaceAll(documented(t, "Restore on a new machine"), "restore", "restore --take-over"))
	m.run("cmp operator.token %s/operator.token", stateDir)
	m.awaitOwnAddresses()
	m.sources("pool=vendor")
}

// startCluster starts an empty cluster, and returns its kubeconfig.
func (m *machine) startCluster() string {
	dir := m.t.TempDir()
	group, err := child.NewGroup(dir)
	check(m.t, err)
	m.t.Cleanup(func() { _ = group.Stop(m.t.Context()) })
	cluster, err := controlplane.Start(m.t.Context(), group, controlplane.Options{Dir: dir, BinDir: prefix + "/libexec/fairlead", Port: 16443, EtcdPort: 12379})
	check(m.t, err)
	kubeconfig := filepath.Join(m.dir, "cluster.kubeconfig")
	check(m.t, cluster.WriteKubeconfig(kubeconfig, controlplane.Admin))
	check(m.t, os.Chown(kubeconfig, serviceUser, serviceUser))
	return kubeconfig
}

func TestSoakNodeHundredProxiesFitASmallMachine(t *testing.T) {
	const idleLimit = 700_000_000
	m := newSmallMachine(t)
	m.start()
	began := time.Now()
	m.importVendors("vendor", 100)
	t.Logf("100 proxies were Ready after %s", time.Since(began))
	endCrawl := m.crawl()
	m.awaitWorking(settle)
	<-time.After(15 * time.Second)
	endCrawl()

	<-time.After(time.Minute) // the measurement is of an idle server
	if total, _ := m.memory(); total > idleLimit {
		t.Errorf("want at most %d MB", int(idleLimit/1e6))
	}
	m.checkNothingRestarted()
}
