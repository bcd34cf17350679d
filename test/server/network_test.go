//go:build soak && node

// Package server tests `fairlead server` as its guide installs it: from the release archive, as an unprivileged user.
// The test process is the machine. The site, two Squid vendors and the crawler have network namespaces of their own.
package server

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"example.com/fairlead/internal/pkg/testutil/eventually"
	"example.com/fairlead/internal/proxies/gateway"
)

const (
	// envArchive names a fairlead-server archive to test. Without it, the tests build one.
	envArchive = "FAIRLEAD_ARCHIVE"
	// envScratch is set in the namespaces. It names a directory that has the unpacked archive in "prefix".
	envScratch = "FAIRLEAD_TEST_SCRATCH"

	machineIP = "198.51.100.1"
	siteIP    = "198.51.100.10"
	crawlerIP = "198.51.100.30"
	// ownExits are further addresses of the machine.
	ownExits = "198.51.100.101-198.51.100.105"
	// portsPerVendor is the number of proxies of each vendor.
	portsPerVendor = 50
)

var vendorIPs = []string{"198.51.100.21", "198.51.100.22"}

var scratch = os.Getenv(envScratch)

func TestMain(m *testing.M) {
	if scratch != "" {
		os.Exit(m.Run())
	}
	if err := runIsolated(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// runIsolated runs the tests in new network, mount and PID namespaces, which take everything with them when they end.
func runIsolated() error {
	dir, err := os.MkdirTemp("", "fairlead-server-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	// The archive has hundreds of megabytes and is unpacked at once, so it gets the fastest compression.
	const script = `set -e
		chmod 755 "$` + envScratch + `"; mkdir "$` + envScratch + `/prefix"
		if [ -z "$` + envArchive + `" ]; then
			GZIP=-1 DIST=$` + envScratch + ` ../../deploy/tools/dist.sh v9.9.9 linux/` + runtime.GOARCH + `
			` + envArchive + `=$(echo "$` + envScratch + `"/fairlead-server_*.tar.gz)
		fi
		tar -C "$` + envScratch + `/prefix" --strip-components=1 -xf "$` + envArchive + `"
		exec unshare --net --mount --pid --fork --kill-child --mount-proc sh -c '
			mount -t tmpfs tmpfs /run && mount -t tmpfs tmpfs /var/lib && mount -t tmpfs tmpfs /dev/shm && ip link set lo up && "$@"; exit $?' sh "$@"`
	cmd := exec.Command("sh", append([]string{"-c", script, "sh"}, os.Args...)...)
	cmd.Env, cmd.Stdout, cmd.Stderr = append(os.Environ(), envScratch+"="+dir), os.Stdout, os.Stderr
	return cmd.Run()
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func shell(t *testing.T, format string, args ...any) string {
	t.Helper()
	script := fmt.Sprintf(format, args...)
	out, err := exec.Command("sh", "-ec", script).CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", script, err, out)
	}
	return strings.TrimSpace(string(out))
}

// network is the Internet as the machine sees it.
type network struct {
	// dir is readable by every user.
	dir    string
	ca     *gateway.Authority
	caFile string
	roots  *x509.CertPool

	mu sync.Mutex
	// visitors holds the addresses that have connected to the site.
	visitors map[string]bool
}

func newNetwork(t *testing.T) *network {
	t.Helper()
	dir, err := os.MkdirTemp(scratch, "test-")
	check(t, errors.Join(err, os.Chmod(dir, 0o755)))
	n := &network{dir: dir, caFile: filepath.Join(dir, "ca.crt"), roots: x509.NewCertPool(), visitors: map[string]bool{}}
	check(t, gateway.EnsureAuthority(n.caFile, filepath.Join(dir, "ca.key")))
	n.ca, err = gateway.LoadAuthority(n.caFile, filepath.Join(dir, "ca.key"))
	check(t, err)
	n.roots.AppendCertsFromPEM([]byte(shell(t, "cat %s", n.caFile)))

	shell(t, `ip link add wan type bridge; ip link set wan up; ip address add %s/24 dev wan
		for i in 1 2 3 4 5; do ip address add 198.51.100.10$i/32 dev wan; done`, machineIP)
	t.Cleanup(func() { shell(t, "ip link delete wan") })

	for host, ip := range map[string]string{"site": siteIP, "vendor0": vendorIPs[0], "vendor1": vendorIPs[1], "crawler": crawlerIP} {
		shell(t, `ip netns add %[1]s; ip link add %[1]s type veth peer name eth0 netns %[1]s; ip link set %[1]s master wan up
			ip -n %[1]s address add %[2]s/24 dev eth0; ip -n %[1]s link set eth0 up; ip -n %[1]s link set lo up`, host, ip)
		t.Cleanup(func() { shell(t, "ip link delete %[1]s; ip netns delete %[1]s", host) })
	}
	n.startSite(t)
	for i := range vendorIPs {
		n.startVendor(t, i)
	}
	return n
}

// onHost calls f, whose sockets belong to the given host.
func onHost[T any](host string, f func() (T, error)) (result T, err error) {
	var done sync.WaitGroup
	done.Go(func() {
		runtime.LockOSThread() // never unlocked, so the thread ends with the goroutine
		var ns *os.File
		if ns, err = os.Open("/run/netns/" + host); err != nil {
			return
		}
		defer func() { _ = ns.Close() }()
		if err = unix.Setns(int(ns.Fd()), unix.CLONE_NEWNET); err == nil {
			result, err = f()
		}
	})
	done.Wait()
	return result, err
}

// startSite serves the caller's address over HTTP and HTTPS, or a ban page to the address in the parameter refuse.
func (n *network) startSite(t *testing.T) {
	certificate := func(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
		return n.ca.Certificate(cmp.Or(hello.ServerName, siteIP))
	}
	site := &http.Server{ErrorLog: log.New(io.Discard, "", 0), Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		address, _, _ := net.SplitHostPort(r.RemoteAddr)
		if r.URL.Query().Get("refuse") == address {
			address = "unusual traffic"
		}
		_, _ = io.WriteString(w, address+"\n")
	})}
	site.ConnState = func(conn net.Conn, _ http.ConnState) {
		address, _, _ := net.SplitHostPort(conn.RemoteAddr().String())

		n.mu.Lock()
		defer n.mu.Unlock()

		n.visitors[address] = true
	}

	plain, plainErr := onHost("site", func() (net.Listener, error) { return net.Listen("tcp", siteIP+":80") })
	secure, secureErr := onHost("site", func() (net.Listener, error) {
		return tls.Listen("tcp", siteIP+":443", &tls.Config{GetCertificate: certificate})
	})
	check(t, errors.Join(plainErr, secureErr))
	var serving sync.WaitGroup
	serving.Go(func() { _ = site.Serve(plain) })
	serving.Go(func() { _ = site.Serve(secure) })
	t.Cleanup(func() {
		_ = site.Close()
		serving.Wait()
	})
}

func (n *network) startVendor(t *testing.T, i int) {
	name := fmt.Sprint("vendor", i)
	config := "http_access allow all\ncache deny all\naccess_log none\ncache_log /dev/null\npid_filename none\npinger_enable off\nmax_filedescriptors 1024\n" +
		"visible_hostname vendor\ndns_nameservers 127.0.0.1\nvia off\nforwarded_for delete\n"
	for port := range portsPerVendor {
		config += fmt.Sprintf("http_port %s:%d\n", vendorIPs[i], 3100+port)
	}
	file := filepath.Join(n.dir, name+".conf")
	check(t, os.WriteFile(file, []byte(config), 0o644))
	squid := exec.Command("ip", "netns", "exec", name, "squid", "-N", "-n", name, "-f", file)
	check(t, squid.Start())
	t.Cleanup(func() {
		_ = squid.Process.Kill()
		_ = squid.Wait()
	})
	eventually.Until(t, name+" listens", func() bool {
		conn, err := net.DialTimeout("tcp", fmt.Sprintf("%s:%d", vendorIPs[i], 3100+portsPerVendor-1), time.Second)
		return err == nil && conn.Close() == nil
	})
}

// vendorList writes a list with the given number of proxies, and returns its path.
func (n *network) vendorList(t *testing.T, proxies int) string {
	var list []byte
	for i := range proxies {
		list = fmt.Appendf(list, "%s:%d\n", vendorIPs[i%2], 3100+i/2)
	}
	file := filepath.Join(n.dir, "proxies.txt")
	check(t, os.WriteFile(file, list, 0o644))
	return file
}

// issue writes a new certificate and key for the machine to one file, and returns its path and the serial number.
func (n *network) issue(t *testing.T) (file, serial string) {
	ca, err := gateway.LoadAuthority(n.caFile, filepath.Join(n.dir, "ca.key")) // n.ca would return its cached certificate
	check(t, err)
	certificate, err := ca.Certificate(machineIP)
	check(t, err)
	key, keyErr := x509.MarshalPKCS8PrivateKey(certificate.PrivateKey)
	leaf, leafErr := x509.ParseCertificate(certificate.Certificate[0])
	check(t, errors.Join(keyErr, leafErr))
	file = filepath.Join(n.dir, "machine.pem")
	text := append(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: leaf.Raw}), pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})...)
	check(t, errors.Join(os.WriteFile(file+".new", text, 0o644), os.Rename(file+".new", file)))
	return file, leaf.SerialNumber.String()
}

func dialFromCrawler(_ context.Context, network, address string) (net.Conn, error) {
	return onHost("crawler", func() (net.Conn, error) { return net.DialTimeout(network, address, 5*time.Second) })
}
