//go:build soak && node

package kvm_test

import (
	"bytes"
	"context"
	"errors"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"example.com/fairlead/activities/provider"
	"example.com/fairlead/deploy/local/fakes/kvmhost"
	"example.com/fairlead/internal/pkg/testutil"
)

func TestSoakNodeHost(t *testing.T) {
	t.Parallel()
	shared := newLab(t)
	for _, tt := range []struct {
		name string
		run  func(*testing.T, lab)
	}{
		{"check names the problem and keys are re-read", testCheck},
		{"an image is downloaded once", testImageDownloadedOnce},
		{"a bad image never reaches the host", testBadImage},
		{"a refused create leaves nothing", testRefusals},
		{"the spec shapes the domain", testSpec},
		{"damaged volumes are rebuilt", testDamagedVolumes},
		{"a hung libvirtd blocks no caller", testHungLibvirtd},
	} {
		t.Run(tt.name, func(t *testing.T) { tt.run(t, shared.with(t)) })
	}

	// An emulated Debian guest takes minutes to boot. TestSoakNodeTinyGuestServesTimed runs the same user data.
	if testutil.IsLongRun() {
		t.Run("a Debian guest runs the default user data", func(t *testing.T) { shared.with(t).testDefaultUserData(kvmhost.DebianImage) })
	}
}

func testCheck(t *testing.T, l lab) {
	p := l.provider()
	faults := map[string]string{
		`echo "$(cut -d' ' -f1 known_hosts) $(cat client_key.pub)" > known_hosts`: "HostKeyChanged",
		`: > known_hosts`:            "HostKeyUnknown",
		`cp host_key client_key`:     "InvalidCredentials",
		`virsh pool-destroy default`: "PoolInactive",
	}

	for _, script := range slices.Sorted(maps.Keys(faults)) {
		want := faults[script]

		status := p.Check(t.Context())[0]
		if d := status.Details; !status.Ready || d["libvirtVersion"] != l.run("virsh --version") || d["hostname"] == "" || d["poolAvailableBytes"] == "" {
			t.Errorf("Check = %+v", status)
		}
		l.run("cp known_hosts client_key /run; " + script)
		if status := p.Check(t.Context())[0]; status.Ready || status.Reason != want || status.Place != l.request("a").Place {
			t.Errorf("Check = %+v, want %s", status, want)
		}
		if err := p.Delete(t.Context(), l.request("a").ID); !errors.Is(err, provider.ErrTransient) {
			t.Errorf("%s: Delete = %v", want, err)
		}
		l.run("cp /run/known_hosts /run/client_key .; virsh pool-start default || true")
	}
}

func testImageDownloadedOnce(t *testing.T, l lab) {
	image := blankImage(t, 9<<20)
	var downloads atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		downloads.Add(1)
		http.ServeFile(w, r, image.File)
	}))
	defer server.Close()
	l.image = kvmhost.Image{Name: "remote", URL: server.URL, SHA256: image.SHA256}
	p := l.provider()
	var wg sync.WaitGroup
	for range 6 {
		wg.Go(func() {
			if err := p.Prepare(t.Context(), l.request("a")); err != nil {
				t.Error(err)
			}
		})
	}
	wg.Wait()
	must(t, l.provider().Prepare(t.Context(), l.request("a")))
	if l.verifyBase(); downloads.Load() != 1 {
		t.Errorf("%d downloads", downloads.Load())
	}
	must(t, os.Remove(l.basePath()))
	must(t, p.Prepare(t.Context(), l.request("a")))
	l.verifyBase()
}

func (l lab) basePath() string {
	return filepath.Join(l.Dir, "lib/images/fairlead-base-"+l.image.SHA256+".qcow2")
}

func (l lab) verifyBase() {
	l.tb.Helper()
	if stored, err := kvmhost.FileImage("", l.basePath()); stored.SHA256 != l.image.SHA256 {
		l.tb.Errorf("the base image differs from its source: %v", err)
	}
}

func testBadImage(t *testing.T, l lab) {
	server := httptest.NewServer(http.NotFoundHandler())
	defer server.Close()
	text, err := kvmhost.FileImage("text", l.Settings.KnownHostsFile)
	must(t, err)
	images := map[string]kvmhost.Image{
		"SHA-256 is": {Name: "a", File: l.image.File, SHA256: text.SHA256},
		"404":        {Name: "a", URL: server.URL + "?signature=canary", SHA256: text.SHA256},
		"qcow2":      text,
	}

	for _, want := range slices.Sorted(maps.Keys(images)) {
		image := images[want]

		l.image = image
		err := l.provider().Prepare(t.Context(), l.request("a"))
		if !errors.Is(err, provider.ErrPermanent) || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "canary") {
			t.Errorf("Prepare = %v, want a permanent error with %q", err, want)
		}
	}
	if files := l.glob("lib/images/*" + text.SHA256 + "*"); len(files) > 0 {
		t.Errorf("the host has %v", files)
	}
}

func testRefusals(t *testing.T, l lab) {
	l.run(`virsh net-define <(echo "<network><name>bridged</name><forward mode='bridge'/><bridge name='virbr0'/></network>")`)
	p := l.provider(func(s *labSettings) { s.Hosts[0].Capacity = 1 })
	_, err := p.Create(t.Context(), l.request("first"))
	must(t, err)
	before := len(l.left())
	refusals := map[string]struct {
		errorClass error
		text       string
	}{"default": {provider.ErrQuotaExceeded, "capacity"}, "bridged": {provider.ErrPermanent, "open proxy"}, "typo": {provider.ErrPermanent, "typo"}}

	for _, network := range slices.Sorted(maps.Keys(refusals)) {
		want := refusals[network]

		req := l.request("second")
		req.Spec.KVM.Network = network
		if _, err := p.Create(t.Context(), req); !errors.Is(err, want.errorClass) || !strings.Contains(err.Error(), want.text) || len(l.left()) != before {
			t.Errorf("Create on %s = %v, leaving %v", network, err, l.left())
		}
	}
}

func testSpec(t *testing.T, l lab) {
	p, req := l.provider(), l.request("a")
	req.Spec.KVM.CPUs, req.Spec.KVM.MemoryMiB = 2, 96
	macs := map[string]bool{}

	// The image has 2 GiB.
	for _, disk := range []struct {
		requested int32
		size      string
	}{{1, "2.00 GiB"}, {5, "5.00 GiB"}} {
		req.Incarnation++
		req.Spec.KVM.DiskGiB = disk.requested
		_, err := p.Create(t.Context(), req)
		must(t, err)
		described := l.run("virsh dumpxml " + req.Name + "; virsh vol-info /var/lib/libvirt/images/proxy-*.qcow2")
		for _, want := range []string{">2</vcpu>", ">98304</memory>", disk.size} {
			if !strings.Contains(described, want) {
				t.Errorf("missing %q in:\n%s", want, described)
			}
		}
		macs[l.run("grep 'mac address' etc/qemu/proxy-*.xml")] = true
		l.run("virsh destroy " + req.Name + "; virsh undefine " + req.Name)
		if must(t, p.Delete(t.Context(), req.ID)); len(l.left()) > 0 {
			t.Errorf("deleting an undefined domain left %v", l.left())
		}
	}
	if len(macs) != 2 {
		t.Errorf("two incarnations had the MAC addresses %v", macs)
	}
}

func testDamagedVolumes(t *testing.T, l lab) {
	req := l.request("a")
	req.UserData = []byte("#cloud-config\n# canary\n")
	_, err := l.provider().Create(t.Context(), req)
	must(t, err)
	l.run("truncate -s 0 lib/images/proxy-*")
	must(t, l.Reboot(t.Context()))
	_, err = l.provider().Create(t.Context(), req)
	must(t, err)
	seed, err := os.ReadFile(l.glob("lib/images/*-seed.iso")[0])
	if state := l.run("virsh domstate " + req.Name); state != "running" || !bytes.Contains(seed, req.UserData) {
		t.Errorf("the domain is %s with a seed of %d bytes, %v", state, len(seed), err)
	}
}

func testHungLibvirtd(t *testing.T, l lab) {
	p := l.provider()
	l.awaitReady(p)
	const logins = "grep -c 'Accepted publickey' host.log"
	before := l.run("kill -STOP $(cat libvirtd.pid); " + logins)
	short := func() context.Context {
		ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
		t.Cleanup(cancel)
		return ctx
	}
	// The second check has no deadline: it must not wait behind the abandoned one.
	for _, ctx := range []context.Context{short(), t.Context()} {
		if status := p.Check(ctx)[0]; status.Reason != "Timeout" {
			t.Errorf("Check = %+v", status)
		}
	}
	for range 6 {
		if _, err := p.Create(short(), l.request("a")); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("Create = %v", err)
		}
	}
	l.run("kill -CONT $(cat libvirtd.pid)")
	l.awaitReady(p)
	if after := l.run(logins); after != before || len(l.left()) > 0 {
		t.Errorf("SSH logins went from %s to %s, and abandoned calls created %v", before, after, l.left())
	}
}
