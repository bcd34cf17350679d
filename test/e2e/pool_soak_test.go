//go:build soak

package e2e

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"example.com/fairlead/internal/pkg/testutil/eventually"
)

func TestSoakPoolCommandsAndImports(t *testing.T) {
	t.Parallel()
	s := newStackOnSharedTemporal(t)
	s.flags = append(s.flags, "--only=proxies", "--pool-list-hosts=127.0.0.1")
	s.start()
	s.createDemoPool(3)

	s.step("rotating import", s.checkRotatingImport)
	s.step("commands", s.checkPoolCommands)
	s.step("bulk import", s.checkPoolBulkImport)
	s.step("URL", s.checkPoolURL)

	s.kubectl("delete", "proxypools", "--all", "--timeout=3m")

	if left := s.kubectl("get", "proxies,secrets", "-o", "name"); left != "" || len(s.processes()) > 0 {
		t.Errorf("after deleting the pools: objects %q, processes %v", left, s.processes())
	}
}

func (s *stack) checkPoolURL() {
	addresses := s.members("demo", "{.status.ip}:{.status.port}")
	var list atomic.Pointer[string]
	var downloads atomic.Int32
	list.Store(&addresses[0])
	vendor := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		downloads.Add(1)
		_, _ = io.WriteString(w, *list.Load())
	}))
	s.t.Cleanup(vendor.Close)
	s.apply("deploy/examples/pool.yaml", "name: demo", "name: url", "provider: process", "",
		"replicas: 3", fmt.Sprintf("list: {url: %q, refreshInterval: 1s}", vendor.URL))
	s.awaitPool("url", "Ready ready=1 updated=1 draining=0")
	list.Store(new(addresses[0] + "\n" + addresses[1]))
	s.awaitPool("url", "Ready ready=2 updated=2 draining=0")

	temporal := s.temporal()
	histories := func() (state string) {
		for id := range strings.FieldsSeq(s.kubectl("get", "proxypools", "-o", "jsonpath={range .items[*]}pool/default/{.metadata.name}/{.metadata.uid} {end}")) {
			run, err := temporal.DescribeWorkflow(s.t.Context(), id, "")
			if err != nil {
				s.t.Fatal(err)
			}
			info := run.RawResponse.GetWorkflowExecutionInfo()
			state += fmt.Sprintln(id, info.GetExecution().GetRunId(), info.GetHistoryLength())
		}

		return state
	}
	eventually.Within(s.t, "idle pools add no events across three downloads", poolTimeout, func() bool {
		before := histories()
		n := downloads.Load()
		eventually.Until(s.t, "three downloads", func() bool { return downloads.Load() >= n+3 })
		return histories() == before
	})
	readAt := func() string { return s.kubectl("get", "proxypool/url", "-o", "jsonpath={.status.list.readAt}") }
	first := readAt()
	eventually.Until(s.t, "a download of the same list advances readAt", func() bool { return readAt() > first })
}

// checkPoolBulkImport imports a list that is long enough to count as a bulk import, in which the members'
// workflows start later.
func (s *stack) checkPoolBulkImport() {
	address := s.members("demo", "{.status.ip}:{.status.port}")[0]

	list := "password:dead:127.0.0.1:1\n"
	for i := range 33 {
		list += fmt.Sprintf("password:user-%d:%s\n", i, address)
	}

	file := filepath.Join(s.t.TempDir(), "list.txt")
	if err := os.WriteFile(file, []byte(list), 0o600); err != nil {
		s.t.Fatal(err)
	}

	out := s.fairlead("pool", "import", "bulk", file, "--format=password:user:host:port", "--rotating", "--kubeconfig", s.kubeconfig, "--timeout=3m")
	if !strings.Contains(out, "33 of 34 proxies are Ready") {
		s.t.Errorf("want all but the dead entry Ready:\n%s", out)
	}

	lease, leased := s.acquire(`{"selector": {"pool": "bulk"}, "waitSeconds": 30}`)
	if leased.Host != address {
		s.t.Errorf("leased %s, want %s", leased, address)
	}
	s.release(lease)
	eventually.Sees(s.t, "the workflows catch up, and the verdicts are deleted", poolTimeout, func() (bool, string) {
		states := slices.Compact(slices.Sorted(slices.Values(s.members("bulk", "{.status.phase},{.spec.rotating}"))))
		verdicts := s.kubectl("get", "secret/bulk.probe-verdicts", "--ignore-not-found", "-o", "name")
		return slices.Equal(states, []string{"Ready,true", "Unhealthy,true"}) && verdicts == "", fmt.Sprint(states, verdicts)
	})
	s.kubectl("delete", "proxypool/bulk", "secret/bulk-list", "--timeout=3m")
}
