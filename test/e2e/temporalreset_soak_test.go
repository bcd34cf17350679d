//go:build soak

package e2e

import (
	"fmt"
	"slices"
	"syscall"
	"testing"

	"github.com/google/go-cmp/cmp"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

// TestSoakImportAndScaleUpOutliveAResetOfTemporal deletes the database of a running server's Temporal, as the server
// does when that is too large. Both pools must then be completed without an edit or a restart of Fairlead.
func TestSoakImportAndScaleUpOutliveAResetOfTemporal(t *testing.T) {
	t.Parallel()

	const (
		entries  = 60
		replicas = 20
		identity = "{.metadata.uid}/{.status.instances[*].incarnation}"
	)

	s := newIsolatedServer(t)
	s.start()
	s.createObject(`{apiVersion: crawl.example.com/v1alpha1, kind: ProxyPool, metadata: {name: own, namespace: default}, spec: {replicas: 1, template: {spec: {provider: process}}}}`)
	s.awaitPool("own", "Ready ready=1 updated=1 draining=0")
	first := s.members("own", identity)[0]

	s.fairlead("pool", "import", "vendor", s.vendorList(entries), "--kubeconfig", s.kubeconfig, "--timeout=0")
	s.kubectl("scale", "proxypool/own", fmt.Sprint("--replicas=", replicas))
	eventually.Until(t, "both pools have new members", func() bool {
		members, _ := s.countMembers()
		return members["own"] > 1 && members["vendor"] > 0
	})

	// While it is stopped, Temporal neither advances the work nor writes to the files again.
	server := s.children()["temporal"]
	if server <= 0 || syscall.Kill(server, syscall.SIGSTOP) != nil {
		t.Fatalf("cannot stop Temporal, whose PID is %d", server)
	}

	_, ready := s.countMembers()
	begun := slices.Concat(s.members("own", "{.metadata.uid}"), s.members("vendor", "{.metadata.uid}"))
	s.remove("temporal/temporal.db-wal", "temporal/temporal.db-shm", "temporal/temporal.db")

	if err := syscall.Kill(server, syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}

	if ready["own"] == replicas || ready["vendor"] == entries {
		t.Fatalf("ready members before the reset = %v, want both pools incomplete", ready)
	}

	s.awaitPool("own", fmt.Sprintf("Ready ready=%d updated=%[1]d draining=0", replicas))
	s.awaitPool("vendor", fmt.Sprintf("Ready ready=%d updated=%[1]d draining=0", entries))
	s.crawl("pool=own", "curl", "-fsS", s.echo)
	s.crawl("pool=vendor", "curl", "-fsS", s.echo)

	want := map[string]int{"own": replicas, "vendor": entries}
	eventually.Sees(t, "each member's workflow has caught up, and no member is surplus", poolTimeout, func() (bool, string) {
		members, ready := s.countMembers()
		diff := cmp.Diff(want, members) + cmp.Diff(want, ready)

		return diff == "", diff
	})

	now := slices.Concat(s.members("own", "{.metadata.uid}"), s.members("vendor", "{.metadata.uid}"))
	if lost := slices.DeleteFunc(begun, func(uid string) bool { return slices.Contains(now, uid) }); len(lost) > 0 {
		t.Errorf("the reset replaced the members %v", lost)
	}

	if !slices.Contains(s.members("own", identity), first) {
		t.Errorf("the reset replaced the running instance %s", first)
	}

	if processes := s.processes(); len(processes) != replicas {
		t.Errorf("%d proxy processes run, want %d: %v", len(processes), replicas, processes)
	}

	s.kubectl("delete", "proxypools", "--all", "--cascade=foreground", "--timeout=3m")

	if left := s.processes(); len(left) > 0 {
		t.Errorf("processes left after the deletion: %v", left)
	}
}

// countMembers returns the number of each pool's members, and of those whose phase is Ready.
func (s *stack) countMembers() (members, ready map[string]int) {
	s.t.Helper()

	var list crawl.ProxyList
	if err := s.client().List(s.t.Context(), &list); err != nil {
		s.t.Fatal(err)
	}

	members = map[string]int{}
	ready = map[string]int{}

	for _, p := range list.Items {
		members[p.Labels[crawl.LabelPool]]++

		if p.Status.Phase == crawl.PhaseReady {
			ready[p.Labels[crawl.LabelPool]]++
		}
	}

	return members, ready
}
