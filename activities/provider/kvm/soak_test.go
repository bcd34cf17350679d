//go:build soak && node

package kvm_test

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"strings"
	"testing"
	"time"

	"example.com/fairlead/activities/provider"
	"example.com/fairlead/deploy/local/fakes/kvmhost"
	"example.com/fairlead/internal/pkg/testutil"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

func TestSoakNodeTinyGuestServesTimed(t *testing.T) {
	if elapsed := newLab(t).testDefaultUserData(kvmhost.TinyImage); elapsed > 90*time.Second {
		t.Errorf("served after %s", elapsed)
	}
}

// midUpload returns a context that calls f once, after the upload has started.
func midUpload(ctx context.Context, f func()) context.Context {
	reports := 0
	return provider.WithProgress(ctx, func(message string) {
		if strings.HasPrefix(message, "uploading") {
			if reports++; reports == 2 {
				f()
			}
		}
	})
}

func TestSoakNodeUploadSurvivesFaultsTimed(t *testing.T) {
	l := newLab(t)
	l.image = blankImage(t, 128<<20)
	p, req := l.provider(), l.request("a")

	restart := make(chan func(), 1)
	if err := p.Prepare(midUpload(t.Context(), func() { restart <- l.killSSH() }), req); !errors.Is(err, provider.ErrTransient) {
		t.Fatalf("Prepare while sshd is killed = %v", err)
	}
	(<-restart)()

	ctx, cancel := context.WithTimeout(t.Context(), 15*time.Second)
	defer cancel()
	err := p.Prepare(midUpload(ctx, func() { l.run("kill -STOP $(cat libvirtd.pid)") }), req)
	if deadline, _ := ctx.Deadline(); !errors.Is(err, provider.ErrTransient) || time.Since(deadline) > time.Second {
		t.Fatalf("Prepare on a hung host = %v, %s after its deadline", err, time.Since(deadline))
	}
	l.run("kill -CONT $(cat libvirtd.pid)")
	if markers := l.glob("lib/images/*.complete"); len(markers) > 0 {
		t.Fatalf("interrupted uploads left %v", markers)
	}

	must(t, p.Prepare(midUpload(t.Context(), func() {
		l.run("kill -STOP $(cat libvirtd.pid)")
		defer l.run("kill -CONT $(cat libvirtd.pid)")
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if status := p.Check(ctx)[0]; status.Reason != "Timeout" {
			t.Errorf("Check = %+v", status)
		}
	}), req))
	l.verifyBase()
}

func TestSoakNodeUploadIsStreamed(t *testing.T) {
	l := newLab(t)
	l.image = blankImage(t, testutil.PickSize[int64](256<<20, 2<<30))
	var peak uint64
	must(t, l.provider().Prepare(provider.WithProgress(t.Context(), func(string) {
		var stats runtime.MemStats
		runtime.ReadMemStats(&stats)
		peak = max(peak, stats.Sys-stats.HeapReleased)
	}), l.request("a")))
	l.verifyBase()
	if t.Logf("peak memory: %d MiB", peak>>20); peak > 100<<20 {
		t.Error("the limit is 100 MiB")
	}
}

func TestSoakNodeCreateSurvivesKilledLibvirtd(t *testing.T) {
	l := newLab(t)
	p, req := l.provider(), l.request("a")
	must(t, p.Prepare(t.Context(), req))
	const steps = 5 // define, overlay, seed, upload, start
	interrupted := 0

	for round := range testutil.PickSize(1, 3) * steps {
		req.Incarnation++
		delay := []time.Duration{0, 10 * time.Millisecond, 100 * time.Millisecond}[round/steps]
		script := "kill -KILL $(cat libvirtd.pid)"
		if round == 0 { // libvirt first writes this file just before it launches QEMU.
			script = "pid=$(cat libvirtd.pid); until [ -e /run/libvirt/qemu/" + req.Name + ".xml ]; do :; done; kill -KILL $pid"
		}
		killed := make(chan struct{})
		_, err := p.Create(&stepContext{Context: context.Background(), before: func(step int) error {
			if step == round%steps+1 {
				time.AfterFunc(delay, func() {
					defer close(killed)
					l.run(script)
				})
			}
			return nil
		}}, req)
		if err != nil && !errors.Is(err, provider.ErrTransient) {
			t.Fatalf("round %d: Create = %v", round, err)
		} else if err != nil {
			interrupted++
		}
		<-killed
		l.awaitReady(p)
		start := time.Now()
		eventually.Sees(t, "the domain runs", 2*time.Minute, func() (bool, string) {
			inst, err := p.Create(t.Context(), req)
			if stale := "/run/libvirt/qemu/" + req.Name + ".xml"; strings.Contains(fmt.Sprint(err), stale) {
				// libvirt cannot recover from this crash, so apply the remedy that the error names.
				if err := p.Delete(t.Context(), req.ID); !strings.Contains(fmt.Sprint(err), stale) {
					t.Errorf("Delete of the locked domain = %v", err)
				}
				l.run("rm " + stale + "; kill -KILL $(cat libvirtd.pid)")
			}
			if inst.State == provider.Stopped { // The workflow would replace it.
				err = p.Delete(t.Context(), req.ID)
			}
			return err == nil && inst.State == provider.Provisioning && l.run("virsh domstate "+req.Name) == "running", fmt.Sprint(round, inst, err)
		})
		t.Logf("round %d recovered after %s", round, time.Since(start).Round(time.Second))
		must(t, p.Delete(t.Context(), req.ID))
		if qemu := l.run("grep -ls qemu-system /proc/[0-9]*/comm || true"); len(l.left()) > 0 || qemu != "" {
			t.Fatalf("round %d leaked %v %s", round, l.left(), qemu)
		}
	}
	if t.Logf("%d creates were interrupted", interrupted); interrupted == 0 {
		t.Error("no kill hit a create")
	}
}

func TestSoakNodeHungHostDelaysNoOtherTimed(t *testing.T) {
	hung, healthy := newLab(t), newLab(t)
	healthy.Settings.Name = "healthy"
	p := hung.provider(func(s *labSettings) { s.Hosts = append(s.Hosts, healthy.Settings) })
	hung.awaitReady(p)
	hung.run("kill -STOP $(cat libvirtd.pid)")
	for range 8 {
		go func() { _, _ = p.Get(t.Context(), hung.request("a").ID) }()
	}
	req := healthy.request("b")
	_, err := p.Create(t.Context(), req)
	must(t, err)
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
	defer cancel()
	listing, err := p.List(ctx)
	if deadline, _ := ctx.Deadline(); len(listing.Instances) != 1 || listing.Incomplete[hung.Settings.Address] == "" || time.Since(deadline) > time.Second {
		t.Errorf("List = %+v, %v, %s after its deadline", listing, err, time.Since(deadline))
	}
	ctx, cancel = context.WithTimeout(t.Context(), 3*time.Second)
	defer cancel()
	p.Check(ctx)
	if places, err := p.Places(t.Context(), "", &req.Spec); err != nil || places[0] != healthy.Settings.Address {
		t.Errorf("Places = %v, %v, want the healthy host first", places, err)
	}
}
