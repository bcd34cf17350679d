//go:build soak

package e2e

import (
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

// TestSoakDevRestartsAServerThatDies kills etcd while activities are running, so their requests to the API
// server hang.
func TestSoakDevRestartsAServerThatDies(t *testing.T) {
	t.Parallel()

	s := newStack(t)
	s.start()
	c := s.client()
	etcd := s.children()["etcd"]
	w := s.watchProxies()
	for i := range 8 {
		p := &crawl.Proxy{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: fmt.Sprintf("p%d", i)}, Spec: crawl.ProxySpec{Provider: "process"}}
		if err := c.Create(t.Context(), p); err != nil {
			t.Fatal(err)
		}
	}
	await(t, w, "a workflow has started", func(p *crawl.Proxy) bool { return p.Status.Phase != "" })
	if err := syscall.Kill(etcd, syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	s.out.await(t, "etcd exited unexpectedly (signal: killed)")
	eventually.Sees(t, "the proxies are Ready", 2*time.Minute, func() (bool, string) {
		var list crawl.ProxyList
		err := c.List(t.Context(), &list)
		waiting := slices.DeleteFunc(list.Items, func(p crawl.Proxy) bool { return p.Status.Phase == crawl.PhaseReady })
		return err == nil && len(waiting) == 0, fmt.Sprint(err, waiting)
	})
	if !s.running() || len(s.processes()) != 8 {
		t.Errorf("running = %t with the proxy processes %v, want true and 8", s.running(), s.processes())
	}
}

// TestSoakSecondInterruptExitsImmediately stops a stack in which one child process hangs.
func TestSoakSecondInterruptExitsImmediately(t *testing.T) {
	t.Parallel()

	s := newStack(t)
	s.start()
	children := s.children()
	stuck := children["kube-controller-manager"]
	if err := syscall.Kill(stuck, syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	s.interrupt()
	s.out.await(t, "Ctrl-C again")
	s.interrupt()
	select {
	case <-s.exited:
	case <-time.After(15 * time.Second): // the child would be killed after 20 s
		t.Errorf("fairlead dev has not exited\n%s", s.out)
	}
	if err := syscall.Kill(stuck, syscall.SIGCONT); err != nil {
		t.Fatal(err)
	}
	eventually.Sees(t, "all child processes have exited", downTimeout, func() (bool, string) {
		for name, pid := range children {
			if syscall.Kill(pid, 0) == nil {
				return false, name
			}
		}
		return true, ""
	})
}

// TestSoakFleetOfAnotherClusterIsAdopted restarts with a different cluster ID, which must change no instance,
// and then with the original ID, as after a restore.
func TestSoakFleetOfAnotherClusterIsAdopted(t *testing.T) {
	t.Parallel()

	s := newStack(t)
	s.start()
	s.kubectl("apply", "-f", "deploy/examples/proxy-process.yaml")
	s.kubectl("wait", "--for=condition=Ready", "proxy/demo", "--timeout=60s")
	originalID := s.kubectl("get", "namespace", "kube-system", "-o", "jsonpath={.metadata.uid}")
	processes := s.processes()
	s.stop()

	own := s.flags
	s.flags = append(slices.Clone(own), "--cluster-id", "another")
	s.start()
	s.kubectl("annotate", "proxy", "demo", "crawl.example.com/replace=now")
	s.kubectl("wait", "--for=jsonpath={.status.phase}=Waiting", "proxy/demo", "--timeout=60s")
	if message := s.kubectl("get", "proxy", "demo", "-o", "jsonpath={.status.conditions[0].message}"); !strings.Contains(message, "--cluster-id="+originalID) {
		t.Errorf("the message lacks the remedy: %s", message)
	}
	if now := s.processes(); !slices.Equal(now, processes) {
		t.Errorf("in another cluster, the processes are %v, were %v", now, processes)
	}
	s.stop()

	s.flags = append(slices.Clone(own), "--cluster-id", originalID)
	s.start()
	s.kubectl("wait", "--for=jsonpath={.status.phase}=Ready", "proxy/demo", "--timeout=60s")
	s.kubectl("delete", "proxy", "demo", "--timeout=3m")
	if left := s.processes(); len(left) > 0 {
		t.Errorf("processes left behind: %v", left)
	}
	s.stop()
}

// The 12 s limit is shorter than the worker's polling interval, so the test passes only if the API signals the
// release of the last lease.
func TestSoakDrainEndsWithTheLastLeaseTimed(t *testing.T) {
	s := newStack(t)
	s.start()
	replaceLeasedProxy(t, s, 12*time.Second)
}

func TestSoakKillDuringReplacementAndDeletion(t *testing.T) {
	t.Parallel()

	s := newStack(t)
	s.start()
	s.killDuringCreation()

	w := s.watchProxies()
	s.kubectl("patch", "proxy/victim", "--type=merge", `--patch={"spec":{"port":3300}}`)
	await(t, w, "the replacement", func(p *crawl.Proxy) bool {
		return p.Spec.Port == 3300 && (p.Status.Phase == crawl.PhaseReplacing || p.Status.Phase == crawl.PhaseProvisioning)
	})
	s.killAndRecover()

	if err := s.client().Delete(t.Context(), s.proxy("victim")); err != nil {
		t.Fatal(err)
	}
	s.kill()
	s.start()
	eventually.Sees(t, "the Proxy is deleted", 3*time.Minute, func() (bool, string) {
		p := s.proxy("victim")
		return p.Name == "", fmt.Sprintf("%+v", p.Status)
	})
	if left := s.processes(); len(left) > 0 {
		t.Errorf("processes left behind: %v", left)
	}
}
