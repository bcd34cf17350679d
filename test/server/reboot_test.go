//go:build soak && node

package server

import (
	"fmt"
	"strings"
	"sync"
	"syscall"
	"testing"

	"example.com/fairlead/internal/pkg/testutil/eventually"
)

func TestSoakNodeOwnAddressesServeTheFirstClientAfterAReboot(t *testing.T) {
	m := newMachine(t, "")
	m.start()
	m.addOwnAddresses()
	objects := m.objects()
	if pids := strings.Fields(m.proxyProcesses()); pids[0] != pids[len(pids)-1] {
		t.Errorf("proxy processes = %v, want one", pids)
	}

	m.stop(syscall.SIGKILL)
	m.killAll()
	eventually.Until(t, "nothing listens", func() bool { return m.run("ss -Hltn '( sport = :3128 or sport = :8091 )'") == "" })
	m.run(`sed -i 's/"bootID":"./"bootID":"x/' %s/own/*/life-*`, stateDir)

	// The client sends one request as soon as the port is open, which must be before the servers are up.
	var client sync.WaitGroup
	client.Go(func() {
		out, err := m.try(fmt.Sprintf(`timeout 120 sh -c 'until ss -Hltn sport = :8091 | grep -q .; do sleep 0.05; done' && ! kubectl get --raw /readyz &&
			ip netns exec crawler curl -fsS -m 120 --cacert %[1]s --proxy-cacert %[1]s -x "https://any:$(cat %s/operator.token)@%s:8091" https://%s/`,
			m.caFile, stateDir, machineIP, siteIP))
		if err != nil {
			t.Errorf("the first client: %v\n%s", err, out)
		}
	})
	defer client.Wait()
	m.start()
	if seen := m.sources("pool=own"); len(seen) != 5 {
		t.Errorf("the site saw %v, want the five addresses %s", seen, ownExits)
	}
	client.Wait()

	// No sweep can restart the proxies while Temporal is stopped.
	process := strings.Fields(m.proxyProcesses())[0]
	m.run("kill -STOP %d && kill -KILL %s", m.pid("temporal"), strings.TrimPrefix(process, "pid="))
	m.await(settle, `test "$(ss -Hltnp sport = :3128 | grep -vc '%s,')" = 5`, process)
	m.run("kill -CONT %d", m.pid("temporal"))
	m.awaitOwnAddresses()
	if now := m.objects(); now != objects {
		t.Errorf("objects:\n%s\nwant:\n%s", now, objects)
	}
}
