//go:build soak && node

package kvm_test

import (
	"context"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"example.com/fairlead/activities/provider"
	"example.com/fairlead/activities/provider/kvm"
	"example.com/fairlead/activities/provider/providertest"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/deploy/local/fakes/kvmhost"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

// lab is a real libvirt host. Its default image is a blank disk, on which a
// domain idles in the BIOS at almost no cost.
type lab struct {
	*kvmhost.Host
	tb    testing.TB
	image kvmhost.Image
}

type labSettings struct {
	Hosts             []kvmhost.Settings `json:"hosts"`
	Images            []kvmhost.Image    `json:"images"`
	DenyDestinations  []string           `json:"denyDestinations"`
	AllowDestinations []string           `json:"allowDestinations"`
}

func newLab(tb testing.TB) lab {
	tb.Helper()
	// Tests that look for leaked network links hold this lock exclusively; see localtest.Alone.
	lock, err := os.Open(os.TempDir())
	must(tb, err)
	tb.Cleanup(func() { _ = lock.Close() })
	must(tb, syscall.Flock(int(lock.Fd()), syscall.LOCK_SH))
	host, err := kvmhost.Start(tb.Context(), tb.TempDir())
	must(tb, err)
	tb.Cleanup(host.Stop)
	return lab{Host: host, tb: tb, image: blankImage(tb, 1<<20)}
}

// with binds the lab to a subtest and removes the subtest's domains afterwards.
func (l lab) with(tb testing.TB) lab {
	l.tb = tb
	tb.Cleanup(func() {
		if len(l.left()) > 0 {
			l.run(`for d in $(virsh list --all --name); do virsh "destroy $d; undefine --nvram $d"; done; rm -f lib/images/proxy-*; virsh pool-refresh default`)
		}
	})
	return l
}

// blankImage returns a qcow2 file that is padded to size bytes.
func blankImage(tb testing.TB, size int64) kvmhost.Image {
	file := filepath.Join(tb.TempDir(), "blank.qcow2")
	must(tb, exec.Command("qemu-img", "create", "-f", "qcow2", file, "2G").Run())
	must(tb, os.Truncate(file, size))
	image, err := kvmhost.FileImage("blank", file)
	must(tb, err)
	return image
}

func (l lab) open(clusterID string, changes ...func(*labSettings)) provider.Provider {
	s := labSettings{Hosts: []kvmhost.Settings{l.Settings}, Images: []kvmhost.Image{l.image}}
	for _, change := range changes {
		change(&s)
	}
	block, _ := json.Marshal(s)
	p, err := kvm.Builder(clusterID)("kvm", block)
	must(l.tb, err)
	return p
}

func (l lab) provider(changes ...func(*labSettings)) provider.Provider {
	return l.open(providertest.Cluster, changes...)
}

func (l lab) harness() providertest.Harness {
	return providertest.Harness{Place: l.Settings.Address, Spec: crawl.ProxySpec{KVM: &crawl.KVMSettings{Firmware: "bios", MemoryMiB: 64}}}
}

func (l lab) request(uid string) provider.Request {
	return l.harness().Request(providertest.Cluster, uid)
}

func (l lab) run(script string) string {
	l.tb.Helper()
	out, err := l.Run(context.Background(), script)
	must(l.tb, err)
	return strings.TrimSpace(out)
}

// left lists the definitions, volumes and NVRAM files of instances.
func (l lab) left() []string {
	return l.glob("etc/qemu/proxy-*", "lib/images/proxy-*", "lib/qemu/nvram/*")
}

func (l lab) glob(patterns ...string) (files []string) {
	for _, pattern := range patterns {
		matches, err := filepath.Glob(filepath.Join(l.Dir, pattern))
		must(l.tb, err)
		files = append(files, matches...)
	}
	return files
}

// killSSH kills sshd and its sessions, and returns a function that restarts it.
func (l lab) killSSH() (restart func()) {
	l.run(`touch sshd.down; kill -KILL $(ss -Htanp 'sport = 22' | grep -o 'pid=[0-9]*' | cut -d= -f2 | sort -u) || true`)
	return func() {
		l.run("rm sshd.down")
		l.awaitReady(l.provider())
	}
}

func (l lab) awaitReady(p provider.Provider) {
	eventually.Until(l.tb, "the host is ready", func() bool { return p.Check(l.tb.Context())[0].Ready })
}

func must(tb testing.TB, err error) {
	tb.Helper()
	if err != nil {
		tb.Fatal(err)
	}
}
