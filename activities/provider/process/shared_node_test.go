//go:build node

package process_test

import (
	"errors"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"

	"example.com/fairlead/activities/provider"
	"example.com/fairlead/activities/provider/process"
	"example.com/fairlead/activities/provider/process/forward"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

const routedExits = "2001:db8:64::/64"

// createAll creates an instance for each letter, concurrently and each with a new provider, as after a restart.
func (b *backend) createAll(uids string) []provider.Instance {
	b.t.Helper()
	instances, errs := make([]provider.Instance, len(uids)), make([]error, len(uids))
	var creating sync.WaitGroup
	for i, uid := range strings.Split(uids, "") {
		p, req := b.withExits(routedExits), b.request(uid)
		creating.Go(func() { instances[i], errs[i] = p.Create(b.t.Context(), req) })
	}
	creating.Wait()
	must(b.t, errors.Join(errs...))
	return instances
}

// pids returns the processes that run the instances.
func (b *backend) pids() []int {
	b.t.Helper()
	pids := map[int]bool{}
	for _, path := range b.glob("*/life-*") {
		s, err := forward.ReadLiveness(path)
		must(b.t, err)
		pids[s.PID] = true
	}
	delete(pids, 0)
	return slices.Sorted(maps.Keys(pids))
}

func (b *backend) killShared() {
	b.t.Helper()
	for _, pid := range b.pids() {
		must(b.t, syscall.Kill(pid, syscall.SIGKILL))
		eventually.Until(b.t, "the process is reaped", func() bool { return syscall.Kill(pid, 0) != nil })
	}
}

func (b *backend) resume() error {
	p, ok := b.withExits(routedExits).(provider.Resumer)
	if !ok {
		b.t.Fatal("the provider cannot resume its instances")
	}
	return p.Resume(b.t.Context())
}

func wantServing(t *testing.T, instances ...provider.Instance) {
	t.Helper()
	for _, inst := range instances {
		if source := visit(t, inst, "dual.test"); source != inst.ExitIP {
			t.Errorf("%s came from %s, want %s", inst.Name, source, inst.ExitIP)
		}
	}
}

func testSharedProcess(t *testing.T) {
	b := newBackend(t)
	b.options.StateDir += strings.Repeat("-longer-than-a-socket-address", 4)
	instances, p := b.createAll("abcde"), b.withExits(routedExits)
	pids := b.pids()
	if len(pids) != 1 {
		t.Fatalf("processes = %v, want one", pids)
	}
	must(t, p.Delete(t.Context(), instances[0].ID))
	wantServing(t, instances[1:]...)
	// The deleted proxy's listening and exit addresses are free again.
	if again := create(t, b.withExits(instances[0].ExitIP), b.request("a")); again.Host != instances[0].Host || !slices.Equal(b.pids(), pids) {
		t.Errorf("the next instance listens on %s in %v, want %s in %v", again.Host, b.pids(), instances[0].Host, pids)
	}

	must(t, b.open().Disown(t.Context(), instances[1].ID))
	must(t, os.WriteFile(filepath.Join(b.options.StateDir, instances[2].Name, "instance.json"), nil, 0o600))
	must(t, p.Delete(t.Context(), instances[2].ID))
	wantServing(t, instances[1], instances[3])

	must(t, b.open().DeleteAll(t.Context()))
	eventually.Until(t, "the process exits after its last proxy", func() bool { return exited(pids[0]) })
	wantServing(t, b.createAll("f")...)
}

func testSharedProcessKilled(t *testing.T) {
	b := newBackend(t)
	instances := b.createAll("abc")
	b.killShared()
	for _, inst := range instances {
		if got, err := b.open().Get(t.Context(), inst.ID); err != nil || got.State != provider.Halted {
			t.Errorf("Get() = %+v, %v; want it halted", got, err)
		}
	}
	b.createAll("abc")
	wantServing(t, instances...)
}

func testResume(t *testing.T) {
	const late = "203.0.113.30"
	b := newBackend(t)
	must(t, b.resume()) // There is no state directory yet.
	must(t, ip("address add "+late+"/32 dev uplink"))
	first := create(t, b.withExits(late), b.request("a"))
	instances := b.createAll("bcd")
	b.killShared()
	rebooted(&b.options)

	must(t, ip("address del "+late+"/32 dev uplink"))
	if err := b.resume(); err == nil || !strings.Contains(err.Error(), late) {
		t.Errorf("Resume() = %v, want it to name %s", err, late)
	}
	wantServing(t, instances...)
	must(t, ip("address add "+late+"/32 dev uplink"))
	must(t, b.resume())
	wantServing(t, append(instances, first)...)
}

// Releases up to 0.5.0 ran one process for each exit.
func testSeparateProcess(t *testing.T) {
	b := newBackend(t)
	old := b.createAll("a")[0]
	b.killShared()
	o := forward.Options{Listen: old.Host + ":3128", Exit: old.ExitIP, LockFile: b.glob("*/life-*")[0]}
	cmd := exec.Command(os.Args[0], append([]string{asProxy}, o.Args()...)...)
	must(t, cmd.Start())
	eventually.Until(t, "the proxy listens", func() bool {
		s, err := forward.ReadLiveness(o.LockFile)
		return err == nil && s.Listening
	})
	must(t, b.resume())
	instances := b.createAll("ab")
	wantServing(t, old, instances[1])
	must(t, b.withExits(routedExits).Delete(t.Context(), old.ID))
	must(t, cmd.Wait())
	wantServing(t, instances[1])
}

func testUpgradedProgram(t *testing.T) {
	b := newBackend(t)
	program := filepath.Join(t.TempDir(), "program")
	b.options.Command = []string{program, asProxy}
	var instances []provider.Instance
	for _, uids := range []string{"ab", "cde"} {
		must(t, os.WriteFile(program+".new", []byte("#!/bin/sh\nexec "+os.Args[0]+` "$@" # `+uids), 0o700))
		must(t, os.Rename(program+".new", program))
		instances = append(instances, b.createAll(uids)...)
	}
	if pids := b.pids(); len(pids) != 2 {
		t.Errorf("processes = %v, want one for each version", pids)
	}
	wantServing(t, instances...)
	must(t, b.open(func(o *process.Options) { o.Command = nil }).DeleteAll(t.Context()))
}
