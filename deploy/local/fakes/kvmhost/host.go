// Package kvmhost runs a libvirt host with sshd on this machine, isolated in Linux namespaces, and builds guest
// images for it. It is used by `fairlead dev --kvm` and by tests. It requires root on Debian for amd64. Guests run
// under software emulation.
//
// The host uses one subnet each of 10.231.0.0/16 and 10.232.0.0/16. Guests have no Internet access, so their target is
// EchoURL. Their image, built once in ~/.cache/fairlead/guests, has no cloud-init. It runs user data that is a shell
// script, and otherwise starts Squid without a login on the first http_port.
package kvmhost

import (
	"bufio"
	"context"
	_ "embed" // for the script
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// EchoURL replies with the client's address. It is reachable only from the libvirt host and its guests.
const EchoURL = "http://" + EchoAddress + ":8085/"

// EchoAddress is the host of EchoURL. It is private, so a provider must list it in allowDestinations.
const EchoAddress = "10.231.255.1"

const (
	startTimeout = 3 * time.Minute
	subnets      = 250
)

//go:embed scripts/host.sh
var hostScript string

// packages maps each required Debian package to one of its files.
var packages = map[string]string{
	"binutils":         "/usr/bin/objcopy",
	"busybox-static":   "/bin/busybox",
	"cpio":             "/bin/cpio",
	"dnsmasq-base":     "/usr/sbin/dnsmasq",
	"dosfstools":       "/sbin/mkfs.vfat",
	"fdisk":            "/sbin/sfdisk",
	"iproute2":         "/bin/ip",
	"iptables":         "/usr/sbin/iptables",
	"libvirt-clients":  "/usr/bin/virsh",
	"libvirt-daemon":   "/usr/sbin/libvirtd",
	"mtools":           "/usr/bin/mcopy",
	"openssh-server":   "/usr/sbin/sshd",
	"ovmf":             "/usr/share/OVMF",
	"qemu-system-x86":  "/usr/bin/qemu-system-x86_64",
	"qemu-utils":       "/usr/bin/qemu-img",
	"squid":            "/usr/sbin/squid",
	"systemd-boot-efi": "/usr/lib/systemd/boot/efi/linuxx64.efi.stub",
}

// Host is a running libvirt host.
type Host struct {
	// Dir holds the host's persistent state. The host sees Dir/lib as /var/lib/libvirt.
	Dir string
	// Settings describe the host to the kvm provider.
	Settings Settings

	subnet      int
	reservation io.Closer
	cmd         *exec.Cmd
	stdin       io.Closer // closing it makes the host script exit
}

// Settings is an entry of kvm.hosts in the providers file.
type Settings struct {
	Name           string `json:"name"`
	Address        string `json:"address"`
	User           string `json:"user"`
	KeyFile        string `json:"keyFile"`
	KnownHostsFile string `json:"knownHostsFile"`
	Virtualization string `json:"virtualization"`
	Pool           string `json:"pool,omitempty"`
	Capacity       int    `json:"capacity,omitempty"`
}

// CheckRequirements returns an error that says what this machine lacks.
func CheckRequirements() error {
	if runtime.GOOS != "linux" || runtime.GOARCH != "amd64" || os.Geteuid() != 0 {
		return errors.New("a local libvirt host requires root on Linux for amd64")
	}
	var missing []string
	for name, file := range packages {
		if _, err := os.Stat(file); err != nil {
			missing = append(missing, name)
		}
	}
	if slices.Sort(missing); len(missing) > 0 {
		return fmt.Errorf("a local libvirt host requires more packages: apt-get install --no-install-recommends %s", strings.Join(missing, " "))
	}
	return nil
}

// Start boots the host whose state is in dir, an absolute path. ctx bounds only the start. The host runs until
// Stop is called or this process exits.
func Start(ctx context.Context, dir string) (*Host, error) {
	if err := CheckRequirements(); err != nil {
		return nil, err
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	h := &Host{Dir: dir}
	if err := h.reserveSubnet(); err != nil {
		return nil, err
	}
	h.Settings = Settings{
		Name: "local", Address: fmt.Sprintf("10.231.%d.2:22", h.subnet), User: "fairlead", Virtualization: "qemu",
		KeyFile: filepath.Join(dir, "client_key"), KnownHostsFile: filepath.Join(dir, "known_hosts"),
	}
	if err := h.boot(ctx); err != nil {
		return nil, errors.Join(fmt.Errorf("start the local libvirt host: %w", err), h.reservation.Close())
	}
	return h, nil
}

// Stop powers the host and its guests off. Domains and volumes are retained.
func (h *Host) Stop() {
	h.powerOff()
	_ = h.reservation.Close()
}

// Reboot power-cycles the host.
func (h *Host) Reboot(ctx context.Context) error {
	h.powerOff()
	return h.boot(ctx)
}

// Run runs a shell script on the libvirt host and returns its output. The working directory is h.Dir, which the
// host mounts at /run/host.
func (h *Host) Run(ctx context.Context, script string) (string, error) {
	ns := fmt.Sprintf("/proc/%d/ns/", h.cmd.Process.Pid)
	cmd := exec.CommandContext(ctx, "nsenter", "--mount="+ns+"mnt", "--net="+ns+"net", "--pid="+ns+"pid_for_children", // #nosec G204 -- the caller's script
		"bash", "-ec", "cd /run/host; export LC_ALL=C LIBVIRT_DEFAULT_URI=qemu:///system\n"+script)
	out, err := cmd.CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("%s: %w: %s", script, err, out)
	}
	return string(out), nil
}

// reserveSubnet reserves a free subnet. The search starts from a hash of Dir, so the host normally keeps its
// address across restarts. The reservation is an abstract unix socket, so it ends when this process exits.
func (h *Host) reserveSubnet() (err error) {
	first := int(crc32.ChecksumIEEE([]byte(h.Dir)) % subnets)
	for i := range subnets {
		h.subnet = (first + i) % subnets
		if h.reservation, err = net.Listen("unix", fmt.Sprintf("@fairlead-kvm-subnet-%d", h.subnet)); err == nil {
			return nil
		}
	}
	return fmt.Errorf("reserve a subnet for the local libvirt host: %w", err)
}

func (h *Host) boot(ctx context.Context) error {
	logFile := filepath.Join(h.Dir, "host.log")
	log, err := os.Create(logFile) // #nosec G304 -- in the state directory
	if err != nil {
		return err
	}
	defer func() { _ = log.Close() }()
	const enter = `exec unshare --net --uts --mount-proc --pid --kill-child bash -c "$FAIRLEAD_HOST_SCRIPT" host.sh "$@" 3</proc/self/ns/net`
	cmd := exec.Command("sh", "-c", enter, "sh", h.Dir, strconv.Itoa(h.subnet)) // #nosec G204 -- an embedded script
	cmd.Env = append(os.Environ(), "FAIRLEAD_HOST_SCRIPT="+hostScript)
	cmd.Stderr, cmd.SysProcAttr = log, &syscall.SysProcAttr{Setpgid: true} // Keeps the terminal's Ctrl-C from reaching the host.
	if h.stdin, err = cmd.StdinPipe(); err != nil {
		return err
	}
	stdout, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return err
	}
	h.cmd = cmd
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	defer context.AfterFunc(ctx, func() { _ = cmd.Process.Kill() })()
	if _, err := bufio.NewReader(stdout).ReadString('\n'); err != nil {
		exit := errors.Join(ctx.Err(), cmd.Wait())
		out, _ := os.ReadFile(logFile) // #nosec G304 -- in the state directory
		return fmt.Errorf("%w\n%s", exit, tail(out))
	}
	return nil
}

func (h *Host) powerOff() {
	_ = h.stdin.Close()
	_ = h.cmd.Wait() // The exit status does not matter: any exit removes the host's namespaces.
}

func tail(output []byte) []byte { return output[max(0, len(output)-2000):] }
