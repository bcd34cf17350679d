//go:build soak && node

package e2e

import (
	"path/filepath"
	"testing"

	"example.com/fairlead/deploy/local/fakes/kvmhost"
	"example.com/fairlead/deploy/local/localtest"
)

func TestSoakNodeKVMExampleSurvivesAHostReboot(t *testing.T) {
	localtest.Alone(t)
	s := newStack(t)
	s.flags = append(s.flags, "--kvm")
	s.start()
	s.createAndReplaceVM("kvm", kvmhost.EchoURL)

	before := s.vmIncarnation("kvm")
	s.stop()
	s.start()
	s.kubectl("wait", "--for=condition=Ready=false", "proxy/kvm-demo", "--timeout=5m")
	s.useVM("kvm", kvmhost.EchoURL)
	if got := s.vmIncarnation("kvm"); got != before {
		t.Errorf("incarnation %s runs after the reboot, want %s", got, before)
	}

	for _, want := range []int{4, 0} { // 4 files before the deletion: the domain definition, two volumes and the NVRAM
		var files []string
		for _, dir := range []string{"etc/qemu", "lib/images", "lib/qemu/nvram"} {
			matches, _ := filepath.Glob(filepath.Join(s.dir, "kvm", dir, "proxy-*"))
			files = append(files, matches...)
		}
		if len(files) != want {
			t.Errorf("the host has %v, want %d files", files, want)
		}
		s.kubectl("delete", "-f", s.example("proxy-kvm.yaml"), "--ignore-not-found", "--timeout=5m")
	}
}
