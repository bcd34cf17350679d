//go:build soak && node

package server

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"example.com/fairlead/internal/pkg/testutil/eventually"
)

const (
	// stateDir is that of the systemd unit. It is a mount point in the tests' namespace.
	stateDir = "/var/lib/fairlead"
	// serviceUser is the user and group ID of the server.
	serviceUser = 64123

	settle = 2 * time.Minute
)

var prefix = filepath.Join(scratch, "prefix")

// machine runs `fairlead server` the way the systemd unit does.
type machine struct {
	*network
	t     *testing.T
	flags []string
	env   []string
	// cgroupProcs, if set, is the file that moves the server into a cgroup.
	cgroupProcs string
	cmd         *exec.Cmd
	exited      chan struct{}
	logFile     string
}

// newMachine puts the state directory on the disk, or on a tmpfs of the given size.
func newMachine(t *testing.T, tmpfsSize string) *machine {
	m := &machine{network: newNetwork(t), t: t}
	m.logFile = filepath.Join(m.dir, "server.log")
	source := fmt.Sprintf("--bind %s/state", m.dir)
	if tmpfsSize != "" {
		source = "-t tmpfs -o size=" + tmpfsSize + " tmpfs"
	}
	shell(t, "mkdir -p %s/state %s; mount %s %[2]s; chown %[4]d %[2]s", m.dir, stateDir, source, serviceUser)
	certificate, _ := m.issue(t)
	m.flags = []string{
		"--default-probe-url=http://" + siteIP + "/",
		"--http-address=:443", "--tls-cert-file=" + certificate, "--tls-key-file=" + certificate,
		"--gateway-address=:8091", "--gateway-tls-cert=" + certificate, "--gateway-tls-key=" + certificate,
	}
	t.Cleanup(func() {
		if m.cmd != nil {
			m.stop(syscall.SIGKILL)
		}
		m.killAll()
		if t.Failed() {
			t.Log(shell(t, "tail -n 30 %s | cut -c1-400; tail -n 4 %s/log/*.log | cut -c1-300", m.logFile, stateDir))
		}
		shell(t, "umount -l %s; rm -rf %s/state", stateDir, m.dir)
	})
	return m
}

// asService returns a command that runs with the unit's user and privileges.
func asService(command ...string) []string {
	id := strconv.Itoa(serviceUser)
	return append([]string{
		"setpriv", "--reuid", id, "--regid", id, "--clear-groups", "--no-new-privs",
		"--inh-caps=+net_bind_service", "--ambient-caps=+net_bind_service",
	}, command...)
}

// killAll ends every process of the service's user in the tests' PID namespace, as a reboot does.
func (m *machine) killAll() {
	files, _ := filepath.Glob("/proc/[0-9]*/status")
	for _, file := range files {
		status, _ := os.ReadFile(file)
		if pid, _ := strconv.Atoi(strings.Split(file, "/")[2]); strings.Contains(string(status), fmt.Sprintf("\nUid:\t%d\t", serviceUser)) {
			_ = syscall.Kill(pid, syscall.SIGKILL)
		}
	}
}

// tryStart returns when the server has notified systemd that it is ready, or with its last output if it has exited.
func (m *machine) tryStart(flags ...string) error {
	m.t.Helper()
	socket, err := net.ListenPacket("unixgram", "@notify")
	check(m.t, err)
	defer func() { _ = socket.Close() }()
	out, err := os.OpenFile(m.logFile, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	check(m.t, err)
	defer func() { _ = out.Close() }()
	command := asService(slices.Concat([]string{prefix + "/bin/fairlead", "server", "--state-dir", stateDir}, m.flags, flags)...)
	if m.cgroupProcs != "" {
		command = append([]string{"sh", "-ec", `echo 0 > "$0"; exec "$@"`, m.cgroupProcs}, command...)
	}
	cmd, exited := exec.Command(command[0], command[1:]...), make(chan struct{})
	cmd.Dir, cmd.Stdout, cmd.Stderr = "/", out, out
	cmd.Env = append([]string{"PATH=/usr/bin:/bin", "USER=fairlead", "HOME=" + stateDir, "NOTIFY_SOCKET=@notify"}, m.env...)
	check(m.t, cmd.Start())
	m.cmd, m.exited = cmd, exited
	go func() {
		_ = cmd.Wait()
		_ = socket.Close()
		close(exited)
	}()
	check(m.t, socket.SetDeadline(time.Now().Add(settle)))
	if _, _, err := socket.ReadFrom(make([]byte, 64)); err != nil {
		return errors.New(shell(m.t, "tail -n 20 %s", m.logFile))
	}
	return nil
}

func (m *machine) start(flags ...string) {
	m.t.Helper()
	check(m.t, m.tryStart(flags...))
}

func (m *machine) stop(signal syscall.Signal) {
	m.t.Helper()
	_ = m.cmd.Process.Signal(signal) // it may have exited
	<-m.exited
	if signal == syscall.SIGTERM && !m.cmd.ProcessState.Success() {
		m.t.Errorf("the server ended with %s", m.cmd.ProcessState)
	}
}

// try runs a command line as root, with nothing in its environment that points to the server.
func (m *machine) try(line string) (string, error) {
	out, err := m.command(line).CombinedOutput()
	return strings.TrimSpace(string(out)), err
}

// command prepares a command line, in which `kubectl` reaches the server's Kubernetes API.
func (m *machine) command(line string) *exec.Cmd {
	cmd := exec.Command("sh", "-c", `kubectl() { `+prefix+`/libexec/fairlead/kubectl --kubeconfig `+stateDir+`/kubeconfig --request-timeout=10s "$@"; }; `+line)
	cmd.Dir, cmd.Env = m.dir, []string{"PATH=" + prefix + "/bin:/usr/bin:/bin:/usr/sbin", "HOME=" + m.dir}
	return cmd
}

func (m *machine) run(format string, args ...any) string {
	m.t.Helper()
	out, err := m.try(fmt.Sprintf(format, args...))
	if err != nil {
		m.t.Fatalf("%s: %v\n%s", fmt.Sprintf(format, args...), err, out)
	}
	return out
}

// await repeats a command line until it succeeds.
func (m *machine) await(timeout time.Duration, format string, args ...any) {
	m.t.Helper()
	line := fmt.Sprintf(format, args...)
	pace := time.NewTicker(time.Second)
	defer pace.Stop()
	eventually.Sees(m.t, line, timeout, func() (bool, string) {
		out, err := m.try(line)
		if err != nil {
			<-pace.C
		}
		return err == nil, out
	})
}

func (m *machine) importVendors(name string, proxies int) {
	m.t.Helper()
	m.run("fairlead pool import %s %s --timeout 3m", name, m.vendorList(m.t, proxies))
}

// awaitWorking waits until a change goes all the way through Kubernetes, Temporal and the worker.
func (m *machine) awaitWorking(timeout time.Duration) {
	m.t.Helper()
	m.await(timeout, "fairlead status --check")
	m.run("echo %s:3149 | fairlead pool import trial - --timeout 2m && kubectl delete proxypool trial --cascade=foreground --timeout=2m --request-timeout=0", vendorIPs[0])
}

// objects lists the identities of the pools and proxies, and their addresses.
func (m *machine) objects() string {
	m.t.Helper()
	return m.run(`kubectl get proxypools,proxies -o jsonpath='{range .items[*]}{.metadata.name} {.metadata.uid} {.status.exitIP}{"\n"}{end}'`)
}

// pid returns the process ID of one of the servers, or 0 while it is down.
func (m *machine) pid(server string) (pid int) {
	record, _ := os.ReadFile(filepath.Join(stateDir, "run", server+".json"))
	_, _ = fmt.Sscanf(string(record), `{"pid":%d`, &pid)
	return pid
}

// fetch requests the site from the crawler's host over a new connection, and returns the address that the site saw.
func (m *machine) fetch(user string) (string, error) {
	token, err := os.ReadFile(stateDir + "/operator.token")
	if err != nil {
		return "", err
	}
	gateway := &url.URL{Scheme: "https", Host: machineIP + ":8091", User: url.UserPassword(user, strings.TrimSpace(string(token)))}
	client := http.Client{Timeout: 15 * time.Second, Transport: &http.Transport{
		Proxy: http.ProxyURL(gateway), DialContext: dialFromCrawler, DisableKeepAlives: true, TLSClientConfig: &tls.Config{RootCAs: m.roots},
	}}
	response, err := client.Get("https://" + siteIP + "/")
	if err != nil {
		return "", err
	}
	defer func() { _ = response.Body.Close() }()
	body, err := io.ReadAll(response.Body)
	return strings.TrimSpace(string(body)), err
}

// sources returns the addresses that the site sees in 20 requests.
func (m *machine) sources(user string) (seen []string) {
	m.t.Helper()
	for range 20 {
		source, err := m.fetch(user)
		check(m.t, err)
		seen = append(seen, source)
	}
	slices.Sort(seen)
	return slices.Compact(seen)
}

// repeat calls f at an interval until stop is called, which returns the number of calls and their errors.
func repeat(t *testing.T, interval time.Duration, f func(i int) error) (stop func() (int, []error)) {
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	var errs []error
	calls := 0
	running.Go(func() {
		for tick := time.Tick(interval); ctx.Err() == nil; <-tick {
			if err := f(calls); err != nil {
				errs = append(errs, fmt.Errorf("%s: %w", time.Now().Format(time.TimeOnly), err))
			}
			calls++
		}
	})
	t.Cleanup(running.Wait)
	return func() (int, []error) {
		cancel()
		running.Wait()
		return calls, errs
	}
}

// crawl sends 20 requests a second until the returned function is called, which fails the test if any request failed.
func (m *machine) crawl() (end func()) {
	stop := repeat(m.t, 50*time.Millisecond, func(int) error {
		_, err := m.fetch("pool=vendor")
		return err
	})
	return func() {
		m.t.Helper()
		requests, errs := stop()
		m.t.Logf("%d requests, %d failed", requests, len(errs))
		if len(errs) > 0 {
			m.t.Errorf("the first failed requests: %v", errs[:min(5, len(errs))])
		}
	}
}

// write creates an object every second until the returned function is called, which checks that every object whose
// creation was acknowledged exists.
func (m *machine) write() (end func()) {
	var acknowledged []string
	stop := repeat(m.t, time.Second, func(i int) error {
		_, err := m.try(fmt.Sprint("kubectl create configmap written-", i))
		if err == nil {
			acknowledged = append(acknowledged, fmt.Sprint("configmap/written-", i))
		}
		return err
	})
	return func() {
		m.t.Helper()
		attempts, _ := stop()
		m.t.Logf("%d of %d writes were acknowledged", len(acknowledged), attempts)
		stored := strings.Fields(m.run("kubectl get configmaps -o name"))
		if lost := slices.DeleteFunc(slices.Clone(acknowledged), func(name string) bool { return slices.Contains(stored, name) }); len(lost) > 0 || len(acknowledged) == 0 {
			m.t.Errorf("of %d acknowledged objects, these are lost: %v", len(acknowledged), lost)
		}
	}
}

// step runs a subtest on the same machine, and ends the test if that fails.
func (m *machine) step(name string, f func(t *testing.T)) {
	parent := m.t
	ok := parent.Run(name, func(t *testing.T) {
		m.t = t
		f(t)
	})
	m.t = parent
	if !ok {
		parent.FailNow()
	}
}
